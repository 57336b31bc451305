"""A queue of keys: one worker at a time per key, with exponential back-off after failures.

Adding a queued key has no effect; adding one that is being processed requeues it afterwards. A burst of changes to an
object therefore costs one reconcile, and no change is lost.
"""

from __future__ import annotations

import asyncio
import random
from collections import deque
from collections.abc import Hashable
from typing import Generic, TypeVar

from steersman._base.retry import JITTER, Backoff, Bucket

K = TypeVar("K", bound=Hashable)


class WorkQueue(Generic[K]):
    """Keys in the order in which they were added."""

    def __init__(
        self,
        *,
        retry_base_s: float = 0.02,
        retry_limit_s: float = 60.0,
        retries: Bucket | None = None,
        source: random.Random | None = None,
    ) -> None:
        """Create an empty queue.

        Args:
            retry_base_s: delay after the first failure of a key; it doubles with each further one.
            retry_limit_s: longest delay.
            retries: rate limit of the retries of all keys; None: bursts of 100 and 10 a second, as in client-go.
            source: source of randomness.
        """
        self._ready: deque[K] = deque()
        self._waiting: set[K] = set()
        self._working: set[K] = set()
        self._timers: dict[K, asyncio.TimerHandle] = {}
        self._backoffs: dict[K, Backoff] = {}
        self._retry = (retry_base_s, retry_limit_s)
        self._retries = retries or Bucket(10, 100)
        self._source = source or JITTER
        self._wake = asyncio.Event()

    def add(self, key: K) -> None:
        """Add a key."""
        timer = self._timers.pop(key, None)
        if timer is not None:
            timer.cancel()
        if key in self._waiting:
            return
        self._waiting.add(key)
        if key not in self._working:
            self._ready.append(key)
            self._wake.set()

    def add_after(self, key: K, delay_s: float) -> None:
        """Add a key after a delay in seconds; the shortest of several delays applies."""
        if delay_s <= 0:
            self.add(key)
            return
        if key in self._waiting:
            return
        loop = asyncio.get_running_loop()
        known = self._timers.get(key)
        if known is not None:
            if known.when() <= loop.time() + delay_s:
                return
            known.cancel()
        self._timers[key] = loop.call_later(delay_s, self.add, key)

    def retry(self, key: K) -> float:
        """Add a key again after a failure; return the delay in seconds, which grows each time."""
        backoff = self._backoffs.get(key)
        if backoff is None:
            backoff = self._backoffs[key] = Backoff(*self._retry, source=self._source)
        delay_s = max(backoff.next_s(), self._retries.take(asyncio.get_running_loop().time()))
        self.add_after(key, delay_s)
        return delay_s

    def forget(self, key: K) -> None:
        """Reset the back-off of a key after a success."""
        self._backoffs.pop(key, None)

    async def get(self) -> K:
        """Remove and return the next key; call `done` with it afterwards."""
        while not self._ready:
            self._wake.clear()
            await self._wake.wait()
        key = self._ready.popleft()
        self._waiting.discard(key)
        self._working.add(key)
        return key

    def done(self, key: K) -> None:
        """Mark a key as processed, successfully or not."""
        self._working.discard(key)
        if key in self._waiting:
            self._ready.append(key)
            self._wake.set()

    def __len__(self) -> int:
        return len(self._waiting)
