"""The clocks of the nodes, from the times that their agents write into their Leases."""

from __future__ import annotations

import asyncio
from collections.abc import Collection
from contextlib import suppress
from datetime import UTC, datetime

from steersman import errors
from steersman.client import Api
from steersman.clock import from_timestamp

LEASES = "kube-node-lease"
RETRY_S = 1.0


class NodeClocks:
    """Compares renewals with this machine's clock as they arrive.

    Attributes:
        ahead_s: by node, the seconds that its clock is ahead. A delayed renewal looks like a clock that is behind, so
            the greatest value counts.
    """

    def __init__(self, api: Api) -> None:
        """`run` measures."""
        self._api = api
        self._changed = asyncio.Event()
        self._renewals: dict[str, datetime] = {}
        self._duration_s = 0
        self.ahead_s: dict[str, float] = {}

    async def run(self) -> None:
        """Watch the Leases until cancelled. Raises ApiError if that is not allowed."""
        while True:
            with suppress(errors.Unavailable, errors.DeadlineExceeded, errors.Expired):
                await self._watch()
            await asyncio.sleep(RETRY_S)

    async def _watch(self) -> None:
        # The first version of each Lease is of unknown age.
        self._renewals.clear()
        async for event in self._api.leases.watch(namespace=LEASES):
            if (lease := event.object) is None:
                continue
            node, renewed = lease.metadata.name, from_timestamp(lease.spec.renew_time)
            if self._renewals.setdefault(node, renewed) != renewed:
                self._renewals[node] = renewed
                ahead_s = (renewed - datetime.now(UTC)).total_seconds()
                self.ahead_s[node] = max(ahead_s, self.ahead_s.get(node, ahead_s))
            self._duration_s = max(self._duration_s, lease.spec.lease_duration_seconds)
            self._changed.set()

    async def wait(self, nodes: Collection[str]) -> None:
        """Wait until nodes have renewed their Leases, for half the duration of a Lease at most."""
        with suppress(TimeoutError):
            async with asyncio.timeout(self._duration_s / 2):
                while not self.ahead_s.keys() >= set(nodes):
                    self._changed.clear()
                    await self._changed.wait()
