"""The scheduler's view of the cluster: nodes and pods, the queue, and decisions that the apiserver has not confirmed.

A pod that gets a node is *assumed* there at once, so that the next decision counts it before the binding is written.
The assumption ends when the pod is seen bound, when the binding fails, or when the pod is deleted.
"""

from __future__ import annotations

from collections import OrderedDict
from collections.abc import Callable, Mapping
from dataclasses import replace

from scheduler.columns.cluster import Cluster
from scheduler.core.framework import Framework, SelectedNode
from scheduler.core.pod_groups import NAME as POD_GROUPS
from scheduler.core.pod_groups import PodGroups
from scheduler.core.queue import QueuedPod, SchedulingQueue
from scheduler.core.results import (
    ASSUMED_TIMEOUT_S,
    PLACEHOLDER_PREFIX,
    Assignment,
    AssumedPod,
    DecisionRecord,
    Nomination,
)
from scheduler.model.pod import PodInfo, PodReader, Template
from scheduler.model.reasons import Diagnosis
from scheduler.model.volumes import VolumePlan
from scheduler.plugins.default_preemption import was_preempted
from scheduler.plugins.plugin import POD_REMOVED, STORAGE_CHANGED

DECISIONS_MAX = 1024
NO_EVENTS: frozenset[str] = frozenset()
REFUSED_BY_GROUP = frozenset((POD_GROUPS,))


