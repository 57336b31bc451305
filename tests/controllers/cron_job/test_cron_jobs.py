"""CronJobs on a real apiserver in virtual time."""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Coroutine
from datetime import UTC, datetime
from typing import Any

import pytest
from steersman import testing
from steersman.client import Api
from steersman.controller.manager import Manager
from steersman.testing import ControlPlane, run_virtual

from controllers.cron_job.controller import CronJobController
from controllers.job.controller import JobController
from controllers.job.orphans import JobOrphans
from tests.controllers.job.jobs import end_all, running
from tests.support.controllers.cron_jobs import cron_job
from tests.support.killed_process import run_with_kills

START = datetime(2026, 3, 28, 23, 59, 30, tzinfo=UTC)


def run(scenario: Callable[[ControlPlane], Coroutine[Any, Any, None]]) -> None:
    async def main() -> None:
        async with testing.control_plane(seed=1, start=START) as plane:
            await plane.node("n1")
            await scenario(plane)

    run_virtual(main())


async def reasons(plane: ControlPlane) -> list[str]:
    return [event.reason for event in await plane.api.events.list() if event.involved_object.name == "tick"]


@pytest.mark.slow
def test_jobs_start_when_they_are_due_and_only_the_last_ones_stay() -> None:
    async def scenario(plane: ControlPlane) -> None:
        await plane.api.cronjobs.create(cron_job(successful_jobs_history_limit=2))
        for _ in range(6):
            await asyncio.sleep(600)
            assert await end_all(plane.api, plane.clock.now) == 1
        await asyncio.sleep(10)
        jobs = await plane.api.jobs.list(namespace="default")
        assert sorted(one.metadata.annotations["batch.kubernetes.io/cronjob-scheduled-timestamp"] for one in jobs) == [
            "2026-03-29T01:40:00+01:00",
            "2026-03-29T01:50:00+01:00",
        ]
        assert len(await plane.api.pods.list(namespace="default")) == 2
        found = await plane.api.cronjobs.get("tick")
        assert not found.status.active
        assert found.status.last_successful_time.seconds > found.status.last_schedule_time.seconds
        assert {"SuccessfulCreate", "SuccessfulDelete", "SawCompletedJob"} <= {*await reasons(plane)}

    run(scenario)


@pytest.mark.long
def test_policies_for_jobs_that_still_run() -> None:
    async def scenario(plane: ControlPlane) -> None:
        for policy, number in (("Allow", 3), ("Forbid", 1), ("Replace", 1)):
            await plane.api.cronjobs.create(cron_job(concurrency_policy=policy))
            await asyncio.sleep(1800)
            found = await plane.api.cronjobs.get("tick")
            pods = await running(plane.api)
            assert (len(found.status.active), len(pods)) == (number, number), policy
            await plane.api.cronjobs.delete("tick")
            await asyncio.sleep(60)
            assert await plane.api.jobs.list(namespace="default") == []
        assert "JobAlreadyActive" in await reasons(plane)

    run(scenario)


def test_a_schedule_that_is_never_due_is_reported_once() -> None:
    async def scenario(plane: ControlPlane) -> None:
        await plane.api.cronjobs.create(cron_job("0 0 30 2 *"))
        await asyncio.sleep(10)
        await plane.api.cronjobs.modify("tick", lambda found: found.metadata.labels.update(a="b"))
        await asyncio.sleep(10)
        [event] = [event for event in await plane.api.events.list() if event.involved_object.name == "tick"]
        assert (event.reason, event.count) == ("InvalidSchedule", 1)

    run(scenario)


def control(manager: Manager) -> None:
    CronJobController(manager)
    JobController(manager)
    JobOrphans(manager)


def test_no_start_is_repeated_or_lost_by_a_kill_after_any_write(kill_every: int) -> None:
    async def three_starts(api: Api, namespace: str) -> tuple[int, int]:
        made = await api.cronjobs.create(cron_job("* * * * *", namespace=namespace))
        await asyncio.sleep(185 - made.metadata.creation_timestamp.seconds % 60)
        found = await api.cronjobs.get("tick", namespace=namespace)
        return len(await api.jobs.list(namespace=namespace)), len(found.status.active)

    assert run_with_kills(control, three_starts, every=kill_every) == (3, 3)
