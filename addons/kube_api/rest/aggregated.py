"""Requests that the apiserver forwards: to aggregated APIs, and to pods for callers that may not forward ports."""

from __future__ import annotations

import asyncio
from collections.abc import AsyncIterator, Iterable, Sequence
from contextlib import ExitStack, asynccontextmanager, suppress

from aiohttp import web
from steersman import errors
from steersman.proxy.v1 import AggregatedAPI, DiscoverRequest, ForwardRequest, ForwardResponse, Header

from addons.kube_api.callers import Caller
from addons.kube_api.encoding.status import BadRequest
from addons.kube_api.rest.call import REQUEST_TIMEOUT_S, read_body, server_stream
from addons.kube_api.rest.resources import METRICS, Groups
from component_base.aggregation import PROXIES, forwarded
from component_base.http_client import ResponseStream


def may_serve(groups: Groups, path: Sequence[str]) -> bool:
    """Return whether an APIService can have a path. It replaces the built-in metrics, but no stored kind."""
    match path:
        case ["apis", group, version, *_]:
            return group == METRICS or version not in groups.get(group, ())
        case ["openapi", "v3", "apis", group, version]:
            return version not in groups.get(group, ())
    return False


async def discover(caller: Caller) -> list[AggregatedAPI]:
    """Return the aggregated APIs; none if the apiserver is of a release without them. Raises ApiError."""
    found = []
    with suppress(errors.Unsupported), server_stream(caller, f"/{PROXIES}/Discover", DiscoverRequest()) as apis:
        while (api := await apis.next()) is not None:
            found.append(AggregatedAPI.FromString(api))
    return found


async def answer(request: web.BaseRequest, caller: Caller) -> web.StreamResponse | None:
    """Answer with the response of an aggregated API; return None if no APIService has the path."""
    with suppress(errors.NotFound, errors.Unsupported):
        async with exchange(request, caller, request.headers.items()) as response:
            return await relay(request, response)
    return None


@asynccontextmanager
async def exchange(
    request: web.BaseRequest, caller: Caller, headers: Iterable[tuple[str, str]]
) -> AsyncIterator[ResponseStream]:
    """Let the apiserver forward a request; yield the response as it arrives. Raises ApiError or Failure."""
    if "Upgrade" in request.headers:
        raise BadRequest("upgrades, such as WebSockets, are not passed on; use port-forward")
    try:
        sent = ForwardRequest(method=request.method, url=request.rel_url.raw_path_qs)
        sent.headers.extend(Header(name=name, value=value) for name, value in forwarded(headers))
    except ValueError as error:
        raise BadRequest("the URL and the headers must be UTF-8") from error
    with ExitStack() as stack:
        async with caller.session.seats, asyncio.timeout(REQUEST_TIMEOUT_S):
            sent.body = await read_body(request)
            parts = stack.enter_context(server_stream(caller, f"/{PROXIES}/Forward", sent))
            head = ForwardResponse.FromString(await parts.next() or b"")

        async def body() -> AsyncIterator[bytes]:
            while (part := await parts.next()) is not None:
                yield ForwardResponse.FromString(part).data

        yield ResponseStream(head.status, [(each.name, each.value) for each in head.headers], body())


async def relay(request: web.BaseRequest, arriving: ResponseStream) -> web.StreamResponse:
    """Answer a request with the response of another server."""
    response = web.StreamResponse(status=arriving.status, headers=forwarded(arriving.headers))
    await response.prepare(request)
    async for data in arriving.body:
        await response.write(data)
    return response
