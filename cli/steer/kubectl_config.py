"""The content of a configuration file for kubectl."""

from __future__ import annotations

import base64
from typing import Any

Kubeconfig = dict[str, Any]


def self_contained(
    name: str, server: str, authority: bytes, token: str, namespace: str, server_name: str = ""
) -> Kubeconfig:
    """Return a kubeconfig that needs no other file or program."""
    cluster = {"server": server, "certificate-authority-data": base64.b64encode(authority).decode()}
    if server_name:
        cluster["tls-server-name"] = server_name
    return one_context(name, cluster, {"token": token}, namespace)


def one_context(name: str, cluster: dict[str, str], user: dict[str, object], namespace: str) -> Kubeconfig:
    """Return a kubeconfig whose cluster, user and context have one name."""
    return {
        "apiVersion": "v1",
        "kind": "Config",
        "clusters": [{"name": name, "cluster": cluster}],
        "users": [{"name": name, "user": user}],
        "contexts": [{"name": name, "context": {"cluster": name, "user": name, "namespace": namespace}}],
        "current-context": name,
    }
