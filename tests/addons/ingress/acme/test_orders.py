"""Certificates from a real ACME server, through a real nginx."""

from __future__ import annotations

import asyncio
import re
import ssl
from collections.abc import AsyncIterator
from contextlib import AsyncExitStack
from dataclasses import dataclass
from datetime import UTC, datetime, timedelta
from pathlib import Path
from typing import Any

import pytest
from cryptography import x509
from steersman import errors
from steersman.core.v1 import ConfigMap, Secret
from steersman.networking.v1 import Ingress
from steersman.server.pki import key_pem, new_key
from steersman.testing import ControlPlane, control_plane

from addons.ingress import bootstrap
from addons.ingress.acme import client, session
from addons.ingress.acme.issuers import Issuer
from addons.ingress.nginx_config import EngineSettings
from tests.support.acme_server import AcmeServer, acme_server, distant, scripted_server
from tests.support.eventually import eventually
from tests.support.free_port import free_port
from tests.support.prerequisites import need

HOST = "shop.example.com"


@dataclass
class World:
    """A control plane with the addon, and an ACME server with the name "company"."""

    plane: ControlPlane
    https: int
    folder: Path
    http: int
    settings: bootstrap.IngressSettings
    running: AsyncExitStack

    async def restart(self) -> None:
        await self.running.aclose()
        stop = asyncio.Event()
        self.running.push_async_callback(asyncio.gather, asyncio.create_task(bootstrap.serve(self.settings, stop)))
        self.running.callback(stop.set)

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
    need("nginx-light", "libnginx-mod-http-lua", "lua-cjson")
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
        async with AsyncExitStack() as running:
            made = World(plane, https, tmp_path, http, settings, running)
            await made.restart()
            await made.add_issuer("company", server)
            yield made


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


async def answered(_host: str, _token: str) -> None:
    """Return at once."""


async def order(server: AcmeServer, hosts: list[str]) -> bytes:
    return (await client.order(Issuer("far", server.directory, server.authority), key_pem(new_key()), hosts, answered))[
        0
    ]


@pytest.mark.slow
@pytest.mark.timeout(400)
@pytest.mark.parametrize(("count", "delay_s"), [(20, 0.11), pytest.param(100, 0.45, marks=pytest.mark.long)])
async def test_a_distant_server_issues_for_many_hosts(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, count: int, delay_s: float
) -> None:
    monkeypatch.setenv("PEBBLE_VA_ALWAYS_VALID", "1")
    async with acme_server(tmp_path, free_port()) as near, distant(near, delay_s) as server:
        chain = await order(server, [f"app{number}.example.test" for number in range(count)])
    extensions = x509.load_pem_x509_certificate(chain).extensions
    assert len(extensions.get_extension_for_class(x509.SubjectAlternativeName).value) == count


async def test_every_host_that_fails_is_named(tmp_path: Path) -> None:
    async with acme_server(tmp_path, free_port()) as server:
        with pytest.raises(client.AcmeError, match=r"[ab].example.test: .*refused; [ab].example.test: ") as raised:
            await order(server, ["a.example.test", "b.example.test"])
    assert raised.value.is_counted


async def test_a_server_that_speaks_no_acme_is_a_failure_with_backoff(tmp_path: Path) -> None:
    async with scripted_server(tmp_path, "200 OK\r\nContent-Type: application/json", "{}") as (server, _):
        with pytest.raises(client.AcmeError, match="does not answer as an ACME server"):
            await order(server, [HOST])


@pytest.mark.slow
async def test_retry_after_holds_across_a_restart_until_the_user_ends_it(world: World) -> None:
    api = world.plane.api
    problem = '{"type": "urn:ietf:params:acme:error:rateLimited", "detail": "too many certificates"}'
    async with scripted_server(world.folder, "429 Limit\r\nRetry-After: 172800", problem) as (server, requests):
        await world.add_issuer("limited", server)
        await world.restart()
        await world.create(HOST, issuer="limited")
        [text] = await eventually(lambda: world.events("CertificateFailed"), 60)
        [time] = re.findall("too many certificates; next attempt at (.*) UTC", text)
        assert datetime.fromisoformat(f"{time}Z") > datetime.now(UTC) + timedelta(hours=47)

        await world.running.aclose()
        for event in await api.events.list(namespace="default"):
            await api.events.delete(event.metadata.name, namespace="default")
        await world.restart()
        assert await eventually(lambda: world.events("CertificateFailed"), 60) == [text]
        assert len(requests) == 1

        await api.secrets.delete("acme-backoff", namespace="kube-system")
        await eventually(lambda: len(requests) == 2, 20)


async def test_a_throttled_request_is_repeated_a_few_times(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(session, "THROTTLED_S", 0.01)
    async with scripted_server(tmp_path, "429 Limit", "<html>") as (server, requests):
        with pytest.raises(client.AcmeError, match="429"):
            await order(server, [HOST])
    assert len(requests) == session.ATTEMPTS_MAX
