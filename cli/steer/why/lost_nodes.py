"""Findings about pods and volumes whose node is off, unreachable or cordoned."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from typing import TYPE_CHECKING

from steersman.core.v1 import Node, Pod
from steersman.rules.conditions import condition, is_ready
from steersman.rules.nodes import failover
from steersman.rules.owners import controller_of
from steersman.rules.volumes import volume_moves
from steersman.rules.volumes.persistent_volumes import claims_in, nodes_of_volume

from steer.why.facts import Facts, Finding, ago, one_line

if TYPE_CHECKING:
    from steersman.messages.types import Object

_REPLACED_EARLY = ("ReplicaSet", "ReplicationController")


def stranded_volumes(facts: Facts[Object], claims: Iterable[str]) -> Iterator[Finding]:
    """Yield the claims whose volumes can be used only on nodes that are not ready."""
    for claim in claims:
        volume = facts.volumes.get(claim)
        if volume is None or not volume.spec.HasField("node_affinity"):
            continue
        nodes = nodes_of_volume(volume, facts.nodes)
        if nodes and not any(map(is_ready, nodes)):
            name = nodes[0].metadata.name
            yield Finding(
                f"the data of claim {claim} is on node {name}, which is {_state(nodes[0])}",
                (),
                (f"start node {name} (local cluster: steer node start {name}); the pods of the claim continue there",),
            )


def pinned_volumes(facts: Facts[Pod]) -> Iterator[Finding]:
    """Yield the claims of a pending pod whose local volumes are on a cordoned node."""
    cordoned = {node.metadata.name for node in facts.nodes if node.spec.unschedulable and is_ready(node)}
    for claim in claims_in(facts.obj):
        volume = facts.volumes.get(claim)
        if volume is None or (node := volume_moves.node_of(volume)) not in cordoned:
            continue
        if (status := volume_moves.status_of(volume)) is not None:
            yield Finding(
                f"the data of claim {claim} is being moved from node {node} to node {status.move.target}",
                (one_line(status.message),) if status.message else (),
                (f"wait, or cancel the move: steer uncordon {node}",),
            )
            continue
        failure = volume.metadata.annotations.get(volume_moves.FAILURE)
        yield Finding(
            f"the data of claim {claim} is on node {node}, which is cordoned",
            (f"the last move failed: {one_line(failure)}",) if failure else (),
            (f"move it to another node: steer drain {node} --ignore-daemonsets --move-volumes",),
        )


def _state(node: Node) -> str:
    if any(taint.key == failover.OUT_OF_SERVICE for taint in node.spec.taints):
        return "off"
    ready = condition(node, "Ready")
    return "unreachable" if ready is not None and ready.status == "Unknown" else "not ready"


def unreachable_node(facts: Facts[Pod]) -> Finding | None:
    """Explain what becomes of a pod whose node is unreachable."""
    pod = facts.obj
    found = condition(pod, failover.NODE_UNREACHABLE)
    if found is None or found.status != "True":
        return None
    node, owner = pod.spec.node_name, controller_of(pod)
    limit_s = failover.unreachable_toleration_s(pod)
    fate = "it waits without a limit" if limit_s is None else f"otherwise it is deleted after {limit_s} s"
    if owner is None and limit_s is not None:
        fate += ", and no controller creates it again"
    details = [f"if the node returns, the pod continues with its data; {fate}"]
    if found.reason != failover.REPLACEABLE and owner is not None and owner.kind in _REPLACED_EARLY:
        details.append(f"it has no replacement: {one_line(found.message).partition('; ')[2]}")
    return Finding(
        f"node {node} is unreachable since {ago(found.last_transition_time, facts.now)} ago; the pod may still run",
        tuple(details),
        (
            f"steer why node/{node}",
            f"if the machine is off and stays off: steer taint node {node} {failover.OUT_OF_SERVICE}=:NoExecute",
        ),
    )
