"""`-o`, and the flags that modify it: `--template`, `--allow-missing-template-keys`, `--show-managed-fields`."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any, TypeVar

import click

from steer.errors import USAGE, CommandError
from steer.flags.kubectl_flags import shared_option, shared_value
from steer.output.formats import OutputFormat, parse_format

F = TypeVar("F", bound=Callable[..., Any])
_FORMATS = "wide|yaml|json|name|jsonpath=TEMPLATE|custom-columns=SPEC|go-template=TEMPLATE"
_RESULT_FORMATS = "yaml|json|name|jsonpath=TEMPLATE|go-template=TEMPLATE"


def output_option(command: F) -> F:
    """`-o/--output` of commands that list objects; the parameter `form` is an `OutputFormat`, or None."""
    option = click.option("-o", "--output", "form", metavar=_FORMATS, callback=_parse, help="Output format.")
    return option(_modifiers(command))


def result_option(command: F) -> F:
    """`-o/--output` of the changed objects; the parameter `fmt` is a valid format as text, or None."""
    option = click.option(
        "-o",
        "--output",
        "fmt",
        metavar=_RESULT_FORMATS,
        callback=_check_result,
        shell_complete=_complete,
        help="Output format.",
    )
    return option(_modifiers(command))


def format_of(text: str) -> OutputFormat:
    """Parse a format, with the modifiers of the running command."""
    return parse_format(text, allow_missing_keys=shared_value("allow_missing_template_keys", True))


def shows_managed_fields() -> bool:
    """Return whether the running command has `--show-managed-fields`."""
    return shared_value("show_managed_fields", False)


def _modifiers(command: F) -> F:
    for option in (
        shared_option("--show-managed-fields", is_flag=True, help="Include metadata.managedFields in the output."),
        shared_option(
            "--allow-missing-template-keys/--no-allow-missing-template-keys",
            default=True,
            help="Print nothing for a field that a template names and an object lacks, instead of failing.",
        ),
        shared_option(
            "--template", metavar="TEMPLATE", help="Template for -o jsonpath or go-template (the default), or its file."
        ),
    ):
        command = option(command)
    return command


def _with_template(text: str | None) -> str | None:
    template = shared_value("template", "")
    if not template:
        return text
    if text is not None and (not text.startswith(("jsonpath", "go-template", "template")) or "=" in text):
        raise CommandError(f"--template cannot be combined with -o {text}", USAGE)
    return f"{text or 'go-template'}={template}"


def _parse(_ctx: click.Context, _param: click.Parameter, value: str | None) -> OutputFormat | None:
    text = _with_template(value)
    return None if text is None else format_of(text)


def _check_result(_ctx: click.Context, _param: click.Parameter, value: str | None) -> str | None:
    text = _with_template(value)
    if text is not None and ((form := format_of(text)).is_table or form.columns):
        raise CommandError(f"this command prints no tables; use -o {_RESULT_FORMATS}", USAGE)
    return text


def _complete(_ctx: click.Context, _param: click.Parameter, incomplete: str) -> list[str]:
    return [name for name in ("yaml", "json", "name") if name.startswith(incomplete)]
