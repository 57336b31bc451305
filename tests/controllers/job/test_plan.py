"""Plans of jobs, without a cluster."""

from __future__ import annotations

from datetime import UTC, datetime, timedelta
from typing import Any

import pytest
from steersman.batch.v1 import Job
from steersman.clock import from_timestamp, to_timestamp
from steersman.core.v1 import Pod
from steersman.rules.conditions import condition, has_condition
from steersman.rules.defaults import job as defaults

from controllers.job import plan as planning
from controllers.job.backoff import Failures, index_delay_s
from controllers.job.failure_policy import reaction_to
from controllers.job.plan import JobPlan
from controllers.job.pods import FINALIZER, INDEX, INDEX_FAILURES, index_of
from tests.controllers.job.jobs import ended, job

NOW = datetime(2026, 1, 31, 12, 0, tzinfo=UTC)
PER_INDEX: dict[str, Any] = {"completions": 4, "parallelism": 4, "completion_mode": "Indexed"}


def a_job(status: dict[str, Any] | None = None, **spec: Any) -> Job:
    made = job(**spec)
    made.metadata.uid = "u1"
    defaults.job(made)
    made.status.MergeFrom(type(made.status)(**status or {}))
    return made


def a_pod(name: str, *, index: int | None = None, node: str = "n1", failures: int = 0, tracked: bool = True) -> Pod:
    made = Pod(metadata={"name": name, "uid": name}, spec={"node_name": node}, status={"phase": "Running"})
    made.metadata.creation_timestamp.CopyFrom(to_timestamp(NOW - timedelta(hours=1)))
    if tracked:
        made.metadata.finalizers.append(FINALIZER)
    if index is not None:
        made.metadata.annotations[INDEX] = str(index)
        made.metadata.annotations[INDEX_FAILURES] = str(failures)
    return made


def failed(name: str, code: int = 1, *, ago_s: float = 3600, **of: Any) -> Pod:
    return ended(a_pod(name, **of), code, NOW - timedelta(seconds=ago_s))


def succeeded(name: str, *, ago_s: float = 3600, **of: Any) -> Pod:
    return failed(name, 0, ago_s=ago_s, **of)


def terminating(pod: Pod) -> Pod:
    pod.metadata.deletion_timestamp.CopyFrom(to_timestamp(NOW))
    return pod


def plan(of: Job, *pods: Pod) -> JobPlan:
    return planning.plan(of, pods, NOW)


def names(pods: Any) -> list[str]:
    return [pod.metadata.name for pod in pods]


# --- counting -------------------------------------------------------------------------------------------------------


def test_a_finished_pod_is_noted_then_released_then_counted() -> None:
    one = a_job(completions=3)
    pod = succeeded("a")
    noted = plan(one, pod)
    assert list(noted.status.uncounted_terminated_pods.succeeded) == ["a"]
    assert (noted.status.succeeded, names(noted.release)) == (0, ["a"])

    one.status.CopyFrom(noted.status)
    assert plan(one, pod).status == noted.status, "nothing changes until the finalizer is gone"
    for pods in ([], [succeeded("a", tracked=False)]):
        counted = plan(one, *pods)
        assert (counted.status.succeeded, counted.status.HasField("uncounted_terminated_pods")) == (1, False)


def test_a_round_counts_a_limited_number_of_pods() -> None:
    pods = [succeeded(f"p{number}") for number in range(600)]
    first = plan(a_job(completions=1000, parallelism=600), *pods)
    assert len(first.status.uncounted_terminated_pods.succeeded) == len(first.release) == 500


@pytest.mark.parametrize(
    ("replacement", "active", "counted"), [("TerminatingOrFailed", 0, ["a"]), ("Failed", 0, [])], ids=["early", "late"]
)
def test_a_terminating_pod_counts_as_failed_unless_only_failed_pods_are_replaced(
    replacement: str, active: int, counted: list[str]
) -> None:
    found = plan(a_job(pod_replacement_policy=replacement), terminating(a_pod("a")))
    assert list(found.status.uncounted_terminated_pods.failed) == counted
    assert (found.status.active, found.status.terminating) == (active, 1)
    assert (found.create, found.look_again_s is not None) == ([], bool(counted))


