"""Relays a connection to a port of a pod. As in TCP, each direction ends on its own."""

from __future__ import annotations

import asyncio
import socket
from collections.abc import AsyncGenerator, AsyncIterator
from contextlib import suppress

import grpc
from steersman.core.v1.pod_pb2 import PodPortForwardRequest, PodPortForwardResponse

from nodeagent.rpc.errors import ConnectionAbortedByPodError

CHUNK_BYTES = 64 * 1024


async def relay(
    connection: socket.socket, requests: AsyncIterator[PodPortForwardRequest], *, half_close: bool
) -> AsyncGenerator[PodPortForwardResponse, None]:
    """Send the caller's data to the port, and yield the port's.

    It uses the socket itself: after a failed write, asyncio's transports drop the data that has arrived.

    Args:
        connection: the connected socket.
        requests: the requests after the first.
        half_close: whether the caller goes on after the end of the port's data.

    Raises:
        ConnectionAbortedByPodError: the port has reset the connection. Earlier clients expect a normal end instead.
    """
    loop = asyncio.get_running_loop()
    connection.setblocking(False)
    connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
    sending = asyncio.create_task(_send_all(requests, connection))
    try:
        while data := await loop.sock_recv(connection, CHUNK_BYTES):
            yield PodPortForwardResponse(data=data)
            # A read that finds data does not give other tasks a turn.
            await asyncio.sleep(0)
        if half_close:
            # The kernel reports a reset once. After a write has got it, a read finds a normal end.
            if sending.done() and isinstance(error := sending.exception(), ConnectionResetError):
                raise error
            yield PodPortForwardResponse(eof=True)
            with suppress(OSError):
                await sending
    except ConnectionError as error:
        if half_close:
            raise ConnectionAbortedByPodError("the pod has reset the connection") from error
    finally:
        sending.cancel()
        with suppress(asyncio.CancelledError, OSError, grpc.RpcError):
            await sending


async def _send_all(requests: AsyncIterator[PodPortForwardRequest], connection: socket.socket) -> None:
    async for request in requests:
        if request.HasField("eof"):
            connection.shutdown(socket.SHUT_WR)
            return
        await asyncio.get_running_loop().sock_sendall(connection, request.data)
