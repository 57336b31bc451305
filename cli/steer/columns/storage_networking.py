"""Table columns of storage and networking kinds."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from datetime import datetime
from typing import TYPE_CHECKING

from steer.columns.cells import AGE, NAME, Column, age, label_selector, pairs

if TYPE_CHECKING:
    from steersman.core.v1 import Endpoints, PersistentVolume
    from steersman.events.v1 import Event
    from steersman.messages.types import Object, Quantity
    from steersman.networking.v1 import Ingress

_MODES = {"ReadWriteOnce": "RWO", "ReadOnlyMany": "ROX", "ReadWriteMany": "RWX", "ReadWriteOncePod": "RWOP"}
_DEFAULT_CLASS = "storageclass.kubernetes.io/is-default-class"
_DEFAULT_INGRESS = "ingressclass.kubernetes.io/is-default-class"


def _modes(modes: Iterable[str]) -> str:
    return ",".join(_MODES.get(mode, mode) for mode in modes)


def _marked(obj: Object, annotation: str) -> str:
    default = obj.metadata.annotations.get(annotation) == "true" if annotation in obj.metadata.annotations else False
    return f"{obj.metadata.name} (default)" if default else str(obj.metadata.name)


def _amount(resources: Mapping[str, Quantity]) -> str:
    return str(resources["storage"].value) if "storage" in resources else ""


def _claim(volume: PersistentVolume, _now: datetime) -> str:
    reference = volume.spec.claim_ref
    return f"{reference.namespace}/{reference.name}" if reference.name else ""


def _hosts(ingress: Ingress, _now: datetime) -> str:
    return ",".join(rule.host for rule in ingress.spec.rules if rule.host) or "*"


def _addresses(ingress: Ingress, _now: datetime) -> str:
    return ",".join(point.ip or point.hostname for point in ingress.status.load_balancer.ingress)


def _endpoints(endpoints: Endpoints, _now: datetime) -> str:
    shown = [
        f"{address.ip}:{port.port}"
        for subset in endpoints.subsets
        for address in subset.addresses
        for port in subset.ports
    ]
    return ",".join(shown[:3]) + (f" + {len(shown) - 3} more" if len(shown) > 3 else "") or "<none>"


def _last_seen(event: Event, now: datetime) -> str:
    last = event.series.last_observed_time
    return age(last if last.seconds else event.event_time, now)


RESOURCES: dict[str, list[Column]] = {
    "PersistentVolume": [
        NAME,
        Column("CAPACITY", lambda v, _: _amount(v.spec.capacity)),
        Column("ACCESS MODES", lambda v, _: _modes(v.spec.access_modes)),
        Column("RECLAIM POLICY", lambda v, _: v.spec.persistent_volume_reclaim_policy),
        Column("STATUS", lambda v, _: "Terminating" if v.metadata.HasField("deletion_timestamp") else v.status.phase),
        Column("CLAIM", _claim),
        Column("STORAGECLASS", lambda v, _: v.spec.storage_class_name),
        Column("VOLUMEATTRIBUTESCLASS", lambda v, _: v.spec.volume_attributes_class_name or "<unset>"),
        Column("REASON", lambda v, _: v.status.reason),
        AGE,
        Column("VOLUMEMODE", lambda v, _: v.spec.volume_mode, wide=True),
    ],
    "PersistentVolumeClaim": [
        NAME,
        Column("STATUS", lambda c, _: "Terminating" if c.metadata.HasField("deletion_timestamp") else c.status.phase),
        Column("VOLUME", lambda c, _: c.spec.volume_name),
        Column("CAPACITY", lambda c, _: _amount(c.status.capacity)),
        Column("ACCESS MODES", lambda c, _: _modes(c.status.access_modes)),
        Column("STORAGECLASS", lambda c, _: c.spec.storage_class_name),
        Column("VOLUMEATTRIBUTESCLASS", lambda c, _: c.spec.volume_attributes_class_name or "<unset>"),
        AGE,
        Column("VOLUMEMODE", lambda c, _: c.spec.volume_mode, wide=True),
    ],
    "StorageClass": [
        Column("NAME", lambda c, _: _marked(c, _DEFAULT_CLASS)),
        Column("PROVISIONER", lambda c, _: c.provisioner),
        Column("RECLAIMPOLICY", lambda c, _: c.reclaim_policy),
        Column("VOLUMEBINDINGMODE", lambda c, _: c.volume_binding_mode),
        Column("ALLOWVOLUMEEXPANSION", lambda c, _: str(bool(c.allow_volume_expansion)).lower()),
        AGE,
    ],
    "VolumeSnapshot": [
        NAME,
        Column("READYTOUSE", lambda s, _: str(bool(s.status.ready_to_use)).lower()),
        Column("SOURCEPVC", lambda s, _: s.spec.source.persistent_volume_claim_name),
        Column("SOURCESNAPSHOTCONTENT", lambda s, _: s.spec.source.volume_snapshot_content_name),
        Column("RESTORESIZE", lambda s, _: s.status.restore_size.value),
        Column("SNAPSHOTCLASS", lambda s, _: s.spec.volume_snapshot_class_name),
        Column("SNAPSHOTCONTENT", lambda s, _: s.status.bound_volume_snapshot_content_name),
        Column("CREATIONTIME", lambda s, now: age(s.status.creation_time, now)),
        AGE,
    ],
    "VolumeSnapshotContent": [
        NAME,
        Column("READYTOUSE", lambda c, _: str(bool(c.status.ready_to_use)).lower()),
        Column("RESTORESIZE", lambda c, _: str(c.status.restore_size or "")),
        Column("DELETIONPOLICY", lambda c, _: c.spec.deletion_policy),
        Column("DRIVER", lambda c, _: c.spec.driver),
        Column("VOLUMESNAPSHOTCLASS", lambda c, _: c.spec.volume_snapshot_class_name),
        Column("VOLUMESNAPSHOT", lambda c, _: c.spec.volume_snapshot_ref.name),
        Column("VOLUMESNAPSHOTNAMESPACE", lambda c, _: c.spec.volume_snapshot_ref.namespace),
        AGE,
    ],
    "VolumeSnapshotClass": [
        NAME,
        Column("DRIVER", lambda c, _: c.driver),
        Column("DELETIONPOLICY", lambda c, _: c.deletion_policy),
        AGE,
    ],
    "VolumeAttributesClass": [NAME, Column("DRIVERNAME", lambda c, _: c.driver_name), AGE],
    "CSIStorageCapacity": [
        NAME,
        Column("STORAGECLASSNAME", lambda c, _: c.storage_class_name),
        Column("CAPACITY", lambda c, _: c.capacity.value),
        Column("NODETOPOLOGY", lambda c, _: pairs(c.node_topology.match_labels), wide=True),
        AGE,
    ],
    "VolumeAttachment": [
        NAME,
        Column("ATTACHER", lambda a, _: a.spec.attacher),
        Column("PV", lambda a, _: a.spec.source.persistent_volume_name),
        Column("NODE", lambda a, _: a.spec.node_name),
        Column("ATTACHED", lambda a, _: str(bool(a.status.attached)).lower()),
        AGE,
    ],
    "CSIDriver": [
        NAME,
        Column("ATTACHREQUIRED", lambda d, _: str(bool(d.spec.attach_required)).lower()),
        Column("PODINFOONMOUNT", lambda d, _: str(bool(d.spec.pod_info_on_mount)).lower()),
        Column("STORAGECAPACITY", lambda d, _: str(bool(d.spec.storage_capacity)).lower()),
        Column("TOKENREQUESTS", lambda d, _: ",".join(each.audience for each in d.spec.token_requests) or "<unset>"),
        Column("REQUIRESREPUBLISH", lambda d, _: str(bool(d.spec.requires_republish)).lower()),
        Column("MODES", lambda d, _: ",".join(d.spec.volume_lifecycle_modes)),
        AGE,
    ],
    "CSINode": [NAME, Column("DRIVERS", lambda n, _: str(len(n.spec.drivers))), AGE],
    "Ingress": [
        NAME,
        Column("CLASS", lambda i, _: i.spec.ingress_class_name or "<none>"),
        Column("HOSTS", _hosts),
        Column("ADDRESS", _addresses),
        Column("PORTS", lambda i, _: "80, 443" if i.spec.tls else "80"),
        AGE,
    ],
    "IngressClass": [
        Column("NAME", lambda c, _: _marked(c, _DEFAULT_INGRESS)),
        Column("CONTROLLER", lambda c, _: c.spec.controller),
        Column("PARAMETERS", lambda c, _: c.spec.parameters.name or "<none>"),
        AGE,
    ],
    "NetworkPolicy": [
        NAME,
        Column("POD-SELECTOR", lambda p, _: label_selector(p.spec.pod_selector)),
        AGE,
    ],
    "Endpoints": [NAME, Column("ENDPOINTS", _endpoints), AGE],
    "RuntimeClass": [NAME, Column("HANDLER", lambda c, _: c.handler), AGE],
    "Event.events.k8s.io": [
        Column("LAST SEEN", _last_seen),
        Column("TYPE", lambda event, _: event.type),
        Column("REASON", lambda event, _: event.reason),
        Column("OBJECT", lambda event, _: f"{event.regarding.kind.lower()}/{event.regarding.name}"),
        Column("CONTROLLER", lambda event, _: event.reporting_controller, wide=True),
        Column("MESSAGE", lambda event, _: event.note),
    ],
}
