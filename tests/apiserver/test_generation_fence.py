"""Apiservers and the clients of nodes tell the generations of a cluster apart, by the certificates of real servers."""

from __future__ import annotations

import asyncio
from contextlib import asynccontextmanager
from datetime import UTC, datetime

import pytest
from steersman import config, errors
from steersman.client import connect
from steersman.config import Context
from steersman.server.grpc_server import GrpcServer
from steersman.server.pki import Authority, write_identity
from steersman.server.tls import TLSFiles

from apiserver.generation_fence import GenerationFence
from component_base.apiserver_addresses import ApiserverAddresses
from component_base.generations import server_name

NOW = datetime.now(UTC)
AUTHORITY = Authority.create("ca", now=NOW)


@asynccontextmanager
async def serving(folder, *generations, authority=AUTHORITY):
    """Run a server without methods, and yield its address."""
    (folder / "ca.crt").write_bytes(AUTHORITY.pem())
    names = [server_name(each) for each in (0, *generations)]
    identity = write_identity(folder, names[-1], authority, "apiserver", hosts=names, now=NOW)
    server = GrpcServer([], services=[])
    port = server.listen("127.0.0.1:0", TLSFiles.of(identity, folder / "ca.crt"), require_client=False)
    await server.start()
    try:
        yield f"127.0.0.1:{port}"
    finally:
        await server.stop(0)


@pytest.mark.parametrize(
    ("own", "theirs", "authority", "is_fenced"),
    [
        (0, (5,), AUTHORITY, True),
        (3, (3, 5), AUTHORITY, True),
        (5, (3, 5), AUTHORITY, False),
        (3, (5,), AUTHORITY, False),
        (0, (5,), Authority.create("other", now=NOW), False),
    ],
)
async def test_only_a_descendant_fences_an_apiserver_even_after_it_is_gone(tmp_path, own, theirs, authority, is_fenced):
    fence = GenerationFence(own, tmp_path / "peers.config", tmp_path / "ca.crt", "")
    async with serving(tmp_path, *theirs, authority=authority) as peer:
        config.save(fence.peer_config, Context("shop", peer))
        assert await asyncio.to_thread(fence.find_successor, 30) == (peer if is_fenced else "")
    assert bool(fence.find_successor(30)) == is_fenced


async def test_a_running_client_does_not_fail_over_to_an_earlier_generation(tmp_path):
    async with serving(tmp_path) as former:
        async with serving(tmp_path, 5) as current:
            context = Context("shop", f"{current},{former}", "apiserver", tmp_path / "ca.crt")
            api = connect(context)
            api.wait_for_server = False
            ApiserverAddresses(api, context, tmp_path / "node.config")
            with pytest.raises(errors.Unsupported):
                await api.nodes.get("n1")
        async with api:
            api.channel.leave_server()
            with pytest.raises(errors.Unavailable, match="certificate rejected"):
                await api.nodes.get("n1")
    assert config.load(tmp_path / "node.config").server_name == server_name(5)
