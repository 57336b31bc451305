"""The etcd services on each `Proposer`. Some modules also run on real etcd."""

from __future__ import annotations

import asyncio
from collections.abc import AsyncIterator, Iterator
from pathlib import Path

import pytest

from store.bootstrap import Store, open_store
from store.membership import Members
from store.raft.memory_proposer import MemoryProposer
from store.replica import Replica
from store.rpc.maintenance import MaintenanceOps
from store.services import EtcdServices
from store.state_machine import StateMachine
from tests.store.client import Client
from tests.store.process import identity
from tests.support.etcd import run_etcd
from tests.support.store_config import config


async def no_defragment() -> None:
    """Do nothing: all data is in memory."""


async def no_export() -> Path:
    raise OSError("memory has no file")


@pytest.fixture
def quota() -> int:
    """Space quota of the store under test. A module can override it."""
    return 2**31


@pytest.fixture(scope="module")
def etcd(tmp_path_factory: pytest.TempPathFactory) -> Iterator[str]:
    with run_etcd(tmp_path_factory.mktemp("etcd"), "--experimental-watch-progress-notify-interval=200ms") as url:
        yield url.removeprefix("http://")


@pytest.fixture(params=["memory", "pysyncobj"])
def implementation(request: pytest.FixtureRequest) -> str:
    """The store under test. A module can override it to add "etcd"."""
    return request.param


@pytest.fixture
async def client(
    request: pytest.FixtureRequest, implementation: str, tmp_path: Path, quota: int
) -> AsyncIterator[Client]:
    """A client of an empty store."""
    if implementation == "etcd":
        made = Client(request.getfixturevalue("etcd"))
        try:
            await made.delete(b"\0", b"\0")
            yield made
        finally:
            await made.close()
        return
    running: EtcdServices | Store
    if implementation == "memory":
        whose = identity()
        replica = Replica(StateMachine(Members(whose.members)))
        running = EtcdServices(
            config(tmp_path, quota),
            whose,
            replica,
            MemoryProposer(replica, whose.member_id),
            history=asyncio.Lock(),
            ops=MaintenanceOps(disk_bytes=lambda: 0, defragment=no_defragment, export=no_export),
        )
        port = running.server.listen("127.0.0.1:0", None)
        await running.start()
    else:
        running = await open_store(config(tmp_path, quota))
        await running.start()
        port = running.client_ports[0]
    made = Client(f"127.0.0.1:{port}")
    try:
        yield made
    finally:
        await made.close()
        await running.stop()
