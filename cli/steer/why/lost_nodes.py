"""Findings about pods and volumes whose node is off, unreachable or cordoned."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from typing import TYPE_CHECKING

from steersman.core.v1 import Node, PersistentVolume, Pod
from steersman.rules.conditions import condition, is_ready
from steersman.rules.nodes import failover
from steersman.rules.owners import controller_of
from steersman.rules.volumes import volume_moves
from steersman.rules.volumes.persistent_volumes import claims_in, nodes_of_volume

from steer.why.facts import Facts, Finding, ago, one_line

if TYPE_CHECKING:
    from steersman.messages.types import Object

_REPLACED_EARLY = ("ReplicaSet", "ReplicationController")


def is_stranded(volume: PersistentVolume, nodes: Sequence[Node]) -> bool:
    """Return whether no ready node can use a volume; False if the nodes are not known."""
    return (
        bool(nodes) and volume.spec.HasField("node_affinity") and not any(map(is_ready, nodes_of_volume(volume, nodes)))
    )


def stranded_volumes(facts: Facts[Object], claims: Iterable[str]) -> Iterator[Finding]:
    """Yield the claims whose volumes can be used only on nodes that are not ready, or were deleted."""
    stranded = {name for name, volume in facts.volumes.items() if is_stranded(volume, facts.nodes)}
    names = [each for each in claims if each in stranded]
    # A pod needs all its volumes on one node, so they are restored together.
    neighbours = (pod for pod in facts.pods if pod.metadata.namespace == facts.obj.metadata.namespace)
    together = {*names, *(it for pod in neighbours if {*names} & {*claims_in(pod)} for it in claims_in(pod))} & stranded
    for claim in names:
        volume = facts.volumes[claim]
        details, advice = restore_advice(facts, sorted(together), "if the node is lost for good")
        if nodes := nodes_of_volume(volume, facts.nodes):
            name = nodes[0].metadata.name
            start = f"start node {name} (local cluster: steer node start {name}); the pods of the claim continue there"
            yield Finding(
                f"the data of claim {claim} is on node {name}, which is {_state(nodes[0])}", details, (start, *advice)
            )
        elif name := volume_moves.node_of(volume):
            yield Finding(f"the data of claim {claim} is on node {name}, which was deleted", details, advice)


def restore_advice(facts: Facts[Object], claims: Sequence[str], case: str) -> tuple[tuple[str, ...], tuple[str, ...]]:
    """Return the details about the newest backup of some claims, and the command that restores it in some case."""
    rest = f"-n {facts.obj.metadata.namespace} --claim {','.join(claims)} --in-place"
    newest = next((each for each in facts.backups or () if each.claims.issuperset(claims)), None)
    if newest is None:
        details = () if facts.backups is None else ("no Backup in this cluster has its data",)
        return details, (f"{case}, and you have a backup: steer create restore --from BACKUP {rest}",)
    command = f"steer create restore --from {newest.backup} --repository {newest.repository} {rest}"
    return (f"its newest backup is {newest.backup}, {newest.age(facts.now)} old",), (f"{case}: {command}",)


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
