"""Jobs on a real apiserver in virtual time."""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Coroutine
from itertools import pairwise
from typing import Any

import pytest
from steersman import testing, until
from steersman.rules.conditions import condition, has_condition, job_end
from steersman.testing import ControlPlane, run_virtual

from tests.controllers.job.jobs import end_all, ended, job, running, settled


def run(scenario: Callable[[ControlPlane], Coroutine[Any, Any, None]]) -> None:
    """Run a scenario with all services and two nodes."""

    async def main() -> None:
        async with testing.control_plane(seed=1) as plane:
            for name in ("n1", "n2"):
                await plane.node(name)
            await scenario(plane)

    run_virtual(main())


async def events(plane: ControlPlane, name: str = "sum") -> list[str]:
    await asyncio.sleep(1)
    return [event.reason for event in await plane.api.events.list() if event.involved_object.name == name]


def test_a_job_runs_its_pods_in_parallel_until_enough_have_succeeded() -> None:
    async def scenario(plane: ControlPlane) -> None:
        await plane.api.jobs.create(job(completions=5, parallelism=2))
        sizes = []
        while job_end(await plane.api.jobs.get("sum")) is None:
            await asyncio.sleep(5)
            sizes.append(await end_all(plane.api, plane.clock.now))
        found = await plane.api.jobs.get("sum")
        assert [size for size in sizes if size] == [2, 2, 1]
        assert has_condition(found, "Complete") and has_condition(found, "SuccessCriteriaMet")
        status = found.status
        assert (status.succeeded, status.failed, status.active, status.ready, status.terminating) == (5, 0, 0, 0, 0)
        assert not status.HasField("uncounted_terminated_pods")
        assert status.completion_time.seconds > status.start_time.seconds
        pods = await plane.api.pods.list(namespace="default")
        assert [list(pod.metadata.finalizers) for pod in pods] == [[]] * 5
        assert "Completed" in await events(plane)

    run(scenario)


def test_deleted_pods_are_replaced_later_and_later() -> None:
    async def scenario(plane: ControlPlane) -> None:
        await plane.api.jobs.create(job())
        starts = []
        while len(starts) < 4:
            await asyncio.sleep(1)
            for pod in await running(plane.api):
                starts.append(plane.clock.monotonic())
                await plane.api.pods.delete(pod, grace_period_s=0)
        pauses = [later - earlier for earlier, later in pairwise(starts)]
        assert pauses == pytest.approx([10, 20, 40], abs=3)

    run(scenario)


def test_failed_pods_are_replaced_later_and_later_until_the_limit() -> None:
    async def scenario(plane: ControlPlane) -> None:
        loop = asyncio.get_running_loop()
        await plane.api.jobs.create(job(backoff_limit=3))
        starts = []
        while job_end(await plane.api.jobs.get("sum")) is None:
            await asyncio.sleep(1)
            if await end_all(plane.api, plane.clock.now, exit_code=1):
                starts.append(loop.time())
        found = await plane.api.jobs.get("sum")
        end = condition(found, "Failed")
        assert end is not None and end.reason == "BackoffLimitExceeded"
        assert (found.status.failed, found.status.active) == (4, 0)
        pauses = [round((later - earlier) / 10) for earlier, later in pairwise(starts)]
        assert pauses == [1, 2, 4]
        assert "BackoffLimitExceeded" in await events(plane)

    run(scenario)


def test_a_deleted_job_takes_its_pods_along() -> None:
    async def scenario(plane: ControlPlane) -> None:
        for policy in ("Background", "Foreground"):
            await plane.api.jobs.create(job(parallelism=3))
            await settled(plane.api, lambda found: found.status.ready == 3)
            await plane.api.jobs.delete("sum", propagation_policy=policy)
            await plane.api.jobs.wait("sum", until.deleted(), timeout_s=60)
            await asyncio.sleep(60)
            assert await plane.api.pods.list(namespace="default") == []

    run(scenario)


