"""The subresource `log`."""

from __future__ import annotations

import base64

from aiohttp import web
from steersman.core.v1 import PodLogsRequest

from addons.kube_api.encoding import wire
from addons.kube_api.encoding.status import BadRequest
from addons.kube_api.rest.call import Call, Responses
from addons.kube_api.streams import upgrade
from addons.kube_api.streams.channels import until_first_ends

_BINARY = "binary.k8s.io"
_BASE64 = "base64.binary.k8s.io"


async def read(call: Call) -> web.StreamResponse:
    """Stream the log of a container."""
    request = PodLogsRequest(
        namespace=call.target.namespace,
        name=call.target.name,
        container=call.query.get("container", ""),
        follow=call.flag("follow"),
        previous=call.flag("previous"),
        timestamps=call.flag("timestamps"),
        since_seconds=call.number("sinceSeconds"),
        tail_lines=call.number("tailLines"),
        limit_bytes=call.number("limitBytes"),
    )
    if since := call.query.get("sinceTime"):
        try:
            request.since_time.FromJsonString(since)
        except ValueError as error:
            raise BadRequest(f"the parameter sinceTime must be a time such as 2026-01-31T12:00:00Z: {error}") from error
    response = web.StreamResponse(headers={"Content-Type": "text/plain"})
    with call.server_stream("Logs", request) as pieces:
        # Only a log that is followed can be silent for long.
        await pieces.check(is_patient=not request.follow)
        if call.request.headers.get("Upgrade", "").lower() == "websocket":
            return await _over_websocket(call.request, pieces)
        await response.prepare(call.request)
        while (piece := await pieces.next()) is not None:
            await response.write(wire.first(piece, 1))
    return response


async def _over_websocket(request: web.BaseRequest, pieces: Responses[bytes]) -> web.StreamResponse:
    socket = await upgrade.to_websocket(request, (_BINARY, _BASE64))

    async def send() -> None:
        while (piece := await pieces.next()) is not None:
            data = wire.first(piece, 1)
            is_text = socket.ws_protocol == _BASE64
            await (socket.send_str(base64.b64encode(data).decode()) if is_text else socket.send_bytes(data))

    async def answer_pings() -> None:
        async for _ in socket:
            continue

    await until_first_ends(send(), answer_pings())
    await socket.close()
    return socket
