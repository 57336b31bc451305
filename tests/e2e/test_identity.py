"""Mutual TLS on all connections, and permissions by identity."""

from __future__ import annotations

import stat
import sys
from datetime import UTC, datetime
from pathlib import Path

import pytest
from steersman import errors
from steersman.client import Api, connect
from steersman.config import Context
from steersman.core.v1 import Node, Pod
from steersman.server.pki import Authority

from lab.certificates import admin_context
from tests.e2e.cluster import World

pytestmark = [pytest.mark.root, pytest.mark.e2e]


def socket_context(cluster: World, identity: Path) -> Context:
    """Return a component's client configuration for the unix socket."""
    lab = cluster.lab
    return Context(
        name="component",
        server=lab.sockets("apiserver"),
        server_name="apiserver",
        authority=lab.pki / "ca.crt",
        certificate=identity,
        key=identity,
    )


def impatient(api: Api) -> Api:
    api.wait_for_server = False
    return api


def test_keys_and_the_admins_configuration_are_private(cluster: World) -> None:
    keys = [path for suffix in ("key", "pem", "config") for path in cluster.lab.home.rglob(f"pki/*.{suffix}")]
    assert len(keys) >= 12
    for path in [*keys, cluster.config]:
        assert stat.S_IMODE(path.stat().st_mode) == 0o600, path
    assert stat.S_IMODE(cluster.lab.pki.stat().st_mode) == 0o700


async def test_a_client_without_a_certificate_is_unauthenticated(cluster: World) -> None:
    full = admin_context(cluster.lab)
    bare = Context("bare", full.server, server_name="apiserver", authority=full.authority)
    async with impatient(connect(bare)) as api:
        with pytest.raises(errors.Unauthenticated, match="a client certificate or a bearer token is required"):
            await api.pods.list()
        with pytest.raises(errors.Unauthenticated):
            async for _ in api.pods.watch():
                pass


async def test_a_forged_token_is_unauthenticated(cluster: World) -> None:
    full = admin_context(cluster.lab)
    forged = Context(
        "forged",
        full.server,
        server_name="apiserver",
        authority=full.authority,
        token="x",
    )
    async with impatient(connect(forged)) as api:
        with pytest.raises(errors.Unauthenticated, match="invalid"):
            await api.pods.list()


async def test_certificates_of_another_ca_are_rejected(cluster: World) -> None:
    now = datetime.now(UTC)
    certificate, key = Authority.create("another", now=now).issue(
        "kubernetes-admin", groups=["system:masters"], now=now
    )
    full = admin_context(cluster.lab)
    stranger = Context("stranger", full.server, "apiserver", full.authority, certificate, key)
    async with impatient(connect(stranger)) as api:
        with pytest.raises(errors.Unavailable):
            await api.pods.list()


async def test_a_node_can_read_and_write_only_its_own_objects(cluster: World) -> None:
    async with connect(cluster.config) as api:
        other = await api.nodes.get("n2")
        elsewhere = next(pod for pod in await api.pods.list() if pod.spec.node_name not in ("", "n1"))
    async with impatient(connect(socket_context(cluster, cluster.lab.nodes[0].pki / "nodeagent.pem"))) as n1:
        assert (await n1.nodes.get("n1")).metadata.name == "n1"
        name, namespace = elsewhere.metadata.name, elsewhere.metadata.namespace
        for forbidden in (
            n1.nodes.get("n2"),
            n1.nodes.update_status(other),
            n1.pods.list(),
            n1.pods.get(name, namespace=namespace),
            n1.secrets.list(),
            n1.configmaps.list(namespace=namespace),
            n1.deployments.list(),
        ):
            with pytest.raises(errors.Forbidden):
                await forbidden
        with pytest.raises(errors.Forbidden, match="not bound to this node"):
            await n1.pods.update_status(elsewhere)
        with pytest.raises(errors.Forbidden, match="not bound to this node"):
            await n1.pods.delete(name, namespace=namespace)


async def test_the_scheduler_may_bind_and_not_create(cluster: World) -> None:
    async with impatient(connect(socket_context(cluster, cluster.lab.pki / "scheduler.pem"))) as scheduler:
        pod = Pod()
        pod.metadata.name = "own"
        with pytest.raises(errors.Forbidden, match="system:kube-scheduler"):
            await scheduler.pods.create(pod)
        node = Node()
        node.metadata.name = "own"
        with pytest.raises(errors.Forbidden):
            await scheduler.nodes.create(node)


