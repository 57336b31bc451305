"""Fenced pods stop when their node loses the control plane, and at no other time."""

from __future__ import annotations

import asyncio
import contextlib
import fcntl
import subprocess
from collections.abc import Iterator
from pathlib import Path
from typing import Any, cast

import pytest
from steersman.clock import RealClock
from steersman.core.v1 import Pod
from steersman.rules.nodes.heartbeats import FAILOVER, FENCE_S, FENCED

from nodeagent.fence import watchdog
from nodeagent.fence.fence import Fence, write_pods
from nodeagent.pod.status import Rejection
from tests.support.eventually import eventually


class Uptime:
    """The seconds since boot, for the fence of this process."""

    def __init__(self) -> None:
        self.now_s = 1000.0

    def __call__(self) -> float:
        return self.now_s


@pytest.fixture
def uptime(monkeypatch: pytest.MonkeyPatch) -> Uptime:
    made = Uptime()
    monkeypatch.setattr(watchdog, "uptime_s", made)
    return made


@pytest.fixture
def folder(tmp_path: Path) -> Iterator[Path]:
    """The directory of the watchdog's files; its process ends with the test."""
    yield tmp_path
    write_pods(tmp_path, [])
    with (tmp_path / watchdog.LOCK).open("a") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)


class Worker:
    """A fenced pod that runs."""

    def __init__(self) -> None:
        self.pod = Pod(metadata={"name": "db", "uid": "1", "annotations": {FAILOVER: FENCED}})
        self.is_running = True
        self.evicted: list[Rejection] = []

    def evict(self, verdict: Rejection) -> None:
        self.evicted.append(verdict)

    def wake(self) -> None:
        """Do nothing: the pod runs already."""


class Agent:
    """The fence of one agent process."""

    def __init__(self, folder: Path, worker: Worker, uptime: Uptime, *, confirmed_at_s: float = float("-inf")) -> None:
        self.confirmed_at_s = confirmed_at_s
        self.is_pod_wanted = True
        self.fence = Fence(
            folder,
            RealClock(),
            silent_s=lambda: uptime() - self.confirmed_at_s,
            workers=lambda: cast("list[Any]", [worker]),
            cgroup_of=lambda pod: folder / f"pod{pod.metadata.uid}",
            is_wanted=self._is_wanted,
        )

    async def _is_wanted(self, _pod: Pod) -> bool:
        return self.is_pod_wanted

    async def check(self) -> None:
        """Let the fence check once."""
        task = asyncio.create_task(self.fence.run())
        for _ in range(2):
            await asyncio.sleep(0)
        task.cancel()
        with contextlib.suppress(asyncio.CancelledError):
            await task


async def test_a_pod_is_evicted_when_its_deadline_passes(folder: Path, uptime: Uptime) -> None:
    worker = Worker()
    agent = Agent(folder, worker, uptime, confirmed_at_s=uptime())
    uptime.now_s += FENCE_S - 0.1
    await agent.check()
    assert not worker.evicted
    assert agent.fence.permits(worker.pod)
    uptime.now_s += 0.1
    await agent.check()
    assert worker.evicted
    assert not agent.fence.permits(worker.pod)


async def test_a_pod_that_the_watchdog_killed_starts_again_only_if_the_apiserver_still_has_it(
    folder: Path, uptime: Uptime
) -> None:
    worker = Worker()
    agent = Agent(folder, worker, uptime, confirmed_at_s=uptime())
    await agent.check()
    uptime.now_s += FENCE_S
    worker.is_running = False
    await agent.check()
    agent.confirmed_at_s, agent.is_pod_wanted = uptime(), False
    await agent.check()
    assert not agent.fence.permits(worker.pod)
    agent.is_pod_wanted = True
    await agent.check()
    assert agent.fence.permits(worker.pod)


async def test_an_agent_that_does_not_know_its_pods_yet_starts_a_watchdog_for_them(folder: Path) -> None:
    cgroup = folder / "pod1"
    cgroup.mkdir()
    write_pods(folder, [cgroup])
    watchdog.write_deadline(folder, watchdog.uptime_s())
    fence = Fence(folder, RealClock(), silent_s=lambda: float("inf"), workers=list, cgroup_of=Path, is_wanted=None)
    running = asyncio.create_task(fence.run())
    try:
        await eventually((cgroup / "cgroup.kill").exists)
    finally:
        running.cancel()


async def test_a_new_agent_keeps_the_deadline_of_one_that_died(folder: Path, uptime: Uptime) -> None:
    worker = Worker()
    await Agent(folder, worker, uptime, confirmed_at_s=uptime()).check()
    uptime.now_s += FENCE_S - 0.1
    restarted = Agent(folder, worker, uptime)
    await restarted.check()
    assert not worker.evicted
    assert not restarted.fence.permits(worker.pod)
    uptime.now_s += 0.1
    await restarted.check()
    assert worker.evicted


async def test_pods_survive_an_update_of_the_agent(folder: Path, uptime: Uptime) -> None:
    worker = Worker()
    before = Agent(folder, worker, uptime, confirmed_at_s=uptime())
    await before.check()
    before.fence.disarm()
    uptime.now_s += 60
    updated = Agent(folder, worker, uptime)
    await updated.check()
    assert not worker.evicted
    updated.confirmed_at_s = uptime()
    uptime.now_s += FENCE_S - 0.1
    await updated.check()
    assert not worker.evicted


async def test_a_pod_is_watched_before_it_starts(folder: Path, uptime: Uptime) -> None:
    worker = Worker()
    agent = Agent(folder, worker, uptime, confirmed_at_s=uptime())
    assert agent.fence.permits(worker.pod)
    watched = watchdog.read(folder)
    assert watched is not None
    assert list(watched.pods) == [folder / "pod1"]


# --- the watchdog -----------------------------------------------------------------------------------------------------


@pytest.fixture
def cgroup() -> Iterator[Path]:
    """A cgroup of this test; its processes must have ended."""
    root = Path("/sys/fs/cgroup")
    made = (root if (root / "cgroup.controllers").exists() else root / "memory") / "podsteersmantest"
    made.mkdir()
    try:
        yield made
    finally:
        made.rmdir()


@pytest.mark.root
def test_only_processes_of_the_pod_are_killed(tmp_path: Path, cgroup: Path) -> None:
    ended = subprocess.Popen(["true"])
    ended.wait()
    with subprocess.Popen(["sleep", "600"]) as inside, subprocess.Popen(["sleep", "600"]) as outside:
        try:
            (cgroup / "cgroup.procs").write_text(str(inside.pid))
            # The list is older than the processes: one has ended, and one has the number of another one that had.
            stale = tmp_path / cgroup.name
            stale.mkdir()
            (stale / "cgroup.kill").mkdir()
            (stale / "cgroup.procs").write_text(f"{ended.pid}\n{outside.pid}\n{inside.pid}\n")
            watchdog.kill(stale)
            assert inside.wait(10) == -9
            assert outside.poll() is None
        finally:
            inside.kill()
            outside.kill()


async def test_an_agent_does_not_inherit_the_longer_deadline_of_a_patient_one(folder: Path, uptime: Uptime) -> None:
    watchdog.write_deadline(folder, uptime() + 5 * FENCE_S)
    write_pods(folder, [folder / "pod1"])
    worker = Worker()
    agent = Agent(folder, worker, uptime)
    uptime.now_s += FENCE_S
    await agent.check()
    assert worker.evicted
