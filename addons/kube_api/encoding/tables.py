"""Tables with Kubernetes' column names and cell types. Most cells of built-in kinds come from `steer get`."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass
from datetime import datetime
from functools import cache, partial

import orjson
from google.protobuf.message import Message
from steer.columns import registry
from steer.columns.cells import AGE, NAME, Column, duration
from steer.output import jsonpath
from steersman.apiextensions.v1 import CustomResourceColumnDefinition
from steersman.custom_resources.kind import CustomKind
from steersman.kinds import Kind
from steersman.messages import codec

from addons.kube_api.encoding import table_layouts
from addons.kube_api.encoding.json_form import Document

# Other names have a capital at the start of each word.
_SPELLINGS = {
    name.upper(): name
    for name in (
        *("AddressType", "AllowVolumeExpansion", "AttachRequired", "Cluster-IP", "DriverName", "External-IP", "IP"),
        *("Internal-IP", "MaxPods", "MinPods", "OS-Image", "PV", "ParamKind", "ParamRef", "PodInfoOnMount"),
        *("PolicyName", "Port(s)", "PreemptionPolicy", "ReclaimPolicy", "RequestedDuration", "RequiresRepublish"),
        *("ServiceAccounts", "SignerName", "StorageCapacity", "StorageClass", "TokenRequests", "Up-to-date"),
        *("VolumeAttributesClass", "VolumeBindingMode", "VolumeMode"),
    )
}
# The columns whose cells are numbers or booleans, by the type that Kubernetes declares, which is often "string".
_VALUES = {
    "integer": (
        *("Active", "Allowed Disruptions", "Current", "Desired", "Drivers", "Mutations", "Validations", "Value"),
        *("Webhooks", "DaemonSet/Available", "DaemonSet/Up-to-date"),
        *("DaemonSet/Ready", "ReplicaSet/Ready", "ReplicationController/Ready"),
    ),
    "boolean": (
        "Attached",
        "AttachRequired",
        "Global-Default",
        "PodInfoOnMount",
        "RequiresRepublish",
        "StorageCapacity",
    ),
    "string": (
        *("AllowVolumeExpansion", "Count", "Data", "MaxPods", "Replicas", "Revision", "Secrets"),
        *("Deployment/Available", "Deployment/Up-to-date"),
    ),
}
# Columns of text that declare another type.
_TEXTS = {"Created At": "date", "Suspend": "boolean"}


@dataclass(frozen=True)
class TableColumn:
    """The definition of a column, and the function that returns an object's cell."""

    definition: Document
    cell: Callable[[Message, datetime], object]


def columns(kind: Kind) -> list[TableColumn]:
    """Return the columns of a kind."""
    if not isinstance(kind, CustomKind):
        return _of_built_in(kind)
    described = [_of_definition(each) for each in kind.version_spec.additional_printer_columns]
    return [_of_text("", NAME), *(described or [TableColumn(_definition("Age", "date"), AGE.cell)])]


@cache
def _of_built_in(kind: Kind) -> list[TableColumn]:
    own = registry.columns(kind, wide=True, with_namespace=False)
    return [_of_text(kind.kind, column) for column in table_layouts.adapt(kind, own)]


def _definition(name: str, type_name: str, format_name: str = "", priority: int = 0, description: str = "") -> Document:
    return {"name": name, "type": type_name, "format": format_name, "description": description, "priority": priority}


def _of_text(kind: str, column: Column) -> TableColumn:
    name = _SPELLINGS.get(column.heading, column.heading.title())
    declared = next((each for each, names in _VALUES.items() if name in names or f"{kind}/{name}" in names), "")
    format_name = "name" if name in ("Name", "Attacher") else ""
    definition = _definition(name, declared or _TEXTS.get(name, "string"), format_name, int(column.wide))
    return TableColumn(definition, (lambda obj, now: orjson.loads(column.cell(obj, now))) if declared else column.cell)


def _of_definition(column: CustomResourceColumnDefinition) -> TableColumn:
    definition = _definition(column.name, column.type, column.format, column.priority, column.description)
    try:
        return TableColumn(definition, partial(_custom_cell, jsonpath.relaxed(column.json_path), column.type))
    except jsonpath.JsonPathError:
        return TableColumn(definition, lambda _obj, _now: None)


def _custom_cell(path: jsonpath.JsonPath, type_name: str, obj: Message, now: datetime) -> object:
    """Return the first value at a path; None if there is none of the column's type."""
    try:
        value = next(iter(path.find(codec.encode(obj))), None)
    except jsonpath.JsonPathError:
        return None
    match type_name, value:
        case "string", _ if value is not None:
            return jsonpath.show(value)
        case _, bool():
            return value if type_name == "boolean" else None
        case "integer" | "number", int() | float() as number:
            return int(number) if type_name == "integer" and abs(number) < 2**63 else float(number)
        case "date", str(text):
            return _age(text, now)
    return None


def _age(text: str, now: datetime) -> str:
    try:
        seconds = int((now - datetime.fromisoformat(text)).total_seconds())
    except (ValueError, TypeError):
        return "<invalid>"
    return duration(max(0, seconds)) if seconds >= -1 else "<invalid>"
