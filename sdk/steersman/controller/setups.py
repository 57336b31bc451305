"""Set-up functions, which add reconcilers to a manager. Their keyword-only parameters are flags of the program."""

from __future__ import annotations

import argparse
import inspect
from collections.abc import Awaitable, Callable, Iterable
from contextlib import suppress
from typing import TypeVar

from steersman.controller.manager import Manager

M = TypeVar("M", bound=Manager)
Setup = Callable[[M], Awaitable[None] | None]
_DESTINATION = "setup:"


def add_flags(parser: argparse.ArgumentParser, setups: Iterable[Setup[M]]) -> None:
    """Add a flag for each keyword-only parameter whose default is a string, a number or a boolean."""
    group = parser.add_argument_group("set-up")
    for setup in setups:
        for name, default in _defaults(setup).items():
            flag = f"--{name.replace('_', '-')}"
            # Set-ups may share a flag, and a flag of the runtime keeps its meaning.
            with suppress(argparse.ArgumentError):
                if isinstance(default, bool):
                    action = group.add_argument(flag, action=argparse.BooleanOptionalAction)
                else:
                    action = group.add_argument(flag, type=type(default), metavar=name.upper())
                action.dest = _DESTINATION + name
                action.help = f"(default: {default!r})".replace("%", "%%")


def _defaults(setup: Setup[M]) -> dict[str, str | int | float]:
    return {
        each.name: each.default
        for each in inspect.signature(setup).parameters.values()
        if each.kind is each.KEYWORD_ONLY and type(each.default) in (str, int, float, bool)
    }


async def run_setups(manager: M, setups: Iterable[Setup[M]], arguments: argparse.Namespace | None = None) -> None:
    """Call the set-ups in order with the flags that were given, and await the asynchronous ones.

    Raises:
        TypeError: a set-up is a generator, whose body would not run.
    """
    for setup in setups:
        given = {name: getattr(arguments, _DESTINATION + name, None) for name in _defaults(setup)}
        result: object = setup(manager, **{name: value for name, value in given.items() if value is not None})
        # Not any awaitable: a plain function may return a task that it has started.
        if inspect.iscoroutine(result):
            await result
        elif inspect.isgenerator(result) or inspect.isasyncgen(result):
            raise TypeError(f"the set-up {result.__name__} must not yield; manager.background() runs lasting work")