def test_pods_that_survive_their_job_lose_the_finalizer() -> None:
    async def scenario(plane: ControlPlane) -> None:
        await plane.api.jobs.create(job())
        await settled(plane.api, lambda found: found.status.ready == 1)
        await plane.api.jobs.delete("sum", propagation_policy="Orphan")
        await asyncio.sleep(60)
        [pod] = await running(plane.api)
        assert not pod.metadata.finalizers and not pod.metadata.owner_references

    run(scenario)


def test_a_suspended_job_has_no_pods_and_starts_afresh() -> None:
    async def scenario(plane: ControlPlane) -> None:
        def suspend(value: bool) -> Callable[[Any], None]:
            return lambda found: setattr(found.spec, "suspend", value)

        await plane.api.jobs.create(job(parallelism=2, active_deadline_seconds=100))
        first = await settled(plane.api, lambda found: found.status.ready == 2)
        await asyncio.sleep(60)
        await plane.api.jobs.modify("sum", suspend(True))
        await settled(plane.api, lambda found: has_condition(found, "Suspended"))
        await asyncio.sleep(600)
        paused = await plane.api.jobs.get("sum")
        assert (paused.status.active, paused.status.failed, paused.status.HasField("start_time")) == (0, 0, False)
        assert await plane.api.pods.list(namespace="default") == []
        await plane.api.jobs.modify("sum", suspend(False))
        resumed = await settled(plane.api, lambda found: found.status.ready == 2)
        assert resumed.status.start_time.seconds >= first.status.start_time.seconds + 660
        failed = await settled(plane.api, lambda found: job_end(found) is not None)
        end = condition(failed, "Failed")
        assert end is not None and end.reason == "DeadlineExceeded"
        assert end.last_transition_time.seconds - resumed.status.start_time.seconds in range(100, 110)
        assert {"Suspended", "Resumed", "DeadlineExceeded"} <= {*await events(plane)}

    run(scenario)


def test_each_index_of_an_indexed_job_succeeds_once() -> None:
    async def scenario(plane: ControlPlane) -> None:
        await plane.api.jobs.create(job(completions=3, parallelism=3, completion_mode="Indexed"))
        await settled(plane.api, lambda found: found.status.ready == 3)
        pods = await running(plane.api)
        assert [pod.spec.hostname for pod in pods] == ["sum-0", "sum-1", "sum-2"]
        [variable] = pods[1].spec.containers[0].env
        assert (variable.name, pods[1].metadata.name[:6]) == ("JOB_COMPLETION_INDEX", "sum-1-")
        await plane.api.pods.update_status(ended(pods[0], now=plane.clock.now()))
        await plane.api.pods.update_status(ended(pods[1], 1, now=plane.clock.now()))
        await plane.api.pods.update_status(ended(pods[2], now=plane.clock.now()))
        found = await settled(plane.api, lambda found: (found.status.succeeded, found.status.failed) == (2, 1))
        assert found.status.completed_indexes == "0,2"
        await settled(plane.api, lambda found: found.status.ready == 1)
        [pod] = await running(plane.api)
        assert pod.spec.hostname == "sum-1"
        await end_all(plane.api, plane.clock.now)
        found = await settled(plane.api, lambda found: has_condition(found, "Complete"))
        assert (found.status.completed_indexes, found.status.failed) == ("0-2", 1)

    run(scenario)


def test_an_external_controller_is_left_alone() -> None:
    async def scenario(plane: ControlPlane) -> None:
        await plane.api.jobs.create(job(managed_by="example.com/runner"))
        await asyncio.sleep(600)
        assert not (await plane.api.jobs.get("sum")).status.ListFields()

    run(scenario)


@pytest.mark.slow
def test_an_enormous_parallelism_creates_no_more_pods_than_can_wait() -> None:
    async def scenario(plane: ControlPlane) -> None:
        await plane.api.jobs.create(job(parallelism=10**9))
        found = await settled(plane.api, lambda found: has_condition(found, "ReplicaFailure"))
        failure = condition(found, "ReplicaFailure")
        assert failure is not None and failure.reason == "TooManyPendingPods"
        assert found.status.active <= 1000 + 2 * 110
        assert "TooManyPendingPods" in await events(plane)

    run(scenario)


