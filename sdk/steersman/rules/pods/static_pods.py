"""Static pods: pods from files of a node, and their mirrors in the apiserver."""

from __future__ import annotations

from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from steersman.core.v1 import Pod

SOURCE = "kubernetes.io/config.source"
HASH = "kubernetes.io/config.hash"
MIRROR = "kubernetes.io/config.mirror"


def is_mirror(pod: Pod) -> bool:
    """Return whether a pod of the apiserver only shows a static pod of its node."""
    return MIRROR in pod.metadata.annotations


def uid_on_node(pod: Pod) -> str:
    """Return the UID under which the pod's node runs it: that of the static pod for a mirror."""
    return pod.metadata.annotations.get(MIRROR) or pod.metadata.uid
