"""Questions to other resolvers, with a cache."""

from __future__ import annotations

import asyncio
import random
from collections import OrderedDict
from collections.abc import Sequence

import structlog
from steersman.clock import Clock

from addons.dns import wire
from addons.dns.wire import Foreign

log = structlog.get_logger(__name__)

TIMEOUT_S = 2.0
CACHED_MAX = 10_000
TTL_S_MAX = 3600
RUNNING_MAX = 1000

Question = tuple[str, int]


class ForwardError(Exception):
    """No resolver has answered."""


class _Exchange(asyncio.DatagramProtocol):
    """One question over UDP, from a port of its own: an attacker has to guess port and ID."""

    def __init__(self, name: str, kind: int, identity: int) -> None:
        self._question = (name, kind, identity)
        self.answered: asyncio.Future[Foreign] = asyncio.get_running_loop().create_future()

    def datagram_received(self, data: bytes, _address: object) -> None:
        found = wire.parse_response(data, *self._question)
        if found is not None and not self.answered.done():
            self.answered.set_result(found)

    def error_received(self, error: Exception) -> None:
        if not self.answered.done():
            self.answered.set_exception(error)


class Forwarder:
    """Asks resolvers one after the other; concurrent equal questions are asked once."""

    def __init__(self, servers: Sequence[str], clock: Clock, *, port: int = 53) -> None:
        """Ask these servers; `port` is theirs."""
        self._servers = servers
        self._port = port
        self._clock = clock
        self._random = random.SystemRandom()
        self._cache: OrderedDict[Question, tuple[float, Foreign]] = OrderedDict()
        self._running: dict[Question, asyncio.Task[Foreign]] = {}

    def use(self, servers: Sequence[str]) -> None:
        """Ask these servers from now on. Other servers may have other answers, so a change empties the cache."""
        if list(servers) != list(self._servers):
            log.info("resolvers changed", resolvers=servers)
            self._servers = servers
            self._cache.clear()

    async def ask(self, name: str, kind: int) -> tuple[Foreign, int]:
        """Return the answer and its age in seconds.

        Raises:
            ForwardError: no resolver has answered in time, or too many questions are waiting.
        """
        question = (name, kind)
        now_s = self._clock.monotonic()
        cached = self._cache.get(question)
        if cached is not None and now_s - cached[0] < min(cached[1].ttl_s, TTL_S_MAX):
            return cached[1], int(now_s - cached[0])
        task = self._running.get(question)
        if task is None:
            if len(self._running) >= RUNNING_MAX:
                raise ForwardError("too many questions are waiting for other resolvers")
            task = self._running[question] = asyncio.create_task(self._ask(name, kind))
            task.add_done_callback(lambda _task: self._running.pop(question, None))
        # Another client may wait for the same answer.
        return await asyncio.shield(task), 0

    async def _ask(self, name: str, kind: int) -> Foreign:
        last: Exception = ForwardError("there is no other resolver")
        for server in self._servers:
            identity = self._random.getrandbits(16)
            try:
                async with asyncio.timeout(TIMEOUT_S):
                    answer = await self._over_udp(server, name, kind, identity)
                    if answer.is_truncated:
                        answer = await self._over_tcp(server, name, kind, identity)
            except (OSError, TimeoutError, asyncio.IncompleteReadError, ForwardError) as error:
                last = error
                continue
            if answer.code == wire.SERVFAIL:
                last = ForwardError(f"{server}: SERVFAIL")
                continue
            self._keep((name, kind), answer)
            return answer
        raise ForwardError(f"{name}: no answer: {last}") from last

    def _keep(self, question: Question, answer: Foreign) -> None:
        self._cache[question] = (self._clock.monotonic(), answer)
        self._cache.move_to_end(question)
        if len(self._cache) > CACHED_MAX:
            self._cache.popitem(last=False)

    async def _over_udp(self, server: str, name: str, kind: int, identity: int) -> Foreign:
        loop = asyncio.get_running_loop()
        transport, exchange = await loop.create_datagram_endpoint(
            lambda: _Exchange(name, kind, identity), remote_addr=(server, self._port)
        )
        try:
            transport.sendto(wire.question(name, kind, identity))
            return await exchange.answered
        finally:
            transport.close()

    async def _over_tcp(self, server: str, name: str, kind: int, identity: int) -> Foreign:
        reader, writer = await asyncio.open_connection(server, self._port)
        try:
            message = wire.question(name, kind, identity)
            writer.write(len(message).to_bytes(2, "big") + message)
            size = int.from_bytes(await reader.readexactly(2), "big")
            answer = wire.parse_response(await reader.readexactly(size), name, kind, identity)
            if answer is None:
                raise ForwardError(f"{server}: invalid answer")
            return answer
        finally:
            writer.close()
