"""Properties of a job's pods: completion index, failures, and the finalizer that keeps them until they are counted."""

from __future__ import annotations

from datetime import datetime, timedelta
from typing import TYPE_CHECKING

from steersman.clock import from_timestamp
from steersman.rules.conditions import FINISHED, condition

if TYPE_CHECKING:
    from steersman.batch.v1 import Job
    from steersman.core.v1 import Pod

FINALIZER = "batch.kubernetes.io/job-tracking"
INDEX = "batch.kubernetes.io/job-completion-index"
INDEX_FAILURES = "batch.kubernetes.io/job-index-failure-count"
INDEX_IGNORED_FAILURES = "batch.kubernetes.io/job-index-ignored-failure-count"
NUMBER_MAX = 2**31 - 1


def is_indexed(job: Job) -> bool:
    """Return whether each completion has an index."""
    return job.spec.completion_mode == "Indexed"


def replaces_only_failed(job: Job) -> bool:
    """Return whether terminating pods are replaced only after they have finished."""
    return bool(job.spec.pod_replacement_policy == "Failed" or job.spec.HasField("pod_failure_policy"))


def is_tracked(pod: Pod) -> bool:
    """Return whether the pod has the finalizer."""
    return FINALIZER in pod.metadata.finalizers


def has_failed(job: Job, pod: Pod) -> bool:
    """Return whether the pod has failed, or counts as failed because it is terminating."""
    if pod.status.phase in FINISHED:
        return pod.status.phase == "Failed"
    return bool(pod.metadata.HasField("deletion_timestamp")) and not replaces_only_failed(job)


def index_of(job: Job, pod: Pod) -> int | None:
    """Return the pod's completion index; None without a valid one."""
    number = _number(pod, INDEX)
    return number if number is not None and number < job.spec.completions else None


def index_failures(pod: Pod) -> tuple[int, int]:
    """Return the failures of the pod's index before this pod: those that count, and ignored ones."""
    return _number(pod, INDEX_FAILURES) or 0, _number(pod, INDEX_IGNORED_FAILURES) or 0


def _number(pod: Pod, annotation: str) -> int | None:
    """Return the number in an annotation; None without one, since users can write any text there."""
    text = pod.metadata.annotations.get(annotation, "")
    valid = text.isascii() and text.isdigit() and len(text) <= 10 and int(text) <= NUMBER_MAX
    return int(text) if valid else None


def finished_at(pod: Pod) -> datetime:
    """Return the time at which the pod finished."""
    ended = [status.state.terminated.finished_at for status in pod.status.container_statuses]
    if ended and all(moment.seconds for moment in ended):
        return max(map(from_timestamp, ended))
    ready = condition(pod, "Ready")
    if ready is not None and ready.status == "False" and ready.last_transition_time.seconds:
        return from_timestamp(ready.last_transition_time)
    metadata = pod.metadata
    if metadata.HasField("deletion_timestamp"):
        return from_timestamp(metadata.deletion_timestamp) - timedelta(seconds=metadata.deletion_grace_period_seconds)
    return from_timestamp(metadata.creation_timestamp)