async def test_components_have_the_identities_of_their_certificates(cluster: World) -> None:
    from steersman.server.tls import identity_of_certificate

    def of(name: str) -> tuple[str, tuple[str, ...]]:
        identity = identity_of_certificate((cluster.lab.home / f"{name}.pem").read_bytes())
        return identity.user, identity.groups

    assert of("machines/n2/pki/nodeagent") == ("system:node:n2", ("system:nodes",))
    assert of("pki/scheduler") == ("system:kube-scheduler", ())
    assert of("pki/controllers") == ("system:kube-controller-manager", ())
    assert of("pki/cloud-controllers") == ("system:cloud-controller-manager", ())
    assert of("pki/admin") == ("kubernetes-admin", ("system:masters",))


async def test_the_sdk_reads_the_admins_configuration(cluster: World) -> None:
    async with connect(cluster.config) as api:
        assert {node.metadata.name for node in await api.nodes.list()} == {"n1", "n2", "n3"}


# Calls a method with several identities, and prints the result of each.
CALL = """
import asyncio, json, sys
from pathlib import Path
from grpcwire.client.channel import Channel, ChannelOptions
from steersman.server.tls import client_context
address, method, authority, *identities = sys.argv[1:]
async def main():
    for identity in identities:
        tls = client_context(Path(authority), Path(identity), Path(identity))
        async with Channel(address, ChannelOptions(tls=tls, server_name=sys.argv[1].partition(":")[0])) as channel:
            call = channel.unary_stream(method)(b"", timeout=5)
            try:
                async for _ in call:
                    break
                print("OK")
            except Exception as error:
                print(error.code().name)
asyncio.run(main())
"""
# Where each component listens, a method, and the identity besides the administrator's that may call it.
PORTS = [
    ("control", 10259, "/steersman.scheduler.v1.Scheduler/Explain", None),
    ("n1", 10250, "/steersman.nodeagent.v1.Usages/Get", "apiserver"),
    ("n1", 10250, "/steersman.nodeagent.v1.Logs/Search", "apiserver"),
    ("n1", 10256, "/steersman.netproxy.v1.Rules/Get", None),
]


def answers(cluster: World, address: str, method: str, authority: str, *identities: Path) -> list[str]:
    words = (address, method, str(cluster.lab.pki / authority), *map(str, identities))
    done = cluster.inside(cluster.lab.control, sys.executable, "-c", CALL, *words)
    assert done.code == 0, done.err
    return done.out.split()


@pytest.mark.parametrize(("machine", "port", "method", "caller"), PORTS)
def test_components_serve_administrators_and_not_every_certificate(
    cluster: World, machine: str, port: int, method: str, caller: str | None
) -> None:
    pki, node = cluster.lab.pki, cluster.lab.nodes[1].pki
    home = next(each for each in cluster.lab.machines if each.name == machine)
    others = [pki / "scheduler.pem", node / "nodeagent.pem", node / "netproxy.pem"]
    allowed = [pki / "admin.pem", *([pki / f"{caller}.pem"] if caller else [])]
    said = answers(cluster, f"{home.address}:{port}", method, "ca.crt", *others, *allowed)
    assert said[: len(others)] == ["PERMISSION_DENIED"] * len(others)
    assert all(each not in ("PERMISSION_DENIED", "UNAVAILABLE") for each in said[len(others) :])


def test_no_certificate_of_the_cluster_opens_the_store(cluster: World) -> None:
    pki, node = cluster.lab.pki, cluster.lab.nodes[0].pki
    put = "/etcdserverpb.KV/Put"
    everybody = [pki / "admin.pem", pki / "apiserver.pem", pki / "controllers.pem", node / "nodeagent.pem"]
    for port in (2379, 2380):
        said = answers(cluster, f"{cluster.lab.control.address}:{port}", put, "store-ca.crt", *everybody)
        assert said == ["UNAVAILABLE"] * len(everybody), "the handshake fails"
    # Of the identities that the store's CA has signed, only the apiserver is a client.
    own = [pki / "store.pem", pki / "apiserver-store-client.pem"]
    said = answers(cluster, f"{cluster.lab.control.address}:2379", put, "store-ca.crt", *own)
    assert said[0] in ("PERMISSION_DENIED", "UNAVAILABLE") and said[1] not in ("PERMISSION_DENIED", "UNAVAILABLE")
