"""Contract of `Proposer`, run on each implementation."""

from __future__ import annotations

import asyncio
from collections.abc import AsyncIterator
from pathlib import Path

import pytest
from etcd.rpc_pb2 import PutRequest

from store.bootstrap import open_store
from store.membership import Members
from store.raft import proposer as kinds
from store.raft.memory_proposer import MemoryProposer
from store.raft.proposer import Proposer
from store.replica import Replica
from store.state_machine import StateMachine
from tests.store.process import identity
from tests.support.store_config import config


@pytest.fixture(params=["memory", "pysyncobj"])
async def pair(request: pytest.FixtureRequest, tmp_path: Path) -> AsyncIterator[tuple[Proposer, Replica]]:
    if request.param == "memory":
        replica = Replica(StateMachine(Members(identity().members)))
        yield MemoryProposer(replica, 1), replica
        return
    store = await open_store(config(tmp_path))
    store.proposer.start()
    try:
        yield store.proposer, store.replica
    finally:
        store.proposer.stop()


def put(number: int) -> bytes:
    return PutRequest(key=b"k", value=b"%d" % number).SerializeToString()


async def test_a_change_is_applied_before_its_result_is_returned(pair: tuple[Proposer, Replica]) -> None:
    proposer, replica = pair
    result = await proposer.propose(kinds.PUT, put(1))
    assert result.error is None
    assert result.revision == replica.state_machine.keyspace.revision == 2
    assert proposer.status().applied == replica.state_machine.applied


async def test_order_is_the_order_of_proposing(pair: tuple[Proposer, Replica]) -> None:
    proposer, replica = pair
    results = await asyncio.gather(*(proposer.propose(kinds.PUT, put(number)) for number in range(200)))
    assert [result.revision for result in results] == list(range(2, 202))
    version = replica.state_machine.keyspace.get(b"k")
    assert version is not None and version.value == b"199"


async def test_a_barrier_sees_everything_before_it(pair: tuple[Proposer, Replica]) -> None:
    proposer, replica = pair
    await proposer.propose(kinds.PUT, put(1))
    await proposer.barrier()
    assert replica.state_machine.keyspace.revision == 2


async def test_listeners_are_notified_of_leadership(pair: tuple[Proposer, Replica]) -> None:
    proposer, _ = pair
    notified: list[bool] = []
    proposer.on_leadership(notified.append)
    assert notified == [True]
    assert proposer.status().is_leader and proposer.term == proposer.status().term
