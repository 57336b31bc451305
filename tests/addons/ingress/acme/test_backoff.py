"""Delays after failed orders."""

from __future__ import annotations

import pytest
from requests import Response
from steersman.clock import RealClock
from steersman.testing import control_plane

from addons.ingress.acme.backoff import RETRY_AFTER_MAX_S, OrderFailure, OrderFailures, delay_s
from addons.ingress.acme.session import retry_after_s

DAY_S = 86400


def attempts(within_s: float, life_s: float = 0) -> int:
    count = 0
    now_s = 0.0
    while now_s < within_s:
        count += 1
        now_s += delay_s(count, retry_after_s=0, remaining_s=max(life_s - now_s, 0), is_counted=True)
    return count


def test_a_host_that_always_fails_stays_within_the_limits_of_lets_encrypt() -> None:
    assert attempts(3600) <= 5
    assert attempts(3 * 365 * DAY_S) < 1152


@pytest.mark.parametrize("days", [6, 45, 90])
def test_a_certificate_gets_several_attempts_on_its_last_day(days: int) -> None:
    life_s = days * DAY_S / 3
    assert attempts(life_s, life_s) - attempts(life_s - DAY_S, life_s) >= 5


def test_retry_after_outranks_the_backoff_within_a_bound() -> None:
    assert delay_s(1, retry_after_s=2 * DAY_S, remaining_s=60, is_counted=True) == 2 * DAY_S
    assert delay_s(10**6, retry_after_s=float("inf"), remaining_s=0, is_counted=True) == RETRY_AFTER_MAX_S


@pytest.mark.parametrize(
    ("text", "seconds"), [("90", 90), ("Thu, 01 Jan 2026 01:00:00 GMT", 3600), ("-1", 0), ("soon", 0), ("²", 0)]
)
def test_retry_after_has_seconds_or_a_date(text: str, seconds: int) -> None:
    response = Response()
    response.headers.update({"Retry-After": text, "Date": "Thu, 01 Jan 2026 00:00:00 GMT"})
    assert retry_after_s(response) == seconds


async def test_a_success_deletes_only_its_own_failures() -> None:
    clock = RealClock()
    failure = OrderFailure(3, int(clock.now().timestamp()), "refused")
    async with control_plane("apiserver") as plane:
        for key, value in (("a", failure), ("b", failure), ("a", None)):
            await OrderFailures(plane.api, clock).put(key, value)
        assert [await OrderFailures(plane.api, clock).get(key) for key in "ab"] == [None, failure]
