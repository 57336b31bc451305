"""Controller for StatefulSets: observes them, their pods and claims, and executes the plan."""

from __future__ import annotations

from collections.abc import Iterable, Sequence

from steersman import errors
from steersman.apps.v1.controller_revision_pb2 import ControllerRevision
from steersman.apps.v1.stateful_set_pb2 import StatefulSet
from steersman.controller.controller import Result, TerminalError
from steersman.controller.informer import Key
from steersman.controller.manager import Manager
from steersman.controller.status import write_status
from steersman.core.v1.persistent_volume_claim_pb2 import PersistentVolumeClaim
from steersman.core.v1.pod_pb2 import Pod
from steersman.meta.v1.object_meta_pb2 import ObjectMeta

from controllers.ownership.failed_pods import FailedPods
from controllers.ownership.owned_objects import OwnedObjects
from controllers.ownership.revision_history import RevisionHistory
from controllers.ownership.revisions import label_of
from controllers.stateful_set import plan as planning
from controllers.stateful_set.identity import (
    claim_name,
    claim_owners,
    claims_for,
    grown_size,
    identity_labels,
    ordinal_of,
    ordinals_of,
    pod_for,
)
from controllers.stateful_set.plan import NewPod, Revisions

MANAGER = "statefulset-controller"


class StatefulSetController:
    """Manages the pods, claims and revisions of StatefulSets."""

    def __init__(self, manager: Manager) -> None:
        self._api = manager.api
        self._clock = manager.clock
        self._recorder = manager.recorder
        self._stateful_sets = manager.informer(StatefulSet)
        self._claims = manager.informer(PersistentVolumeClaim)
        self._pods = OwnedObjects(manager, StatefulSet, Pod, field_manager=MANAGER)
        self._history = RevisionHistory(manager, StatefulSet, field_manager=MANAGER)
        self._failed = FailedPods(
            manager, self._pods, place_of=lambda pod: str(pod.metadata.name), reason="RecreatingFailedPod"
        )
        manager.reconciler(StatefulSet, owns=[Pod, ControllerRevision], watches={Pod: self._pods.adopters})(
            self.reconcile
        )

    async def reconcile(self, key: Key) -> Result | None:
        """Execute the next step of one StatefulSet and update its status."""
        stateful_set = self._stateful_sets.get(key)
        if stateful_set is None:
            return None
        pods = await self._pods.claim(stateful_set, may_adopt=lambda pod: ordinal_of(stateful_set, pod) is not None)
        if stateful_set.metadata.HasField("deletion_timestamp"):
            await self._report_terminating(stateful_set, pods)
            return None
        history = await self._history.read(stateful_set)
        current = next((e for e in history if e.metadata.name == stateful_set.status.current_revision), history[-1])
        revisions = Revisions(label_of(current), label_of(history[-1]))
        decided = planning.plan(stateful_set, pods, revisions, self._clock.now())
        await self._set_claim_owners(stateful_set, pods)
        await self._expand_claims(stateful_set, pods)
        failure: errors.ApiError | None = None
        wait_s = None
        try:
            await self._restore_labels(stateful_set, pods)
            await self._pods.delete(stateful_set, decided.delete)
            wait_s = await self._failed.delete(stateful_set, decided.replace)
            await self._create(stateful_set, decided.create, history)
            for pod in decided.unscheduled:
                await self._create_claims(stateful_set, pod)
        except errors.ApiError as error:
            failure = error
        pods = self._pods.controlled_by(stateful_set)
        await self._update_status(stateful_set, pods, revisions, (current, history[-1]))
        if failure:
            raise failure
        in_use = {current.metadata.name, *(pod.metadata.labels.get("controller-revision-hash", "") for pod in pods)}
        await self._history.clean_up(stateful_set, history, in_use)
        return Result(requeue_after_s=min((s for s in (decided.look_again_s, wait_s) if s is not None), default=None))

    async def _create(
        self, stateful_set: StatefulSet, wanted: Iterable[NewPod], history: Sequence[ControllerRevision]
    ) -> None:
        """Create pods after their claims.

        Raises:
            ApiError: a pod or claim was refused, or another object has its name.
            TerminalError: a revision of another program has taken the place of the current one.
        """
        by_label = {label_of(revision): revision for revision in history}
        try:
            new = [pod_for(stateful_set, each.ordinal, by_label[each.revision]) for each in wanted]
        except ValueError as error:
            self._recorder.event(stateful_set, "Warning", "FailedCreate", f"{error}; delete it")
            raise TerminalError(str(error)) from error
        for pod in new:
            await self._create_claims(stateful_set, pod)
        try:
            await self._pods.create(stateful_set, new)
        except errors.AlreadyExists as error:
            self._recorder.event(
                stateful_set, "Warning", "FailedCreate", f"{error.message}, and is not controlled by this StatefulSet"
            )
            raise

    async def _create_claims(self, stateful_set: StatefulSet, pod: Pod) -> None:
        for claim in claims_for(stateful_set, pod.metadata.name):
            existing = self._claims.get(Key(stateful_set.metadata.namespace, claim.metadata.name))
            if existing is not None and existing.metadata.HasField("deletion_timestamp"):
                raise errors.Conflict(f"persistentvolumeclaim/{claim.metadata.name} is being deleted")
            if existing is not None:
                continue
            claim.metadata.owner_references.extend(claim_owners(stateful_set, claim, pod, is_scaled_down=False))
            try:
                await self._api.persistentvolumeclaims.create(claim, field_manager=MANAGER)
            except errors.AlreadyExists:
                continue
            except errors.ApiError as error:
                self._recorder.event(
                    stateful_set,
                    "Warning",
                    "FailedCreate",
                    f"Error creating a claim of pod {pod.metadata.name}: {error.message}",
                )
                raise
            self._recorder.event(
                stateful_set, "Normal", "SuccessfulCreate", f"Created persistentvolumeclaim: {claim.metadata.name}"
            )

    async def _set_claim_owners(self, stateful_set: StatefulSet, pods: Iterable[Pod]) -> None:
        """Apply the retention policy before a pod is deleted, so that its claims go with it."""
        wanted = ordinals_of(stateful_set)
        for pod in pods:
            is_scaled_down = ordinal_of(stateful_set, pod) not in wanted
            for template in stateful_set.spec.volume_claim_templates:
                claim = self._claims.get(Key(stateful_set.metadata.namespace, claim_name(template, pod.metadata.name)))
                if claim is None or claim.metadata.HasField("deletion_timestamp"):
                    continue
                owners = claim_owners(stateful_set, claim, pod, is_scaled_down=is_scaled_down)
                if owners != list(claim.metadata.owner_references):
                    del claim.metadata.owner_references[:]
                    claim.metadata.owner_references.extend(owners)
                    await self._api.persistentvolumeclaims.update(claim, field_manager=MANAGER)
                    text = f"Updated the owners of persistentvolumeclaim: {claim.metadata.name}"
                    self._recorder.event(stateful_set, "Normal", "SuccessfulUpdate", text)

    async def _expand_claims(self, stateful_set: StatefulSet, pods: Iterable[Pod]) -> None:
        """Carry a larger size of the templates to the claims. A claim that cannot grow does not stop the rollout."""
        for pod in pods:
            for template in stateful_set.spec.volume_claim_templates:
                claim = self._claims.get(Key(stateful_set.metadata.namespace, claim_name(template, pod.metadata.name)))
                size = grown_size(template, claim) if claim is not None else ""
                if claim is None or not size:
                    continue
                claim.spec.resources.requests["storage"] = size
                try:
                    await self._api.persistentvolumeclaims.update(claim, field_manager=MANAGER)
                except (errors.Forbidden, errors.Invalid) as error:
                    message = f"Error expanding persistentvolumeclaim {claim.metadata.name}: {error.message}"
                    self._recorder.event(stateful_set, "Warning", "FailedExpand", message)

    async def _restore_labels(self, stateful_set: StatefulSet, pods: Iterable[Pod]) -> None:
        """Set the labels with the identity on pods that were adopted or relabelled."""
        for pod in pods:
            labels = identity_labels(pod.metadata.name)
            if labels.items() <= dict(pod.metadata.labels).items() or pod.metadata.HasField("deletion_timestamp"):
                continue
            changed = Pod()
            changed.CopyFrom(pod)
            changed.metadata.labels.update(labels)
            await self._pods.update(stateful_set, changed)
            self._recorder.event(stateful_set, "Normal", "SuccessfulUpdate", f"Updated pod: {pod.metadata.name}")

    async def _report_terminating(self, stateful_set: StatefulSet, pods: Sequence[Pod]) -> None:
        """Count the pods of a StatefulSet that is being deleted. Its revisions may be gone, and none is created."""
        current = ControllerRevision(metadata=ObjectMeta(name=stateful_set.status.current_revision))
        update = ControllerRevision(metadata=ObjectMeta(name=stateful_set.status.update_revision))
        await self._update_status(stateful_set, pods, Revisions(label_of(current), label_of(update)), (current, update))

    async def _update_status(
        self,
        stateful_set: StatefulSet,
        pods: Sequence[Pod],
        revisions: Revisions,
        named: tuple[ControllerRevision, ControllerRevision],
    ) -> None:
        status, is_complete = planning.status(stateful_set, pods, revisions, self._clock.now())
        current, update = named
        status.update_revision = update.metadata.name
        status.current_revision = update.metadata.name if is_complete else current.metadata.name
        # With the version that was read: the current revision must not go back.
        await write_status(self._api.statefulsets, stateful_set, status, field_manager=MANAGER)
