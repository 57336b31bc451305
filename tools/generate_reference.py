"""Write docs/cli/reference.md from the commands of `steer`: `python tools/generate_reference.py`."""

from __future__ import annotations

import inspect
import re
from collections import Counter
from collections.abc import Container, Iterator
from pathlib import Path

import click
from steer.command_group import FURTHER, cli
from steer.main import SECTIONS

PAGE = Path(__file__).resolve().parent.parent / "docs" / "cli" / "reference.md"
HEAD = """\
# Commands and flags

All commands of `steer`, with the texts of `steer COMMAND --help`. `tools/generate_reference.py` writes this page.
[reading.md](reading.md) and [changing.md](changing.md) explain what the commands have in common."""
# A flag with the same meaning in this many commands is described once.
COMMON_COMMANDS_MIN = 5


def page() -> str:
    """Return the page."""
    root = click.Context(cli, info_name="steer")
    index = [
        f"| {title} | {', '.join(f'[{name}](#steer-{name})' for name in names)} |" for title, names in SECTIONS.items()
    ]
    sections = {title: [each for name in names for each in _commands(root, name)] for title, names in SECTIONS.items()}
    uses = Counter(flag for commands in sections.values() for each in commands for flag in _flags(each.command))
    # Of several meanings of one flag, the most frequent.
    common = {flag: text for (flag, text), count in reversed(uses.most_common()) if count >= COMMON_COMMANDS_MIN}
    blocks = [HEAD, "\n".join(["| task | commands |", "|---|---|", *index])]
    blocks += ["## Global flags", _table(_flags(cli)), "## Common flags", _table(sorted(common.items()))]
    for title, commands in sections.items():
        blocks += [f"## {title}", *(block for each in commands for block in _blocks(each, common.items()))]
    return "\n\n".join(blocks) + "\n"


def _commands(parent: click.Context, name: str) -> Iterator[click.Context]:
    """Yield a command of a group, and its subcommands."""
    command = parent.command.get_command(parent, name) if isinstance(parent.command, click.Group) else None
    if command is None:
        raise SystemExit(f"steer {name} is not installed; run ./dev setup")
    if not command.hidden:
        context = click.Context(command, parent=parent, info_name=name)
        yield context
        for inner in sorted(command.commands if isinstance(command, click.Group) else ()):
            yield from _commands(context, inner)


def _blocks(context: click.Context, common: Container[tuple[str, str]]) -> Iterator[str]:
    """Yield the description of a command."""
    command = context.command
    yield f"### {context.command_path}"
    for paragraph in _paragraphs(command.help or ""):
        is_verbatim = paragraph.startswith("\b")
        yield _code(paragraph) if is_verbatim else _escape(paragraph)
    arguments = [piece for param in command.params for piece in param.get_usage_pieces(context)]
    is_group = isinstance(command, click.Group)
    usage = " ".join([context.command_path, *arguments, *(["COMMAND"] if is_group else [])])
    yield _code("\n\n".join([usage, *_paragraphs((command.epilog or "").removesuffix(FURTHER))]))
    flags = _flags(command)
    if own := [each for each in flags if each not in common]:
        yield _table(own)
    if shared := [f"`{flag}`" for flag, text in flags if (flag, text) in common]:
        yield f"[Common flags](#common-flags): {' '.join(shared)}"


def _flags(command: click.Command) -> list[tuple[str, str]]:
    return [_flag(param) for param in command.params if isinstance(param, click.Option) and not param.hidden]


def _table(flags: list[tuple[str, str]]) -> str:
    rows = [" | ".join(cell.replace("|", "\\|") for cell in (f"`{flag}`", _escape(text))) for flag, text in flags]
    return "\n".join(["| flag | meaning |", "|---|---|", *(f"| {row} |" for row in rows)])


def _flag(option: click.Option) -> tuple[str, str]:
    # Not click's own help record, whose form differs between its versions.
    flag = ", ".join(sorted([*option.opts, *option.secondary_opts], key=lambda name: name.startswith("--")))
    if not option.is_flag and not option.count:
        choices = "|".join(map(str, option.type.choices)) if isinstance(option.type, click.Choice) else ""
        flag += f" {option.metavar or choices or option.type.name.upper()}"
    text = option.help or ""
    if option.show_default and isinstance(option.default, str | int | float):
        text += f" [default: {option.show_default if isinstance(option.show_default, str) else option.default}]"
    if option.required:
        text += " [required]"
    return flag, text


def _paragraphs(text: str) -> list[str]:
    cleaned = text if text.startswith("\b") else inspect.cleandoc(text)
    return [each.strip("\n") for each in cleaned.partition("\f")[0].split("\n\n") if each.strip()]


def _code(text: str) -> str:
    return "```\n" + text.replace("\b\n", "").rstrip() + "\n```"


def _escape(text: str) -> str:
    """Return a text on one line, without Markdown's markup outside of backticks."""
    parts = " ".join(text.split()).split("`")
    return "`".join(part if number % 2 else re.sub(r"([*<])", r"\\\1", part) for number, part in enumerate(parts))


if __name__ == "__main__":
    PAGE.write_text(page())
