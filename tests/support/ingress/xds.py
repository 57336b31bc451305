"""The xDS server with gRPC backends."""

from __future__ import annotations

import asyncio
import json
import os
import socket
import sys
from collections.abc import AsyncIterator
from contextlib import AsyncExitStack
from dataclasses import dataclass, field
from pathlib import Path

import pytest
from steersman import auth_reviews
from steersman._client import xds
from steersman.core.v1 import Service, ServiceAccount
from steersman.discovery.v1 import EndpointSlice
from steersman.server.tls import TLSFiles
from steersman.testing import ControlPlane, control_plane

from addons.ingress import bootstrap
from addons.ingress.nginx_config import EngineSettings
from tests.support import grpc_traffic
from tests.support.eventually import eventually
from tests.support.free_port import free_port
from tests.support.identity import create_identity
from tests.support.prerequisites import need


def own_address() -> str:
    """Return an address of this machine: Services cannot have endpoints on the loopback."""
    with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as made:
        try:
            # Sends nothing.
            made.connect(("192.0.2.1", 9))
        except OSError:
            pytest.skip("this machine has no address but the loopback's")
        return str(made.getsockname()[0])


@dataclass
class Program:
    """A running program of `grpc_traffic`."""

    process: asyncio.subprocess.Process

    async def line(self) -> str:
        assert self.process.stdout is not None
        return (await self.process.stdout.readline()).decode()

    async def report(self) -> dict[str, dict[str, int]]:
        """Return what has happened since the last report."""
        assert self.process.stdin is not None
        self.process.stdin.write(b"\n")
        found: dict[str, dict[str, int]] = json.loads(await self.line())
        return found

    async def stop(self) -> None:
        """End the program, which finishes its calls."""
        if self.process.returncode is None:
            self.process.terminate()
        await self.process.wait()


@dataclass
class World:
    """A control plane with the addon.

    Attributes:
        port: port of the xDS server.
        tls: identity of that server.
        token: file with the token of a service account.
    """

    plane: ControlPlane
    port: int
    tls: TLSFiles
    token: Path
    stack: AsyncExitStack
    ports: dict[str, int] = field(default_factory=dict)

    async def start(self, *words: str, identity: Path | None = None) -> Program:
        """Start a program of `grpc_traffic` with the configuration of a pod; with mTLS if it has an identity."""
        text = xds.client_variables()["GRPC_XDS_BOOTSTRAP_CONFIG"]
        text = text.replace(f"{xds.HOST}:{xds.PORT}", f"localhost:{self.port}")
        text = text.replace(str(xds.ACCOUNT / "token"), str(self.token))
        text = text.replace(str(xds.ACCOUNT / "ca.crt"), str(self.tls.authority))
        text = text.replace('"60s"', '"1s"')
        environment = {**os.environ, **xds.client_variables()}
        if identity is not None:
            text = text.replace(str(xds.IDENTITY), str(identity))
            environment["MTLS"] = "1"
        environment["GRPC_XDS_BOOTSTRAP_CONFIG"] = text
        program = Program(
            await asyncio.create_subprocess_exec(
                *(sys.executable, grpc_traffic.__file__, *words),
                stdin=asyncio.subprocess.PIPE,
                stdout=asyncio.subprocess.PIPE,
                env=environment,
            )
        )
        self.stack.push_async_callback(program.stop)
        return program

    async def pod(self, name: str) -> Program:
        """Start a server for a Service, which is "web" for the pod "web-1"."""
        program = await self.start("serve", name, "0")
        self.ports[name] = int(await program.line())
        await self.plane.api.endpointslices.apply(self._endpoints(name, ready=True), field_manager="test")
        return program

    async def set_ready(self, name: str, *, ready: bool) -> None:
        await self.plane.api.endpointslices.apply(self._endpoints(name, ready=ready), field_manager="test")

    def _endpoints(self, name: str, *, ready: bool) -> EndpointSlice:
        return EndpointSlice(
            metadata={
                "name": name,
                "namespace": "default",
                "labels": {"kubernetes.io/service-name": name.partition("-")[0]},
            },
            address_type="IPv4",
            ports=[{"name": "grpc", "port": self.ports[name], "protocol": "TCP"}],
            endpoints=[{"addresses": [own_address()], "conditions": {"ready": ready}}],
        )

    async def service(self, name: str) -> None:
        await self.plane.api.services.create(
            Service(
                metadata={"name": name, "namespace": "default"},
                spec={"cluster_ip": "None", "ports": [{"name": "grpc", "port": 80}]},
            )
        )

    async def client(self, target: str) -> Program:
        """Start a client that calls all the time."""
        return await self.start("call", target)


@pytest.fixture
async def world(tmp_path: Path) -> AsyncIterator[World]:
    need("nginx-light", "libnginx-mod-http-lua", "lua-cjson")
    own_address()
    async with control_plane("controllers") as plane, AsyncExitStack() as stack:
        tls = create_identity(tmp_path, "localhost")
        await plane.api.serviceaccounts.create(ServiceAccount(metadata={"name": "client", "namespace": "default"}))
        token = await auth_reviews.create_token(plane.api, "client", namespace="default")
        (tmp_path / "token").write_text(token.status.token)
        port = free_port()
        settings = bootstrap.IngressSettings(
            config=plane.configuration("system:ingress"),
            engine=EngineSettings(tmp_path / "nginx", free_port(), free_port(), workers=1),
            addresses=["198.18.0.1"],
            sets_routes=False,
            metrics_address="",
            xds_address=f"127.0.0.1:{port}",
            tls=tls,
        )
        stop = asyncio.Event()
        running = asyncio.create_task(bootstrap.serve(settings, stop))
        try:
            async with stack:
                yield World(plane, port, tls, tmp_path / "token", stack)
        finally:
            stop.set()
            await running


async def only(client: Program, *names: str) -> None:
    """Wait until exactly these pods answer."""

    async def matches() -> bool:
        found = await client.report()
        assert not found["failures"]
        return {*found["answers"]} == {*names}

    await eventually(matches, 20)