class SchedulerState:
    """State shared by cluster events, single-pod attempts and pod-group attempts. No IO, no clock."""

    def __init__(self, cluster: Cluster, frameworks: Mapping[str, Framework]) -> None:
        self.cluster = cluster
        self.frameworks = frameworks
        """By scheduler name."""
        self.queue = SchedulingQueue()
        self.groups = PodGroups()
        self.reader = PodReader()
        self.assumed: dict[str, AssumedPod] = {}
        """By uid."""
        self.nominated: dict[str, Nomination] = {}
        """By uid of the pod that capacity is reserved for."""
        self.decisions: OrderedDict[str, DecisionRecord] = OrderedDict()
        """The latest decision on each pod, by uid."""
        self.deciding: list[QueuedPod] = []
        """The pods that the present attempt is about."""
        self.position = 0
        """Position of the cluster's change history at the latest decision."""

    def framework(self, template: Template) -> Framework | None:
        """Return the framework of a template's profile, or None for pods of other schedulers."""
        return self.frameworks.get(template.scheduler_name)

    # Decisions.

    def decide(self, framework: Framework, pod: PodInfo, preferred: int | None = None) -> SelectedNode | Diagnosis:
        """Select a node; see `Framework.decide`."""
        self.position = self.cluster.history.position
        return framework.decide(pod, preferred=preferred)

    def record(self, decision: DecisionRecord) -> None:
        """Keep a decision for `Explain`; the oldest ones are dropped."""
        self.decisions[decision.pod.uid] = decision
        self.decisions.move_to_end(decision.pod.uid)
        if len(self.decisions) > DECISIONS_MAX:
            self.decisions.popitem(last=False)

    # Assumed pods.

    def assume(self, framework: Framework, queued: QueuedPod, row: int, now: float) -> Assignment:
        """Count a pod on a feasible node and reserve its volumes."""
        pod, node = queued.pod, self.cluster.node_name(row)
        plan: VolumePlan | None = None
        timeout_s = ASSUMED_TIMEOUT_S
        if pod.template.volumes is not None:
            plan = framework.reserve(pod.template, row)
            if plan is not None:
                self.cluster.storage.reservations.reserve(plan)
                timeout_s += framework.volumes_timeout_s
        self.assumed[pod.uid] = AssumedPod(pod, node, now, volumes=plan, timeout_s=timeout_s)
        self.cluster.add_pod(pod, node)
        return Assignment(
            pod, node, queued.attempts, now - queued.since, plan, framework.volumes_timeout_s if plan else 0.0
        )

    def forget(self, uid: str) -> AssumedPod | None:
        """End an assumption and release its volumes. The pod stays counted on its node."""
        assumed = self.assumed.pop(uid, None)
        if assumed is not None and assumed.volumes is not None:
            self.cluster.storage.reservations.unreserve(assumed.volumes)
        return assumed

    def binding_succeeded(self, uid: str) -> None:
        """Take a pod out of the queue once the apiserver accepted its binding."""
        self.queue.remove(uid)

    def binding_failed(self, uid: str, now: float, *, gone: bool = False) -> None:
        """Undo an assumption after a failed binding and retry the pod after a backoff.

        Args:
            uid: the pod.
            now: the present.
            gone: the pod was deleted or bound by another scheduler; do not retry.
        """
        assumed = self.forget(uid)
        if assumed is None:
            return
        row = self.cluster.remove_pod(uid, assumed.node)
        if gone:
            self.queue.remove(uid)
        else:
            self.queue.add_backoff(uid, now)
        if row is not None:
            self.requeue_for_event(POD_REMOVED, row, now)
        if assumed.volumes is not None:
            self.requeue_for_storage(lambda template: template.volumes is not None, now)

    def expired_assumptions(self, now: float) -> list[AssumedPod]:
        """Return the assumed pods that should have been confirmed by now."""
        return [one for one in self.assumed.values() if now - one.since >= one.timeout_s]

    # Nominated nodes.

    def nominate(self, pod: PodInfo, node: str, victims: frozenset[str] = frozenset()) -> None:
        """Reserve capacity on a node for a pod while its preemption victims terminate."""
        placeholder = replace(pod, uid=PLACEHOLDER_PREFIX + pod.uid, node_name=node)
        self.nominated[pod.uid] = Nomination(pod, node, placeholder, victims)
        self.cluster.add_pod(placeholder, node)

    def withdraw_nomination(self, uid: str) -> Nomination | None:
        """Release the capacity reserved for a pod."""
        nomination = self.nominated.pop(uid, None)
        if nomination is not None:
            self.cluster.remove_pod(nomination.placeholder.uid, nomination.node)
        return nomination

    def has_terminating_victims(self, nomination: Nomination) -> bool:
        """Return whether preempted pods of lower priority are still terminating on the nominated node.

        Pods that terminate for other reasons free no capacity for this pod in particular, and may take long.
        """
        row = self.cluster.rows.get(nomination.node)
        priority = nomination.pod.template.priority
        return row is not None and any(
            pod.terminating
            and pod.template.priority < priority
            and (pod.uid in nomination.victims or was_preempted(pod))
            for pod in self.cluster.pods.on_row.get(row, {}).values()
        )

    # Retries of unschedulable pods.

    def requeue_for_event(self, event: str, row: int | None, now: float) -> None:
        """Retry the pods that an event may help.

        Args:
            event: one of the events of `plugins.plugin`.
            row: the node that became more suitable, or None if the event concerns the whole cluster.
            now: the present.
        """
        if not self.queue.has_unschedulable():
            return
        if row is not None and self.nominated:
            node = self.cluster.node_name(row)
            for nomination in self.nominated.values():
                if nomination.node == node:
                    self.queue.activate(nomination.pod.uid)

        def may_help(template: Template, refused_by: frozenset[str]) -> bool:
            framework = self.framework(template)
            if framework is None or refused_by == REFUSED_BY_GROUP:
                # Pods that only wait for other members of their group are tried together with these.
                return False
            if any(event in framework.requeue_on.get(name, NO_EVENTS) for name in refused_by):
                # The plugin's verdict about one node may depend on what happened on another.
                return True
            # Storage events retry only pods that were refused for their volumes, so a pod must learn that it is one.
            hears_storage = any(STORAGE_CHANGED in framework.requeue_on.get(name, NO_EVENTS) for name in refused_by)
            checked = template if hears_storage else template.without_volumes
            try:
                return row is not None and framework.passes_filters(checked, row, cluster_wide=True)
            except Exception:
                # A failing plugin must not break event handling. The retry reports its error.
                return True

        self.queue.move_on_event(may_help, now)

    def requeue_for_storage(self, is_affected: Callable[[Template], bool], now: float) -> None:
        """Retry the pods that wait for volumes, where a storage event affects their template."""

        def may_help(template: Template, refused_by: frozenset[str]) -> bool:
            framework = self.framework(template)
            return (
                framework is not None
                and any(STORAGE_CHANGED in framework.requeue_on.get(name, NO_EVENTS) for name in refused_by)
                and is_affected(template)
            )

        if self.queue.has_unschedulable():
            self.queue.move_on_event(may_help, now)
