"""The addon `kube-api` as the cluster shows it: a port of the Service `kubernetes`."""

from __future__ import annotations

from steersman.core.v1 import Service

NAMESPACE, SERVICE, PORT_NAME = "default", "kubernetes", "https"
PORT = 6445
# The addon's certificate has this name and the apiserver's does not, so a lab's gateway routes by it.
SERVER_NAME = "kubernetes.default.svc.cluster.local"
REMEDY = "steer addons enable kube-api"


def is_enabled(kubernetes: Service | None) -> bool:
    """Return whether pods can reach the REST API, given the Service `kubernetes`."""
    return kubernetes is not None and any(port.name == PORT_NAME for port in kubernetes.spec.ports)
