"""Columns of custom resources, as their definition says."""

from __future__ import annotations

from collections.abc import Iterator
from datetime import datetime
from typing import TYPE_CHECKING, Any

from steersman.custom_resources.kind import CustomKind
from steersman.messages import codec

from steer.columns.cells import AGE, NAME, Column, duration
from steer.output import jsonpath

if TYPE_CHECKING:
    from google.protobuf.message import Message
    from steersman.apiextensions.v1 import CustomResourceColumnDefinition

NONE = "<none>"


def columns(kind: CustomKind) -> list[Column]:
    """Return the columns of a custom kind. Without any in its definition, these are name and age."""
    described = kind.version_spec.additional_printer_columns
    return [NAME, *map(_column, described)] if described else [NAME, AGE]


def _column(described: CustomResourceColumnDefinition) -> Column:
    try:
        path = jsonpath.relaxed(described.json_path)
    except jsonpath.JsonPathError:
        return Column(described.name.upper(), lambda _obj, _now: "<invalid path>", wide=described.priority > 0)

    def cell(obj: Message, now: datetime) -> str:
        return ",".join(_texts(path, codec.encode(obj), described.type, now)) or NONE

    return Column(described.name.upper(), cell, wide=described.priority > 0)


def _texts(path: jsonpath.JsonPath, data: Any, type_: str, now: datetime) -> Iterator[str]:
    try:
        found = path.find(data)
    except jsonpath.JsonPathError:
        return
    for value in found:
        if value is None:
            continue
        text = jsonpath.show(value)
        if type_ == "date":
            try:
                text = duration(max(0, int((now - datetime.fromisoformat(text)).total_seconds())))
            except (ValueError, TypeError):
                text = "<invalid>"
        yield text
