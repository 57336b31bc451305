"""Pebble, a small ACME server for tests, from Debian's package `pebble`. For it, all hosts are on the loopback."""

from __future__ import annotations

import asyncio
import json
import os
import ssl
from collections.abc import AsyncIterator
from contextlib import AsyncExitStack, asynccontextmanager, closing, suppress
from dataclasses import dataclass
from pathlib import Path
from urllib.parse import urlsplit

from tests.support.eventually import eventually
from tests.support.free_port import free_port
from tests.support.identity import create_identity
from tests.support.prerequisites import need


@dataclass(frozen=True)
class AcmeServer:
    """A running server.

    Attributes:
        directory: URL of its directory.
        authority: PEM of the CA of its own certificate.
    """

    directory: str
    authority: str


@asynccontextmanager
async def acme_server(folder: Path, http_port: int, *, validity_s: int = 86400) -> AsyncIterator[AcmeServer]:
    """Run a server that validates hosts at a port of the loopback; skip the test if it is not installed."""
    need("pebble")
    api, dns = free_port(), free_port()
    identity = create_identity(folder, "localhost")
    settings = {
        "listenAddress": f"127.0.0.1:{api}",
        "managementListenAddress": "",
        "certificate": str(identity.certificate),
        "privateKey": str(identity.key),
        "httpPort": http_port,
        "tlsPort": http_port,
        "ocspResponderURL": "",
        "externalAccountBindingRequired": False,
        "certificateValidityPeriod": validity_s,
    }
    (folder / "pebble.json").write_text(json.dumps({"pebble": settings}))
    resolver = ["-dns01", f"127.0.0.1:{dns}", "-defaultIPv4", "127.0.0.1", "-defaultIPv6", ""]
    others = [word for name in ("http01", "https01", "tlsalpn01", "management") for word in (f"-{name}", "")]
    async with AsyncExitStack() as stack:
        await stack.enter_async_context(_running("pebble-challtestsrv", *resolver, *others))
        server = ("pebble", "-config", str(folder / "pebble.json"), "-dnsserver", f"127.0.0.1:{dns}")
        await stack.enter_async_context(_running(*server))
        await eventually(lambda: _is_listening(api), 20)
        yield AcmeServer(f"https://localhost:{api}/dir", identity.authority.read_text())


@asynccontextmanager
async def distant(server: AcmeServer, delay_s: float) -> AsyncIterator[AcmeServer]:
    """Relay the connections to a server, and delay its responses."""

    async def copy(reader: asyncio.StreamReader, writer: asyncio.StreamWriter, latency_s: float) -> None:
        with closing(writer), suppress(OSError):
            while data := await reader.read(65536):
                await asyncio.sleep(latency_s)
                writer.write(data)

    async def relay(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        far_reader, far_writer = await asyncio.open_connection("127.0.0.1", urlsplit(server.directory).port)
        await asyncio.gather(copy(reader, far_writer, 0), copy(far_reader, writer, delay_s))

    port = free_port()
    with closing(await asyncio.start_server(relay, "127.0.0.1", port)):
        yield AcmeServer(f"https://localhost:{port}/dir", server.authority)


@asynccontextmanager
async def scripted_server(folder: Path, head: str, body: str) -> AsyncIterator[tuple[AcmeServer, list[bytes]]]:
    """Run a server with one response, since Pebble has no rate limits; yield it with the list of its requests."""
    (folder / "scripted").mkdir()
    identity = create_identity(folder / "scripted", "localhost")
    context = ssl.create_default_context(ssl.Purpose.CLIENT_AUTH)
    context.load_cert_chain(identity.certificate, identity.key)
    requests: list[bytes] = []

    async def respond(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        with closing(writer):
            requests.append(await reader.readuntil(b"\r\n\r\n"))
            writer.write(f"HTTP/1.0 {head}\r\nContent-Length: {len(body)}\r\n\r\n{body}".encode())

    port = free_port()
    with closing(await asyncio.start_server(respond, "127.0.0.1", port, ssl=context)):
        yield AcmeServer(f"https://localhost:{port}/dir", identity.authority.read_text()), requests


@asynccontextmanager
async def _running(*command: str) -> AsyncIterator[None]:
    # Without the pauses that Pebble makes to find impatient clients.
    environment = {**os.environ, "PEBBLE_VA_NOSLEEP": "1"}
    process = await asyncio.create_subprocess_exec(*command, env=environment, stdout=asyncio.subprocess.DEVNULL)
    try:
        yield
    finally:
        if process.returncode is None:
            process.terminate()
        await process.wait()


async def _is_listening(port: int) -> bool:
    try:
        _, writer = await asyncio.open_connection("127.0.0.1", port)
    except OSError:
        return False
    writer.close()
    return True
