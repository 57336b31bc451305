"""Plans the pods of a job, and its status."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import dataclass, field
from datetime import datetime
from itertools import islice
from typing import TYPE_CHECKING

from steersman.clock import from_timestamp, to_timestamp
from steersman.rules.conditions import condition, has_condition, is_ready, job_end, set_condition
from steersman.rules.validation.workloads import indexes

from controllers.job.backoff import Failures, index_delay_s
from controllers.job.outcome import FAILURE, FINAL, Outcome, deadline_s, outcome
from controllers.job.pods import has_failed, index_of, is_indexed, is_tracked, replaces_only_failed
from controllers.job.tally import NOTED_MAX, Tally, count, is_counted_failure
from controllers.job.template import job_pod
from controllers.ownership.creation_failure import REPLICA_FAILURE, TOO_MANY_PENDING, limit_pending, set_replica_failure
from controllers.ownership.deletion_rank import rank_for_deletion

if TYPE_CHECKING:
    from steersman.batch.v1 import Job, JobStatus
    from steersman.core.v1 import Pod

# Maximum number of pods created or deleted in one round.
BURST = 500
# Maximum number of pods without a node.
PENDING_MAX = 1000


@dataclass(frozen=True)
class JobPlan:
    """Changes to a job and its pods, in the order of their execution. Without `create`, the status is up to date.

    Attributes:
        create: pods to create; plan again afterwards.
        status: the new status, to be written before finalizers are removed.
        release: pods that need the finalizer no longer.
        delete: pods to delete.
        events: type, reason and message of events about the new status.
        look_again_s: seconds after which the plan changes without an event; None: never.
    """

    status: JobStatus
    create: Sequence[Pod] = ()
    release: Sequence[Pod] = ()
    delete: Sequence[Pod] = ()
    events: Sequence[tuple[str, str, str]] = ()
    look_again_s: float | None = None


@dataclass
class _Pods:
    """Pods to create and delete, the seconds until more can be created, and why there are too few."""

    create: list[Pod] = field(default_factory=list)
    delete: list[Pod] = field(default_factory=list)
    look_again_s: float | None = None
    held_back: str = ""


def plan(job: Job, pods: Sequence[Pod], now: datetime, failure: str = "", past: Failures | None = None) -> JobPlan:
    """Return the plan.

    Args:
        job: the job.
        pods: the pods that it controls.
        now: present time.
        failure: why pods could not be created; empty when they could.
        past: the failures of earlier plans, whose pods may be gone.
    """
    if job_end(job) is not None:
        return JobPlan(job.status, release=[pod for pod in pods if is_tracked(pod)])
    tally = count(job, pods)
    end = outcome(job, pods, tally, now)
    if job.metadata.HasField("deletion_timestamp"):
        # The garbage collector deletes the pods, or leaves them without an owner.
        changes = _Pods()
    elif end is not None:
        changes = _Pods(delete=[*tally.active, *tally.abandoned][:BURST])
    else:
        changes = _pods(job, pods, tally, now, past or Failures())
    status = type(job.status)()
    status.CopyFrom(job.status)
    release = _settle(job, pods, tally, end, status)
    # Deleted pods without an outcome are not counted: their finalizer goes first.
    known = {pod.metadata.uid for pod in release}
    if end is None:
        release += [pod for pod in changes.delete if is_tracked(pod) and pod.metadata.uid not in known]
    events = _conditions(job, tally, end, status, now)
    if changes.held_back and not failure:
        set_replica_failure(status, changes.held_back, now, reason=TOO_MANY_PENDING)
        known_failure = condition(job, REPLICA_FAILURE)
        if known_failure is None or known_failure.reason != TOO_MANY_PENDING:
            events.append(("Warning", TOO_MANY_PENDING, changes.held_back))
    else:
        set_replica_failure(status, failure, now)
    return JobPlan(
        status=status,
        create=changes.create,
        release=release,
        delete=changes.delete,
        events=events,
        look_again_s=_soonest(changes.look_again_s, None if end else deadline_s(job, now)),
    )


def _soonest(*delays_s: float | None) -> float | None:
    return min((max(delay, 0.0) for delay in delays_s if delay is not None), default=None)


# --- pods -----------------------------------------------------------------------------------------------------------


def _pods(job: Job, pods: Sequence[Pod], tally: Tally, now: datetime, past: Failures) -> _Pods:
    """Plan the pods of a job without an outcome. Creations wait until superfluous pods are deleted."""
    surplus = [*tally.abandoned, *_surplus(job, tally)][:BURST]
    if surplus or job.spec.suspend:
        return _Pods(delete=surplus)
    missing = _wanted(job, tally) - len(tally.active)
    if replaces_only_failed(job):
        missing -= tally.terminating
    missing, held_back = limit_pending(missing, tally.active, PENDING_MAX)
    missing = min(missing, BURST)
    if not missing:
        return _Pods(held_back=held_back)
    if job.spec.HasField("backoff_limit_per_index"):
        return _replacements(job, pods, tally, missing, now)
    pause_s = past.with_pods(job, pods).delay_s(now)
    if pause_s > 0:
        return _Pods(look_again_s=pause_s)
    if is_indexed(job):
        return _Pods([job_pod(job, index) for index in islice(_open_indexes(job, pods, tally), missing)])
    return _Pods([job_pod(job) for _ in range(missing)])


def _wanted(job: Job, tally: Tally) -> int:
    """Return the desired number of active pods."""
    spec = job.spec
    if spec.suspend:
        return 0
    if not spec.HasField("completions"):
        # After the first success, the others may finish their work.
        return len(tally.active) if tally.succeeded else int(spec.parallelism)
    return max(0, min(int(spec.parallelism), int(spec.completions) - tally.succeeded))


def _surplus(job: Job, tally: Tally) -> list[Pod]:
    """Return the active pods that are too many, or whose index is invalid, settled or taken by another one."""
    surplus = _misplaced(job, tally) if is_indexed(job) else []
    known = {pod.metadata.uid for pod in surplus}
    others = [pod for pod in tally.active if pod.metadata.uid not in known]
    too_many = len(others) - _wanted(job, tally)
    return surplus + rank_for_deletion(others)[:too_many] if too_many > 0 else surplus


def _misplaced(job: Job, tally: Tally) -> list[Pod]:
    settled = indexes.union(tally.completed, tally.failed_indexes)
    by_index: dict[int | None, list[Pod]] = {}
    for pod in tally.active:
        by_index.setdefault(index_of(job, pod), []).append(pod)
    misplaced: list[Pod] = []
    for index, same in by_index.items():
        if index is None or indexes.contains(settled, index):
            misplaced += same
        elif len(same) > 1:
            misplaced += rank_for_deletion(same)[:-1]
    return misplaced


def _open_indexes(job: Job, pods: Sequence[Pod], tally: Tally) -> Iterator[int]:
    """Yield the indexes that need a pod, in ascending order."""
    taken = {index_of(job, pod) for pod in tally.active}
    if replaces_only_failed(job):
        taken |= {index_of(job, pod) for pod in pods if pod.metadata.HasField("deletion_timestamp")}
    busy = indexes.from_numbers(index for index in taken if index is not None)
    settled = indexes.union(indexes.union(tally.completed, tally.failed_indexes), busy)
    return indexes.missing(settled, below=job.spec.completions)


def _replacements(job: Job, pods: Sequence[Pod], tally: Tally, missing: int, now: datetime) -> _Pods:
    """Plan the pods of a job whose indexes fail independently; an index that has to wait does not hold up others."""
    found = _Pods()
    for index in _open_indexes(job, pods, tally):
        if len(found.create) == missing:
            break
        failed = tally.replaceable.get(index)
        pause_s = index_delay_s(failed, now) if failed is not None else 0.0
        if pause_s > 0:
            found.look_again_s = _soonest(found.look_again_s, pause_s)
        else:
            found.create.append(job_pod(job, index, failed))
    return found


# --- status ---------------------------------------------------------------------------------------------------------


def _settle(job: Job, pods: Sequence[Pod], tally: Tally, end: Outcome | None, status: JobStatus) -> list[Pod]:
    """Count finished pods in the status, and return the pods whose finalizer can be removed once it is written."""
    noted = status.uncounted_terminated_pods
    tracked = [pod for pod in pods if is_tracked(pod)]
    uids = {pod.metadata.uid for pod in tracked}
    for name in ("succeeded", "failed"):
        known = list(getattr(noted, name))
        open_ = [uid for uid in known if uid in uids]
        setattr(status, name, getattr(status, name) + len(known) - len(open_))
        noted.ClearField(name)
        getattr(noted, name).extend(open_)
    if is_indexed(job):
        status.succeeded = tally.succeeded
        status.completed_indexes = indexes.text_of(tally.completed)
        if job.spec.HasField("backoff_limit_per_index"):
            status.failed_indexes = indexes.text_of(tally.failed_indexes)
    replaceable = {pod.metadata.uid for pod in tally.replaceable.values()}
    ends = end is not None or job.metadata.HasField("deletion_timestamp")
    release: list[Pod] = []
    for pod in tracked:
        uid = pod.metadata.uid
        if uid not in noted.succeeded and uid not in noted.failed:
            if uid in replaceable and not ends:
                continue
            counter = _counter(job, pod, end)
            if counter is None and not ends:
                continue
            if counter:
                if len(noted.succeeded) + len(noted.failed) >= NOTED_MAX:
                    break
                getattr(noted, counter).append(uid)
        release.append(pod)
    if not noted.succeeded and not noted.failed:
        status.ClearField("uncounted_terminated_pods")
    return release


def _counter(job: Job, pod: Pod, end: Outcome | None) -> str | None:
    """Return the counter for a pod: "succeeded", "failed", or "" for none; None if the pod has not finished."""
    if pod.status.phase == "Succeeded":
        return "" if is_indexed(job) else "succeeded"
    if has_failed(job, pod):
        return "failed" if is_counted_failure(job, pod) else ""
    # When a job fails, so do the pods that still run.
    return "failed" if end is not None and end.type == FAILURE else None


def _conditions(
    job: Job, tally: Tally, end: Outcome | None, status: JobStatus, now: datetime
) -> list[tuple[str, str, str]]:
    """Set numbers, times and conditions in the status; return the events about them."""
    moment = to_timestamp(now, whole_seconds=True)
    status.active, status.terminating = len(tally.active), tally.terminating
    status.ready = sum(map(is_ready, tally.active))
    events: list[tuple[str, str, str]] = []
    if end is not None:
        if not has_condition(job, end.type):
            set_condition(status, end.type, "True", end.reason, end.message, now)
        open_ = status.uncounted_terminated_pods
        if tally.active or tally.abandoned or tally.terminating or open_.succeeded or open_.failed:
            return events
        if not status.HasField("start_time"):
            status.start_time.CopyFrom(moment)
        set_condition(status, FINAL[end.type], "True", end.reason, end.message, now)
        if end.type == FAILURE:
            return [("Warning", end.reason, f"Job failed: {end.message}")]
        # The clock may have been set back since the start.
        status.completion_time.CopyFrom(to_timestamp(max(now, from_timestamp(status.start_time)), whole_seconds=True))
        if job.spec.HasField("completions") and status.succeeded > job.spec.completions:
            text = f"succeeded pods: {status.succeeded}, spec.completions: {job.spec.completions}"
            events.append(("Warning", "TooManySucceededPods", text))
        return [*events, ("Normal", "Completed", "Job completed")]
    if job.spec.suspend:
        # Pods end first: a job that is resumed before that keeps its start time.
        if not tally.active and not has_condition(job, "Suspended"):
            set_condition(status, "Suspended", "True", "JobSuspended", "spec.suspend is true", now)
            status.ClearField("start_time")
            events.append(("Normal", "Suspended", "Job suspended"))
        return events
    if has_condition(job, "Suspended"):
        set_condition(status, "Suspended", "False", "JobResumed", "spec.suspend is false", now)
        events.append(("Normal", "Resumed", "Job resumed"))
    if not status.HasField("start_time"):
        status.start_time.CopyFrom(moment)
    return events
