"""The question before a command changes or deletes data."""

from __future__ import annotations

import sys

import click

from steer.errors import CommandError


def confirm(question: str, *, yes: bool) -> None:
    """Ask the user, unless `--yes` was given. Raises CommandError without a confirmation."""
    try:
        if yes or click.confirm(question, default=False):
            return
    except click.Abort:
        if sys.stdin.isatty():
            raise
    raise CommandError("not confirmed, so nothing was changed; --yes confirms in advance")
