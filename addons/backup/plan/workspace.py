"""Builds the plan of one Backup or Restore: its temporary objects, movers, timeouts and status."""

from __future__ import annotations

import copy
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager
from dataclasses import replace
from datetime import datetime
from typing import TypeVar

from steersman.core.v1 import PersistentVolumeClaim, Pod
from steersman.meta.v1 import ObjectMeta
from steersman.rules.conditions import condition, is_terminating
from steersman.rules.nodes.failover import is_lost
from steersman.rules.volumes.local_volumes import KEEP_HOURS
from steersman.rules.volumes.persistent_volumes import ClaimKey, claims_in

from addons.backup import protocol
from addons.backup.model import (
    GROUP,
    NAMESPACE,
    OWNER_LABEL,
    STEP_LABEL,
    Claim,
    Condition,
    ItemPhase,
    Phase,
    Repository,
    RestoreSpec,
    Run,
    Step,
    StepFailed,
    format_size,
)
from addons.backup.plan.mover_pod import mover_pod
from addons.backup.plan.values import Action, Create, Delete, Managed, MoverOutput, Observed, Plan, Update
from addons.backup.protocol import MoverResult, Task

T = TypeVar("T", bound=Managed)
# A pod that fits nowhere or has no image holds up later claims, so it gets less than the timeout of a step.
STUCK_S = 90
_IMAGE_ERRORS = ("ErrImagePull", "ImagePullBackOff", "ErrImageNeverPull", "InvalidImageName")


class Waiting(Exception):
    """A step is not done yet. The message says what it waits for."""


class NodeLost(StepFailed):
    """The node of a temporary pod is lost."""


