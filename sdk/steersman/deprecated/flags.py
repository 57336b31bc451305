"""Old flags of services."""

from __future__ import annotations

import argparse

from steersman.deprecated.names import FLAGS
from steersman.deprecated.warning import warn_renamed


def add(parser: argparse.ArgumentParser) -> None:
    """Add the old flags of the parser's program."""
    for old, new in FLAGS[parser.prog].items():
        parser.add_argument(old, action=_OldFlag, todays=parser._option_string_actions[new])


class _OldFlag(argparse.Action):
    def __init__(self, option_strings: list[str], dest: str, todays: argparse.Action) -> None:
        super().__init__(option_strings, dest, todays.nargs, default=argparse.SUPPRESS, help=argparse.SUPPRESS)
        self.type, self.choices = todays.type, todays.choices
        self._todays = todays

    def __call__(
        self, parser: argparse.ArgumentParser, namespace: argparse.Namespace, values: object, flag: str | None = None
    ) -> None:
        new = self._todays.option_strings[0]
        warn_renamed(self.option_strings[0], new)
        self._todays(parser, namespace, values, new)  # type: ignore[arg-type]
