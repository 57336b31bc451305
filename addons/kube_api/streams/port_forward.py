"""The subresource `portforward`: over SPDY, over SPDY inside a WebSocket (kubectl), or over WebSocket channels."""

from __future__ import annotations

import asyncio
from collections.abc import Coroutine
from contextlib import ExitStack, closing, suppress
from typing import Any

from aiohttp import web
from steersman import errors

from addons.kube_api.encoding.status import BadRequest
from addons.kube_api.rest.call import Call
from addons.kube_api.streams import upgrade
from addons.kube_api.streams.channels import V4, V4_BASE64, WebSocketChannels, until_first_ends
from addons.kube_api.streams.pod_port import PodPort
from addons.kube_api.streams.spdy import ByteStream, SpdyConnection, SpdyStream

PROTOCOL = "portforward.k8s.io"
TUNNEL = f"SPDY/3.1+{PROTOCOL}"
# Each port takes two of the channels, whose numbers have one byte.
PORTS_MAX = 127


def parse_port(text: str) -> int:
    """Return a port. Raises BadRequest."""
    if not (text.isascii() and text.isdecimal() and len(text) < 6 and 0 < int(text) < 65536):
        raise BadRequest(f"invalid port {text!r}; expected a number from 1 to 65535")
    return int(text)


async def forward(call: Call) -> web.StreamResponse:
    """Forward connections to ports of a pod."""
    request = call.request
    if not upgrade.is_websocket(request):
        with closing(await upgrade.to_spdy(request, PROTOCOL)) as connection:
            await _SpdyForwarder(call).run(connection)
        return web.StreamResponse()
    if TUNNEL not in request.headers.get("Sec-WebSocket-Protocol", ""):
        return await _over_channels(call)
    socket = await upgrade.to_websocket(request, [TUNNEL])
    await _SpdyForwarder(call).run(upgrade.WebSocketBytes(socket))
    await socket.close()
    return socket


class _SpdyForwarder:
    """For each connection the client opens a stream for errors, and then one for data."""

    def __init__(self, call: Call) -> None:
        self._call = call
        self._errors: dict[str, SpdyStream] = {}
        self._tasks: set[asyncio.Task[None]] = set()

    async def run(self, below: ByteStream) -> None:
        try:
            await SpdyConnection(below, self._on_stream).run()
        finally:
            for task in self._tasks:
                task.cancel()
            await asyncio.gather(*self._tasks, return_exceptions=True)

    def _start(self, work: Coroutine[Any, Any, None]) -> asyncio.Task[None]:
        task = asyncio.create_task(work)
        self._tasks.add(task)
        task.add_done_callback(self._tasks.discard)
        return task

    def _on_stream(self, stream: SpdyStream) -> None:
        request = stream.headers.get("requestid", "")
        if stream.headers.get("streamtype") == "data" and request in self._errors:
            self._start(self._serve(stream, self._errors.pop(request)))
        elif stream.headers.get("streamtype") == "error" and request not in self._errors:
            stream.discard()
            self._errors[request] = stream
            self._start(self._drop_when_reset(request, stream))
        else:
            stream.discard()
            self._start(stream.close())

    async def _drop_when_reset(self, request: str, stream: SpdyStream) -> None:
        await stream.is_ended.wait()
        self._errors.pop(request, None)

    async def _serve(self, data: SpdyStream, error: SpdyStream) -> None:
        async def stop_when_reset() -> None:
            await data.is_ended.wait()
            relaying.cancel()

        relaying = self._start(self._relay(data, error))
        self._start(stop_when_reset())
        await asyncio.wait([relaying])
        await data.close()
        await error.close()

    async def _relay(self, data: SpdyStream, error: SpdyStream) -> None:
        with suppress(ConnectionError):
            try:
                port = parse_port(data.headers.get("port", ""))
                with closing(PodPort(self._call, self._call.target.name, port)) as remote:
                    await remote.connect()
                    await remote.relay(data.read, data.write)
            except (errors.ApiError, BadRequest) as failure:
                await error.write(str(failure).encode())


async def _over_channels(call: Call) -> web.StreamResponse:
    """Serve one connection for each port of the query. Each has a channel for data, and the next one for errors."""
    ports = [parse_port(each) for value in call.query.getall("ports", []) for each in value.split(",")]
    if not 0 < len(ports) <= PORTS_MAX:
        raise BadRequest(f"the parameter ports must have 1 to {PORTS_MAX} ports")
    with ExitStack() as stack:
        remotes = [stack.enter_context(closing(PodPort(call, call.target.name, port))) for port in ports]
        for remote in remotes:
            await remote.connect()
        socket = await upgrade.to_websocket(call.request, (V4, V4_BASE64))
        client = WebSocketChannels(socket)
        for channel in range(2 * len(ports)):
            await client.send(channel, ports[channel // 2].to_bytes(2, "little"))

        async def pass_input(channel: int, data: bytes) -> None:
            if channel in range(0, 2 * len(remotes), 2):
                await remotes[channel // 2].send(data)

        async def pass_output(channel: int, remote: PodPort) -> None:
            try:
                await remote.pass_output(lambda data: client.send(channel, data))
            except errors.ApiError as error:
                await client.send(channel + 1, error.message.encode())

        async def pass_all_output() -> None:
            await asyncio.gather(*(pass_output(2 * index, each) for index, each in enumerate(remotes)))

        await until_first_ends(pass_all_output(), client.receive(pass_input))
    await socket.close()
    return socket