# --- number of pods -------------------------------------------------------------------------------------------------


@pytest.mark.parametrize(
    ("spec", "status", "running", "created", "deleted"),
    [
        ({}, {}, 0, 1, 0),
        ({"parallelism": 3}, {}, 1, 2, 0),
        ({"parallelism": 3}, {"succeeded": 1}, 2, 0, 0),
        ({"parallelism": 3, "completions": 5}, {}, 0, 3, 0),
        ({"parallelism": 3, "completions": 5}, {"succeeded": 3}, 0, 2, 0),
        ({"parallelism": 3, "completions": 5}, {"succeeded": 4}, 3, 0, 2),
        ({"parallelism": 1, "completions": 5}, {}, 3, 0, 2),
        ({"parallelism": 0, "completions": 5}, {}, 2, 0, 2),
        ({"parallelism": 2, "suspend": True}, {}, 2, 0, 2),
        ({"parallelism": 2**31 - 1}, {}, 0, 500, 0),
    ],
)
def test_the_number_of_pods(
    spec: dict[str, Any], status: dict[str, Any], running: int, created: int, deleted: int
) -> None:
    found = plan(a_job(status, **spec), *(a_pod(f"p{number}") for number in range(running)))
    assert (len(found.create), len(found.delete)) == (created, deleted)
    assert names(found.release) == names(found.delete), "they do not count as failed"


def test_an_active_pod_without_the_finalizer_is_replaced() -> None:
    found = plan(a_job(), a_pod("a", tracked=False))
    assert (names(found.delete), found.create) == (["a"], [])


def test_pods_wait_for_nodes_before_more_are_created() -> None:
    waiting = [a_pod(f"p{number}", node="") for number in range(1000)]
    found = plan(a_job(parallelism=5000), *waiting)
    failure = condition(type("", (), {"status": found.status}), "ReplicaFailure")
    assert failure is not None and failure.reason == "TooManyPendingPods"
    assert [event[1] for event in found.events] == ["TooManyPendingPods"]


# --- indexes --------------------------------------------------------------------------------------------------------


def test_open_indexes_get_pods() -> None:
    of = a_job({"completed_indexes": "0", "succeeded": 1}, **{**PER_INDEX, "parallelism": 2})
    found = plan(of, a_pod("b", index=1))
    assert [(index_of(of, pod), pod.spec.hostname) for pod in found.create] == [(2, "sum-2")]


def test_of_two_pods_with_one_index_and_pods_without_one_is_left() -> None:
    pods = [a_pod("a", index=1), a_pod("b", index=1, node=""), a_pod("c"), a_pod("d", index=9), a_pod("e", index=2)]
    assert sorted(names(plan(a_job(**PER_INDEX), *pods).delete)) == ["b", "c", "d"]


def test_fewer_completions_forget_the_indexes_above() -> None:
    of = a_job({"completed_indexes": "0-3", "succeeded": 4}, **{**PER_INDEX, "completions": 6, "parallelism": 6})
    of.spec.completions = of.spec.parallelism = 2
    found = plan(of, a_pod("e", index=4))
    assert (found.status.completed_indexes, found.status.succeeded, names(found.delete)) == ("0,1", 2, ["e"])


def test_an_index_fails_after_its_own_limit_and_the_others_go_on() -> None:
    of = a_job(backoff_limit_per_index=1, **PER_INDEX)
    pods = [failed("a", index=0), failed("b", index=1, failures=1), succeeded("c", index=2), a_pod("d", index=3)]
    found = plan(of, *pods)
    assert (found.status.failed_indexes, found.status.completed_indexes) == ("1", "2")
    assert names(found.release) == ["b", "c"], "the new pod of index 0 needs the number of failures of the old one"
    [new] = found.create
    assert (index_of(of, new), new.metadata.annotations[INDEX_FAILURES]) == (0, "1")


