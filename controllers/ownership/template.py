"""Pods and other objects made from a workload's template."""

from __future__ import annotations

import hashlib

from steersman.core.v1.pod_pb2 import Pod, PodTemplateSpec

# Leaves room for the suffix that the apiserver generates.
PREFIX_CHARACTERS_MAX = 58
# Without vowels, so that no words appear in names.
_CHARACTERS = "bcdfghjklmnpqrstvwxz2456789"
HASH_CHARACTERS = 10
NAME_CHARACTERS_MAX = 253


def pod_from(template: PodTemplateSpec, owner_name: str) -> Pod:
    """Return a new pod with a generated name."""
    pod = Pod(spec=template.spec)
    pod.metadata.generate_name = f"{owner_name[:PREFIX_CHARACTERS_MAX]}-"
    pod.metadata.labels.update(template.metadata.labels)
    pod.metadata.annotations.update(template.metadata.annotations)
    pod.metadata.finalizers.extend(template.metadata.finalizers)
    return pod


def named_by_hash(owner_name: str, name_hash: str) -> str:
    """Return the name of a ReplicaSet or revision: that of its owner, shortened if necessary, and the hash."""
    return f"{owner_name[: NAME_CHARACTERS_MAX - HASH_CHARACTERS - 1]}-{name_hash}"


def hash_of(template: PodTemplateSpec, collisions: int = 0) -> str:
    """Return the hash of a template for names; `collisions` varies it after a collision with another template."""
    content = template.SerializeToString(deterministic=True) + collisions.to_bytes(4, "little")
    number = int.from_bytes(hashlib.sha256(content).digest()[:8], "little")
    text = ""
    for _ in range(HASH_CHARACTERS):
        number, digit = divmod(number, len(_CHARACTERS))
        text += _CHARACTERS[digit]
    return text
