"""NetworkPolicies and their pods."""

from __future__ import annotations

import yaml
from steersman.core.v1 import Pod
from steersman.messages import codec
from steersman.networking.v1 import NetworkPolicy


def pod(name: str, address: str, node_name: str, *, namespace: str = "default") -> Pod:
    made = Pod(metadata={"name": name, "namespace": namespace, "labels": {"app": name}}, spec={"node_name": node_name})
    container = made.spec.containers.add(name="main", image="none")
    container.ports.add(name="https", container_port=443)
    made.status.pod_ip, made.status.phase = address, "Running"
    return made


def policy(spec: str) -> NetworkPolicy:
    manifest = {
        "apiVersion": "networking.k8s.io/v1",
        "kind": "NetworkPolicy",
        "metadata": {"name": "p", "namespace": "default"},
    }
    made = codec.decode_object({**manifest, "spec": yaml.safe_load(spec)})
    assert isinstance(made, NetworkPolicy)
    return made
