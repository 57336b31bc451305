"""gRPC clients and servers that authenticate each other with the certificates of pods."""

from __future__ import annotations

import asyncio
import socket
import ssl
from dataclasses import dataclass
from datetime import UTC, datetime
from pathlib import Path

import pytest
from steersman._client import xds
from steersman.client import Api
from steersman.core.v1 import Node, Pod
from steersman.discovery.v1 import EndpointSlice

from component_base.certificates.pod_identity import ACCOUNTS, MTLS, SIGNER, TRUST_BUNDLE
from nodeagent.pod.config.downward_api import NodeFacts
from nodeagent.pod.config.volume_files import CertificatePlace, Credential, VolumeSources, files_of
from nodeagent.volumes import atomic_writer
from nodeagent.volumes.certificate_manager import CertificateManager
from tests.apiserver import access
from tests.apiserver.objects import pod
from tests.support.eventually import eventually
from tests.support.free_port import free_port
from tests.support.ingress.xds import World, only, own_address, world

__all__ = ["world"]

PLACE = CertificatePlace("identity", 0)


@dataclass
class Identity:
    """The volume of a pod with its certificate, as the node agent writes it."""

    api: Api
    manager: CertificateManager
    pod: Pod
    folder: Path

    async def write(self, old: Credential | None = None) -> Credential:
        """Write the pod's certificate when there is one that is not the old one."""

        async def issued() -> Credential | None:
            found = self.manager.get(self.pod.metadata.uid, PLACE)
            return found if found != old else None

        credential = await eventually(issued)
        bundle = await self.api.clustertrustbundles.get(TRUST_BUNDLE)
        sources = VolumeSources(
            lambda _: None, lambda _: None, lambda *_: None, lambda _: credential, lambda: [bundle], NodeFacts()
        )
        atomic_writer.write(self.folder, files_of(self.pod, self.pod.spec.volumes[0], sources), datetime.now(UTC))
        return credential

    async def renew(self) -> None:
        """Replace the files by those of a new certificate."""
        old = self.manager.get(self.pod.metadata.uid, PLACE)
        self.manager.forget(self.pod.metadata.uid)
        self.manager.follow(self.pod)
        assert await self.write(old) != old


async def identity(world: World, tmp_path: Path, account: str) -> Identity:
    """Create a pod that runs as an account; return its identity."""
    api = world.plane.api
    if not await api.nodes.list():
        await api.nodes.create(Node(metadata={"name": "n1"}))
    await api.serviceaccounts.create(access.service_account(account))
    wanted = pod(account, node="n1")
    wanted.spec.service_account_name = account
    sources = wanted.spec.volumes.add(name="identity").volume_source.projected.sources
    certificate = sources.add().pod_certificate
    certificate.signer_name, certificate.key_type = SIGNER, "ECDSAP256"
    certificate.key_path, certificate.certificate_chain_path = xds.KEY, xds.CERTIFICATES
    anchors = sources.add().cluster_trust_bundle
    anchors.name, anchors.path = TRUST_BUNDLE, xds.ANCHORS
    node = await world.plane.connect("system:node:n1", "system:nodes")
    manager = CertificateManager(node, world.plane.clock, lambda _: None, lambda *_: None)
    world.stack.callback(manager.close)
    folder = tmp_path / account
    folder.mkdir()
    made = Identity(api, manager, await api.pods.create(wanted), folder)
    manager.follow(made.pod)
    await made.write()
    return made


async def serve(world: World, server: Identity, accounts: str) -> int:
    """Create the Service "web" with mTLS for servers with these accounts, and start one; return its port."""
    port = free_port()
    program = await world.start("serve", "web-1", str(port), identity=server.folder)
    assert int(await program.line()) == port
    await world.service("web")
    await world.plane.api.services.patch("web", f'{{"metadata": {{"annotations": {{"{MTLS}": "true"}}}}}}'.encode())
    await world.plane.api.endpointslices.apply(
        EndpointSlice(
            metadata={
                "name": "web-1",
                "namespace": "default",
                "labels": {"kubernetes.io/service-name": "web"},
                "annotations": {ACCOUNTS: accounts},
            },
            address_type="IPv4",
            ports=[{"name": "grpc", "port": port, "protocol": "TCP"}],
            endpoints=[{"addresses": [own_address()], "conditions": {"ready": True}}],
        ),
        field_manager="test",
    )
    return port


async def test_a_client_with_a_certificate_is_served_while_both_are_renewed(world: World, tmp_path: Path) -> None:
    server, client = [await identity(world, tmp_path, name) for name in ("server", "caller")]
    await serve(world, server, "server")
    calls = await world.start("call", "xds:///web.default", identity=client.folder)
    await only(calls, "web-1")
    for each in (server, client):
        await each.renew()
        await only(calls, "web-1")
    # A connection that begins with the new certificates.
    fresh = await world.start("once", "xds:///web.default", identity=client.folder)
    assert await fresh.line() == "web-1\n"


def first_bytes(port: int, identity: Path, *, has_certificate: bool) -> bytes:
    """Connect by TLS; return how the server begins. HTTP/2 begins with its settings."""
    context = ssl.create_default_context(cafile=str(identity / xds.ANCHORS))
    context.check_hostname = False
    context.set_alpn_protocols(["h2"])
    if has_certificate:
        context.load_cert_chain(identity / xds.CERTIFICATES, identity / xds.KEY)
    with socket.create_connection((own_address(), port), 10) as plain, context.wrap_socket(plain) as connection:
        return connection.recv(9)


async def test_a_client_without_a_certificate_is_refused(world: World, tmp_path: Path) -> None:
    server, client = [await identity(world, tmp_path, name) for name in ("server", "caller")]
    port = await serve(world, server, "server")
    calls = await world.start("call", "xds:///web.default", identity=client.folder)
    await only(calls, "web-1")
    (tmp_path / "nothing").mkdir()
    for folder in (None, tmp_path / "nothing"):
        refused = await world.start("once", "xds:///web.default", identity=folder)
        assert "connections to all backends failing" in await refused.line()
    assert await asyncio.to_thread(first_bytes, port, client.folder, has_certificate=True)
    assert not await asyncio.to_thread(first_bytes, port, client.folder, has_certificate=False)


@pytest.mark.parametrize("accounts", ["other", ""])
async def test_a_server_with_the_identity_of_another_pod_is_refused(
    world: World, tmp_path: Path, accounts: str
) -> None:
    server, client = [await identity(world, tmp_path, name) for name in ("server", "caller")]
    await serve(world, server, accounts)
    call = await world.start("once", "xds:///web.default", identity=client.folder)
    assert "SANs from certificate did not match" in await call.line()
