"""Decides when a job succeeds or fails."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from datetime import datetime
from itertools import chain
from typing import TYPE_CHECKING

from steersman.clock import from_timestamp
from steersman.rules.conditions import condition, has_condition
from steersman.rules.validation.workloads import indexes

from controllers.job.failure_policy import reaction_to
from controllers.job.pods import NUMBER_MAX, has_failed, is_indexed
from controllers.job.tally import Tally

if TYPE_CHECKING:
    from steersman.batch.v1 import Job, SuccessPolicyRule
    from steersman.core.v1 import Pod

SUCCESS, FAILURE = "SuccessCriteriaMet", "FailureTarget"
# Final conditions, which follow when all pods have ended and are counted.
FINAL = {SUCCESS: "Complete", FAILURE: "Failed"}


@dataclass(frozen=True)
class Outcome:
    """The outcome of a job, as its condition says.

    Attributes:
        type: type of the condition, `SUCCESS` or `FAILURE`.
        reason: its reason.
        message: its message.
    """

    type: str
    reason: str
    message: str


def outcome(job: Job, pods: Sequence[Pod], tally: Tally, now: datetime) -> Outcome | None:
    """Return the outcome of a job; None while it is open. An outcome in the status is never revised."""
    for type_ in (SUCCESS, FAILURE):
        if has_condition(job, type_):
            known = condition(job, type_)
            assert known is not None
            return Outcome(type_, known.reason, known.message)
    return _failure(job, pods, tally, now) or _success(job, tally)


def _failure(job: Job, pods: Sequence[Pod], tally: Tally, now: datetime) -> Outcome | None:
    spec = job.spec
    for pod in pods if spec.HasField("pod_failure_policy") else ():
        if has_failed(job, pod) and (reaction := reaction_to(job, pod)).action == "FailJob":
            return Outcome(FAILURE, "PodFailurePolicy", reaction.message)
    if tally.failed > spec.backoff_limit:
        text = f"failed pods: {tally.failed}, spec.backoffLimit: {spec.backoff_limit}"
        return Outcome(FAILURE, "BackoffLimitExceeded", text)
    restarts = _restarts(pods) if spec.template.spec.restart_policy == "OnFailure" else 0
    if restarts >= max(1, spec.backoff_limit):
        text = f"restarts of containers: {restarts}, spec.backoffLimit: {spec.backoff_limit}"
        return Outcome(FAILURE, "BackoffLimitExceeded", text)
    remaining_s = deadline_s(job, now)
    if remaining_s is not None and remaining_s <= 0:
        text = f"the job was active for longer than {spec.active_deadline_seconds} s, its spec.activeDeadlineSeconds"
        return Outcome(FAILURE, "DeadlineExceeded", text)
    failed = indexes.count(tally.failed_indexes)
    if spec.HasField("max_failed_indexes") and failed > spec.max_failed_indexes:
        text = f"failed indexes: {failed}, spec.maxFailedIndexes: {spec.max_failed_indexes}"
        return Outcome(FAILURE, "MaxFailedIndexesExceeded", text)
    if failed and failed + tally.succeeded >= spec.completions:
        return Outcome(FAILURE, "FailedIndexes", f"failed indexes: {indexes.text_of(tally.failed_indexes)[:200]}")
    return None


def _restarts(pods: Sequence[Pod]) -> int:
    return sum(
        status.restart_count
        for pod in pods
        if pod.status.phase in ("Pending", "Running")
        for status in chain(pod.status.init_container_statuses, pod.status.container_statuses)
    )


def deadline_s(job: Job, now: datetime) -> float | None:
    """Return the seconds until `activeDeadlineSeconds` are over; None without a deadline, or while it does not run."""
    if not job.spec.HasField("active_deadline_seconds") or job.spec.suspend or not job.status.HasField("start_time"):
        return None
    return float(job.spec.active_deadline_seconds) - (now - from_timestamp(job.status.start_time)).total_seconds()


def _success(job: Job, tally: Tally) -> Outcome | None:
    if is_indexed(job):
        for number, rule in enumerate(job.spec.success_policy.rules):
            if _meets(rule, tally, job.spec.completions):
                return Outcome(SUCCESS, "SuccessPolicy", f"rule {number} of spec.successPolicy is met")
    enough = tally.succeeded >= (job.spec.completions if job.spec.HasField("completions") else 1)
    if enough and not tally.active and not tally.abandoned:
        return Outcome(SUCCESS, "CompletionsReached", f"succeeded pods: {tally.succeeded}")
    return None


def _meets(rule: SuccessPolicyRule, tally: Tally, completions: int) -> bool:
    wanted = [(0, completions - 1)]
    if rule.HasField("succeeded_indexes"):
        # An elastic job may have fewer completions than when the rule was written.
        wanted = indexes.cut(indexes.parse(rule.succeeded_indexes, below=NUMBER_MAX), below=completions)
    met = indexes.count(indexes.intersection(wanted, tally.completed))
    return bool(wanted) and met >= (rule.succeeded_count if rule.HasField("succeeded_count") else indexes.count(wanted))
