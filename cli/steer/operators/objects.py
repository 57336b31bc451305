"""The objects that run an operator."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass

from google.protobuf.message import Message
from steersman.controller.permissions import OPERATOR_LABEL, Permission, access_objects, labels_of
from steersman.messages import codec

READY_PORT = 8081
NOBODY = 65534


@dataclass(frozen=True)
class Operator:
    """The name that a program gives to `run_controller`, and the permissions that its set-up declares."""

    name: str
    permissions: Sequence[Permission]


def flags_in(namespace: str) -> list[str]:
    """Return the flags of every operator. Even one replica needs the election, because a rollout starts a second."""
    return ["--leader-elect", f"--leader-elect-namespace={namespace}", "--log-format=console"]


def objects_of(operator: Operator, namespace: str, image: str, flags: Sequence[str], replicas: int) -> list[Message]:
    """Return the RBAC objects, and last a Deployment that meets the pod security level `restricted`."""
    name = operator.name
    container = {
        "name": "operator",
        "image": image,
        "args": [*flags_in(namespace), f"--ready-address=:{READY_PORT}", *flags],
        "env": [{"name": "NO_COLOR", "value": "1"}],
        "readinessProbe": {"tcpSocket": {"port": READY_PORT}, "periodSeconds": 1},
        "resources": {"requests": {"cpu": "10m", "memory": "64Mi"}},
        "securityContext": {"allowPrivilegeEscalation": False, "capabilities": {"drop": ["ALL"]}},
    }
    user = {"runAsNonRoot": True, "runAsUser": NOBODY, "runAsGroup": NOBODY}
    pod = {
        "serviceAccountName": name,
        "securityContext": {**user, "seccompProfile": {"type": "RuntimeDefault"}},
        "containers": [container],
    }
    deployment = {
        "apiVersion": "apps/v1",
        "kind": "Deployment",
        "metadata": {"name": name, "namespace": namespace, "labels": labels_of(name, namespace)},
        "spec": {
            "replicas": replicas,
            "selector": {"matchLabels": {OPERATOR_LABEL: name}},
            "template": {"metadata": {"labels": {OPERATOR_LABEL: name}}, "spec": pod},
        },
    }
    return [*access_objects(name, namespace, operator.permissions), codec.decode_object(deployment)]
