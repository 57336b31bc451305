"""The output formats of `-o`."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass, field
from pathlib import Path
from typing import TYPE_CHECKING

from steer.errors import USAGE, CommandError

if TYPE_CHECKING:
    from steer.output.custom_columns import CustomColumn
    from steer.output.go_template import Node
    from steer.output.jsonpath import JsonPath

# Formats without and with a value after an equals sign.
PLAIN = ("wide", "yaml", "json", "name")
WITH_VALUE = (
    *("jsonpath", "jsonpath-as-json", "jsonpath-file"),
    *("custom-columns", "custom-columns-file"),
    *("go-template", "go-template-file"),
)
_ALIASES = {"template": "go-template", "templatefile": "go-template-file"}


@dataclass(frozen=True)
class OutputFormat:
    """A parsed output format.

    Attributes:
        name: name of the format; "" is a table.
        template: the JSONPath template.
        columns: the custom columns.
        go_template: the Go template.
        allow_missing_keys: whether a template may name fields that an object lacks.
    """

    name: str = ""
    template: JsonPath | None = None
    columns: Sequence[CustomColumn] = field(default=())
    go_template: Sequence[Node] | None = None
    allow_missing_keys: bool = True

    @property
    def is_table(self) -> bool:
        """True if this is a table with the kind's columns."""
        return self.name in ("", "wide")


def parse_format(text: str, *, allow_missing_keys: bool = True) -> OutputFormat:
    """Parse an output format.

    Raises:
        CommandError: the format is unknown or its template is invalid.
    """
    from steer.output import custom_columns, go_template, jsonpath

    name, equals, value = text.partition("=")
    name = _ALIASES.get(name, name)
    if name in PLAIN and not equals:
        return OutputFormat(name)
    if name not in WITH_VALUE:
        from steer.selection.suggestions import did_you_mean

        words = did_you_mean(name, [*PLAIN, *WITH_VALUE]) or f"; use one of {', '.join([*PLAIN, *WITH_VALUE])}"
        raise CommandError(f"unknown output format {name!r}{words}", USAGE)
    if not value:
        example = "NAME:.metadata.name" if name.startswith("custom") else "'{.metadata.name}'"
        raise CommandError(f"-o {name} requires a value, as in -o {name.removesuffix('-file')}={example}", USAGE)
    try:
        if name.endswith("-file"):
            value = Path(value).read_text(encoding="utf-8")
        if name.startswith("custom-columns"):
            read = custom_columns.parse_template if name.endswith("-file") else custom_columns.parse_spec
            return OutputFormat("custom-columns", columns=read(value))
        if name.startswith("go-template"):
            return OutputFormat(
                "go-template", go_template=go_template.parse(value), allow_missing_keys=allow_missing_keys
            )
        return OutputFormat(
            name.removesuffix("-file"), template=jsonpath.parse(value), allow_missing_keys=allow_missing_keys
        )
    except (ValueError, RecursionError) as error:
        raise CommandError(f"-o {name}: {error}", USAGE) from error
