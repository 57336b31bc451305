"""The paths that monitoring programs read: `/metrics`, and `nodes/NAME/proxy`."""

from __future__ import annotations

from collections.abc import Sequence

import grpc
from aiohttp import web
from google.protobuf.message import Message
from steersman import errors
from steersman.metrics.v1.pages_pb2 import ApiserverPageRequest, NodePageRequest, Page

from addons.kube_api.callers import Caller
from addons.kube_api.rest.call import CALL_TIMEOUT_S


async def answer(path: Sequence[str], caller: Caller) -> web.Response | None:
    """Return the response to a GET; None if the path is not one of these. Raises ApiError."""
    match path:
        case ["metrics"]:
            return await _get("GetApiserverPage", ApiserverPageRequest(), caller)
        case ["api", "v1", "nodes", node, "proxy", *rest]:
            # A name with the port of another program is not found.
            name = node.removeprefix("https:").removesuffix(":10250").removesuffix(":")
            return await _get("GetNodePage", NodePageRequest(name=name, path="/" + "/".join(rest)), caller)
    return None


async def _get(rpc: str, request: Message, caller: Caller) -> web.Response:
    method = caller.session.channel.unary_unary(f"/steersman.metrics.v1.Pages/{rpc}")
    try:
        async with caller.session.seats:
            encoded = await method(request.SerializeToString(), metadata=caller.metadata, timeout=CALL_TIMEOUT_S)
    except grpc.aio.AioRpcError as error:
        raise errors.from_rpc(error) from None
    page = Page.FromString(encoded)
    # A node chooses the content, so a browser must not run it.
    headers = {"Content-Type": page.content_type, "Content-Security-Policy": "sandbox"}
    return web.Response(body=page.content, headers=headers)