def test_a_failure_policy_ignores_evictions_and_fails_the_job_for_an_exit_code() -> None:
    rules = [
        {"action": "Ignore", "on_pod_conditions": [{"type": "DisruptionTarget", "status": "True"}]},
        {"action": "FailJob", "on_exit_codes": {"operator": "In", "values": [42]}},
    ]

    async def scenario(plane: ControlPlane) -> None:
        await plane.api.jobs.create(job(parallelism=2, backoff_limit=0, pod_failure_policy={"rules": rules}))
        await settled(plane.api, lambda found: found.status.ready == 2)
        evicted, _ = await running(plane.api)
        await plane.api.pods.evict(evicted.metadata.name, namespace="default")
        await asyncio.sleep(60)
        taint = {"key": "maintenance", "effect": "NoExecute"}
        await plane.api.nodes.modify("n1", lambda node: node.spec.taints.add(**taint) and None)
        await asyncio.sleep(60)
        assert {pod.spec.node_name for pod in await running(plane.api)} == {"n2"}
        found = await settled(plane.api, lambda found: found.status.ready == 2)
        assert found.status.failed == 0
        pod, _ = await running(plane.api)
        await plane.api.pods.update_status(ended(pod, 42, plane.clock.now()))
        found = await settled(plane.api, lambda found: job_end(found) is not None)
        end = condition(found, "Failed")
        assert end is not None and end.reason == "PodFailurePolicy" and pod.metadata.name in end.message
        assert (found.status.failed, found.status.active, found.status.terminating) == (2, 0, 0)

    run(scenario)


def test_a_job_succeeds_as_soon_as_its_success_policy_is_met() -> None:
    async def scenario(plane: ControlPlane) -> None:
        policy = {"rules": [{"succeeded_indexes": "0", "succeeded_count": 1}]}
        await plane.api.jobs.create(job(completions=3, parallelism=3, completion_mode="Indexed", success_policy=policy))
        await settled(plane.api, lambda found: found.status.ready == 3)
        first, *_ = await running(plane.api)
        await plane.api.pods.update_status(ended(first, now=plane.clock.now()))
        found = await settled(plane.api, lambda found: has_condition(found, "Complete"))
        assert (found.status.completed_indexes, found.status.failed) == ("0", 0)
        assert await running(plane.api) == []

    run(scenario)


def test_an_indexed_job_grows_and_shrinks() -> None:
    async def scenario(plane: ControlPlane) -> None:
        def resize(size: int) -> Callable[[Any], None]:
            return lambda found: found.spec.MergeFrom(type(found.spec)(completions=size, parallelism=size))

        await plane.api.jobs.create(job(completions=2, parallelism=2, completion_mode="Indexed"))
        for size in (5, 1, 3):
            await plane.api.jobs.modify("sum", resize(size))
            await settled(plane.api, lambda found, size=size: found.status.ready == size)  # type: ignore[misc]
            assert [pod.spec.hostname for pod in await running(plane.api)] == [f"sum-{index}" for index in range(size)]
        await end_all(plane.api, plane.clock.now)
        found = await settled(plane.api, lambda found: has_condition(found, "Complete"))
        assert (found.status.completed_indexes, found.status.failed) == ("0-2", 0)

    run(scenario)


def test_a_pod_that_somebody_else_keeps_does_not_keep_the_job() -> None:
    async def scenario(plane: ControlPlane) -> None:
        template = job().spec.template
        template.metadata.finalizers.append("example.com/archive")
        made = job()
        made.spec.template.CopyFrom(template)
        await plane.api.jobs.create(made)
        await settled(plane.api, lambda found: found.status.ready == 1)
        [pod] = await running(plane.api)
        await plane.api.pods.delete(pod.metadata.name, namespace="default")
        await asyncio.sleep(60)
        await settled(plane.api, lambda found: found.status.ready == 1)
        await end_all(plane.api, plane.clock.now)
        found = await settled(plane.api, lambda found: has_condition(found, "Complete"))
        assert (found.status.succeeded, found.status.failed) == (1, 1)

    run(scenario)
