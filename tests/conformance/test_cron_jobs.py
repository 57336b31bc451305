"""CronJobs."""

from __future__ import annotations

import asyncio

from steersman.testing import ControlPlane

from tests.conformance.behaviour import behaviour
from tests.support.controllers.cron_jobs import cron_job


async def names_of_active(plane: ControlPlane) -> list[str]:
    return [reference.name for reference in (await plane.api.cronjobs.get("tick")).status.active]


@behaviour("schedule multiple jobs concurrently")
async def test_several_jobs_run(plane: ControlPlane) -> None:
    await plane.api.cronjobs.create(cron_job("* * * * *", concurrency_policy="Allow"))
    await asyncio.sleep(125)
    assert len(await names_of_active(plane)) >= 2


@behaviour("not schedule jobs when suspended")
async def test_a_suspended_cron_job(plane: ControlPlane) -> None:
    await plane.api.cronjobs.create(cron_job("* * * * *", suspend=True))
    await asyncio.sleep(300)
    assert await plane.api.jobs.list(namespace="default") == []
    await plane.api.cronjobs.patch("tick", {"spec": {"suspend": False}})
    await asyncio.sleep(65)
    assert await names_of_active(plane)


@behaviour("not schedule new jobs when ForbidConcurrent")
async def test_one_job_at_a_time(plane: ControlPlane) -> None:
    await plane.api.cronjobs.create(cron_job("* * * * *", concurrency_policy="Forbid"))
    await asyncio.sleep(65)
    [first] = await names_of_active(plane)
    await asyncio.sleep(300)
    assert [one.metadata.name for one in await plane.api.jobs.list(namespace="default")] == [first]


@behaviour("replace jobs when ReplaceConcurrent")
async def test_a_replaced_job(plane: ControlPlane) -> None:
    await plane.api.cronjobs.create(cron_job("* * * * *", concurrency_policy="Replace"))
    await asyncio.sleep(65)
    [first] = await names_of_active(plane)
    await asyncio.sleep(60)
    [second] = await names_of_active(plane)
    assert second != first
    assert [one.metadata.name for one in await plane.api.jobs.list(namespace="default")] == [second]
