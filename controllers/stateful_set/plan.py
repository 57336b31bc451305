"""Plans the pods of a StatefulSet and its status.

With the pod management policy OrderedReady there is one change at a time:

    replicas  pods                        step
    3         web-0                       create web-1 when web-0 is available
    1         web-0 web-1 web-2           delete web-2, then web-1
    3         web-0 web-1 web-2, all old  delete web-2; update web-1 when the new web-2 is available
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass, field
from datetime import datetime
from typing import TYPE_CHECKING

from steersman.apps.v1.stateful_set_pb2 import StatefulSet, StatefulSetStatus
from steersman.rules.conditions import FINISHED, is_available, is_ready, is_terminating, seconds_until_available
from steersman.rules.workloads.int_or_string import scaled_value

from controllers.ownership.revisions import REVISION_LABEL
from controllers.stateful_set.identity import ordinal_of, ordinals_of

if TYPE_CHECKING:
    from steersman.core.v1 import Pod

PARALLEL, ON_DELETE = "Parallel", "OnDelete"
# Maximum number of pods created in one round.
BURST = 500


@dataclass(frozen=True)
class Revisions:
    """Values of the pods' revision label.

    Attributes:
        current: the revision that the update started from.
        update: the revision of the present template.
    """

    current: str
    update: str


@dataclass(frozen=True)
class NewPod:
    """A pod to create, with its ordinal and the value of its revision label."""

    ordinal: int
    revision: str


@dataclass
class StatefulSetPlan:
    """Changes to the pods of a StatefulSet.

    Attributes:
        create: pods to create.
        delete: pods to delete.
        replace: finished pods to delete, with a backoff.
        unscheduled: pods without a node. They wait for ever if a claim of theirs was deleted.
        look_again_s: seconds after which the plan changes without an event; None: never.
    """

    create: list[NewPod] = field(default_factory=list)
    delete: list[Pod] = field(default_factory=list)
    replace: list[Pod] = field(default_factory=list)
    unscheduled: list[Pod] = field(default_factory=list)
    look_again_s: float | None = None


def _is_outdated(pod: Pod, revision: str) -> bool:
    return pod.metadata.labels.get(REVISION_LABEL) != revision and not is_terminating(pod)


class _Planner:
    def __init__(self, stateful_set: StatefulSet, pods: Sequence[Pod], revisions: Revisions, now: datetime) -> None:
        spec = stateful_set.spec
        self._spec = spec
        self._revisions = revisions
        self._now = now
        self._is_ordered = spec.pod_management_policy != PARALLEL
        self._is_rolling = spec.update_strategy.type != ON_DELETE
        self._partition = spec.update_strategy.rolling_update.partition if self._is_rolling else 0
        by_ordinal = {ordinal: pod for pod in pods if (ordinal := ordinal_of(stateful_set, pod)) is not None}
        # There may be billions of ordinals, but only as many pods as exist.
        self._wanted = ordinals_of(stateful_set)
        self._pods = {ordinal: pod for ordinal, pod in by_ordinal.items() if ordinal in self._wanted}
        self._surplus = [by_ordinal[ordinal] for ordinal in sorted(by_ordinal.keys() - self._pods, reverse=True)]
        self.plan = StatefulSetPlan()

    def _is_available(self, pod: Pod) -> bool:
        return not is_terminating(pod) and is_available(pod, self._spec.min_ready_seconds, self._now)

    def scale_up(self) -> bool:
        """Create missing pods and replace finished ones; return whether the next step may follow."""
        for index, ordinal in enumerate(self._wanted):
            pod = self._pods.get(ordinal)
            if pod is None:
                outdated = self._is_rolling and index < self._partition
                revision = self._revisions.current if outdated else self._revisions.update
                self.plan.create.append(NewPod(ordinal, revision))
                if len(self.plan.create) == BURST:
                    return False
            elif is_terminating(pod):
                pass
            elif pod.status.phase in FINISHED:
                self.plan.replace.append(pod)
            elif self._is_available(pod):
                continue
            elif self._is_abandoned(pod):
                # The rollout of its template was given up. It may never become ready, and would block the next one.
                self.plan.delete.append(pod)
            elif not pod.spec.node_name:
                self.plan.unscheduled.append(pod)
            if self._is_ordered:
                return False
        return True

    def _is_abandoned(self, pod: Pod) -> bool:
        revision = pod.metadata.labels.get(REVISION_LABEL)
        return self._is_rolling and revision not in (self._revisions.current, self._revisions.update)

    def scale_down(self) -> bool:
        """Delete surplus pods, the highest ordinal first; return whether the next step may follow."""
        # Finished pods do not recover, so nothing waits for them.
        recovering = [pod for pod in self._surplus if not is_ready(pod) and pod.status.phase not in FINISHED]
        for pod in self._surplus:
            if not is_terminating(pod):
                if self._is_ordered and not is_ready(pod) and recovering and pod is not recovering[-1]:
                    # As Kubernetes: an unready pod with a lower ordinal comes first.
                    return False
                self.plan.delete.append(pod)
            if self._is_ordered:
                return False
        return True

    def update(self) -> None:
        """Delete outdated pods, the highest ordinal first, without exceeding maxUnavailable."""
        limit = self._spec.update_strategy.rolling_update
        allowed = scaled_value(limit.max_unavailable, self._spec.replicas) if limit.HasField("max_unavailable") else 1
        room = max(1, allowed) - (len(self._wanted) - sum(map(self._is_available, self._pods.values())))
        planned = {pod.metadata.uid for pod in (*self.plan.delete, *self.plan.replace)}
        updated = self._wanted[self._partition :]
        # Pods that have or will get the new template, and do not work with it yet.
        unproven = len(updated) - sum(
            self._is_available(pod) or _is_outdated(pod, self._revisions.update)
            for ordinal, pod in self._pods.items()
            if ordinal in updated
        )
        # An old pod that is unavailable costs no availability. But it may recover, and the new template may be broken.
        room_for_unavailable = max(1, allowed) - unproven if unproven else len(updated)
        for ordinal in sorted((each for each in self._pods if each in updated), reverse=True):
            pod = self._pods[ordinal]
            if not _is_outdated(pod, self._revisions.update) or pod.metadata.uid in planned:
                continue
            if not self._is_available(pod):
                if room_for_unavailable > 0:
                    room_for_unavailable -= 1
                    self.plan.delete.append(pod)
            elif room > 0:
                room -= 1
                self.plan.delete.append(pod)


def plan(stateful_set: StatefulSet, pods: Sequence[Pod], revisions: Revisions, now: datetime) -> StatefulSetPlan:
    """Return the plan.

    Args:
        stateful_set: the object.
        pods: the pods that it controls.
        revisions: its revisions.
        now: present time.
    """
    if stateful_set.metadata.HasField("deletion_timestamp"):
        return StatefulSetPlan()
    planner = _Planner(stateful_set, pods, revisions, now)
    if planner.scale_up() and planner.scale_down() and stateful_set.spec.update_strategy.type != ON_DELETE:
        planner.update()
    planner.plan.look_again_s = seconds_until_available(pods, stateful_set.spec.min_ready_seconds, now)
    return planner.plan


def status(
    stateful_set: StatefulSet, pods: Sequence[Pod], revisions: Revisions, now: datetime
) -> tuple[StatefulSetStatus, bool]:
    """Return the observed status without the names of revisions, and whether every pod has the present template."""
    live = [pod for pod in pods if not is_terminating(pod)]
    labels = [pod.metadata.labels.get(REVISION_LABEL) for pod in live]
    result = StatefulSetStatus(
        observed_generation=stateful_set.metadata.generation,
        replicas=len(pods),
        ready_replicas=sum(map(is_ready, live)),
        available_replicas=sum(is_available(pod, stateful_set.spec.min_ready_seconds, now) for pod in live),
        current_replicas=labels.count(revisions.current),
        updated_replicas=labels.count(revisions.update),
    )
    result.collision_count = stateful_set.status.collision_count
    result.conditions.extend(stateful_set.status.conditions)
    wanted = stateful_set.spec.replicas
    is_complete = wanted == result.replicas == result.ready_replicas == result.updated_replicas
    if is_complete:
        result.current_replicas = result.updated_replicas
    return result, is_complete
