"""The plan of a restore in place, for people."""

from __future__ import annotations

from collections.abc import Mapping, Sequence

from steersman.core.v1 import Node, PersistentVolume, PersistentVolumeClaim, Pod
from steersman.messages import codec
from steersman.rules.nodes.failover import is_lost
from steersman.rules.owners import controller_of
from steersman.rules.recreation.claim_users import is_running_job
from steersman.rules.recreation.fields import names_its_volume
from steersman.rules.volumes import volume_moves
from steersman.rules.volumes.persistent_volumes import claims_in

from steer.output import printers


def plan_table(
    source: str,
    claims: Mapping[str, PersistentVolumeClaim | None],
    volumes: Mapping[str, PersistentVolume],
    pods: Sequence[Pod],
    nodes: Mapping[str, Node],
) -> str:
    """Return the steps for some claims, given the words for the source of the data, and the pods of their namespace."""
    users = [it for it in pods if it.status.phase not in ("Succeeded", "Failed") and claims.keys() & set(claims_in(it))]
    rows = [["fill", f"pvc/{name}", f"another volume, with {source}"] for name in claims]
    jobs = [pod for pod in users if is_running_job(pod, nodes.get(pod.spec.node_name))]
    rows += [["wait", f"pod/{pod.metadata.name}", "until its Job ends, or you suspend it"] for pod in jobs]
    users = [pod for pod in users if pod not in jobs]
    rows += [["stop", f"pod/{pod.metadata.name}", _stop(pod, nodes)] for pod in users if pod.spec.node_name]
    for name, claim in claims.items():
        volume = volumes.get(claim.spec.volume_name) if claim else None
        rows.append(["replace" if claim else "create", f"pvc/{name}", _fate(volume, nodes)])
        if claim and names_its_volume(codec.encode_object(claim)):
            rows.append(["", "", "it gets another spec.volumeName; take that field out of its manifest"])
    rows += [["start", f"pod/{pod.metadata.name}", _start(pod)] for pod in users]
    return printers.format_table(["STEP", "OBJECT", "DETAILS"], rows)


def _stop(pod: Pod, nodes: Mapping[str, Node]) -> str:
    node = pod.spec.node_name
    return (
        f"by force: node {node} is lost, so make sure that it is off" if is_lost(nodes.get(node)) else f"on node {node}"
    )


def _fate(volume: PersistentVolume | None, nodes: Mapping[str, Node]) -> str:
    if volume is None:
        return "it has no data now"
    node = volume_moves.node_of(volume)
    if node and is_lost(nodes.get(node)):
        return f"its current data stays on node {node}; steer undo needs that node"
    if node and volume.spec.persistent_volume_reclaim_policy == "Delete":
        return f"node {node} keeps its current data for steer undo, as a deleted volume"
    return f"its current volume {volume.metadata.name} is retained for steer undo"


def _start(pod: Pod) -> str:
    owner = controller_of(pod)
    return f"by {owner.kind.lower()}/{owner.name}" if owner is not None else "with the same manifest"
