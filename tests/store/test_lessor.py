"""Expiry of leases, on virtual time."""

from __future__ import annotations

import asyncio

from etcd.rpc_pb2 import LeaseGrantRequest
from steersman.testing import run_virtual

from store.lease.lessor import Lessor
from store.raft import proposer as kinds
from store.raft.memory_proposer import MemoryProposer
from store.replica import Replica
from store.state_machine import StateMachine
from tests.support.stall import stall


def test_a_stall_of_the_leader_expires_no_lease() -> None:
    async def main() -> None:
        replica = Replica(StateMachine())
        proposer = MemoryProposer(replica, 1)
        lessor = Lessor(replica, proposer, asyncio.get_running_loop().time)
        lessor.start()
        await proposer.propose(kinds.LEASE_GRANT, LeaseGrantRequest(ID=1, TTL=5).SerializeToString())
        stall(60)
        await asyncio.sleep(1)
        assert await lessor.keep_alive(1) == 5
        await asyncio.sleep(6)
        assert not replica.state_machine.leases.all()
        await lessor.stop()

    run_virtual(main())
