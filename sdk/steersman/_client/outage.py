"""The time without a response from the apiserver, of which a waiting person wants to know."""

from __future__ import annotations

import asyncio
from typing import TYPE_CHECKING

from steersman._base.log import get_logger

if TYPE_CHECKING:
    from steersman.client import Api

log = get_logger(__name__)

SAY_AFTER_S = 1.0
# Least time between two messages of a client. An overloaded apiserver delays many calls at the same time.
QUIET_S = 10.0


class Outage:
    """Logs after a second, and from time to time, that an operation has no response yet.

    Attributes:
        problem: the last error, or "no response"; empty after a response.
    """

    def __init__(self, api: Api) -> None:
        """Begin to wait for a response. Call `end()` in any case."""
        self._api = api
        self._timer: asyncio.TimerHandle | None = None
        self.begin("no response")

    def begin(self, problem: str) -> None:
        """Wait for a response, or go on to do so, because of a problem."""
        self.problem = problem
        if self._timer is None:
            self._timer = asyncio.get_running_loop().call_later(SAY_AFTER_S, self._say)

    def end(self) -> None:
        """Have a response, or wait for none any more. Idempotent."""
        self.problem = ""
        if self._timer is not None:
            self._timer.cancel()
            self._timer = None

    def _say(self) -> None:
        loop = asyncio.get_running_loop()
        now = loop.time()
        if self._api.wait_for_server and now >= self._api.quiet_until:
            self._api.quiet_until = now + QUIET_S
            log.warning("waiting for the apiserver", problem=self.problem)
        self._timer = loop.call_later(max(SAY_AFTER_S, self._api.quiet_until - now), self._say)
