"""A clock that a test sets."""

from __future__ import annotations

import asyncio
from dataclasses import dataclass, field
from datetime import UTC, datetime


@dataclass
class Watch:
    """A clock whose sleeping tasks the test wakes."""

    asked_s: list[float] = field(default_factory=list)
    _sleepers: list[asyncio.Event] = field(default_factory=list)

    def now(self) -> datetime:
        return datetime.now(UTC)

    def monotonic(self) -> float:
        return 0.0

    async def sleep(self, seconds: float) -> None:
        self.asked_s.append(seconds)
        woken = asyncio.Event()
        self._sleepers.append(woken)
        await woken.wait()

    def wake(self) -> None:
        for sleeper in self._sleepers:
            sleeper.set()
        self._sleepers.clear()
