"""Printing of objects by `steer get`, as tables or in other formats."""

from __future__ import annotations

import sys
from collections.abc import Sequence
from contextlib import suppress
from dataclasses import dataclass, field
from datetime import UTC, datetime
from typing import TYPE_CHECKING, Any

from steersman import kinds

from steer.columns import cells, registry
from steer.errors import FAILED, CommandError
from steer.output import printers
from steer.output.formats import OutputFormat

if TYPE_CHECKING:
    from google.protobuf.message import Message


@dataclass(frozen=True)
class TableOptions:
    """Options of the output.

    Attributes:
        form: the output format.
        with_namespace: whether tables have a namespace column.
        head: whether tables have headers.
        with_kind: whether names are prefixed with their kind.
        labels: labels shown as columns.
        all_labels: whether the last column shows all labels.
        managed: whether to include managedFields.
        sort_by: JSONPath to sort by; empty: by name.
    """

    form: OutputFormat = field(default_factory=OutputFormat)
    with_namespace: bool = False
    head: bool = True
    with_kind: bool = False
    labels: Sequence[str] = ()
    all_labels: bool = False
    managed: bool = False
    sort_by: str = ""

    def columns_of(self, kind: kinds.Kind, *, with_kind: bool = False) -> list[cells.Column]:
        """Return the columns for a kind."""
        chosen = registry.columns(kind, wide=self.form.name == "wide", with_namespace=self.with_namespace)
        if self.with_kind or with_kind:
            name = next((i for i, column in enumerate(chosen) if column.heading in ("NAME", "OBJECT")), 0)
            heading = chosen[name].heading
            chosen[name] = cells.Column(heading, lambda obj, _: printers.full_name(obj))
        chosen += [cells.Column(_heading(label), _label(label)) for label in self.labels]
        if self.all_labels:
            chosen.append(cells.Column("LABELS", lambda obj, _: cells.pairs(obj.metadata.labels)))
        return chosen

    def ordered(self, kind: kinds.Kind, objects: Sequence[Message]) -> list[Any]:
        """Return the objects in display order."""
        if not self.sort_by:
            return registry.order(kind, list(objects))
        try:
            return self.sorted(objects)
        except CommandError as error:
            from steer.output import jsonpath, template_check

            found: list[str] = []
            with suppress(jsonpath.JsonPathError):
                found = template_check.check_template(kind, jsonpath.relaxed(self.sort_by))
            raise CommandError("; ".join([str(error), *found]), error.code) from error

    def warn_of_unknown_fields(self, kind: kinds.Kind, *, as_list: bool) -> None:
        """Warn about fields in templates that the kind does not have."""
        from steer.output import template_check

        found: list[str] = []
        for column in self.form.columns:
            found += template_check.check_template(kind, column.path)
        if self.form.template is not None:
            found += template_check.check_template(kind, self.form.template, of_list=as_list)
        for words in found:
            print(f"warning: {words}", file=sys.stderr)

    def sorted(self, objects: Sequence[Message]) -> list[Any]:
        """Sort objects by the `--sort-by` path.

        Raises:
            CommandError: the path is invalid for the objects.
        """
        from steer.output import sort_by as output_sort_by

        try:
            return output_sort_by.sort_by_path(self.sort_by, objects, [printers.to_data(obj) for obj in objects])
        except output_sort_by.SortError as error:
            raise CommandError(str(error)) from error


def _heading(label: str) -> str:
    return label.rpartition("/")[2].upper()


def _label(label: str) -> Any:
    return lambda obj, _: obj.metadata.labels.get(label, "<none>")


def tables(groups: Sequence[tuple[kinds.Kind, Sequence[Any]]], style: TableOptions) -> str:
    """Format groups of objects as tables, one below the other."""
    now = datetime.now(UTC)
    several = len(groups) > 1
    shown = []
    for kind, group in groups:
        if group:
            chosen = style.columns_of(kind, with_kind=several)
            rows = [registry.cells(obj, chosen, now) for obj in group]
            shown.append(printers.format_table([column.heading for column in chosen], rows, head=style.head))
    return "\n\n".join(shown)


def write(objects: Sequence[Message], style: TableOptions, *, as_list: bool) -> None:
    """Print objects in a format other than a table.

    Raises:
        CommandError: a template does not fit the objects.
    """
    form = style.form
    if form.name == "name":
        for obj in objects:
            printers.write(printers.full_name(obj))
        return
    if not objects and not as_list:
        return
    data = [printers.to_data(obj, managed=style.managed) for obj in objects]
    write_data(data, style, as_list=as_list)


def write_data(data: Sequence[object], style: TableOptions, *, as_list: bool) -> None:
    """Print plain data in a format other than a table or names.

    Raises:
        CommandError: a template does not fit the data.
    """
    from steer.output import custom_columns, go_template, jsonpath

    form = style.form
    try:
        if form.columns:
            rows = custom_columns.rows(form.columns, data)
            headings = [column.heading for column in form.columns]
            if rows or style.head:
                printers.write(printers.format_table(headings, rows, head=style.head))
            return
        document = printers.to_list(data) if as_list else data[0]
        if form.template is not None and not form.allow_missing_keys:
            jsonpath.require_keys(form.template.parts, document)
        if form.go_template is not None:
            _write_text(go_template.render(form.go_template, document, allow_missing_keys=form.allow_missing_keys))
        elif form.template is None:
            printers.write(printers.format_data(document, form.name))
        elif form.name == "jsonpath-as-json":
            printers.write(printers.format_data(form.template.find(document), "json"))
        else:
            _write_text(form.template.render(document))
    except (jsonpath.JsonPathError, go_template.GoTemplateError) as error:
        raise CommandError(f"-o {form.name}: {error}", FAILED) from error


def _write_text(text: str) -> None:
    """Print template output verbatim for scripts; on a terminal, end it with a newline."""
    printers.write(text, end="\n" if text and not text.endswith("\n") and sys.stdout.isatty() else "")
