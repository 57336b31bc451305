"""Wires the addon: for a cluster's pods, or on the loopback of one user."""

from __future__ import annotations

import asyncio
import socket
import ssl
from collections.abc import AsyncIterator, Callable, Coroutine
from contextlib import asynccontextmanager
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Any

import structlog
from aiohttp import web
from steersman._base import transport
from steersman.client import Api, connect, open_channel
from steersman.config import ConfigError, load
from steersman.server.flags import split_host_port
from steersman.server.run import StartError
from steersman.server.tls import browser_context

from addons.kube_api import listener
from addons.kube_api.callers import Callers, TokenCallers
from addons.kube_api.listener import Listener
from addons.kube_api.rest.definitions import Definitions
from addons.kube_api.rest.router import Router

log = structlog.get_logger(__name__)

# Longer than clients keep an idle connection (90 s in Go), so that none sends a request into one that is closing.
KEEPALIVE_S = 120.0
# Tokens of OIDC providers, with many groups, exceed the usual 8 KiB.
HEADER_BYTES_MAX = 32 * 1024


@dataclass(frozen=True)
class KubeApiSettings:
    """Settings, from flags.

    Attributes:
        config: client configuration file, whose identity reads definitions and nothing else; None: the default one.
        address: "host:port" to listen at.
        certificate: the server's certificate.
        key: its key.
        apiserver: "host:port" of this machine's apiserver; empty: the first one of the configuration.
        socket: a unix socket to listen at as well; None without one.
    """

    config: Path | None
    address: str
    certificate: Path
    key: Path
    apiserver: str = ""
    socket: Path | None = None


@asynccontextmanager
async def serving(
    api: Api,
    callers: Callers,
    listening: socket.socket,
    *,
    tls: ssl.SSLContext | None,
    grpc_address: str = "",
    unix_socket: Path | None = None,
    admits: Callable[[socket.socket], bool] = lambda _: True,
    background: Callable[[], Coroutine[Any, Any, None]] | None = None,
) -> AsyncIterator[Listener]:
    """Serve the REST API during a block. `api` reads the definitions; `Listener` has the other arguments."""
    definitions = Definitions(api)
    server = web.Server(
        Router(callers, definitions).handle,
        handler_cancellation=True,
        access_log=None,
        keepalive_timeout=KEEPALIVE_S,
        max_line_size=HEADER_BYTES_MAX,
        max_field_size=HEADER_BYTES_MAX,
        # A compressed body could take any amount of memory before its size is checked.
        auto_decompress=False,
    )
    accepting = Listener(listening, server, tls=tls, grpc_address=grpc_address, admits=admits)
    local = await listener.serve_unix(unix_socket, server, tls) if unix_socket is not None else None
    async with asyncio.TaskGroup() as group:
        tasks = [group.create_task(work()) for work in (accepting.run, definitions.run, background) if work is not None]
        try:
            yield accepting
        finally:
            if local is not None:
                local.close()
            for task in tasks:
                task.cancel()
            await asyncio.wait(tasks)
            await server.shutdown(timeout=1)


async def serve(settings: KubeApiSettings, stop: asyncio.Event) -> None:
    """Serve callers with tokens until `stop` is set.

    Raises:
        StartError: the configuration is invalid, or the address cannot be bound.
        TLSFileError: a certificate cannot be used.
    """
    try:
        context = load(settings.config)
    except ConfigError as error:
        raise StartError(str(error)) from error
    servers = [_for_tokens(each) for each in dict.fromkeys((settings.apiserver, *context.server.split(","))) if each]
    anonymous = replace(context, server=",".join(servers), certificate=None, key=None)
    callers, tls = TokenCallers(lambda: open_channel(anonymous)), browser_context(settings.certificate, settings.key)
    grpc_address = "" if servers[0].startswith("unix:") else servers[0]
    async with (
        connect(context) as api,
        serving(
            api,
            callers,
            listener.bind(settings.address),
            tls=tls,
            grpc_address=grpc_address,
            unix_socket=settings.socket,
            background=callers.run,
        ),
    ):
        log.info("serving", address=settings.address)
        await stop.wait()


def _for_tokens(server: str) -> str:
    """Return the address at which an apiserver takes clients without a certificate: with grpcio, the next port."""
    if transport.selected() != transport.GRPCIO or server.startswith("unix:"):
        return server
    return f"{server.rpartition(':')[0]}:{split_host_port(server)[1] + 1}"
