"""Pods of an unreachable node: they are replaced early, and deleted late (docs/design/0010-failover.md).

The node controller gives each of them the condition `NodeUnreachable`, whose reason says whether a controller may
start a replacement beside it. The condition becomes false when the node returns.
"""

from __future__ import annotations

from collections.abc import Iterable

from steersman.core.v1 import Node, PersistentVolumeClaim, Pod, PodSpec, Taint, Toleration
from steersman.rules.conditions import condition
from steersman.rules.nodes.heartbeats import is_fenced
from steersman.rules.tolerations import toleration_s

NOT_READY, UNREACHABLE = "node.kubernetes.io/not-ready", "node.kubernetes.io/unreachable"
# Taint of a node that is known to be off. Its pods are deleted at once.
OUT_OF_SERVICE = "node.kubernetes.io/out-of-service"
OFF_TAINT = Taint(key=OUT_OF_SERVICE, value="nodeshutdown", effect="NoExecute")
# Kubernetes' default for nodes that are not ready or unreachable.
TOLERATION_S = 300

NODE_UNREACHABLE = "NodeUnreachable"
# Reasons of that condition.
REPLACEABLE, VOLUME_IN_USE, EVICTIONS_SUSPENDED = "Replaceable", "VolumeInUse", "EvictionsSuspended"
NO_SURGE = "NoSurge"
NODE_RETURNED = "NodeReturned"

# Annotation of a replacement: the name of the pod that it was started for, or that the replaced pod was started for.
REPLACES = "steersman.io/replaces"
# Annotation of a pod whose toleration of 0 s is intended, and not the default of releases up to 0.1.1.
IMMEDIATE_EVICTION = "steersman.io/immediate-eviction"

SHARED_ACCESS_MODES = frozenset({"ReadWriteMany", "ReadOnlyMany"})
_UNREACHABLE_TAINT = Taint(key=UNREACHABLE, effect="NoExecute")


def is_lost(node: Node | None) -> bool:
    """Return whether a node is deleted, off or unreachable, so that it reports nothing about its pods."""
    if node is None or any(taint.key == OUT_OF_SERVICE for taint in node.spec.taints):
        return True
    ready = condition(node, "Ready")
    return ready is not None and ready.status == "Unknown"


def default_toleration(key: str, seconds: int) -> Toleration:
    """Return the toleration that the apiserver adds to pods for one of the two taints."""
    return Toleration(key=key, operator="Exists", effect="NoExecute", toleration_seconds=seconds)


_FORMER_DEFAULT = default_toleration(UNREACHABLE, 0)


def seems_to_have_former_default(pod: Pod) -> bool:
    """Return whether a pod's tolerations look as releases wrote them: 0 s for unreachable, after one for not ready."""
    if is_fenced(pod) or _FORMER_DEFAULT not in pod.spec.tolerations:
        return False
    tolerations = list(pod.spec.tolerations)
    return any(each.key == NOT_READY for each in tolerations[: tolerations.index(_FORMER_DEFAULT)])


def effective_tolerations(pod: Pod) -> list[Toleration]:
    """Return the tolerations of a pod, with the current default in place of the former one."""
    if IMMEDIATE_EVICTION in pod.metadata.annotations or not seems_to_have_former_default(pod):
        return list(pod.spec.tolerations)
    current = default_toleration(UNREACHABLE, TOLERATION_S)
    return [current if each == _FORMER_DEFAULT else each for each in pod.spec.tolerations]


def unreachable_toleration_s(pod: Pod) -> int | None:
    """Return the seconds for which a pod stays on an unreachable node; None: without a limit."""
    return toleration_s(effective_tolerations(pod), _UNREACHABLE_TAINT)


def is_replaceable(pod: Pod) -> bool:
    """Return whether a controller may start a replacement beside a pod, which may still run on its unreachable node."""
    found = condition(pod, NODE_UNREACHABLE)
    return found is not None and found.status == "True" and found.reason == REPLACEABLE


def asks_to_wait(template: PodSpec) -> bool:
    """Return whether a template sets a time of its own for unreachable nodes; its pods are not replaced before it."""
    return toleration_s(template.tolerations, _UNREACHABLE_TAINT) != 0


def exclusive_claims(pod: Pod, claims: Iterable[PersistentVolumeClaim]) -> list[str]:
    """Return the claims that a pod's replacement could not use while the pod exists.

    Args:
        pod: the pod. The replacement gets ephemeral volumes of its own.
        claims: claims of its namespace. A missing one counts as exclusive.
    """
    modes = {claim.metadata.name: set(claim.spec.access_modes) for claim in claims}
    uses = (volume.volume_source.persistent_volume_claim for volume in pod.spec.volumes)
    return [
        use.claim_name
        for use in uses
        if use.claim_name and not _is_shared(modes.get(use.claim_name, set()), use.read_only)
    ]


def _is_shared(modes: set[str], is_read_only: bool) -> bool:
    # ReadOnlyMany beside ReadWriteOnce allows many readers, and still one writer.
    return "ReadWriteMany" in modes or ("ReadOnlyMany" in modes and (is_read_only or len(modes) == 1))
