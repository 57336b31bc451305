"""Certificates from a real ACME server, through a real nginx."""

from __future__ import annotations

import asyncio
import ssl
from collections.abc import AsyncIterator
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import pytest
from cryptography import x509
from steersman import errors
from steersman.core.v1 import ConfigMap, Secret
from steersman.networking.v1 import Ingress
from steersman.testing import ControlPlane, control_plane

from addons.ingress import bootstrap
from addons.ingress.nginx_config import EngineSettings
from tests.support.acme_server import AcmeServer, acme_server
from tests.support.eventually import eventually
from tests.support.free_port import free_port

HOST = "shop.example.com"


@dataclass
class World:
    """A control plane with the addon, and an ACME server with the name "company"."""

    plane: ControlPlane
    https: int
    folder: Path
    http: int

    async def add_issuer(self, name: str, server: AcmeServer) -> None:
        config = ConfigMap(metadata={"name": "acme-issuers", "namespace": "kube-system"})
        config.data.update({name: server.directory, f"{name}.crt": server.authority})
        await self.plane.api.configmaps.apply(config, field_manager=name)

    async def create(self, *hosts: str, issuer: str = "company") -> None:
        annotations = {"cert-manager.io/cluster-issuer": issuer}
        metadata: Any = {"name": "shop", "namespace": "default", "annotations": annotations}
        backend: Any = {"service": {"name": "web", "port": {"number": 80}}}
        await self.plane.api.ingresses.create(
            Ingress(
                metadata=metadata, spec={"tls": [{"hosts": hosts, "secret_name": "shop"}], "default_backend": backend}
            )
        )

    async def secret(self) -> Secret | None:
        assert not await self.events("CertificateFailed")
        try:
            return await self.plane.api.secrets.get("shop", namespace="default")
        except errors.NotFound:
            return None

    async def events(self, reason: str) -> list[str]:
        found = await self.plane.api.events.list(namespace="default")
        return [each.message for each in found if each.reason == reason]


@pytest.fixture
async def world(tmp_path: Path) -> AsyncIterator[World]:
    http, https = free_port(), free_port()
    async with control_plane("controllers") as plane, acme_server(tmp_path, http) as server:
        settings = bootstrap.IngressSettings(
            config=plane.configuration("system:ingress"),
            engine=EngineSettings(tmp_path / "nginx", http, https, workers=1),
            addresses=["127.0.0.1"],
            sets_routes=False,
            metrics_address="",
            xds_address="",
            tls=None,
        )
        stop = asyncio.Event()
        running = asyncio.create_task(bootstrap.serve(settings, stop))
        try:
            made = World(plane, https, tmp_path, http)
            await made.add_issuer("company", server)
            yield made
        finally:
            stop.set()
            await running


async def test_an_ingress_gets_a_certificate(world: World) -> None:
    await world.create(HOST, "www.example.com")
    secret = await eventually(world.secret, 60)
    assert secret.type == "kubernetes.io/tls"
    assert secret.metadata.annotations["cert-manager.io/issuer-name"] == "company"

    async def served() -> bool:
        context = ssl.create_default_context()
        context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
        _, writer = await asyncio.open_connection("127.0.0.1", world.https, ssl=context, server_hostname=HOST)
        found = x509.load_der_x509_certificate(writer.get_extra_info("ssl_object").getpeercert(binary_form=True))
        writer.close()
        return found == x509.load_pem_x509_certificate(secret.data["tls.crt"])

    await eventually(served, 20)
    assert await eventually(lambda: world.events("CertificateIssued"), 20)
    # A deleted one comes again.
    await world.plane.api.secrets.delete("shop", namespace="default")
    again = await eventually(world.secret, 60)
    assert again.data["tls.crt"] != secret.data["tls.crt"]


async def test_the_cluster_itself_issues_certificates(world: World) -> None:
    await world.create(HOST, "*.example.com", issuer="cluster")
    secret = await eventually(world.secret, 20)
    context = ssl.create_default_context(cadata=secret.data["ca.crt"].decode())

    async def is_trusted() -> bool:
        try:
            _, writer = await asyncio.open_connection(
                "127.0.0.1", world.https, ssl=context, server_hostname="www.example.com"
            )
        except ssl.SSLCertVerificationError:
            return False
        writer.close()
        return True

    await eventually(is_trusted, 20)


@pytest.mark.slow
async def test_certificates_are_renewed_before_they_end(world: World) -> None:
    (world.folder / "short").mkdir()
    async with acme_server(world.folder / "short", world.http, validity_s=9) as server:
        await world.add_issuer("short", server)
        await world.create(HOST, issuer="short")
        first = await eventually(world.secret, 60)

        async def is_renewed() -> bool:
            found = await world.secret()
            return found is not None and found.data["tls.crt"] != first.data["tls.crt"]

        await eventually(is_renewed, 60)


async def test_failures_are_events(world: World) -> None:
    await world.create(HOST, issuer="unknown")
    [text] = await eventually(lambda: world.events("CertificateFailed"), 20)
    assert "unknown issuer 'unknown'" in text
    await world.add_issuer("unknown", AcmeServer("https://localhost:1/dir", ""))

    async def is_unreachable() -> bool:
        return any(
            "cannot reach https://localhost:1/dir: Failed to" in each
            for each in await world.events("CertificateFailed")
        )

    await eventually(is_unreachable, 20)


async def test_secrets_of_users_stay(world: World) -> None:
    own = Secret(metadata={"name": "shop", "namespace": "default"}, data={"tls.crt": b"own"})
    await world.plane.api.secrets.create(own)
    await world.create(HOST)
    [text] = await eventually(lambda: world.events("CertificateFailed"), 20)
    assert "was not created by the ingress" in text
    assert (await world.plane.api.secrets.get("shop", namespace="default")).data == own.data
