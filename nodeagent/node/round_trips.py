"""Measures the round-trip times to other nodes, for the scheduler."""

from __future__ import annotations

import asyncio
import json
import socket
import time
from collections.abc import Sequence

import structlog
from steersman.client import Api
from steersman.clock import Clock
from steersman.core.v1.node_pb2 import Node
from steersman.errors import ApiError
from steersman.rules.nodes.round_trips import ANNOTATION, PEERS_MAX, POD_ROUTES, decode, differ, encode

log = structlog.get_logger(__name__)

INTERVAL_S = 60.0
ATTEMPTS = 5
TIMEOUT_S = 1.0


class RoundTrips:
    """Measures once a minute, and updates the node's annotation when something has changed."""

    def __init__(self, api: Api, node_name: str, port: int, clock: Clock) -> None:
        """Create a meter.

        Args:
            api: the node agent's client.
            node_name: name of this node.
            port: port of all node agents.
            clock: the clock.
        """
        self._api = api
        self._node_name = node_name
        self._port = port
        self._clock = clock

    async def run(self) -> None:
        """Measure until cancelled."""
        while True:
            await self._clock.sleep(INTERVAL_S)
            try:
                await self.update(await peers())
            except (ApiError, OSError) as error:
                log.info("cannot update round-trip times", error=str(error))

    async def update(self, addresses: Sequence[str]) -> None:
        """Measure the times to other nodes once.

        Raises:
            ApiError: the apiserver cannot be reached, or refuses the update.
        """
        measured = {}
        for address in addresses:
            took = await asyncio.to_thread(round_trip_ms, address, self._port)
            if took is not None:
                measured[address] = took
        own = await self._api.nodes.get(self._node_name)
        if not differ(decode(own.metadata.annotations.get(ANNOTATION, "")), measured):
            return

        def annotate(node: Node) -> None:
            node.metadata.annotations[ANNOTATION] = encode(measured)

        await self._api.nodes.modify(self._node_name, annotate)


async def peers() -> list[str]:
    """Return the addresses of some other nodes.

    Raises:
        OSError: `ip` is missing.
    """
    command = ("ip", "-json", "-4", "route", "show", "proto", str(POD_ROUTES))
    process = await asyncio.create_subprocess_exec(*command, stdout=asyncio.subprocess.PIPE)
    output, _ = await process.communicate()
    return sorted({route["gateway"] for route in json.loads(output or b"[]") if "gateway" in route})[:PEERS_MAX]


def round_trip_ms(address: str, port: int) -> float | None:
    """Return the shortest time of some TCP handshakes; None if the address does not answer."""
    shortest: float | None = None
    for _ in range(ATTEMPTS):
        began = time.perf_counter()
        try:
            socket.create_connection((address, port), TIMEOUT_S).close()
        except ConnectionRefusedError:
            # The refusal is an answer, too.
            pass
        except OSError:
            return shortest
        took = (time.perf_counter() - began) * 1000
        shortest = took if shortest is None else min(shortest, took)
    return shortest
