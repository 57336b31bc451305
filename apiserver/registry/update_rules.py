"""The kinds whose updates have further rules in Kubernetes. Clients ask for them in `WriteOptions`."""

from __future__ import annotations

from steersman.custom_resources.kind import CustomKind
from steersman.kinds import Kind

_CREATED = frozenset(
    {
        *("Endpoints", "Event", "Lease", "LimitRange", "RuntimeClass", "Service"),
        *("Role", "RoleBinding", "ClusterRole", "ClusterRoleBinding"),
    }
)
_VERSIONED = frozenset({"CSIDriver", "CSINode", "CSIStorageCapacity", "ClusterTrustBundle", "VolumeAttachment"})
_VERSIONED_GROUPS = frozenset(
    {
        *("admissionregistration.k8s.io", "apiextensions.k8s.io", "apiregistration.k8s.io", "coordination.k8s.io"),
        *("node.k8s.io", "policy", "snapshot.storage.k8s.io"),
    }
)


def is_created_by_update(kind: Kind) -> bool:
    """Return whether the update of a missing object creates it."""
    return not isinstance(kind, CustomKind) and kind.kind in _CREATED


def needs_version(kind: Kind) -> bool:
    """Return whether an update must name the resource version that it replaces."""
    return isinstance(kind, CustomKind) or kind.kind in _VERSIONED or kind.group in _VERSIONED_GROUPS
