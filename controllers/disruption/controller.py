"""Controller for PodDisruptionBudgets: observes them and pods, and updates the budgets' status."""

from __future__ import annotations

from collections.abc import Sequence
from typing import TYPE_CHECKING, Any

import structlog
from google.protobuf.message import Message
from steersman import errors, kinds
from steersman.apps.v1.deployment_pb2 import Deployment
from steersman.apps.v1.replica_set_pb2 import ReplicaSet
from steersman.apps.v1.stateful_set_pb2 import StatefulSet
from steersman.clock import to_timestamp
from steersman.controller.controller import Result
from steersman.controller.indexes import BY_LABEL, BY_NAMESPACE, label_of, namespace_of, selected_by
from steersman.controller.informer import Key, key_of
from steersman.controller.manager import Concerned, Manager
from steersman.controller.status import write_status
from steersman.core.v1.pod_pb2 import Pod
from steersman.core.v1.replication_controller_pb2 import ReplicationController
from steersman.meta.v1.object_meta_pb2 import OwnerReference
from steersman.policy.v1.pod_disruption_budget_pb2 import PodDisruptionBudget, PodDisruptionBudgetStatus
from steersman.rules.conditions import condition
from steersman.rules.owners import controller_of

from controllers.disruption import plan as planning

if TYPE_CHECKING:
    from controllers.ownership.kinds import Scalable

log = structlog.get_logger(__name__)

MANAGER = "disruption-controller"
# Kinds whose replicas are read from informers. The scale of any other kind is requested from the apiserver.
WORKLOADS: tuple[type[Scalable], ...] = (Deployment, ReplicaSet, StatefulSet, ReplicationController)
# Retry interval for a missing controller, whose creation changes no pod.
RETRY_S = 30.0


class UnknownScaleError(Exception):
    """The expected number of pods is unknown; the message names the controller."""


