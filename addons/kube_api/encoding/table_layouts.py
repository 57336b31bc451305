"""The columns in which Kubernetes' tables differ from `steer get`, whose layout scripts rely on."""

from __future__ import annotations

from collections.abc import Callable
from datetime import datetime

from steer.columns.cells import NAME, Column, age
from steersman.core.v1 import Endpoints, Event, Node
from steersman.discovery.v1 import EndpointSlice
from steersman.kinds import Kind
from steersman.messages import codec
from steersman.networking.v1 import IngressClass
from steersman.rules.conditions import condition

from component_base.event_conversion import to_stored

_CREATED = Column("CREATED AT", lambda obj, _: codec.show_time(obj.metadata.creation_timestamp))
_MODES = ("RWO", "ROX", "RWX", "RWOP")


def adapt(kind: Kind, own: list[Column]) -> list[Column]:
    """Return Kubernetes' columns of a kind, given the columns of `steer get`."""
    if kind.kind in ("CustomResourceDefinition", "CSIStorageCapacity"):
        return [NAME, _CREATED]
    if kind.kind == "Event":
        return [_of_core_event(each) for each in _EVENT] if kind.group else _EVENT
    return [_replacement(kind.kind, each) for each in own]


def _replacement(kind: str, own: Column) -> Column:
    def edited(edit: Callable[[str], str]) -> Column:
        return own._replace(cell=lambda obj, now: edit(own.cell(obj, now)))

    match kind, own.heading:
        case "Node", "POD-CIDR":
            return Column("EXTERNAL-IP", _external_ip, wide=True)
        case "Node", "STATUS":
            return own._replace(cell=_node_status)
        case "Node", "OS-IMAGE" | "KERNEL-VERSION" | "CONTAINER-RUNTIME":
            return edited(lambda text: text or "<unknown>")
        case _, "ACCESS MODES":
            return edited(lambda text: ",".join(mode for mode in _MODES if mode in text.split(",")))
        case "Ingress", "HOSTS":
            return edited(lambda text: _first(text.split(","), 3))
        case "HorizontalPodAutoscaler", "TARGETS":
            return edited(lambda text: _first(text.split(", "), 2, ", "))
        case "EndpointSlice", "ENDPOINTS":
            return own._replace(cell=_slice_endpoints)
        case "Endpoints", "ENDPOINTS":
            return own._replace(cell=_endpoints)
        case "ResourceQuota", "REQUEST" | "LIMIT":
            return own._replace(cell=lambda quota, now: own.cell(quota, now) if quota.status.hard else "")
        case "IngressClass", "NAME":
            return NAME
        case "IngressClass", "PARAMETERS":
            return own._replace(cell=_parameters)
    return own


def _first(texts: list[str], count: int, separator: str = ",") -> str:
    return separator.join(texts[:count]) + (f" + {len(texts) - count} more..." if len(texts) > count else "")


def _external_ip(node: Node, _now: datetime) -> str:
    return next((each.address for each in node.status.addresses if each.type == "ExternalIP"), "<none>")


def _node_status(node: Node, _now: datetime) -> str:
    ready = condition(node, "Ready")
    word = "Unknown" if ready is None else "Ready" if ready.status == "True" else "NotReady"
    return f"{word},SchedulingDisabled" if node.spec.unschedulable else word


def _slice_endpoints(found: EndpointSlice, _now: datetime) -> str:
    return _first([address for endpoint in found.endpoints for address in endpoint.addresses], 3) or "<unset>"


def _endpoints(found: Endpoints, _now: datetime) -> str:
    shown: list[str] = []
    for subset in found.subsets:
        ips = [each.ip for each in subset.addresses]
        hosts = [f"[{ip}]" if ":" in ip else ip for ip in ips]
        shown += [f"{host}:{port.port}" for port in subset.ports for host in hosts] or ips
    return _first(shown, 3) if found.subsets else "<none>"


def _parameters(found: IngressClass, _now: datetime) -> str:
    reference = found.spec.parameters
    kind = f"{reference.kind}.{reference.api_group}" if reference.api_group else reference.kind
    return f"{kind}/{reference.name}" if reference.name else "<none>"


def _first_seen(event: Event, now: datetime) -> str:
    return age(event.first_timestamp if event.first_timestamp.seconds else event.event_time, now)


def _last_seen(event: Event, now: datetime) -> str:
    last = event.series.last_observed_time if event.HasField("series") else event.last_timestamp
    return age(last, now) if last.seconds else _first_seen(event, now)


def _source(event: Event, _now: datetime) -> str:
    component = event.source.component or event.reporting_component
    instance = event.source.host or event.reporting_instance
    return f"{component}, {instance}" if instance else component


_EVENT = [
    Column("LAST SEEN", _last_seen),
    Column("TYPE", lambda event, _: event.type),
    Column("REASON", lambda event, _: event.reason),
    Column("OBJECT", lambda event, _: f"{event.involved_object.kind.lower()}/{event.involved_object.name}".rstrip("/")),
    Column("SUBOBJECT", lambda event, _: event.involved_object.field_path, wide=True),
    Column("SOURCE", _source, wide=True),
    Column("MESSAGE", lambda event, _: event.message.strip()),
    Column("FIRST SEEN", _first_seen, wide=True),
    Column("COUNT", lambda event, _: str(event.series.count or event.count or 1), wide=True),
    NAME._replace(wide=True),
]


def _of_core_event(column: Column) -> Column:
    return column._replace(
        cell=lambda event, now: column.cell(Event.FromString(to_stored(event.SerializeToString())), now)
    )
