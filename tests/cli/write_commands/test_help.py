"""`--help` of commands that write."""

from __future__ import annotations

import click
import pytest

from tests.support.cli.command_tree import every


@pytest.mark.parametrize(("path", "command"), list(every()), ids=lambda each: each if isinstance(each, str) else "")
def test_help_has_a_description_and_examples(path: str, command: click.Command) -> None:
    text = command.get_help(click.Context(command, info_name=f"steer {path}"))
    assert command.help, path
    assert "Examples:" in text, path
    # Examples call this very command.
    assert f"steer {path.split()[0]}" in text, path
    undescribed = [
        param.name
        for param in command.params
        if isinstance(param, click.Option) and not param.help and not param.hidden and param.name != "help"
    ]
    assert not undescribed, path
