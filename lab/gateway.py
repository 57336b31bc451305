"""The gateway of a lab: an address of the computer at which others reach the apiservers.

It copies bytes between clients and the apiservers' unix sockets. TLS and authentication are the apiserver's.
Clients that ask for the server name of the addon kube-api reach the addon instead.
"""

from __future__ import annotations

import argparse
import asyncio
import socket
from collections.abc import Sequence
from contextlib import suppress
from dataclasses import replace
from ipaddress import ip_address

import structlog
from grpcwire.client.channel import ServerAddress
from steersman import config
from steersman.config import Context
from steersman.rules.services import kube_api
from steersman.server import logs

from component_base import client_hello
from host.errors import ClusterError
from host.plan.cluster_settings import ClusterSettings
from host.plan.common_flags import APISERVER_PORT, python
from host.services.program import Program
from lab import certificates
from lab.layout import Lab

log = structlog.get_logger()

PROGRAM = "gateway"
OFF = "off"
CHUNK_BYTES = 256 * 1024
# More than an apiserver accepts from one client.
CONNECTIONS_MAX = 1000


class ListenAddressError(ClusterError, ValueError):
    """`--listen` has an invalid value."""


def parse(text: str) -> str:
    """Return "host:port" for an address with or without a port; empty for "off".

    Raises:
        ListenAddressError: it is not an address by which others can reach this computer.
    """
    if text == OFF:
        return ""
    bare = text.removeprefix("[").removesuffix("]")
    with suppress(ValueError):
        text = str(ServerAddress(host=str(ip_address(bare)), port=str(APISERVER_PORT)))
    address = ServerAddress.parse(text if ":" in text else f"{text}:{APISERVER_PORT}")
    if not address.host or not address.port.isdecimal() or not 0 < int(address.port) < 65536:
        raise ListenAddressError(
            f"--listen {text}: must be an address of this computer, such as 192.0.2.10 or lab:6443"
        )
    if address.host in ("0.0.0.0", "::"):
        raise ListenAddressError(
            f"--listen {text}: name the address by which others reach this computer; their configuration contains it"
        )
    return str(address)


def is_free(listen: str) -> bool:
    """Return whether a program can listen on an address, which must be this computer's."""
    address = ServerAddress.parse(listen)
    try:
        socket.create_server((address.host, int(address.port)), family=_family(address)).close()
    except OSError:
        return False
    return True


def answers(listen: str) -> bool:
    """Return whether the gateway accepts connections."""
    address = ServerAddress.parse(listen)
    try:
        socket.create_connection((address.host, int(address.port)), timeout=1).close()
    except OSError:
        return False
    return True


def _family(address: ServerAddress) -> socket.AddressFamily:
    return socket.getaddrinfo(address.host, int(address.port), type=socket.SOCK_STREAM)[0][0]


def programs(lab: Lab, settings: ClusterSettings) -> list[Program]:
    """Return the gateway, which runs in the computer's network."""
    if not settings.listen:
        return []
    addons = f"--kube-api={lab.sockets('kube-api')}"
    return [Program(PROGRAM, python("lab.gateway", addons, settings.listen, *lab.sockets("apiserver").split(",")))]


def write_configuration(lab: Lab, settings: ClusterSettings) -> None:
    """Write the client configuration for other computers, which contains the administrator's credentials."""
    lab.remote_config.unlink(missing_ok=True)
    if settings.listen:
        own = certificates.admin_context(lab)
        config.save(
            lab.remote_config, replace(_inline(own), server=settings.listen, scheduler="", gateway=settings.listen)
        )


def _inline(context: Context) -> Context:
    """Return a context with the content of its files."""
    files = {name: getattr(context, name) for name in ("authority", "certificate", "key")}
    return replace(context, **{name: path.read_bytes() for name, path in files.items()})


class Gateway:
    """Copies each connection to the first server that accepts one."""

    def __init__(self, servers: Sequence[str], addons: Sequence[str] = ()) -> None:
        self._addons = [ServerAddress.parse(addon).path for addon in addons]
        self._servers = [ServerAddress.parse(server).path for server in servers]
        self._free = asyncio.Semaphore(CONNECTIONS_MAX)

    async def serve(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        """Serve a connection until one side closes it."""
        try:
            async with self._free:
                hello = await _read_hello(reader)
                if not hello:
                    return
                is_for_addon = self._addons and client_hello.server_name(hello) == kube_api.SERVER_NAME
                server_reader, server_writer = await _connect(self._addons if is_for_addon else self._servers)
                try:
                    server_writer.write(hello)
                    copies = [
                        asyncio.create_task(_copy(reader, server_writer)),
                        asyncio.create_task(_copy(server_reader, writer)),
                    ]
                    _, pending = await asyncio.wait(copies, return_when=asyncio.FIRST_COMPLETED)
                    for copy in pending:
                        copy.cancel()
                finally:
                    server_writer.close()
        except OSError as error:
            # The client sees a closed connection and retries.
            log.warning("no server accepts connections", error=str(error))
        finally:
            writer.close()


async def _read_hello(reader: asyncio.StreamReader) -> bytes:
    """Return the first TLS record of a client; empty if it sends none in time."""
    try:
        async with asyncio.timeout(client_hello.HANDSHAKE_S):
            header = await reader.readexactly(client_hello.RECORD_HEADER_BYTES)
            return header + await reader.readexactly(max(0, client_hello.record_size(header) - len(header)))
    except (asyncio.IncompleteReadError, OSError):
        return b""


async def _connect(paths: Sequence[str]) -> tuple[asyncio.StreamReader, asyncio.StreamWriter]:
    for path in paths[:-1]:
        with suppress(OSError):
            return await asyncio.open_unix_connection(path, limit=CHUNK_BYTES)
    return await asyncio.open_unix_connection(paths[-1], limit=CHUNK_BYTES)


async def _copy(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
    with suppress(OSError):
        while data := await reader.read(CHUNK_BYTES):
            writer.write(data)
            await writer.drain()


async def _run(listen: str, servers: Sequence[str], addons: Sequence[str]) -> None:
    address = ServerAddress.parse(listen)
    server = await asyncio.start_server(
        Gateway(servers, addons).serve, address.host, int(address.port), limit=CHUNK_BYTES
    )
    async with server:
        await server.serve_forever()


def main() -> None:
    """Run the gateway of a lab."""
    parser = argparse.ArgumentParser(prog="python -m lab.gateway", description=__doc__)
    parser.add_argument("listen", metavar="HOST:PORT", help="address for clients")
    parser.add_argument("servers", nargs="+", metavar="unix:PATH", help="sockets of the apiservers")
    parser.add_argument("--kube-api", default="", metavar="unix:PATH,...", help="sockets of the addon kube-api")
    parser.add_argument("--log-level", choices=logs.LEVELS, default="info", help="lowest level to log")
    arguments = parser.parse_args()
    logs.configure(PROGRAM, level=arguments.log_level)
    with suppress(KeyboardInterrupt):
        asyncio.run(_run(arguments.listen, arguments.servers, list(filter(None, arguments.kube_api.split(",")))))


if __name__ == "__main__":
    main()
