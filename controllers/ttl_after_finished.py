"""Deletes finished Jobs after `spec.ttlSecondsAfterFinished`."""

from __future__ import annotations

from datetime import datetime

from steersman import errors
from steersman.batch.v1.job_pb2 import Job
from steersman.clock import from_timestamp
from steersman.controller.controller import Result
from steersman.controller.informer import Key
from steersman.controller.manager import Manager
from steersman.rules.conditions import job_end


def elapsed_s(job: Job, now: datetime) -> float | None:
    """Return the seconds since the job finished, at least 0; None if it has not finished or stays."""
    end = job_end(job)
    if (
        end is None
        or not job.spec.HasField("ttl_seconds_after_finished")
        or job.metadata.HasField("deletion_timestamp")
    ):
        return None
    return max(0.0, (now - from_timestamp(end.last_transition_time)).total_seconds())


class TTLAfterFinishedController:
    """Deletes Jobs when their time to live is over.

    The wall clock is read once for each job, when it has finished. Later steps of the clock change nothing.
    """

    def __init__(self, manager: Manager) -> None:
        self._clock = manager.clock
        self._client = manager.api.jobs
        self._jobs = manager.informer(Job)
        # Monotonic times by uid.
        self._finished_s: dict[str, float] = {}
        self._jobs.on_change(self._forget_deleted)
        manager.reconciler(Job, name="ttl-after-finished", when=lambda _old, new: self._expires(new))(self.reconcile)

    def _expires(self, job: Job | None) -> bool:
        return job is not None and elapsed_s(job, self._clock.now()) is not None

    def _forget_deleted(self, old: Job | None, new: Job | None) -> None:
        if old is not None and new is None:
            self._finished_s.pop(old.metadata.uid, None)

    def _remaining_s(self, job: Job) -> float | None:
        elapsed = elapsed_s(job, self._clock.now())
        if elapsed is None:
            return None
        now_s = self._clock.monotonic()
        finished_s = self._finished_s.setdefault(job.metadata.uid, now_s - elapsed)
        return float(finished_s + job.spec.ttl_seconds_after_finished - now_s)

    async def reconcile(self, key: Key) -> Result | None:
        """Delete the job if it has expired, or wait until then."""
        job = self._jobs.get(key)
        remaining_s = self._remaining_s(job) if job is not None else None
        if remaining_s is None or remaining_s > 0:
            return Result(requeue_after_s=remaining_s)
        try:
            # The TTL may have been extended a moment ago.
            current = await self._client.get(key.name, namespace=key.namespace)
            remaining_s = self._remaining_s(current)
            if remaining_s is not None and remaining_s <= 0:
                await self._client.delete(
                    key.name,
                    namespace=key.namespace,
                    uid=current.metadata.uid,
                    resource_version=current.metadata.resource_version,
                    propagation_policy="Foreground",
                )
                return None
        except errors.NotFound:
            return None
        return Result(requeue_after_s=remaining_s)
