"""Keeps the node's kernel and firewall fit for pods, and collects the problems that cannot be repaired."""

from __future__ import annotations

from collections.abc import Awaitable, Callable, Sequence

import structlog
from steersman.clock import Clock

log = structlog.get_logger(__name__)

PROBLEM_CHARACTERS_MAX = 600
RETRY_S = 5.0

Repair = Callable[[], Awaitable[Sequence[str]]]
"""Repairs a part of the node; returns the guarantees that stay lost, each with its cause and remedy."""


class HostMonitor:
    """Repeats a repair.

    Attributes:
        problems: the problems that the last two attempts have left. One failure may be a race with another program.
    """

    def __init__(self, repair: Repair, clock: Clock, period_s: float) -> None:
        self.problems: Sequence[str] = ()
        self._repair = repair
        self._clock = clock
        self._period_s = period_s

    async def check(self) -> None:
        """Repair once, and retry once."""
        found = await self._repair() and await self._repair()
        problems = [" ".join(each.split())[:PROBLEM_CHARACTERS_MAX] for each in found]
        for problem in problems:
            if problem not in self.problems:
                log.error("node is not ready", problem=problem)
        if self.problems and not problems:
            log.info("problems of the node are solved", problems=self.problems)
        self.problems = problems

    async def run(self) -> None:
        """Repair until cancelled."""
        while True:
            await self.check()
            # A failing repair starts programs, so it is repeated less often.
            await self._clock.sleep(max(self._period_s, RETRY_S) if self.problems else self._period_s)
