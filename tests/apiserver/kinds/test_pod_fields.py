"""No field of a pod is ignored silently: something reads it, or its writer gets a warning."""

from __future__ import annotations

import re
from collections.abc import Iterator
from pathlib import Path
from typing import Any

from steersman.core.v1.pod_pb2 import PodSpec

from apiserver.strategies import pod_warnings

ROOT = Path(__file__).parents[3]
READERS = (
    "nodeagent",
    "scheduler",
    "controllers",
    "apiserver/admission",
    "apiserver/authz",
    "sdk/steersman/rules/quota.py",
    "sdk/steersman/rules/tolerations.py",
)
# Messages of other objects inside of a pod, and volumes, of which pod_warnings knows the supported types.
ELSEWHERE = ("ObjectMeta", "PersistentVolumeClaimTemplate", "VolumeSource")


def fields(descriptor: Any, path: str, seen: set[str]) -> Iterator[tuple[str, str, str]]:
    """Return the path, the message's name and the name of each field."""
    for field in descriptor.fields:
        here = f"{path}.{field.name}"
        yield here, descriptor.name, field.name
        inner = field.message_type
        if inner is None or inner.name in ELSEWHERE or (descriptor.name, field.name) in pod_warnings.WITHOUT_EFFECT:
            continue
        if inner.full_name.startswith("steersman.core") and inner.full_name not in seen:
            seen.add(inner.full_name)
            yield from fields(inner, here, seen)


def test_each_field_is_read_or_warned_of() -> None:
    files = [
        file
        for reader in READERS
        for file in ([ROOT / reader] if reader.endswith(".py") else (ROOT / reader).rglob("*.py"))
    ]
    warned = pod_warnings.WITHOUT_EFFECT.keys() | {key[:2] for key in pod_warnings.VALUES_WITHOUT_EFFECT}
    words = {word for file in files for word in re.findall(r"\w+", file.read_text())}
    ignored = [
        path
        for path, message, name in fields(PodSpec.DESCRIPTOR, "spec", set())
        if name not in words and (message, name) not in warned
    ]
    assert ignored == []


def test_a_warning_names_the_field() -> None:
    spec = PodSpec(host_users=False)
    container = spec.containers.add(name="a")
    container.volume_mounts.add(name="v", bind_mount_options=["noexec"])
    container.security_context.proc_mount = "Unmasked"
    spec.volumes.add(name="v").volume_source.glusterfs.path = "x"
    assert pod_warnings.warnings(spec) == [
        "spec.volumes[0].glusterfs: volumes of this type are not mounted",
        "spec.containers[0].volumeMounts[0].bindMountOptions: the volume is mounted with its own options",
        "spec.containers[0].securityContext.procMount: parts of /proc stay masked without a user namespace",
        "spec.hostUsers: no user namespace is created",
    ]
