"""The job controller, killed after any of its writes, counts every pod once."""

from __future__ import annotations

import asyncio
from collections.abc import Callable
from typing import Any

import pytest
from steersman.client import Api
from steersman.controller.manager import Manager
from steersman.rules.conditions import job_end

from controllers.job.controller import JobController
from controllers.job.orphans import JobOrphans
from tests.controllers.job.jobs import end_all, job, running
from tests.support.killed_process import run_with_kills


def jobs(manager: Manager) -> None:
    JobController(manager)
    JobOrphans(manager)


def working(**spec: Any) -> Callable[[Api, str], Any]:
    """Return a scenario in which the second pods fail; it returns the end, the counts and the number of pods."""

    async def scenario(api: Api, namespace: str) -> tuple[str, int, int, str, int]:
        await api.jobs.create(job(namespace=namespace, **spec))
        exit_codes = iter((0, 1))
        while True:
            found = await api.jobs.get("sum", namespace=namespace)
            if (end := job_end(found)) is not None:
                break
            # Long enough for the back-off: all pods of a round are there.
            await asyncio.sleep(100)
            if await running(api, namespace):
                await end_all(api, exit_code=next(exit_codes, 0), namespace=namespace)
        await asyncio.sleep(10)
        pods = await api.pods.list(namespace=namespace)
        assert not any(pod.metadata.finalizers for pod in pods)
        return end.type, found.status.succeeded, found.status.failed, found.status.completed_indexes, len(pods)

    return scenario


@pytest.mark.slow
def test_a_job_survives_a_kill_after_any_write(kill_every: int) -> None:
    expected = ("Complete", 7, 2, "", 9)
    assert run_with_kills(jobs, working(completions=7, parallelism=2), every=kill_every) == expected


def test_an_indexed_job_survives_a_kill_after_any_write(kill_every: int) -> None:
    spec = {"completions": 5, "parallelism": 2, "completion_mode": "Indexed", "backoff_limit_per_index": 0}
    expected = ("Failed", 3, 2, "0,1,4", 5)
    assert run_with_kills(jobs, working(**spec), every=kill_every) == expected


def test_a_failing_job_survives_a_kill_after_any_write(kill_every: int) -> None:
    spec = {"completions": 9, "parallelism": 2, "active_deadline_seconds": 150}
    assert run_with_kills(jobs, working(**spec), every=kill_every) == ("Failed", 2, 2, "", 2)