class Workspace:
    """Collects the actions and the status of a plan.

    Temporary objects have fixed names, so each step can be repeated. The garbage collector deletes them with the run.
    """

    def __init__(self, run: Run, observed: Observed) -> None:
        self.run = run
        self.observed = observed
        self.status = run.status
        self.cleanup: list[Action] = []
        self._actions: list[tuple[Action, tuple[ClaimKey, ...]]] = []
        self._subjects: tuple[ClaimKey, ...] = ()
        self._timeouts_s: list[float] = []
        self._positions = {claim.key: number for number, claim in enumerate(run.status.claims)}
        self._temporary: dict[tuple[type, str, str], Managed] = {
            (type(it), it.metadata.namespace, it.metadata.name): it for it in observed.temporary
        }

    def plan(self) -> Plan:
        """Return the plan."""
        return Plan(self.status, self._actions, self.cleanup, min(self._timeouts_s, default=None))

    def do(self, action: Action) -> None:
        """Add an action."""
        self._actions.append((action, self._subjects))

    # --- the status ---------------------------------------------------------------------------------------------------

    @contextmanager
    def failing_only(self, claims: Sequence[Claim]) -> Iterator[None]:
        """Let a failure in the block, or the refusal of one of its actions, fail some claims instead of the run."""
        outer = self._subjects
        self._subjects = tuple(claim.key for claim in claims)
        try:
            yield
        except StepFailed as error:
            self.fail_claims(self._subjects, str(error))
        finally:
            self._subjects = outer

    def fail_claims(self, keys: Sequence[ClaimKey], message: str) -> None:
        """Mark claims as failed."""
        self.set_claims(*(self.status.claims[self._positions[key]].failed(message) for key in keys))

    def set_claims(self, *changed: Claim) -> None:
        """Replace claims in the status, and restart the timeout."""
        by_key = {claim.key: claim for claim in changed}
        self.status = replace(self.status, claims=tuple(by_key.get(each.key, each) for each in self.status.claims))
        self.start_step(self.status.step)

    def start_step(self, step: Step | None = None) -> None:
        """Restart the timeout, and update the progress."""
        self.status = replace(self.status, step=step, step_start_time=self.observed.now, message="")
        if claims := [each for each in self.status.claims if each.phase is not ItemPhase.SKIPPED]:
            done = [each.bytes or 0 for each in claims if each.phase in (ItemPhase.STAGED, ItemPhase.COMPLETED)]
            self.status = replace(self.status, progress=f"{len(done)}/{len(claims)}", size=format_size(sum(done)))

    def finish(self, phase: Phase, message: str = "") -> None:
        """Set a final phase."""
        self.start_step()
        conditions = (Condition("Complete" if phase is Phase.COMPLETED else "Failed", "True"),)
        self.status = replace(
            self.status, phase=phase, message=message, completion_time=self.observed.now, conditions=conditions
        )

    def has_passed(self, since: datetime, duration_s: float = 0) -> bool:
        """Return whether a time has come; otherwise plan again then."""
        left_s = duration_s - (self.observed.now - since).total_seconds()
        if left_s > 0:
            self._timeouts_s.append(left_s)
        return left_s <= 0

    def waiting_for(self, subject: str, *, limit_s: int | None = None) -> Exception:
        """Return the exception for a step that waits: Waiting, or StepFailed after the timeout."""
        if limit_s is None and is_in_place(self.run) and self.run.status.step in (Step.STOP, Step.CLAIMS):
            # Giving up here would leave an application without its claims.
            return Waiting(f"waiting for {subject}")
        timeout_s = min(self.run.spec.timeout_seconds, limit_s or self.run.spec.timeout_seconds)
        if self.has_passed(self.status.step_start_time or self.observed.now, timeout_s):
            return StepFailed(f"timed out after {timeout_s} s waiting for {subject}")
        return Waiting(f"waiting for {subject}")

    # --- temporary objects --------------------------------------------------------------------------------------------

    def name(self, suffix: str) -> str:
        """Return the name of a temporary object."""
        return f"{self.run.kind.lower()}-{self.run.metadata.uid}-{suffix}"

    def volume_name(self, claim: Claim) -> str:
        """Return the name of the temporary claim and snapshots for a claim of the status."""
        return self.name(f"{self._positions[claim.key]}{_attempt_suffix(claim)}")

    def metadata(self, name: str, step: str, namespace: str = NAMESPACE) -> ObjectMeta:
        """Return the metadata of a temporary object."""
        own = self.run.metadata
        made = ObjectMeta(name=name, namespace=namespace, labels={OWNER_LABEL: own.uid, STEP_LABEL: step})
        made.owner_references.add(
            api_version=f"{GROUP}/v1", kind=self.run.kind, name=own.name, uid=own.uid, controller=True
        )
        return made

    def find(self, kind: type[T], name: str, namespace: str = NAMESPACE) -> T | None:
        """Return a temporary object; None if the cache does not have it."""
        found = self._temporary.get((kind, namespace, name))
        return found if isinstance(found, kind) else None

    def ensure(self, obj: T, name: str, step: str, namespace: str = NAMESPACE) -> T:
        """Return a temporary object of a step. A missing one is created, and has neither a UID nor a status yet."""
        if (found := self.find(type(obj), name, namespace)) is not None:
            return found
        obj.metadata.MergeFrom(self.metadata(name, step, namespace))
        if is_in_place(self.run) and not isinstance(obj, Pod):
            # A deletion in the foreground would take it away, in spite of the run's finalizer.
            obj.metadata.ClearField("owner_references")
        self.do(Create((obj,)))
        return obj

    def delete_temporary(self, is_needed: Callable[[Managed], bool]) -> None:
        """Delete the other temporary objects. The data of their own volumes is not kept."""
        for each in self.observed.temporary:
            if is_needed(each) or is_terminating(each):
                continue
            if isinstance(each, PersistentVolumeClaim) and each.metadata.namespace == NAMESPACE:
                self._discard_volume(each)
            self.cleanup.append(Delete(each))

    def _discard_volume(self, claim: PersistentVolumeClaim) -> None:
        volume = self.observed.volumes.get(claim.spec.volume_name)
        if volume is not None and is_provisioned_for(claim) and volume.spec.claim_ref.uid == claim.metadata.uid:
            changed = copy.deepcopy(volume)
            changed.spec.persistent_volume_reclaim_policy = "Delete"
            changed.metadata.annotations[KEEP_HOURS] = "0"
            if changed != volume:
                self.cleanup.append(Update(changed))

    # --- movers -------------------------------------------------------------------------------------------------------

    def repository(self) -> Repository:
        """Return the repository of the run. Raises StepFailed."""
        if self.observed.repository is None:
            name = self.run.spec.repository
            raise StepFailed(f"there is no BackupRepository {name}; steer get backuprepositories shows all")
        return self.observed.repository

    def move(
        self, step: str, task: Task, volumes: Sequence[str] = (), place: Callable[[Pod], None] = lambda _: None
    ) -> MoverResult:
        """Start the mover of a step if it is missing, and return its result.

        Args:
            step: its name.
            task: its task, without the repository.
            volumes: a temporary claim for each claim of the task, or none.
            place: adds scheduling constraints to a new pod.

        Raises:
            Waiting: it has no result yet.
            StepFailed: it failed, or did not start in time.
        """
        pod = self.find(Pod, self.name(step))
        if pod is None:
            repository = self.repository()
            task = replace(
                task, version=protocol.VERSION, repository=repository.spec, repository_id=repository.status.id
            )
            pod = mover_pod(self.observed.settings, task, volumes)
            place(pod)
            self.ensure(pod, self.name(step), step)
        node = pod.spec.node_name
        output = self.observed.outputs.get(pod.metadata.uid, MoverOutput())
        if output.result is not None:
            if error := output.result.error if output.result.version == protocol.VERSION else protocol.OTHER_RELEASE:
                raise StepFailed(f"{error} (node {node})")
            # The log can be ahead of the cache.
            if not all((it := self.find(PersistentVolumeClaim, name)) and it.spec.volume_name for name in volumes):
                raise self.waiting_for("the binding of the temporary claims")
            return output.result
        try:
            self.wait_until_started(pod)
        except NodeLost as error:
            if volumes:
                raise
            self.do(Delete(pod, is_forced=True))
            self.start_step(self.status.step)
            raise Waiting(f"{error}; retrying on another node") from error
        if output.is_complete:
            raise StepFailed(f"the mover failed on node {node}: {cause_of_end(pod)} {output.last_line}".strip())
        raise Waiting(output.progress or f"running {task.action} on node {node}")

    def wait_until_started(self, pod: Pod) -> None:
        """Return if a temporary pod runs or has ended. Raises Waiting, NodeLost and StepFailed."""
        if pod.spec.node_name and is_lost(self.observed.nodes.get(pod.spec.node_name)):
            raise NodeLost(f"node {pod.spec.node_name} became unreachable")
        if pod.status.phase in ("Running", "Succeeded", "Failed") and not is_terminating(pod):
            return
        scheduled = condition(pod, "PodScheduled")
        is_unschedulable = scheduled is not None and scheduled.reason == "Unschedulable"
        claims = [it for name in claims_in(pod) if (it := self.find(PersistentVolumeClaim, name)) is not None]
        for claim in claims:
            if state := self.observed.lost_node_of(claim.spec.volume_name):
                raise NodeLost(state)
        # The pod is deleted when its step times out, so the message has the cause.
        uids = (pod.metadata.uid, *(it.metadata.uid for it in claims if it.status.phase != "Bound"))
        causes = "".join(f": {self.observed.warnings[uid]}" for uid in uids if uid in self.observed.warnings)
        lacks_image = any(each.state.waiting.reason in _IMAGE_ERRORS for each in pod.status.container_statuses)
        # A pod is unschedulable too while a driver copies a snapshot.
        is_stuck = lacks_image or (is_unschedulable and not any(it.spec.HasField("data_source") for it in claims))
        limit_s = STUCK_S if is_stuck else None
        raise self.waiting_for(f"the pod {NAMESPACE}/{pod.metadata.name}{causes}", limit_s=limit_s)


