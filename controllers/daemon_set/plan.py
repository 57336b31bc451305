"""Plans the pods of a DaemonSet, their rolling update, and its status.

node  pods            strategy                 step
n1    none                                     create a pod of the current revision
n2    old, ready      maxUnavailable: 1        delete it if every other node has a ready pod
n3    old, ready      maxSurge: 1              create a new pod, delete the old one when the new one is available
n4    old, unready                             replace it immediately
n5    any             node no longer matches   delete them
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from datetime import datetime
from typing import TYPE_CHECKING

from steersman.apps.v1.daemon_set_pb2 import DaemonSet, DaemonSetStatus
from steersman.rules.conditions import FINISHED, is_available, is_ready, seconds_until_available
from steersman.rules.workloads.int_or_string import scaled_value

from controllers.daemon_set.placement import Placement, node_of
from controllers.ownership.revisions import REVISION_LABEL

if TYPE_CHECKING:
    from steersman.core.v1 import Pod

# Maximum number of pods created or deleted in one round.
BURST = 250


@dataclass
class DaemonSetPlan:
    """Changes to the pods of a DaemonSet.

    Attributes:
        create: names of nodes that get a new pod.
        delete: pods to delete.
        replace: finished pods to delete, with a backoff for each node.
        look_again_s: seconds after which the plan changes without an event; None: never.
    """

    create: list[str] = field(default_factory=list)
    delete: list[Pod] = field(default_factory=list)
    replace: list[Pod] = field(default_factory=list)
    look_again_s: float | None = None


@dataclass
class _NodePods:
    """The pods of a DaemonSet on one node.

    Attributes:
        name: the node.
        place: its placement.
        present: all pods, including terminating and finished ones.
        old: the oldest running pod of an earlier revision.
        new: the oldest running pod of the current revision.
    """

    name: str
    place: Placement
    present: list[Pod]
    old: Pod | None = None
    new: Pod | None = None


class _Planner:
    def __init__(self, daemon_set: DaemonSet, revision: str, now: datetime) -> None:
        self._daemon_set = daemon_set
        self._revision = revision
        self._now = now
        self.plan = DaemonSetPlan()

    def is_available(self, pod: Pod) -> bool:
        return is_available(pod, self._daemon_set.spec.min_ready_seconds, self._now)

    def sort(self, node: _NodePods) -> None:
        """Find the old and the new pod of a node; plan the deletion of finished, surplus and misplaced ones."""
        running = []
        for pod in sorted(node.present, key=_age):
            if pod.metadata.HasField("deletion_timestamp"):
                continue
            if not node.place.stays:
                self.plan.delete.append(pod)
            elif pod.status.phase in FINISHED:
                self.plan.replace.append(pod)
            else:
                running.append(pod)
        for pod in running:
            attribute = "new" if is_updated(pod, self._revision) else "old"
            if getattr(node, attribute) is None:
                setattr(node, attribute, pod)
            else:
                self.plan.delete.append(pod)

    def roll(self, nodes: Sequence[_NodePods], max_unavailable: int) -> None:
        """Replace old pods without exceeding the number of nodes without an available pod."""
        unavailable = 0
        candidates = []
        for node in nodes:
            if node.old is not None and node.new is not None:
                # Left over from a strategy with surge.
                self.plan.delete.append(node.old)
            pod = node.new or node.old
            if pod is not None and self.is_available(pod):
                if node.new is None:
                    candidates.append(pod)
            else:
                unavailable += 1
                if pod is not None and node.new is None:
                    self.plan.delete.append(pod)
        self.plan.delete += candidates[: max(0, max_unavailable - unavailable)]

    def surge(self, nodes: Sequence[_NodePods], max_surge: int) -> None:
        """Create new pods beside old ones; delete an old pod when the new one is available."""
        surging = 0
        candidates = []
        for node in nodes:
            if node.old is None:
                continue
            if node.new is None:
                if len(node.present) > 1:
                    # A third pod is terminating.
                    continue
                if self.is_available(node.old):
                    candidates.append(node.name)
                else:
                    self.plan.create.append(node.name)
            elif self.is_available(node.new) or not self.is_available(node.old):
                self.plan.delete.append(node.old)
            else:
                surging += 1
        self.plan.create += candidates[: max(0, max_surge - surging)]


def is_updated(pod: Pod, revision: str) -> bool:
    """Return whether a pod has the revision with this label value."""
    return pod.metadata.labels.get(REVISION_LABEL) == revision


def _age(pod: Pod) -> tuple[int, int, str]:
    created = pod.metadata.creation_timestamp
    return created.seconds, created.nanos, pod.metadata.name


def _group(places: Mapping[str, Placement], pods: Iterable[Pod]) -> tuple[list[_NodePods], list[Pod]]:
    """Return the pods by node, and those that wait for a deleted node."""
    by_node: dict[str, list[Pod]] = defaultdict(list)
    for pod in pods:
        by_node[node_of(pod)].append(pod)
    # Adopted pods that the scheduler may still place.
    by_node.pop("", None)
    groups = [_NodePods(node, place, by_node.pop(node, [])) for node, place in sorted(places.items())]
    waiting = [pod for rest in by_node.values() for pod in rest if not pod.spec.node_name]
    return groups, [pod for pod in waiting if not pod.metadata.HasField("deletion_timestamp")]


def plan(
    daemon_set: DaemonSet, places: Mapping[str, Placement], pods: Sequence[Pod], revision: str, now: datetime
) -> DaemonSetPlan:
    """Return the plan.

    Args:
        daemon_set: the object.
        places: its placement on each node.
        pods: the pods that it controls.
        revision: value of the revision label for the current template.
        now: current time.
    """
    if daemon_set.metadata.HasField("deletion_timestamp"):
        return DaemonSetPlan()
    groups, waiting = _group(places, pods)
    planner = _Planner(daemon_set, revision, now)
    result = planner.plan
    result.delete += waiting
    for group in groups:
        planner.sort(group)
        if group.place.runs and not group.present:
            result.create.append(group.name)
    desired = sum(group.place.runs for group in groups)
    rolling = daemon_set.spec.update_strategy.rolling_update
    max_surge = scaled_value(rolling.max_surge, desired)
    # Do not delete pods that may only stay, because they would not be replaced.
    replaceable = [group for group in groups if group.place.runs]
    if daemon_set.spec.update_strategy.type == "OnDelete":
        # After a change of the strategy, a node may have two pods.
        result.delete += [group.old for group in replaceable if group.old is not None and group.new is not None]
    elif max_surge:
        planner.surge(replaceable, max_surge)
    else:
        planner.roll(replaceable, max(1, scaled_value(rolling.max_unavailable, desired)))
    del result.create[BURST:], result.delete[BURST:]
    result.look_again_s = seconds_until_available(pods, daemon_set.spec.min_ready_seconds, now)
    return result


def status(
    daemon_set: DaemonSet, places: Mapping[str, Placement], pods: Sequence[Pod], revision: str, now: datetime
) -> DaemonSetStatus:
    """Return the observed status; see `plan` for the arguments."""
    result = DaemonSetStatus(observed_generation=daemon_set.metadata.generation)
    if daemon_set.status.HasField("collision_count"):
        result.collision_count = daemon_set.status.collision_count
    result.conditions.extend(daemon_set.status.conditions)
    groups, _ = _group(places, pods)
    for group in groups:
        present = [pod for pod in group.present if not pod.metadata.HasField("deletion_timestamp")]
        if not group.place.runs:
            result.number_misscheduled += bool(present)
            continue
        result.desired_number_scheduled += 1
        if not present:
            continue
        result.current_number_scheduled += 1
        # During an update with surge, the ready pod counts.
        pod = min(present, key=lambda each: (not is_ready(each), _age(each)))
        result.number_ready += is_ready(pod)
        result.number_available += is_available(pod, daemon_set.spec.min_ready_seconds, now)
        result.updated_number_scheduled += any(is_updated(each, revision) for each in present)
    result.number_unavailable = result.desired_number_scheduled - result.number_available
    return result
