"""`steer explain`."""

from __future__ import annotations

import re
import shutil
import sys
import textwrap
from collections.abc import Iterator

import click
from steersman import kinds

from steer.errors import USAGE, CommandError
from steer.flags.params import Command
from steer.output import color, printers, schema
from steer.output.schema import Field

EPILOG = """\b
Examples:
  steer explain pod
  steer explain pod.spec.containers
  steer explain deploy.spec.strategy --recursive
  steer explain hpa --api-version autoscaling/v2
"""
WIDTH_MAX = 110


@click.command(cls=Command, epilog=EPILOG)
@click.argument("path", metavar="KIND[.FIELD]...")
@click.option("--recursive", is_flag=True, help="Print the fields of fields recursively, without descriptions.")
@click.option("--api-version", default="", metavar="VERSION", help="API version of the kind, such as apps/v1.")
@click.option("-o", "--output", "fmt", type=click.Choice(["plaintext"]), help="The only format.", hidden=True)
def command(path: str, recursive: bool, api_version: str, fmt: str | None) -> None:
    """Describe a kind and its fields. This needs no server."""
    kind, names = _kind_and_path(path, api_version)
    try:
        found = schema.field_at(kind, names)
    except schema.NoSuchFieldError as error:
        raise CommandError(str(error), USAGE) from error
    printers.write("\n".join(_page(kind, names, found, recursive)))


def _kind_and_path(text: str, api_version: str) -> tuple[kinds.Kind, list[str]]:
    """Split "deployments.apps.spec" into the kind, which may include its group, and the path of a field."""
    # Indices, as used in paths elsewhere, are irrelevant for the documentation.
    parts = [part for part in re.sub(r"\[[^\]]*\]", "", text).replace("/", ".").split(".") if part]
    if not parts:
        raise CommandError("specify a kind or a field, such as pod.spec", USAGE)
    for taken in range(len(parts), 1, -1):
        # Use the longest prefix that names a kind.
        try:
            return kinds.by_name(".".join(parts[:taken])), parts[taken:]
        except kinds.UnknownKindError:
            continue
    kind = kinds.by_name(parts[0])
    if api_version and kind.api_version != api_version:
        try:
            kind = kinds.by_api(api_version, kind.kind)
        except kinds.UnknownKindError:
            raise CommandError(f"{kind.kind} is served as {kind.api_version}, not as {api_version}", USAGE) from None
    return kind, parts[1:]


def _page(kind: kinds.Kind, names: list[str], found: Field, recursive: bool) -> Iterator[str]:
    bold = color.enabled(sys.stdout)

    def title(text: str) -> str:
        return color.colored(text, "bold") if bold else text

    yield f"{title('KIND:')}       {kind.kind}"
    yield f"{title('VERSION:')}    {kind.api_version}"
    if names:
        yield f"\n{title('FIELD:')} {'.'.join(names)} <{found.type}>"
    yield f"\n{title('DESCRIPTION:')}"
    yield from _wrapped(found.text or "(no description)", 4)
    if found.message is None:
        return
    if names:
        inside = schema.documentation(found.message)
        if inside and inside != found.text:
            yield from _wrapped(inside, 4)
    known = schema.all_fields(kind) if not names else list(schema.fields_of(found.message))
    yield f"\n{title('FIELDS:')}"
    if recursive:
        yield from _tree(known, 1, [found.message.full_name])
        return
    for field in known:
        yield f"  {title(field.name)}\t<{field.type}>"
        yield from _wrapped(field.text or "(no description)", 4)
        yield ""


def _tree(known: list[Field], depth: int, above: list[str]) -> Iterator[str]:
    """Yield names and types of fields recursively; recursive message types are not expanded again."""
    for field in known:
        yield f"{'  ' * depth}{field.name}\t<{field.type}>"
        if field.message is not None and field.message.full_name not in above:
            inner = list(schema.fields_of(field.message))
            yield from _tree(inner, depth + 1, [*above, field.message.full_name])


def _wrapped(text: str, indent: int) -> Iterator[str]:
    width = min(WIDTH_MAX, shutil.get_terminal_size((WIDTH_MAX, 24)).columns) - 1
    for paragraph in text.split("\n"):
        yield from textwrap.wrap(
            paragraph,
            max(20, width),
            initial_indent=" " * indent,
            subsequent_indent=" " * indent,
            break_long_words=False,
            break_on_hyphens=False,
        )
