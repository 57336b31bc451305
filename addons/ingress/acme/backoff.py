"""Delays after failed orders. They are stored, so that neither a restart nor another leader orders earlier."""

from __future__ import annotations

import asyncio
import hashlib
import json
from collections.abc import Callable
from contextlib import suppress
from dataclasses import asdict, dataclass
from datetime import UTC, datetime

from steersman import errors
from steersman.client import Api
from steersman.clock import Clock
from steersman.controller.informer import Informer
from steersman.core.v1 import Secret

from addons.ingress.acme.accounts import NAMESPACE

NAME = "acme-backoff"
# Let's Encrypt allows five failures of a host in an hour, and pauses it after 1,152 in a row.
FIRST_S = 150.0
DELAY_MAX_S = 86400.0
RETRY_AFTER_MAX_S = 8 * 86400.0
FORGOTTEN_AFTER_S = 7 * 86400.0
FAILURES_MAX = 500
REASON_CHARACTERS_MAX = 300
_DOUBLINGS_MAX = 20
SHORT_DELAY_MAX_S = 1800.0


@dataclass(frozen=True)
class OrderFailure:
    """The consecutive failures of an order.

    Attributes:
        count: their number.
        retry_at: earliest time of the next attempt, in seconds since 1970.
        reason: the last error.
    """

    count: int
    retry_at: int
    reason: str

    def __str__(self) -> str:
        return (
            f"{self.reason}; next attempt at {datetime.fromtimestamp(self.retry_at, UTC):%Y-%m-%d %H:%M} UTC, "
            f"or after: steer delete secret -n {NAMESPACE} {NAME}"
        )


def delay_s(count: int, *, retry_after_s: float, remaining_s: float, is_counted: bool) -> float:
    """Return the time to wait after a number of consecutive failures.

    Args:
        count: the number.
        retry_after_s: the delay that the server asks for.
        remaining_s: remaining life of the current certificate, which leaves room for several attempts; 0: none.
        is_counted: whether the server refused. If it was not reached, an attempt costs nothing.
    """
    limit_s = DELAY_MAX_S if is_counted else SHORT_DELAY_MAX_S
    if remaining_s > 0:
        limit_s = min(limit_s, max(remaining_s / 4, SHORT_DELAY_MAX_S))
    return max(min(FIRST_S * 2.0 ** min(count - 1, _DOUBLINGS_MAX), limit_s), min(retry_after_s, RETRY_AFTER_MAX_S))


def key_of(*parts: str) -> str:
    """Return the key of an order, given everything whose change allows another attempt at once."""
    return hashlib.sha256(json.dumps(parts).encode()).hexdigest()[:32]


def _parse(value: bytes) -> OrderFailure | None:
    with suppress(ValueError, TypeError, KeyError, OverflowError):
        fields = json.loads(value)
        return OrderFailure(int(fields["count"]), int(fields["retry_at"]), str(fields["reason"]))
    return None


class OrderFailures:
    """The failures of all orders, in one Secret. Its methods raise ApiError."""

    def __init__(self, api: Api, clock: Clock) -> None:
        self._api = api
        self._clock = clock
        self._lock = asyncio.Lock()
        self._unsaved: dict[str, OrderFailure | None] = {}

    async def watch_deletion(self, on_deletion: Callable[[], None]) -> None:
        """Call a function whenever the Secret is deleted, until cancelled."""
        informer = Informer(
            self._api.secrets, namespace=NAMESPACE, field_selector=f"metadata.name={NAME}", clock=self._clock
        )
        informer.on_change(lambda _old, new: on_deletion() if new is None else None)
        await informer.run()

    async def get(self, key: str) -> OrderFailure | None:
        """Return the failures of an order; None if it has none."""
        async with self._lock:
            return (await self._sync()).get(key)

    async def put(self, key: str, failure: OrderFailure | None) -> None:
        """Record a failure, or None for a success. If the write fails, the next call of any method repeats it."""
        async with self._lock:
            self._unsaved[key] = failure
            await self._sync()

    async def _sync(self) -> dict[str, OrderFailure]:
        found: dict[str, OrderFailure | None] = {}
        with suppress(errors.NotFound):
            stored = await self._api.secrets.get(NAME, namespace=NAMESPACE)
            found = {key: _parse(value) for key, value in stored.data.items()}
        now = self._clock.now().timestamp()
        # A time beyond the longest delay was written under a wrong clock.
        current = [
            (key, each)
            for key, each in (found | self._unsaved).items()
            if each is not None and -FORGOTTEN_AFTER_S < each.retry_at - now < RETRY_AFTER_MAX_S + FIRST_S
        ]
        kept = dict(sorted(current, key=lambda pair: pair[1].retry_at)[-FAILURES_MAX:])
        if self._unsaved:
            data = {
                key: json.dumps(asdict(each), ensure_ascii=False).encode(errors="replace") for key, each in kept.items()
            }
            secret = Secret(metadata={"name": NAME, "namespace": NAMESPACE}, data=data)
            await self._api.secrets.apply(secret, field_manager="ingress", force=True)
            self._unsaved.clear()
        return kept
