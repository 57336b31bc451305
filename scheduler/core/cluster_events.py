"""Cluster events: changes of API objects update the columns and retry the pods that they may help."""

from __future__ import annotations

from collections import deque

from steersman.core.v1 import Namespace, Node, PersistentVolume, PersistentVolumeClaim, Pod, Service
from steersman.policy.v1 import PodDisruptionBudget
from steersman.rules.selectors import Selector
from steersman.rules.volumes.persistent_volumes import ClaimKey, claim_of, class_of, volume_of
from steersman.storage.v1 import CSIDriver, CSINode, CSIStorageCapacity, StorageClass, VolumeAttachment

from scheduler.columns.budgets import budget_of
from scheduler.columns.csi_drivers import drivers_of
from scheduler.columns.storage_capacities import capacity_of
from scheduler.core.queue import GATED
from scheduler.core.results import ERROR_REASON, GATED_MESSAGE, GATED_REASON, SchedulingFailure
from scheduler.core.state import SchedulerState
from scheduler.model.pod import DEFAULT_SCHEDULER, PodError, PodInfo, Template
from scheduler.plugins.plugin import NAMESPACE_CHANGED, NODE_CHANGED, POD_ADDED, POD_REMOVED


class ClusterEvents:
    """Handlers of object changes. `old` is None for a new object, `new` for a deleted one.

    Attributes:
        failures: pods that never reach a scheduling attempt; the loop reports them.
    """

    def __init__(self, state: SchedulerState) -> None:
        self._state = state
        self._cluster = state.cluster
        self.failures: deque[SchedulingFailure] = deque()

    def pod_changed(self, old: Pod | None, new: Pod | None, now: float) -> None:
        """Queue a pending pod; count a bound one on its node."""
        if new is None or new.status.phase in ("Succeeded", "Failed"):
            gone = new if new is not None else old
            if gone is not None:
                self._pod_gone(gone, now)
            return
        state, uid = self._state, new.metadata.uid
        if not new.spec.node_name and (new.spec.scheduler_name or DEFAULT_SCHEDULER) not in state.frameworks:
            return
        try:
            info = state.reader.read(new)
        except PodError as error:
            self._reject_invalid(new, error.reason)
            return
        state.groups.set(info)
        if info.node_name:
            self._pod_bound(info, now)
        elif uid in state.assumed:
            # Should the binding fail, the pod is retried in its new version. Once bound, the queue has dropped it.
            if uid in state.queue.entries:
                state.queue.add_or_update(info, now)
        elif info.terminating:
            state.queue.remove(uid)
            state.withdraw_nomination(uid)
        else:
            self._pod_pending(info, now)

    def _pod_pending(self, info: PodInfo, now: float) -> None:
        state, is_new = self._state, info.uid not in self._state.queue.entries
        state.queue.add_or_update(info, now)
        if is_new and info.nominated:
            # An earlier scheduler process made room for it.
            state.nominate(info, info.nominated)
        if is_new and state.queue.entries[info.uid].state == GATED:
            self.failures.append(SchedulingFailure(info.message, GATED_REASON, GATED_MESSAGE))

    def _reject_invalid(self, pod: Pod, reason: str) -> None:
        uid = pod.metadata.uid
        self._state.queue.remove(uid)
        self._state.groups.remove(uid)
        if not pod.spec.node_name:
            self.failures.append(SchedulingFailure(pod, ERROR_REASON, f"the pod cannot be scheduled: {reason}"))

    def _pod_gone(self, pod: Pod, now: float) -> None:
        state, uid = self._state, pod.metadata.uid
        state.queue.remove(uid)
        state.forget(uid)
        state.withdraw_nomination(uid)
        state.groups.remove(uid)
        row = self._cluster.remove_pod(uid, pod.spec.node_name)
        if row is not None:
            state.requeue_for_event(POD_REMOVED, row, now)

    def _pod_bound(self, info: PodInfo, now: float) -> None:
        state, cluster = self._state, self._cluster
        state.queue.remove(info.uid)
        state.forget(info.uid)
        state.withdraw_nomination(info.uid)
        placed = cluster.pods.placed.get(info.uid)
        if placed is not None and cluster.node_name(placed.row) == info.node_name:
            before = placed.info
            if before.template is info.template and before.terminating == info.terminating:
                placed.info = info
                cluster.pods.on_row[placed.row][info.uid] = info
                return
        if placed is not None:
            cluster.remove_pod(info.uid)
        row = cluster.add_pod(info, info.node_name)
        if row is not None:
            # A new pod only takes capacity, so it can help by its labels alone (pod affinity). One that was counted
            # before may request less than it did.
            state.requeue_for_event(POD_ADDED, row if placed is not None else None, now)

    def node_changed(self, old: Node | None, new: Node | None, now: float) -> None:
        """Update or remove a node."""
        if new is None:
            if old is not None:
                self._cluster.remove_node(old.metadata.name)
                self._state.requeue_for_event(NODE_CHANGED, None, now)
            return
        position = self._cluster.rows.altered.position
        row = self._cluster.set_node(new)
        if self._cluster.rows.altered.position != position:
            self._state.requeue_for_event(NODE_CHANGED, row, now)

    def namespace_changed(self, old: Namespace | None, new: Namespace | None, now: float) -> None:
        """Update a namespace's labels, which affinity terms may select."""
        if new is not None:
            changed = self._cluster.set_namespace(new.metadata.name, dict(new.metadata.labels))
        else:
            changed = old is not None and self._cluster.set_namespace(old.metadata.name, None)
        if changed:
            self._state.requeue_for_event(NAMESPACE_CHANGED, None, now)

    def service_changed(self, old: Service | None, new: Service | None) -> None:
        """Update a Service. Services only affect scores, so no pod is retried."""
        service = new or old
        if service is not None:
            self._cluster.set_service(service, gone=new is None)

    def owner_changed(self, kind: str, namespace: str, name: str, selector: Selector | None) -> None:
        """Update the selector of a workload controller, or remove it (None)."""
        self._cluster.set_owner(kind, namespace, name, selector)

    def claim_changed(self, old: PersistentVolumeClaim | None, new: PersistentVolumeClaim | None, now: float) -> None:
        """Update or remove a PersistentVolumeClaim."""
        message = new or old
        if message is None:
            return
        key = message.metadata.namespace, message.metadata.name
        if self._cluster.storage.set_claim(key, None if new is None else claim_of(new)):
            self._state.requeue_for_storage(lambda template: key in claim_keys(template), now)

    def volume_changed(self, old: PersistentVolume | None, new: PersistentVolume | None, now: float) -> None:
        """Update or remove a PersistentVolume."""
        message = new or old
        if message is None:
            return
        storage, volume = self._cluster.storage, volume_of(message)
        if storage.set_volume(volume.name, None if new is None else volume):

            def is_affected(template: Template) -> bool:
                claims = [storage.claims.get(key) for key in claim_keys(template)]
                return any(one and (one.volume == volume.name or one.class_name == volume.class_name) for one in claims)

            self._state.requeue_for_storage(is_affected, now)

    def class_changed(self, old: StorageClass | None, new: StorageClass | None, now: float) -> None:
        """Update or remove a StorageClass."""
        message = new or old
        if message is None:
            return
        storage, name = self._cluster.storage, message.metadata.name
        if storage.set_class(name, None if new is None else class_of(new)):

            def is_affected(template: Template) -> bool:
                claims = [storage.claims.get(key) for key in claim_keys(template)]
                return any(one is not None and one.class_name == name for one in claims)

            self._state.requeue_for_storage(is_affected, now)

    def drivers_changed(self, old: CSINode | None, new: CSINode | None, now: float) -> None:
        """Update or remove a node's list of CSI drivers."""
        message = new or old
        if message is not None and self._cluster.storage.set_node(
            message.metadata.name, None if new is None else drivers_of(new)
        ):
            self._state.requeue_for_storage(lambda template: template.volumes is not None, now)

    def driver_changed(self, old: CSIDriver | None, new: CSIDriver | None, now: float) -> None:
        """Update whether a CSI driver publishes how much storage it has left."""
        message = new or old
        if message is not None:
            is_tracked = new.spec.storage_capacity if new is not None else None
            if self._cluster.storage.capacities.set_driver(message.metadata.name, is_tracked):
                self._state.requeue_for_storage(lambda template: template.volumes is not None, now)

    def capacity_changed(self, old: CSIStorageCapacity | None, new: CSIStorageCapacity | None, now: float) -> None:
        """Update or remove the storage that a driver has left."""
        message = new or old
        if message is None:
            return
        storage, key = self._cluster.storage, (message.metadata.namespace, message.metadata.name)
        if storage.capacities.set(key, None if new is None else capacity_of(new)):

            def is_affected(template: Template) -> bool:
                claims = [storage.claims.get(key) for key in claim_keys(template)]
                return any(one is not None and one.class_name == message.storage_class_name for one in claims)

            self._state.requeue_for_storage(is_affected, now)

    def attachment_changed(self, old: VolumeAttachment | None, new: VolumeAttachment | None, now: float) -> None:
        """Update or remove a VolumeAttachment; a removed one frees an attachment slot of its node."""
        message = new or old
        if message is None:
            return
        volume = new.spec.source.persistent_volume_name if new is not None else ""
        self._cluster.storage.set_attachment(message.metadata.name, message.spec.node_name, volume)
        if not volume:
            self._state.requeue_for_storage(lambda template: template.volumes is not None, now)

    def budget_changed(self, old: PodDisruptionBudget | None, new: PodDisruptionBudget | None) -> None:
        """Update a disruption budget. Budgets only affect the choice of victims, so no pod is retried."""
        message = new or old
        if message is not None:
            metadata = message.metadata
            self._cluster.budgets.set(metadata.namespace, metadata.name, None if new is None else budget_of(new))


def claim_keys(template: Template) -> list[ClaimKey]:
    """Return the claims that pods of a template use."""
    volumes = template.volumes
    return [(template.namespace, use.name) for use in volumes.claims] if volumes is not None else []