class DisruptionController:
    """Counts the healthy pods of budgets; Pods/Evict decides by these numbers."""

    def __init__(self, manager: Manager) -> None:
        self._api = manager.api
        self._recorder = manager.recorder
        self._clock = manager.clock
        self._budgets = manager.informer(PodDisruptionBudget)
        self._pods = manager.informer(Pod)
        self._workloads = {kinds.of(kind): manager.informer(kind) for kind in WORKLOADS}
        self._budgets.add_index(BY_NAMESPACE, namespace_of)
        self._pods.add_index(BY_NAMESPACE, namespace_of)
        self._pods.add_index(BY_LABEL, label_of)
        watches: dict[type[Message], Concerned] = {
            Pod: self._budgets_of,
            **dict.fromkeys(WORKLOADS, self._scaled_budgets),
        }
        manager.reconciler(PodDisruptionBudget, watches=watches, workers=2)(self.reconcile)
        manager.reconciler(Pod, name="stale-pod-disruption", when=self._may_be_stale, workers=1)(self.clear_stale)

    def _budgets_of(self, old: Pod | None, new: Pod | None) -> list[Key]:
        pods = [pod for pod in (old, new) if pod is not None]
        budgets = self._budgets.shared.by_index(BY_NAMESPACE, pods[0].metadata.namespace)
        if new is not None and (old is None or old.metadata.labels != new.metadata.labels):
            names = sorted(budget.metadata.name for budget in budgets if planning.covers(budget, new.metadata.labels))
            if len(names) > 1:
                text = f"Pod cannot be evicted: it has more than one PodDisruptionBudget: {', '.join(names)}"
                self._recorder.event(new, "Warning", "MultiplePodDisruptionBudgets", text)
        return [
            key_of(budget) for budget in budgets if any(planning.covers(budget, pod.metadata.labels) for pod in pods)
        ]

    def _scaled_budgets(self, old: Scalable | None, new: Scalable | None) -> list[Key]:
        """Return the budgets of a workload whose replicas have changed."""
        if old is not None and new is not None and old.spec.replicas == new.spec.replicas:
            return []
        workload = new if new is not None else old
        assert workload is not None
        labels = workload.spec.template.metadata.labels
        budgets = self._budgets.shared.by_index(BY_NAMESPACE, workload.metadata.namespace)
        return [key_of(budget) for budget in budgets if planning.covers(budget, labels)]

    @staticmethod
    def _may_be_stale(_old: Pod | None, new: Pod | None) -> bool:
        return new is not None and planning.stale_at(new) is not None

    async def reconcile(self, key: Key) -> Result | None:
        """Update the status of one budget."""
        budget = self._budgets.get(key)
        if budget is None:
            return None
        now = self._clock.now()
        pods = selected_by(self._pods.shared, key.namespace, planning.selector_of(budget))
        try:
            scale = await self._scale(budget, pods) if planning.needs_scale(budget) else 0
        except UnknownScaleError as error:
            log.warning("cannot compute the expected pods of a disruption budget", budget=str(key), error=str(error))
            self._recorder.event(budget, "Warning", "CalculateExpectedPodCountFailed", str(error))
            await self._write(budget, planning.failed_status(budget, str(error), now))
            return Result(requeue_after_s=RETRY_S)
        granted = planning.disrupted(budget, pods, now)
        for pod in pods:
            if pod.metadata.name in granted.overdue:
                text = f"Pod was to be evicted by leave of PodDisruptionBudget {key}, and was not deleted"
                self._recorder.event(pod, "Warning", "NotDeleted", text)
        if not pods and budget.status.observed_generation < budget.metadata.generation:
            self._recorder.event(budget, "Normal", "NoPods", "No pod matches the selector")
        await self._write(budget, planning.status(budget, pods, scale, granted, now))
        timeout = granted.next_timeout()
        return Result(requeue_after_s=(timeout - now).total_seconds() + 0.01) if timeout is not None else None

    async def _write(self, budget: PodDisruptionBudget, status: PodDisruptionBudgetStatus) -> None:
        """Write the status if the budget is unchanged: the apiserver may have granted an eviction in the meantime."""
        await write_status(self._api.poddisruptionbudgets, budget, status, field_manager=MANAGER)

    async def _scale(self, budget: PodDisruptionBudget, pods: Sequence[Pod]) -> int:
        """Return the total desired replicas of all controllers of the pods.

        Raises:
            UnknownScaleError: a controller does not exist, or has no scale.
        """
        owners: dict[str, tuple[OwnerReference, str]] = {}
        unmanaged: list[str] = []
        for pod in pods:
            owner = controller_of(pod)
            if owner is None:
                unmanaged.append(pod.metadata.name)
            else:
                owners.setdefault(owner.uid, (owner, pod.metadata.name))
        if unmanaged and budget.status.observed_generation < budget.metadata.generation:
            text = f"No controller says how many there should be of {len(unmanaged)} pods, such as {unmanaged[0]}"
            self._recorder.event(budget, "Warning", "UnmanagedPods", f"{text}; a number as minAvailable counts them")
        scales = [await self._scale_of(owner, budget.metadata.namespace, pod) for owner, pod in owners.values()]
        # Count the scale of a Deployment only once for all of its ReplicaSets.
        return sum(dict(scales).values())

    async def _scale_of(self, owner: OwnerReference, namespace: str, pod: str) -> tuple[str, int]:
        """Return the uid and the desired replicas of the controller that scales a pod."""
        found = self._workload(owner, namespace)
        if isinstance(found, ReplicaSet):
            above = controller_of(found)
            deployment = self._workload(above, namespace) if above is not None else None
            found = deployment if isinstance(deployment, Deployment) else found
        if found is not None:
            return found.metadata.uid, found.spec.replicas
        what = f"{owner.kind} {owner.name}, the controller of pod {pod},"
        try:
            kind = kinds.by_api(owner.api_version, owner.kind)
            scale = await self._api.resource(kind).get_scale(owner.name, namespace=namespace)
        except errors.NotFound:
            raise UnknownScaleError(f"{what} does not exist") from None
        except (kinds.UnknownKindError, errors.Unsupported):
            raise UnknownScaleError(f"{what} has no scale") from None
        if scale.metadata.uid != owner.uid:
            raise UnknownScaleError(f"{what} does not exist")
        return owner.uid, scale.spec.replicas

    def _workload(self, owner: OwnerReference, namespace: str) -> Scalable | None:
        """Return an owner from the informers; None if they do not have it."""
        try:
            informer = self._workloads.get(kinds.by_api(owner.api_version, owner.kind))
        except kinds.UnknownKindError:
            return None
        found = informer.shared.get(Key(namespace, owner.name)) if informer is not None else None
        return found if found is not None and found.metadata.uid == owner.uid else None

    async def clear_stale(self, key: Key) -> Result | None:
        """Remove the DisruptionTarget condition of a pod whose eviction did not happen."""
        pod = self._pods.get(key)
        stale_at = planning.stale_at(pod) if pod is not None else None
        if pod is None or stale_at is None:
            return None
        now = self._clock.now()
        if stale_at > now:
            return Result(requeue_after_s=(stale_at - now).total_seconds() + 0.01)
        changed = Pod()
        changed.CopyFrom(pod)
        target: Any = condition(changed, planning.DISRUPTION_TARGET)
        target.status, target.reason, target.message = "False", "", ""
        target.last_transition_time.CopyFrom(to_timestamp(now, whole_seconds=True))
        try:
            await self._api.pods.update_status(changed, field_manager=MANAGER)
        except errors.NotFound:
            return None
        return None
