"""Calls of aggregated APIs, through the apiserver."""

from __future__ import annotations

import json
from collections.abc import AsyncGenerator
from contextlib import aclosing
from typing import cast

import grpc
from steersman import errors
from steersman._base.transport import Channel
from steersman.client import Api
from steersman.proxy.v1.proxy_pb2 import AggregatedAPI, DiscoverRequest, ForwardRequest, ForwardResponse

from component_base.aggregation import PROXIES

TIMEOUT_S = 15.0
BYTES_MAX = 16 * 1024 * 1024
MESSAGE_CHARACTERS_MAX = 300


class AggregatedError(Exception):
    """A call has failed. `status` is the server's HTTP status; 0 if it has not responded."""

    def __init__(self, message: str, status: int = 0) -> None:
        super().__init__(message)
        self.status = status


async def _stream(api: Api, rpc: str, request: ForwardRequest | DiscoverRequest) -> AsyncGenerator[bytes, None]:
    method = cast(Channel, api.channel).unary_stream(f"/{PROXIES}/{rpc}")
    call = method(request.SerializeToString(), metadata=api.metadata, timeout=TIMEOUT_S)
    try:
        async for response in call:
            yield response
    except grpc.aio.AioRpcError as error:
        raise errors.from_rpc(error) from None
    finally:
        call.cancel()


async def discover(api: Api) -> list[AggregatedAPI]:
    """Return the aggregated APIs. Raises ApiError."""
    return [AggregatedAPI.FromString(each) async for each in _stream(api, "Discover", DiscoverRequest())]


async def request(api: Api, method: str, url: str) -> bytes:
    """Send a request for JSON, and return the body of its response. Raises AggregatedError unless it succeeds."""
    sent = ForwardRequest(method=method, url=url, headers=[{"name": "Accept", "value": "application/json"}])
    status = 0
    body = bytearray()
    try:
        async with aclosing(_stream(api, "Forward", sent)) as parts:
            async for raw in parts:
                part = ForwardResponse.FromString(raw)
                status = status or part.status
                body += part.data
                if len(body) > BYTES_MAX:
                    raise AggregatedError(f"{method} {url}: the response has more than {BYTES_MAX} bytes")
    except errors.ApiError as error:
        raise AggregatedError(error.message) from error
    if not 200 <= status < 300:
        text = body[:MESSAGE_CHARACTERS_MAX].decode(errors="replace").strip()
        raise AggregatedError(f"{method} {url}: HTTP status {status}: {text}", status)
    return bytes(body)


async def items(api: Api, url: str) -> list[dict[str, object]]:
    """Return the items of a list. Raises AggregatedError."""
    try:
        return [dict(each) for each in json.loads(await request(api, "GET", url))["items"] or ()]
    except (ValueError, KeyError, TypeError, RecursionError) as error:
        raise AggregatedError(f"GET {url}: the response is not a list of objects") from error