def test_an_index_that_has_to_wait_does_not_hold_up_others() -> None:
    of = a_job(backoff_limit_per_index=5, **{**PER_INDEX, "parallelism": 1})
    found = plan(of, failed("a", index=0, ago_s=4))
    assert ([index_of(of, pod) for pod in found.create], found.look_again_s) == ([1], 6)
    of.spec.completions = 1
    found = plan(of, failed("a", index=0, ago_s=4))
    assert (found.create, found.look_again_s) == ([], 6)


# --- outcomes -------------------------------------------------------------------------------------------------------

IGNORE = {"action": "Ignore", "on_pod_conditions": [{"type": "DisruptionTarget", "status": "True"}]}


def on_exit(action: str, *values: int, operator: str = "In") -> dict[str, Any]:
    return {"action": action, "on_exit_codes": {"operator": operator, "values": values}}


def policy(*rules: dict[str, Any]) -> dict[str, Any]:
    return {"pod_failure_policy": {"rules": rules}}


def met(*rules: dict[str, Any]) -> dict[str, Any]:
    return {**PER_INDEX, "success_policy": {"rules": rules}}


STARTED = {"start_time": to_timestamp(NOW - timedelta(seconds=100))}
INDEXES = [succeeded("a", index=0), succeeded("c", index=2), a_pod("d", index=3)]


@pytest.mark.parametrize(
    ("spec", "status", "pods", "reason"),
    [
        ({}, {}, [a_pod("a")], ""),
        ({}, {}, [succeeded("a")], "CompletionsReached"),
        ({"parallelism": 2}, {}, [succeeded("a"), a_pod("b")], ""),
        ({"completions": 0}, {}, [], "CompletionsReached"),
        ({"backoff_limit": 1}, {"failed": 1}, [], ""),
        ({"backoff_limit": 1}, {"failed": 1}, [failed("a")], "BackoffLimitExceeded"),
        ({"active_deadline_seconds": 101}, STARTED, [a_pod("a")], ""),
        ({"active_deadline_seconds": 100}, STARTED, [a_pod("a")], "DeadlineExceeded"),
        ({"active_deadline_seconds": 2**62}, STARTED, [a_pod("a")], ""),
        ({"active_deadline_seconds": 100, "suspend": True}, STARTED, [a_pod("a")], ""),
        (policy(on_exit("FailJob", 42)), {}, [failed("a", 42)], "PodFailurePolicy"),
        (policy(on_exit("FailJob", 42)), {}, [failed("a", 41)], ""),
        ({"backoff_limit": 0, **policy(on_exit("Ignore", 3, operator="NotIn"))}, {}, [failed("a", 4)], ""),
        ({"backoff_limit": 0, **policy(on_exit("Count", 3))}, {}, [failed("a", 3)], "BackoffLimitExceeded"),
        (met({"succeeded_indexes": "0,2"}), {}, INDEXES, "SuccessPolicy"),
        (met({"succeeded_indexes": "0-2"}), {}, INDEXES, ""),
        (met({"succeeded_indexes": "0-2", "succeeded_count": 2}), {}, INDEXES, "SuccessPolicy"),
        (met({"succeeded_count": 3}), {}, INDEXES, ""),
        ({**PER_INDEX, "backoff_limit_per_index": 0, "max_failed_indexes": 0}, {}, [failed("a", index=0)], "Max"),
        ({**PER_INDEX, "backoff_limit_per_index": 0}, {"completed_indexes": "1-3"}, [failed("a", index=0)], "FailedI"),
        ({**PER_INDEX, "backoff_limit_per_index": 0}, {"completed_indexes": "2,3"}, [failed("a", index=0)], ""),
    ],
)
def test_outcomes(spec: dict[str, Any], status: dict[str, Any], pods: list[Pod], reason: str) -> None:
    found = plan(a_job(status, **spec), *pods)
    reasons = [each.reason for each in found.status.conditions]
    assert [each for each in reasons if not each.startswith(reason or "-")] == []
    assert bool(reasons) == bool(reason)


