"""CPU time of the processes that a benchmark measures."""

from __future__ import annotations

import asyncio
import os
import subprocess
from collections.abc import Sequence
from pathlib import Path

IDLE_CHECK_S, IDLE_CHECKS_MAX = 0.2, 100
# Share of a core that heartbeats and the rounding of CPU time may take.
IDLE_SHARE = 0.125


def cpu_s(process: subprocess.Popen[bytes]) -> float:
    """Return the CPU time of a process in seconds."""
    fields = Path(f"/proc/{process.pid}/stat").read_text().rpartition(")")[2].split()
    return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")


async def wait_until_idle(processes: Sequence[subprocess.Popen[bytes]]) -> None:
    """Wait for the work that follows a round, such as Events and snapshots. It would slow down the peer's round."""
    for _ in range(IDLE_CHECKS_MAX):
        before = sum(map(cpu_s, processes))
        await asyncio.sleep(IDLE_CHECK_S)
        if sum(map(cpu_s, processes)) - before < IDLE_SHARE * IDLE_CHECK_S:
            return
