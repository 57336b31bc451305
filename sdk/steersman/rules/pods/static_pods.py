"""Static pods: pods from files of a node, and their mirrors in the apiserver."""

from __future__ import annotations

from typing import Any

SOURCE = "kubernetes.io/config.source"
HASH = "kubernetes.io/config.hash"
MIRROR = "kubernetes.io/config.mirror"


def is_mirror(pod: Any) -> bool:
    """Return whether a pod of the apiserver only shows a static pod of its node."""
    return MIRROR in pod.metadata.annotations


def uid_on_node(pod: Any) -> str:
    """Return the UID under which the pod's node runs it: that of the static pod for a mirror."""
    return str(pod.metadata.annotations.get(MIRROR) or pod.metadata.uid)