def is_in_place(run: Run) -> bool:
    """Return whether a run replaces claims. It then has a finalizer, and deletes its temporary objects itself."""
    return isinstance(run.spec, RestoreSpec) and run.spec.in_place


def _attempt_suffix(claim: Claim) -> str:
    return f"-{claim.attempt}" if claim.attempt else ""


def step_of(claim: Claim) -> str:
    """Return the name of the step that moves the data of a claim's group."""
    return f"group-{claim.group}{_attempt_suffix(claim)}"


def step_label(obj: Managed) -> str:
    """Return the step to which a temporary object belongs."""
    return obj.metadata.labels.get(STEP_LABEL, "")


def is_provisioned_for(claim: PersistentVolumeClaim) -> bool:
    """Return whether the volume of a claim was made for it. Drivers name a new volume after the UID of its claim."""
    return claim.metadata.uid in claim.spec.volume_name


def cause_of_end(pod: Pod) -> str:
    """Return the exit code and the last words of a pod, on one line."""
    ends = (each.state.terminated for each in pod.status.container_statuses)
    causes = (pod.status.message, *(f"exit code {end.exit_code} {end.message[-500:]}" for end in ends))
    return " ".join(" ".join(causes).split())


def new_claim(claim: Claim) -> PersistentVolumeClaim:
    """Return a claim without metadata that has the size, class and access modes of one in a status."""
    made = PersistentVolumeClaim()
    made.spec.access_modes.extend(claim.access_modes)
    made.spec.storage_class_name = claim.storage_class_name
    made.spec.volume_mode = claim.volume_mode
    made.spec.resources.requests["storage"] = claim.size
    return made
