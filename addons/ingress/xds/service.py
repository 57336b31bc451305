"""The AggregatedDiscoveryService."""

from __future__ import annotations

import asyncio
from collections.abc import AsyncIterator
from dataclasses import dataclass
from typing import TYPE_CHECKING

import grpc
from envoy.discovery_pb2 import DESCRIPTOR, DiscoveryRequest, DiscoveryResponse
from grpcwire.server.method import AuthenticatedHandler
from steersman.clock import Clock

from addons.ingress.xds.cache import ResourceCache
from addons.ingress.xds.callers import Authenticate
from addons.ingress.xds.subscriptions import Subscriptions, TooManyNames

if TYPE_CHECKING:
    from grpcwire.server.call_context import CallContext

[NAME] = (each.full_name for each in DESCRIPTOR.services_by_name.values())
REQUEST_BYTES_MAX = 64 * 1024
# Limits of an account at one address: all pods of a Deployment have one account. Each channel of a client has a stream.
STREAMS_MAX = 200
# After so many requests at once, one is read in each interval. Flow control holds back the rest.
BURST, INTERVAL_S = 1000, 0.01
# Then the client starts another stream, with a token that is valid.
STREAM_S = 600.0


@dataclass
class _Source:
    """An account at an address.

    Attributes:
        streams: number of its streams.
        next_request: earliest time of its next request.
    """

    streams: int = 0
    next_request: float = 0.0


class DiscoveryService:
    """Serves the resources of a cache to gRPC clients."""

    def __init__(self, cache: ResourceCache, authenticate: Authenticate, clock: Clock) -> None:
        self._cache = cache
        self._authenticate = authenticate
        self._clock = clock
        self._sources: dict[tuple[str, str], _Source] = {}

    def handler(self) -> grpc.GenericRpcHandler:
        """Return the handler for a server."""
        stream = grpc.stream_stream_rpc_method_handler(
            AuthenticatedHandler(self._identify, self._serve),
            request_deserializer=DiscoveryRequest.FromString,
            response_serializer=DiscoveryResponse.SerializeToString,
        )
        return grpc.method_handlers_generic_handler(NAME, {"StreamAggregatedResources": stream})

    async def _identify(self, context: CallContext) -> str:
        context.caller = await self._authenticate(context)
        return str(context.caller)

    async def _serve(self, requests: AsyncIterator[DiscoveryRequest], context: CallContext) -> None:
        # The transport does so before only for connections without a certificate.
        caller = context.caller or await self._identify(context)
        key = caller, str(context.peer()).rpartition(":")[0]
        source = self._sources.setdefault(key, _Source())
        if source.streams >= STREAMS_MAX:
            await context.abort(
                grpc.StatusCode.RESOURCE_EXHAUSTED, f"{caller} has reached the limit of {STREAMS_MAX} streams"
            )
        source.streams += 1
        subscriptions = Subscriptions(self._cache, caller)
        reader = asyncio.create_task(self._read(requests, subscriptions, source))
        reader.add_done_callback(lambda _: subscriptions.changed.set())
        try:
            async with asyncio.timeout(STREAM_S):
                while not reader.done():
                    await subscriptions.changed.wait()
                    subscriptions.changed.clear()
                    for response in subscriptions.responses():
                        await context.write(response)
                await reader
        except TimeoutError:
            return
        except TooManyNames as error:
            await context.abort(grpc.StatusCode.RESOURCE_EXHAUSTED, str(error))
        finally:
            reader.cancel()
            subscriptions.close()
            source.streams -= 1
            if not source.streams:
                del self._sources[key]

    async def _read(
        self, requests: AsyncIterator[DiscoveryRequest], subscriptions: Subscriptions, source: _Source
    ) -> None:
        async for request in requests:
            subscriptions.take(request)
            now = self._clock.monotonic()
            source.next_request = max(source.next_request, now - BURST * INTERVAL_S) + INTERVAL_S
            if source.next_request > now:
                await self._clock.sleep(source.next_request - now)
