"""Print the commands, arguments and flags of a tree as JSON: `python list_commands.py TREE`.

It runs each program of the tree up to the point where that parses its arguments. It imports nothing of this package,
because the tree may be that of a release.
"""

from __future__ import annotations

import argparse
import importlib.metadata
import json
import pkgutil
import runpy
import sys
import tomllib
from collections.abc import Callable, Iterable, Iterator
from functools import partial
from pathlib import Path
from typing import NoReturn
from unittest import mock

import click

UNLIMITED = 1000
COMMAND_GROUP = "steersman.commands"

Forms = Iterator[tuple[str, dict[str, object]]]


class _Parsing(BaseException):
    """A program is about to parse its arguments; the argument is its parser."""


def _stop(parser: object, *_: object, **__: object) -> NoReturn:
    raise _Parsing(parser)


def _parser_of(program: Callable[[], object]) -> argparse.ArgumentParser:
    try:
        program()
    except _Parsing as parsing:
        return parsing.args[0]
    raise SystemExit(f"{program} ended without parsing its arguments")


def _command(arguments: list[tuple[int, int]], required: Iterable[str]) -> dict[str, object]:
    least, most = sum(each[0] for each in arguments), sum(each[1] for each in arguments)
    return {"values": [least, min(most, UNLIMITED)], "required": sorted(required)}


def _values(counts: tuple[int, int], choices: Iterable[object] | None, *, repeats: bool = False) -> dict[str, object]:
    form: dict[str, object] = {"values": counts}
    if choices is not None:
        form["choices"] = sorted(map(str, choices))
    return form | {"repeats": True} if repeats else form


def _of_argparse(name: str, parser: argparse.ArgumentParser) -> Forms:
    arguments = []
    for action in parser._actions:
        count = 1 if action.nargs is None else action.nargs
        counts = (count, count) if isinstance(count, int) else (int(count == "+"), 1 if count == "?" else UNLIMITED)
        form = _values(counts, action.choices, repeats=isinstance(action, argparse._AppendAction))
        yield from ((f"flag {name} {flag}", form) for flag in action.option_strings)
        if not action.option_strings:
            arguments.append(counts)
            if action.choices is not None:
                yield f"argument {name} {len(arguments)}", form
    required = [each.option_strings[0] for each in parser._actions if each.option_strings and each.required]
    yield f"command {name}", _command(arguments, required)


def _of_click(context: click.Context) -> Forms:
    command, name = context.command, context.command_path
    arguments, required = [], []
    for param in command.params:
        choices = param.type.choices if isinstance(param.type, click.Choice) else None
        if isinstance(param, click.Option):
            most = 0 if param.is_flag or param.count else param.nargs
            form = _values((0 if param._flag_needs_value else most, most), choices, repeats=param.multiple)
            yield from ((f"flag {name} {flag}", form) for flag in (*param.opts, *param.secondary_opts))
            required += [max(param.opts, key=len)] * param.required
        else:
            arguments.append((abs(param.nargs) * param.required, UNLIMITED if param.nargs < 0 else param.nargs))
            yield f"argument {name} {len(arguments)}", _values(arguments[-1], choices)
    yield f"command {name}", _command(arguments, required)
    if isinstance(command, click.Group):
        for each in {*command.list_commands(context), *command.commands}:
            with context:
                inner = command.get_command(context, each)
            if inner is not None:
                yield from _of_click(click.Context(inner, parent=context, info_name=each))


def _of_steer(tree: Path) -> Forms:
    files = [path for path in (tree / "pyproject.toml", tree / "packaging/server/pyproject.toml") if path.exists()]
    projects = [tomllib.loads(path.read_text())["project"] for path in files]
    # Use the tree's commands, whatever is installed.
    entry_points = importlib.metadata.EntryPoints(
        importlib.metadata.EntryPoint(name, value, COMMAND_GROUP)
        for project in projects
        for name, value in project.get("entry-points", {}).get(COMMAND_GROUP, {}).items()
    )
    installed = importlib.metadata.entry_points
    importlib.metadata.entry_points = lambda **which: entry_points.select(**which)
    for name, function in projects[0]["scripts"].items():
        with mock.patch.object(click.Command, "main", autospec=True) as main:
            pkgutil.resolve_name(function)([])
        yield from _of_click(click.Context(main.call_args.args[0], info_name=name))
    importlib.metadata.entry_points = installed


def _of_services(tree: Path) -> Forms:
    for top in sorted(set(tree.iterdir()) - {tree / name for name in ("build", "tests", "tools")}):
        for path in top.rglob("__main__.py") if not top.name.startswith(".") else ():
            module = ".".join(path.parent.relative_to(top if top.name in ("cli", "sdk") else tree).parts)
            parser = _parser_of(partial(runpy.run_module, module, run_name="__main__"))
            yield from _of_argparse(f"python -m {module}", parser)
    # The programs of users get their flags from these functions.
    for function in ("steersman:run_controller", "steersman.runtime:main"):
        try:
            main = pkgutil.resolve_name(function)
        except (ImportError, AttributeError):
            continue
        yield from _of_argparse(function, _parser_of(partial(main, "controller")))


def main() -> None:
    """Print the list."""
    tree = Path(sys.argv.pop())
    sys.path[:1] = [str(tree), str(tree / "sdk"), str(tree / "cli")]
    argparse.ArgumentParser.parse_known_args = _stop
    json.dump([*_of_steer(tree), *_of_services(tree)], sys.stdout)


if __name__ == "__main__":
    main()
