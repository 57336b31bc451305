"""A real nginx of the ingress, with backends."""

from __future__ import annotations

import asyncio
import json
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

import pytest
from steersman.clock import RealClock

from addons.ingress.engine import Engine
from addons.ingress.nginx_config import EngineSettings
from addons.ingress.routing.routes import HostRoutes
from addons.ingress.routing.routing_table import compile_table
from tests.support.free_port import free_port
from tests.support.prerequisites import need


@dataclass
class Proxy:
    """A running nginx.

    Attributes:
        http, https: its ports.
        pods: addresses of pods by Service.
    """

    engine: Engine
    http: int
    https: int
    ingresses: list[Any] = field(default_factory=list)
    gateways: list[HostRoutes] = field(default_factory=list)
    pods: dict[str, str] = field(default_factory=dict)
    more: dict[str, str] = field(default_factory=dict)

    async def give(self) -> None:
        table = compile_table(self.ingresses, self.gateways)
        backends = {f"backend {each}": self.pods.get(each.service, "") for each in table.backends}
        await self.engine.give({"routes": json.dumps(table.as_data()), **backends, **self.more})

    async def get(
        self, path: str, host: str = "a.example.com", *, method: str = "GET", **headers: str
    ) -> tuple[int, dict[str, str], str]:
        reader, writer = await asyncio.open_connection("127.0.0.1", self.http)
        return await exchange(reader, writer, path, host, headers, method)


async def exchange(
    reader: Any, writer: Any, path: str, host: str, headers: dict[str, str], method: str = "GET"
) -> tuple[int, dict[str, str], str]:
    lines = [
        f"{method} {path} HTTP/1.1",
        f"Host: {host}",
        "Connection: close",
        *(f"{k}: {v}" for k, v in headers.items()),
    ]
    writer.write(("\r\n".join(lines) + "\r\n\r\n").encode())
    text = (await reader.read()).decode()
    writer.close()
    head, _, body = text.partition("\r\n\r\n")
    first, *found = head.splitlines()
    return int(first.split()[1]), {k.lower(): v for k, _, v in (line.partition(": ") for line in found)}, body


@pytest.fixture
async def proxy(tmp_path: Path) -> AsyncIterator[Proxy]:
    settings = EngineSettings(tmp_path / "nginx", free_port(), free_port(), workers=2)
    need("nginx-light", "libnginx-mod-http-lua", "lua-cjson")
    engine = Engine(settings, RealClock())
    running = asyncio.create_task(engine.run())
    try:
        yield Proxy(engine, settings.http_port, settings.https_port)
    finally:
        running.cancel()
        await asyncio.gather(running, return_exceptions=True)


@asynccontextmanager
async def pod(name: str) -> AsyncIterator[str]:
    """Run a server that answers with its name, and echoes WebSockets' bytes; return its address."""

    async def serve(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        head = (await reader.readuntil(b"\r\n\r\n")).decode()
        if "upgrade: websocket" in head.lower():
            writer.write(b"HTTP/1.1 101 Switching Protocols\r\nUpgrade: websocket\r\nConnection: upgrade\r\n\r\n")
            while line := await reader.readline():
                writer.write(line)
        else:
            body = f"{name} {head.split()[1]}".encode()
            writer.write(b"HTTP/1.1 200 OK\r\nConnection: close\r\nContent-Length: %d\r\n\r\n%b" % (len(body), body))
        writer.close()

    server = await asyncio.start_server(serve, "127.0.0.1", 0)
    try:
        yield f"127.0.0.1:{server.sockets[0].getsockname()[1]}"
    finally:
        server.close()
