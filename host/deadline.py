"""Deadlines that follow the progress of this machine.

A start that takes two seconds on a laptop takes minutes on an emulated machine, whose processors are busy all that
time. A start that is stuck leaves them idle. So only idle time counts towards a deadline.
"""

from __future__ import annotations

import asyncio
import os
import time
from collections.abc import Awaitable, Callable
from dataclasses import dataclass
from pathlib import Path
from typing import TypeVar

T = TypeVar("T")

# A machine that other programs keep busy reaches a deadline after this many times its duration.
STRETCH_MAX = 20.0
# The kernel counts CPU time in ticks, so shorter samples are mostly rounding.
SAMPLE_S = 0.5


@dataclass(frozen=True)
class Usage:
    """CPU time up to a moment.

    Attributes:
        at_s: the moment, on the monotonic clock.
        busy_s: time of all cores that was spent working, waiting for a disk, or waiting for the hypervisor. Only the
            difference between two moments has a meaning.
        own_s: the part of it that the waiting process and its ended children have used.
        cores: number of cores.
    """

    at_s: float
    busy_s: float
    own_s: float
    cores: int


def read_usage() -> Usage:
    """Return the CPU time of this machine until now."""
    return parse_usage(Path("/proc/stat").read_text(), time.monotonic(), sum(os.times()[:4]))


def parse_usage(stat: str, at_s: float, own_s: float) -> Usage:
    """Return the CPU time in the content of /proc/stat at a moment."""
    total, *others = stat.splitlines()
    cores = sum(line.startswith("cpu") for line in others)
    # The kernel measures idle time with its clock, but counts busy time in ticks, and a virtual machine on a busy host
    # misses many of them. The process's own time is measured too, and could then exceed all busy time.
    return Usage(at_s, at_s * cores - int(total.split()[4]) / os.sysconf("SC_CLK_TCK"), own_s, cores)


def idle_s(before: Usage, after: Usage) -> float:
    """Return the time between two moments in which the machine made no progress.

    Work on half of the cores, or on the only one, is full progress. The polls of the waiting process are none.
    """
    worked_s = (after.busy_s - before.busy_s) - (after.own_s - before.own_s)
    return max(0.0, after.at_s - before.at_s - max(0.0, worked_s) / max(1.0, after.cores / 2))


class Deadline:
    """Passes when the machine has been idle for a given time in all."""

    def __init__(self, limit_s: float, usage: Callable[[], Usage] = read_usage) -> None:
        """Start it now."""
        self._limit_s = limit_s
        self._usage = usage
        self._first = self._last = usage()
        self._idle_s = 0.0

    @property
    def waited_s(self) -> float:
        """Seconds from its start to the last call of `has_passed`."""
        return self._last.at_s - self._first.at_s

    def has_passed(self) -> bool:
        """Return whether to give up."""
        now = self._usage()
        if now.at_s - self._last.at_s >= SAMPLE_S:
            self._idle_s += idle_s(self._last, now)
            self._last = now
        return self._idle_s >= self._limit_s or self.waited_s >= STRETCH_MAX * self._limit_s


async def wait_for(work: Awaitable[T], deadline: Deadline, check: Callable[[], None] = lambda: None) -> T:
    """Return the result of `work`, or cancel it.

    Args:
        work: what to wait for.
        deadline: when to give up.
        check: called regularly, in a thread; raises an error if waiting is futile.

    Raises:
        TimeoutError: the deadline has passed.
    """
    task = asyncio.ensure_future(work)
    try:
        while not (await asyncio.wait([task], timeout=SAMPLE_S))[0]:
            await asyncio.to_thread(check)
            if deadline.has_passed() and not task.done():
                raise TimeoutError
        return task.result()
    finally:
        if task.cancel():
            await asyncio.wait([task])
        if not task.cancelled():
            # Mark an error as seen if that of `check` is raised in its place.
            task.exception()
