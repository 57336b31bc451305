"""The writes that a failing webhook does not block, because its own pods need them to come back."""

from __future__ import annotations

from collections.abc import Mapping
from typing import TYPE_CHECKING

from apiserver.admission.plugin import CONNECT, STATUS, WriteAttributes
from apiserver.flowcontrol import CONTROL_PLANE
from apiserver.webhooks.addresses import SERVICE_LABEL

if TYPE_CHECKING:
    from steersman.core.v1 import Service

_CONTROL_PLANE = CONTROL_PLANE | {"system:apiserver"}


def is_for_recovery(write: WriteAttributes, service: Service) -> bool:
    """Return whether a write is of a pod behind a webhook's Service, or is the system's part in running that pod."""
    is_control_plane = write.user.name in _CONTROL_PLANE
    is_node = write.user.node is not None
    match write.kind.qualified_plural:
        case "pods":
            return write.operation != CONNECT and _is_selected(write, service, service.spec.selector)
        case "endpointslices.discovery.k8s.io":
            return is_control_plane and _is_selected(write, service, {SERVICE_LABEL: service.metadata.name})
        case "leases.coordination.k8s.io":
            # Leader election and heartbeats.
            return is_control_plane or is_node
        case "nodes":
            # A node reports that it is ready, and a controller removes its taints.
            return is_control_plane or (is_node and write.operation == STATUS)
    return False


def _is_selected(write: WriteAttributes, service: Service, labels: Mapping[str, str]) -> bool:
    """Return whether the object has the labels before and after the write, and is in the Service's namespace."""
    if not labels or write.obj.metadata.namespace != service.metadata.namespace:
        return False
    states = [obj.metadata.labels for obj in (write.obj, write.old) if obj is not None]
    return all(state.get(key) == value for state in states for key, value in labels.items())
