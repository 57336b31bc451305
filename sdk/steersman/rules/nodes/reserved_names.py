"""Names that belong to the control plane, and that no node may have."""

from __future__ import annotations

# Host names and user names of the control plane. A node with such a name would get a certificate with which it could
# impersonate the control plane.
CONTROL_PLANE = frozenset(
    {"localhost", "kubernetes", "apiserver", "kube-apiserver", "store", "etcd"}
    | {"scheduler", "kube-scheduler", "controllers", "controller-manager", "kube-controller-manager"}
)


def is_reserved(name: str) -> bool:
    """Return whether a name is reserved for the control plane or a Service, and thus forbidden for nodes."""
    name = name.lower()
    return (
        name in CONTROL_PLANE
        or name.startswith("kubernetes.")
        or name.endswith((".svc", ".apiserver"))
        or ".svc." in name
    )
