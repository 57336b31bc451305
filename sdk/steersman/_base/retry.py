"""Exponential backoff and rate limits."""

from __future__ import annotations

import random
from dataclasses import dataclass

# Shared by default, because seeding a generator costs more than most backoffs need. A test's control plane seeds it.
JITTER = random.Random()


@dataclass
class Backoff:
    """Delays that grow from `base_s` by `factor` up to `limit_s`, with jitter.

    Attributes:
        base_s: first delay, in seconds.
        limit_s: longest delay, in seconds.
        factor: growth from one delay to the next.
        jitter: largest random reduction, as a share of the delay.
        source: source of randomness.
    """

    base_s: float = 0.05
    limit_s: float = 5.0
    factor: float = 2.0
    jitter: float = 0.3
    source: random.Random = JITTER
    failures: int = 0

    def next_s(self) -> float:
        """Return the delay after one more failure, in seconds."""
        delay = min(self.limit_s, self.base_s * self.factor ** min(self.failures, 32))
        self.failures += 1
        return delay * (1 - self.jitter * self.source.random())

    def reset(self) -> None:
        """Start over after a success."""
        self.failures = 0


class Bucket:
    """A token bucket: `burst` events at once, then `per_s` a second."""

    def __init__(self, per_s: float, burst: int) -> None:
        """Create a full bucket."""
        self._per_s = per_s
        self._burst = burst
        self._free_at = float("-inf")

    def take(self, now: float) -> float:
        """Take a token. Return the seconds from `now` (monotonic) until the event may happen."""
        earliest = now - self._burst / self._per_s
        self._free_at = max(self._free_at, earliest) + 1 / self._per_s
        return max(0.0, self._free_at - now)
