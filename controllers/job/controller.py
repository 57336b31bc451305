"""Controller for Jobs: observes them and their pods, and executes the plan."""

from __future__ import annotations

from steersman import errors
from steersman.batch.v1.job_pb2 import Job
from steersman.controller.controller import Result
from steersman.controller.informer import Key
from steersman.controller.manager import Manager
from steersman.core.v1.pod_pb2 import Pod
from steersman.rules.conditions import job_end

from controllers.job import plan as planning
from controllers.job.backoff import Failures
from controllers.job.pods import FINALIZER
from controllers.ownership.owned_objects import OwnedObjects
from controllers.ownership.owner_status import OwnerStatus

FIELD_MANAGER = "job-controller"
NAME = "kubernetes.io/job-controller"
# A pass reads all pods of the job. Passes over more than MANY pods are spaced, so that each handles a batch of events.
MANY = 100
PAUSE_S_PER_POD, PAUSE_MAX_S = 0.001, 5.0


def is_managed_here(job: Job) -> bool:
    """Return whether this controller manages the job, and no external one does."""
    return not job.spec.HasField("managed_by") or job.spec.managed_by == NAME


class JobController:
    """Manages the pods of Jobs."""

    def __init__(self, manager: Manager) -> None:
        self._clock = manager.clock
        self._recorder = manager.recorder
        self._jobs = OwnerStatus(manager, Job, field_manager=FIELD_MANAGER)
        self._pods = OwnedObjects(manager, Job, Pod, field_manager=FIELD_MANAGER, finalizer=FINALIZER)
        # End of the pause by uid, in monotonic time.
        self._paused_until_s: dict[str, float] = {}
        self._failures: dict[str, Failures] = {}
        manager.informer(Job).on_change(self._forget_deleted)
        manager.reconciler(Job, owns=[Pod], watches={Pod: self._pods.adopters}, workers=8)(self.reconcile)

    def _forget_deleted(self, old: Job | None, new: Job | None) -> None:
        if old is not None and (new is None or new.metadata.uid != old.metadata.uid):
            self._paused_until_s.pop(old.metadata.uid, None)
            self._failures.pop(old.metadata.uid, None)

    async def reconcile(self, key: Key) -> Result | None:
        """Create, count and delete pods of a job, and update its status."""
        job = self._jobs.read(key)
        if job is None or not is_managed_here(job):
            return None
        pause_s = self._paused_until_s.get(job.metadata.uid, 0.0) - self._clock.monotonic()
        if pause_s > 0:
            return Result(requeue_after_s=pause_s)
        pods = self._pods.controlled_by(job) if job_end(job) is not None else await self._pods.claim(job)
        past = self._failures.pop(job.metadata.uid, Failures()).with_pods(job, pods)
        if past.times and job_end(job) is None:
            self._failures[job.metadata.uid] = past
        decided = planning.plan(job, pods, self._clock.now(), past=past)
        failure: errors.ApiError | None = None
        if decided.create:
            try:
                await self._pods.create(job, decided.create)
            except (errors.Unavailable, errors.DeadlineExceeded):
                raise
            except errors.ApiError as error:
                failure = error
            pods = self._pods.controlled_by(job)
            decided = planning.plan(job, pods, self._clock.now(), failure.message if failure else "", past)
        if decided.status != job.status:
            try:
                job = await self._jobs.write(job, decided.status)
            except errors.NotFound:
                return None
            for type_, reason, message in decided.events:
                self._recorder.event(job, type_, reason, message)
        await self._pods.remove_finalizer(job, decided.release)
        await self._pods.delete(job, decided.delete)
        if failure:
            raise failure
        if decided.create:
            return Result(requeue_after_s=0.0)
        if len(pods) > MANY:
            pause_s = min(PAUSE_MAX_S, len(pods) * PAUSE_S_PER_POD)
            self._paused_until_s[job.metadata.uid] = self._clock.monotonic() + pause_s
        return Result(requeue_after_s=decided.look_again_s)
