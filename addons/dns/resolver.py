"""Responses to the queries of pods: from the zone at once, from other resolvers when they have answered."""

from __future__ import annotations

from collections.abc import Coroutine
from typing import Any

import structlog

from addons.dns import wire
from addons.dns.answers import ForwardedQuestion, search
from addons.dns.forwarder import Forwarder, ForwardError
from addons.dns.wire import Answer, Query
from addons.dns.zone import Zone

log = structlog.get_logger(__name__)

# Ready responses. Random names must not fill the memory.
READY_MAX = 20_000


class Resolver:
    """Answers messages."""

    def __init__(self, zone: Zone, forwarder: Forwarder) -> None:
        """Create a resolver.

        Args:
            zone: the records of the cluster.
            forwarder: asks other resolvers.
        """
        self._zone = zone
        self._forwarder = forwarder
        # Responses without their ID, by the query without its ID.
        self._ready: dict[bytes, bytes] = {}
        self._generation = zone.generation

    def respond(self, data: bytes, *, over_tcp: bool = False) -> bytes | Coroutine[Any, Any, bytes]:
        """Return the response to a message, or a coroutine that returns it.

        Args:
            data: the message.
            over_tcp: the response may be large.
        """
        if self._generation != self._zone.generation:
            self._ready.clear()
            self._generation = self._zone.generation
        ready = self._ready.get(data[2:]) if not over_tcp else None
        if ready is not None:
            return data[:2] + ready
        try:
            query = wire.parse(data)
        except wire.MessageError as error:
            return wire.error(error.identity, wire.FORMERR) if error.identity is not None else b""
        if not query.is_supported:
            return wire.respond(query, Answer(wire.NOTIMP))
        found = search(self._zone, query.name, query.kind)
        if isinstance(found, ForwardedQuestion):
            return self._forward(query, found, over_tcp=over_tcp)
        response = _fit(query, wire.respond(query, found), over_tcp=over_tcp)
        if not over_tcp:
            if len(self._ready) >= READY_MAX:
                self._ready.clear()
            self._ready[data[2:]] = response[2:]
        return response

    async def _forward(self, query: Query, forward: ForwardedQuestion, *, over_tcp: bool) -> bytes:
        missing = Answer(wire.NXDOMAIN, (), self._zone.domain)
        try:
            answer, age_s = await self._forwarder.ask(forward.name, query.kind)
        except ForwardError as error:
            log.warning("cannot resolve name", name=forward.name, error=str(error))
            return wire.respond(query, missing if forward.is_guess else Answer(wire.SERVFAIL))
        if forward.is_guess and answer.code != wire.NOERROR:
            return wire.respond(query, missing)
        alias = forward.name if forward.alias and answer.code == wire.NOERROR else ""
        return _fit(query, wire.relay(query, answer, age_s, alias), over_tcp=over_tcp)


def _fit(query: Query, response: bytes, *, over_tcp: bool) -> bytes:
    """Return a response that fits, if necessary without records, so that the client asks again over TCP."""
    return response if over_tcp or len(response) <= query.bytes_max else wire.truncate(response)