def test_a_job_fails_for_good_when_its_pods_have_ended_and_are_counted() -> None:
    of = a_job({**STARTED, "failed": 7}, parallelism=2)
    pod = a_pod("a")
    first = plan(of, pod)
    assert (names(first.release), names(first.delete)) == (["a"], ["a"])
    assert list(first.status.uncounted_terminated_pods.failed) == ["a"]
    of.status.CopyFrom(first.status)
    assert has_condition(of, "FailureTarget") and not has_condition(of, "Failed")

    pod.metadata.finalizers.pop()
    second = plan(of, terminating(pod))
    of.status.CopyFrom(second.status)
    assert (of.status.failed, of.status.terminating, has_condition(of, "Failed")) == (8, 1, False)
    last = plan(of)
    of.status.CopyFrom(last.status)
    assert has_condition(of, "Failed") and last.events[0][:2] == ("Warning", "BackoffLimitExceeded")
    assert plan(of) == JobPlan(of.status, release=[])


def test_an_outcome_is_not_revised() -> None:
    of = a_job({"failed": 100, "conditions": [{"type": "SuccessCriteriaMet", "status": "True"}]})
    assert [each.type for each in plan(of).status.conditions] == ["SuccessCriteriaMet", "Complete"]


def test_a_job_completes_after_its_start_although_the_clock_was_set_back() -> None:
    of = a_job({"start_time": to_timestamp(NOW + timedelta(days=1)), "succeeded": 1})
    assert plan(of).status.completion_time == of.status.start_time


def test_containers_that_restart_too_often_fail_the_job() -> None:
    pod = a_pod("a")
    pod.status.container_statuses.add(name="main", restart_count=3)
    for limit, reasons in ((4, []), (3, ["BackoffLimitExceeded"])):
        of = a_job(restart="OnFailure", backoff_limit=limit)
        assert [each.reason for each in plan(of, pod).status.conditions] == reasons


def test_a_pod_can_match_by_its_conditions() -> None:
    of = a_job(**policy(IGNORE, on_exit("FailJob", 1)))
    evicted = ended(a_pod("a"), 1, NOW, type="DisruptionTarget", status="True")
    assert (reaction_to(of, evicted).action, reaction_to(of, failed("b")).action) == ("Ignore", "FailJob")
    assert plan(of, evicted).release == [evicted]


# --- back-off -------------------------------------------------------------------------------------------------------


def delay_s(pods, now):
    return Failures().with_pods(job(), pods).delay_s(now)


@pytest.mark.parametrize(
    ("failures", "ago_s", "delay"),
    [(0, 0, 0), (1, 0, 10), (1, 4, 6), (1, 11, 0), (3, 0, 40), (30, 0, 600), (1, -5, 15), (1, -86400, 0)],
)
def test_delays_after_failures(failures: int, ago_s: float, delay: float) -> None:
    assert delay_s([failed(f"p{number}", ago_s=ago_s) for number in range(failures)], NOW) == delay
    if failures:
        assert index_delay_s(failed("a", ago_s=ago_s, index=0, failures=failures - 1), NOW) == delay


def test_a_success_ends_the_back_off() -> None:
    pods = [failed("a", ago_s=5), failed("b", ago_s=3), succeeded("c", ago_s=4)]
    assert delay_s(pods, NOW) == 7
    assert delay_s([*pods, succeeded("d", ago_s=2)], NOW) == 0


def test_a_resumed_job_has_a_new_start() -> None:
    of = a_job(STARTED, suspend=True)
    paused = plan(of)
    assert (paused.events, paused.status.HasField("start_time")) == ([("Normal", "Suspended", "Job suspended")], False)
    of.status.CopyFrom(paused.status)
    of.spec.suspend = False
    resumed = plan(of)
    assert [event[1] for event in resumed.events] == ["Resumed"]
    assert from_timestamp(resumed.status.start_time) == NOW
