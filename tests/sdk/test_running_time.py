"""Timeouts that do not count stalls, and leases that count a suspension."""

from __future__ import annotations

import asyncio
import time

import pytest
from steersman._base.running_time import STALL_SHARE, RunningTimeout
from steersman.clock import RealClock
from steersman.controller.leader_election import LeaderElection, LeaderElector
from steersman.testing import control_plane, run_virtual

from tests.support.eventually import eventually
from tests.support.stall import stall


@pytest.mark.parametrize(("stall_s", "expires_at_s"), [(0, 3), (60, 63 - 0.75 * STALL_SHARE)])
def test_a_timeout_expires_after_its_running_time(stall_s: float, expires_at_s: float) -> None:
    async def main() -> None:
        timeout = RunningTimeout(3)
        with pytest.raises(TimeoutError):
            async with timeout:
                stall(stall_s)
                await asyncio.Event().wait()
        assert asyncio.get_running_loop().time() == pytest.approx(expires_at_s)
        assert timeout.has_stalled == bool(stall_s)

    run_virtual(main())


def test_a_timeout_expires_in_a_process_that_stalls_all_the_time() -> None:
    async def main() -> None:
        with pytest.raises(TimeoutError):
            async with RunningTimeout(3):
                for _ in range(100):
                    stall(10)
                    await asyncio.sleep(0)

    run_virtual(main())


async def test_a_leader_does_not_lead_after_a_suspension(monkeypatch: pytest.MonkeyPatch) -> None:
    election = LeaderElection("kube-system")
    async with control_plane("apiserver") as plane:
        elector = LeaderElector(
            plane.api.leases, RealClock(), name="work", identity="one", election=election, on_change=lambda: None
        )
        running = asyncio.create_task(elector.run())
        await eventually(elector.leads)
        running.cancel()
    read = time.clock_gettime
    monkeypatch.setattr(time, "clock_gettime", lambda clock: read(clock) + 60 * (clock == time.CLOCK_BOOTTIME))
    assert not elector.leads()
