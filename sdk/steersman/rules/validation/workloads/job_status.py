"""Rules of a Job's status, which external controllers may write too (`spec.managedBy`)."""

from __future__ import annotations

from collections.abc import Iterator
from itertools import pairwise
from typing import TYPE_CHECKING

from steersman.errors import FieldViolation
from steersman.rules.validation.meta import not_negative
from steersman.rules.validation.names import violation
from steersman.rules.validation.workloads import indexes

if TYPE_CHECKING:
    from steersman.batch.v1 import Job, JobSpec, JobStatus, UncountedTerminatedPods

# Conditions that cannot be removed once they are true.
LASTING = ("Complete", "Failed", "FailureTarget", "SuccessCriteriaMet")
# Final conditions, and the condition that each requires.
ENDS = {"Complete": "SuccessCriteriaMet", "Failed": "FailureTarget"}
_CONTRADICTIONS = (
    ("Complete", "Failed"),
    ("Complete", "FailureTarget"),
    ("SuccessCriteriaMet", "Failed"),
    ("SuccessCriteriaMet", "FailureTarget"),
)


def update(new: Job, old: Job) -> list[FieldViolation]:
    """Return the violations in a job's new status.

    Violations that the old status has as well are ignored: the spec may have changed, and the status follows in steps.
    """
    before = set(_wrong(old.status, new.spec))
    return [each for each in _wrong(new.status, new.spec) if each not in before] + _transitions(new, old)


def _true(status: JobStatus) -> set[str]:
    return {condition.type for condition in status.conditions if condition.status == "True"}


def _wrong(status: JobStatus, spec: JobSpec) -> list[FieldViolation]:
    found: list[FieldViolation] = []
    for name in ("active", "succeeded", "failed", "ready", "terminating"):
        found += not_negative(f"status.{name}", getattr(status, name))
    if status.ready > status.active:
        found += violation("status.ready", f"{status.ready} is more than active, {status.active}")
    found += _uncounted(status.uncounted_terminated_pods)
    true = _true(status)
    for one, other in _CONTRADICTIONS:
        if {one, other} <= true:
            found += violation("status.conditions", f"a job cannot be both {one} and {other}")
    for end, first in ENDS.items():
        if end in true and first not in true:
            found += violation("status.conditions", f"{end} is only for jobs that have the condition {first}")
    return found + _times(status, true) + _ended(status, true) + _indexes(status, spec)


def _uncounted(pods: UncountedTerminatedPods) -> list[FieldViolation]:
    found: list[FieldViolation] = []
    seen: set[str] = set()
    for name in ("succeeded", "failed"):
        for index, uid in enumerate(getattr(pods, name)):
            if not uid or uid in seen:
                why = f"{uid!r} is a duplicate" if uid else "required"
                found += violation(f"status.uncountedTerminatedPods.{name}[{index}]", why)
            seen.add(uid)
    return found


def _times(status: JobStatus, true: set[str]) -> list[FieldViolation]:
    field = "status.completionTime"
    if not status.HasField("completion_time"):
        return violation(field, "required if the job is Complete") if "Complete" in true else []
    if "Complete" not in true:
        return violation(field, "only allowed if the job is Complete")
    if status.HasField("start_time") and status.completion_time.seconds < status.start_time.seconds:
        return violation(field, "is before startTime")
    return []


def _ended(status: JobStatus, true: set[str]) -> list[FieldViolation]:
    """Require that a finished job has a start time and no running pods."""
    if true.isdisjoint(ENDS):
        return []
    found = [] if status.HasField("start_time") else violation("status.startTime", "required if the job has ended")
    for name in ("active", "terminating"):
        count = getattr(status, name)
        if count > 0:
            found += violation(f"status.{name}", f"{count} pods, and the job has ended")
    pods = status.uncounted_terminated_pods
    if pods.succeeded or pods.failed:
        found += violation("status.uncountedTerminatedPods", "must be empty if the job has ended")
    return found


def _indexes(status: JobStatus, spec: JobSpec) -> list[FieldViolation]:
    found: list[FieldViolation] = []
    if status.completed_indexes and spec.completion_mode != "Indexed":
        found += violation("status.completedIndexes", "only for jobs whose completionMode is Indexed")
    if status.HasField("failed_indexes") and not spec.HasField("backoff_limit_per_index"):
        found += violation("status.failedIndexes", "only for jobs with backoffLimitPerIndex")
    if found or not spec.HasField("completions"):
        return found
    every: list[indexes.Interval] = []
    for field, text in (("completedIndexes", status.completed_indexes), ("failedIndexes", status.failed_indexes)):
        try:
            every += indexes.parse(text, below=spec.completions)
        except indexes.IndexesError as error:
            found += violation(f"status.{field}", str(error))
    for one, other in pairwise(sorted(every)):
        if other[0] <= one[1]:
            return found + violation("status.failedIndexes", f"{other[0]} is also in completedIndexes")
    return found


def _transitions(new: Job, old: Job) -> list[FieldViolation]:
    return [FieldViolation(f"status.{field}", text) for field, text in _taken_back(new, old)]


def _taken_back(new: Job, old: Job) -> Iterator[tuple[str, str]]:
    is_, was, spec = new.status, old.status, new.spec
    for type_ in LASTING:
        if type_ in _true(was) - _true(is_):
            yield "conditions", f"{type_} may not be unset"
    # Fewer completions reduce the number of succeeded indexes.
    elastic = spec.completion_mode == "Indexed" and spec.completions == spec.parallelism
    for name in ("failed",) if elastic else ("failed", "succeeded"):
        if getattr(is_, name) < getattr(was, name):
            yield name, f"may not decrease from {getattr(was, name)}"
    if was.HasField("completion_time") and is_.completion_time != was.completion_time:
        yield "completionTime", "field is immutable"
    if was.HasField("start_time") and is_.start_time != was.start_time and not spec.suspend:
        yield "startTime", "may not change while the job is not suspended"
