"""Selects the pods to delete, with the reason."""

from __future__ import annotations

from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass
from typing import TYPE_CHECKING

from steersman.rules.conditions import FINISHED, is_ready
from steersman.rules.nodes.failover import OUT_OF_SERVICE

if TYPE_CHECKING:
    from steersman.core.v1 import Node, Pod

EVICTED = "Evicted"


@dataclass(frozen=True)
class Removal:
    """A pod to delete.

    Attributes:
        pod: the pod.
        reason: the reason, for people.
        orphaned: True if its node does not exist.
    """

    pod: Pod
    reason: str
    orphaned: bool = False


def removals(
    pods: Sequence[Pod], nodes: Mapping[str, Node], gone_nodes: Collection[str], terminated_max: int
) -> list[Removal]:
    """Return the pods to delete.

    Args:
        pods: all pods.
        nodes: all nodes by name.
        gone_nodes: names of nodes that are confirmed to be deleted.
        terminated_max: maximum number of finished pods; 0: no limit.
    """
    found: list[Removal] = []
    ended: list[Pod] = []
    for pod in pods:
        going = pod.metadata.HasField("deletion_timestamp")
        if pod.spec.node_name in gone_nodes:
            found.append(Removal(pod, "its node does not exist any more", orphaned=True))
        elif going and not pod.spec.node_name:
            found.append(Removal(pod, "it is being deleted and was never bound to a node"))
        elif going and is_out_of_service(nodes.get(pod.spec.node_name)):
            found.append(Removal(pod, "it is being deleted and its node is out of service"))
        elif pod.status.phase in FINISHED:
            ended.append(pod)
    surplus = len(ended) - terminated_max if terminated_max else 0
    if surplus > 0:
        # Evicted ones first, then the oldest.
        ended.sort(key=_rank)
        found += [Removal(pod, f"more than {terminated_max} pods have ended") for pod in ended[:surplus]]
    return found


def _rank(pod: Pod) -> tuple[bool, int, str]:
    return pod.status.reason != EVICTED, pod.metadata.creation_timestamp.seconds, pod.metadata.name


def is_out_of_service(node: Node | None) -> bool:
    """Return whether a node is certain not to run pods: it has the taint, and its agent does not contradict."""
    return node is not None and not is_ready(node) and any(taint.key == OUT_OF_SERVICE for taint in node.spec.taints)
