"""Decides which local volumes leave a node together, and where they go."""

from __future__ import annotations

from collections.abc import Collection, Iterable, Mapping, Sequence
from dataclasses import dataclass
from decimal import Decimal
from typing import TYPE_CHECKING

from steersman.core.v1.node_pb2 import Taint
from steersman.rules.conditions import FINISHED
from steersman.rules.tolerations import tolerates
from steersman.rules.volumes import volume_moves as moves
from steersman.rules.volumes.persistent_volumes import claims_in, volume_of

from steer.drain.drain_plan import name_of
from steer.why.facts import amount

if TYPE_CHECKING:
    from steersman.core.v1 import PersistentVolume, Pod

_CORDON = Taint(key="node.kubernetes.io/unschedulable", effect="NoSchedule")


@dataclass(frozen=True)
class Group:
    """Volumes that go to one node.

    Attributes:
        volumes: the volumes.
        pods: the pods that use them, on the node or without one.
    """

    volumes: tuple[PersistentVolume, ...]
    pods: tuple[Pod, ...]

    @property
    def bytes(self) -> int:
        """The space that the volumes need."""
        return sum(volume_of(each).size for each in self.volumes)

    @property
    def move(self) -> moves.Move | None:
        """The move that an earlier run has requested."""
        return next(filter(None, map(moves.move_of, self.volumes)), None)

    def __str__(self) -> str:
        return ", ".join(map(claim_name, self.volumes))


def claim_name(volume: PersistentVolume) -> str:
    """Return NAMESPACE/NAME of a volume's claim, or the volume's name without a claim."""
    claim = volume.spec.claim_ref
    return f"{claim.namespace}/{claim.name}" if volume.status.phase == "Bound" else volume.metadata.name


def claims_of(pod: Pod) -> set[str]:
    """Return NAMESPACE/NAME of the claims that a pod needs, if it has not finished."""
    return set() if pod.status.phase in FINISHED else {f"{pod.metadata.namespace}/{name}" for name in claims_in(pod)}


def groups(node: str, volumes: Iterable[PersistentVolume], pods: Sequence[Pod]) -> list[Group]:
    """Return the local volumes of a node in groups, in the order in which they move.

    Volumes are in one group if a pod or an unfinished move has both. The unused volumes of a namespace are one group,
    since a later pod may need several. Ephemeral volumes and those that are being deleted are left out.
    """
    ephemeral = {
        f"{name_of(pod)}-{each.name}"
        for pod in pods
        for each in pod.spec.volumes
        if each.volume_source.HasField("ephemeral")
    }
    here = {claim_name(each): each for each in volumes if _is_movable(each, node) and claim_name(each) not in ephemeral}
    users = [pod for pod in pods if pod.spec.node_name in ("", node) and claims_of(pod) & here.keys()]
    links = [claims_of(pod) & here.keys() for pod in users]
    used = set[str]().union(*links)
    shared: dict[tuple[str, str], set[str]] = {}
    for name, volume in here.items():
        if (move := moves.move_of(volume)) is not None:
            shared.setdefault(("move", move.id), set()).add(name)
        elif name not in used:
            shared.setdefault(("unused", volume.spec.claim_ref.namespace), set()).add(name)
    for (kind, _), names in list(shared.items()):
        move = moves.move_of(here[min(names)])
        if kind == "move" and move is not None:
            # The command may have been killed before each volume had the request.
            names |= {name for name, each in here.items() if each.metadata.name in move.volumes}
    joined: list[set[str]] = []
    for link in (*links, *shared.values()):
        joined = [each for each in joined if not each & link] + [link.union(*(each for each in joined if each & link))]
    found = [
        Group(tuple(here[name] for name in sorted(names)), tuple(pod for pod in users if claims_of(pod) & names))
        for names in joined
    ]
    # Stopped pods come first: a disruption budget may wait for them.
    return sorted(found, key=lambda each: (any(pod.spec.node_name for pod in each.pods), not each.move, str(each)))


def _is_movable(volume: PersistentVolume, node: str) -> bool:
    move = moves.move_of(volume)
    if move is not None and move.source == node:
        return True
    is_deleted = volume.status.phase == "Released" and volume.spec.persistent_volume_reclaim_policy == "Delete"
    return moves.node_of(volume) == node and not is_deleted and not volume.metadata.HasField("deletion_timestamp")


def why_it_stays(group: Group, evicted: Collection[str], *, is_whole_node: bool) -> str:
    """Return why a group is not moved; empty: it is.

    Args:
        group: the group.
        evicted: UIDs of the pods that the drain evicts, or that match its selector and have no node.
        is_whole_node: whether the drain has no pod selector.
    """
    for pod in group.pods:
        if pod.metadata.uid not in evicted:
            return f"pod {name_of(pod)} is not evicted"
    return "" if group.pods or group.move or is_whole_node else "no selected pod uses them"


def obstacle(group: Group, node: str) -> str:
    """Return why a group cannot be moved to any node, with the remedy; empty: it can."""
    if group.move is not None and group.move.source != node:
        return f"their move from node {group.move.source} has not finished; see steer describe pv"
    for pod in group.pods:
        if any(tolerates(each, _CORDON) for each in pod.spec.tolerations):
            return (
                f"pod {name_of(pod)} tolerates the cordon and would return to the node; scale its workload to 0 first"
            )
    return ""


def choose(group: Group, verdicts: Mapping[str, Sequence[str]], free: Mapping[str, int]) -> tuple[str, list[str]]:
    """Return the first node that suits a group, or an empty name and what each node lacks.

    Args:
        group: the group.
        verdicts: the reasons against each node for the group's pods, best node first.
        free: the space for local volumes of the nodes that have their driver.
    """
    lacking = []
    for node, refusals in verdicts.items():
        reasons = list(refusals)
        if node not in free:
            reasons.append("no local volumes")
        elif free[node] < group.bytes:
            reasons.append(f"{size(free[node])} left for volumes, {size(group.bytes)} needed")
        if not reasons:
            return node, []
        lacking.append(f"{node}: {', '.join(reasons)}")
    return "", lacking


def size(count: int) -> str:
    """Format bytes."""
    return amount("storage", Decimal(count))
