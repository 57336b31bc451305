"""The subresource `log`."""

from __future__ import annotations

from aiohttp import web
from steersman.core.v1 import PodLogsRequest

from addons.kube_api.encoding import wire
from addons.kube_api.encoding.status import BadRequest
from addons.kube_api.rest.call import Call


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
        await response.prepare(call.request)
        while (piece := await pieces.next()) is not None:
            await response.write(wire.first(piece, 1))
    return response
