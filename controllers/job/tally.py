"""Counts of a job's pods, each finished pod exactly once.

    pod finished, has the finalizer           its uid is noted in status.uncountedTerminatedPods
    uid noted                                 the finalizer is removed
    uid noted, pod without finalizer or gone  status.succeeded or status.failed goes up, the uid is dropped

A controller that is killed repeats at most its last step. Indexed jobs note indexes in status.completedIndexes instead
of the uids of succeeded pods.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import TYPE_CHECKING

from steersman.rules.conditions import FINISHED, is_active
from steersman.rules.validation.workloads import indexes
from steersman.rules.validation.workloads.indexes import Interval

from controllers.job.failure_policy import reaction_to
from controllers.job.pods import NUMBER_MAX, finished_at, has_failed, index_failures, index_of, is_indexed, is_tracked

if TYPE_CHECKING:
    from steersman.batch.v1 import Job
    from steersman.core.v1 import Pod

# Limits the size of the status, and the pods that one round handles.
NOTED_MAX = 500


@dataclass(frozen=True)
class Tally:
    """State of a job's pods.

    Attributes:
        active: pods that run or will run.
        abandoned: active pods without the finalizer, which cannot be counted any more.
        terminating: number of pods that are being deleted and have not finished.
        succeeded: number of successful pods or indexes, including those that the status does not contain yet.
        failed: the same for failed pods; ignored ones are left out.
        completed: successful indexes.
        failed_indexes: indexes that failed too often.
        replaceable: last failed pod of each index that needs another one. It stays until then: the new pod
            inherits its number of failures.
    """

    active: Sequence[Pod]
    abandoned: Sequence[Pod]
    terminating: int
    succeeded: int
    failed: int
    completed: list[Interval]
    failed_indexes: list[Interval]
    replaceable: Mapping[int, Pod]


def count(job: Job, pods: Sequence[Pod]) -> Tally:
    """Count the pods that a job controls."""
    status = job.status
    noted = status.uncounted_terminated_pods
    known = {*noted.succeeded, *noted.failed}
    new = [pod for pod in pods if is_tracked(pod) and pod.metadata.uid not in known]
    succeeded = [pod for pod in new if pod.status.phase == "Succeeded"]
    failed = [pod for pod in new if has_failed(job, pod)]
    active = [pod for pod in pods if is_active(pod) and is_tracked(pod)]
    completed: list[Interval] = []
    failed_indexes: list[Interval] = []
    if is_indexed(job):
        # Both sets stay disjoint, although two pods of one index may end differently.
        failed_indexes = _known_indexes(status.failed_indexes, job)
        completed = _add(_known_indexes(status.completed_indexes, job), job, succeeded, besides=failed_indexes)
    replaceable: dict[int, Pod] = {}
    if job.spec.HasField("backoff_limit_per_index"):
        fatal = [pod for pod in failed if _fails_index(job, pod)]
        failed_indexes = _add(failed_indexes, job, fatal, besides=completed)
        replaceable = _replaceable(job, failed, active, indexes.union(completed, failed_indexes))
    return Tally(
        active=active,
        abandoned=[pod for pod in pods if is_active(pod) and not is_tracked(pod)],
        terminating=sum(
            pod.metadata.HasField("deletion_timestamp") and pod.status.phase not in FINISHED for pod in pods
        ),
        succeeded=indexes.count(completed)
        if is_indexed(job)
        else status.succeeded + len(noted.succeeded) + len(succeeded),
        failed=status.failed + len(noted.failed) + sum(is_counted_failure(job, pod) for pod in failed),
        completed=completed,
        failed_indexes=failed_indexes,
        replaceable=replaceable,
    )


def is_counted_failure(job: Job, pod: Pod) -> bool:
    """Return whether a failed pod counts: no rule ignores it, and its index is valid."""
    if is_indexed(job) and index_of(job, pod) is None:
        return False
    return reaction_to(job, pod).action != "Ignore"


def _known_indexes(text: str, job: Job) -> list[Interval]:
    """Return the indexes in a status, without those above `completions`, which users may reduce."""
    return indexes.cut(indexes.parse(text, below=NUMBER_MAX), below=job.spec.completions)


def _add(known: list[Interval], job: Job, pods: Sequence[Pod], *, besides: list[Interval]) -> list[Interval]:
    """Return a set with the indexes of some pods added, except those in another set."""
    numbers = {index_of(job, pod) for pod in pods}
    new = (number for number in numbers if number is not None and not indexes.contains(besides, number))
    return indexes.union(known, indexes.from_numbers(new))


def _fails_index(job: Job, pod: Pod) -> bool:
    action = reaction_to(job, pod).action
    if action == "FailIndex":
        return True
    return action != "Ignore" and index_failures(pod)[0] >= job.spec.backoff_limit_per_index


def _replaceable(job: Job, failed: Sequence[Pod], active: Sequence[Pod], settled: list[Interval]) -> dict[int, Pod]:
    running = {index_of(job, pod) for pod in active}
    found: dict[int, Pod] = {}
    for pod in sorted(failed, key=lambda pod: (sum(index_failures(pod)), finished_at(pod), pod.metadata.name)):
        index = index_of(job, pod)
        if index is not None and index not in running and not indexes.contains(settled, index):
            found[index] = pod
    return found
