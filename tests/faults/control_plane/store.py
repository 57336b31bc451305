"""The store's members: the real etcd services and state machine, on a model of Raft.

The model has one log, to which a member appends while it reaches a leader that reaches a majority. Raft itself has its
own simulation (tests/store/simulation), and its heartbeats would take most of the CPU time here.
"""

from __future__ import annotations

import asyncio
import random
from collections.abc import AsyncIterator, Sequence
from contextlib import aclosing
from dataclasses import replace
from pathlib import Path

from etcd.log_pb2 import Identity, Proposal
from etcd.rpc_pb2 import Member

from apiserver.storage.etcd import EtcdStorage
from apiserver.storage.interface import KEY_ROOT, StorageBatch
from host.plan.common_flags import STORE_PEER_PORT, STORE_PORT
from store.config import StoreConfig
from store.errors import DiskFull, RequestTimeout
from store.membership import Members
from store.mvcc.version import field
from store.raft.proposal_queue import REQUEST_TIMEOUT_S
from store.raft.proposer import RaftStatus
from store.replica import Replica
from store.rpc.maintenance import MaintenanceOps
from store.services import EtcdServices
from store.state_machine import ApplyResult, StateMachine
from tests.faults.control_plane.network import Network
from tests.faults.control_plane.processes import Machine, current
from tests.support.store_config import config

HEARTBEAT_S, ELECTION_S = StoreConfig.heartbeat_s, StoreConfig.election_s
COMMIT_S = 0.002
# The kinds that change after the workloads have started.
_CHANGING = "pods/ bindings/ nodes/ leases. events endpoint deployments. replicasets. statefulsets. daemonsets. jobs."
CHANGING = tuple(f"{KEY_ROOT}{plural}" for plural in (*_CHANGING.split(), "persistentvolume"))


class Store:
    """The log, and the election of its leader.

    Attributes:
        committed: the state after the whole log, which the invariants observe.
        delay_s: time of a commit.
        is_full: whether writes are refused.
        is_settled: whether only the kinds in CHANGING change from now on.
    """

    def __init__(self, network: Network, machines: Sequence[Machine], chance: random.Random) -> None:
        self.network = network
        self.genesis = [Member(ID=number, name=each.name) for number, each in enumerate(machines, 1)]
        self.members = [StoreMember(self, each, number) for number, each in enumerate(machines, 1)]
        self.committed = Replica(StateMachine(Members(self.genesis)))
        self.log: list[Proposal] = []
        self.leader: StoreMember | None = None
        self.delay_s = COMMIT_S
        self.is_full = False
        self.is_settled = False
        self._chance = chance
        self._election_at_s = 0.0
        self._tick()

    def _reaches(self, one: StoreMember, other: StoreMember) -> bool:
        return one.is_up and other.is_up and self.network.connects(one.machine, other.machine, STORE_PEER_PORT)

    def _has_quorum(self, member: StoreMember | None) -> bool:
        return member is not None and 2 * sum(self._reaches(member, each) for each in self.members) > len(self.members)

    def followers(self) -> list[StoreMember]:
        """Return the members that can commit, including the leader."""
        return (
            [each for each in self.members if self._reaches(self.leader, each)] if self._has_quorum(self.leader) else []
        )

    def _tick(self) -> None:
        simulation = self.network.simulation
        if followers := self.followers():
            self._election_at_s = simulation.now + ELECTION_S * (1 + self._chance.random())
            for member in followers:
                member.hear()
        elif simulation.now >= self._election_at_s:
            candidates = [each for each in self.members if self._has_quorum(each)]
            self.leader = self._chance.choice(candidates) if candidates else self.leader
        simulation.after(HEARTBEAT_S, self._tick)

    def commit(self, proposal: Proposal) -> None:
        self.log.append(proposal)
        self.committed.apply(len(self.log), 1, [proposal])
        for member in self.followers():
            member.hear()


class StoreMember:
    """One member, and the `Proposer` of its services."""

    term = 1

    def __init__(self, store: Store, machine: Machine, number: int) -> None:
        self.machine = machine
        self._store, self._number = store, number
        self._replica = Replica(StateMachine(Members(store.genesis)))
        self._heard_at_s = float("-inf")
        self._process = None
        machine.programs["store"] = self._serve

    @property
    def is_up(self) -> bool:
        return self._process is not None and self._process.is_up

    async def _serve(self) -> None:
        self._replica = Replica(self._replica.state_machine)
        self._process = current()
        identity = Identity(cluster_id=1, member_id=self._number, members=self._store.genesis)
        ops = MaintenanceOps(disk_bytes=lambda: 0, defragment=None, export=None)
        settings = replace(config(Path()), progress_interval_s=StoreConfig.progress_interval_s)
        services = EtcdServices(settings, identity, self._replica, self, history=asyncio.Lock(), ops=ops)
        services.server.listen(f"{self.machine.address}:{STORE_PORT}", None)
        await services.server.start()
        await asyncio.Future()

    def hear(self) -> None:
        """Receive a message of the leader, with the entries that are committed."""
        self._heard_at_s = self._process.time()
        if self._replica.state_machine.applied < len(self._store.log):
            self._process.receive(self._apply, len(self._store.log))

    def _apply(self, last: int) -> list[ApplyResult]:
        results = []
        for index in range(self._replica.state_machine.applied + 1, last + 1):
            results = self._replica.apply(index, 1, [self._store.log[index - 1]])
        return results

    async def _reach_leader(self) -> None:
        deadline_s = self._process.time() + REQUEST_TIMEOUT_S
        while self not in self._store.followers():
            if self._process.time() >= deadline_s:
                raise RequestTimeout
            await asyncio.sleep(HEARTBEAT_S)

    def status(self) -> RaftStatus:
        leader, applied = self._store.leader, self._replica.state_machine.applied
        has_leader = leader is not None and self._process.time() - self._heard_at_s < 2 * ELECTION_S
        return RaftStatus(self._number, leader._number if has_leader else 0, 1, applied, applied)

    async def propose(self, kind: int, request: bytes) -> ApplyResult:
        if self._store.is_full:
            raise DiskFull
        # A change is committed even if its caller has given up.
        task = asyncio.create_task(self._commit(Proposal.FromString(field(kind, request))))
        task.add_done_callback(asyncio.Task.exception)
        return await asyncio.shield(task)

    async def _commit(self, proposal: Proposal) -> ApplyResult:
        await asyncio.sleep(self._store.delay_s)
        await self._reach_leader()
        self._store.commit(proposal)
        return self._apply(len(self._store.log))[0]

    async def barrier(self) -> None:
        await self._reach_leader()
        self._apply(len(self._store.log))

    def on_leadership(self, listener) -> None:
        """Do nothing: only leases of etcd need it, and the apiserver has none."""


class QuietStorage(EtcdStorage):
    """The apiserver's storage, without the watches of the fifty kinds that no longer change.

    Their requests for progress would take half of the CPU time.
    """

    def __init__(self, channels, store: Store) -> None:
        super().__init__(channels)
        self._store = store

    async def watch(self, prefix, *, revision, progress_request=None) -> AsyncIterator[StorageBatch]:
        async with aclosing(super().watch(prefix, revision=revision, progress_request=progress_request)) as batches:
            async for batch in batches:
                yield batch
                if self._store.is_settled and not prefix.startswith(CHANGING):
                    break
        requested = asyncio.Event()
        if progress_request is not None:
            progress_request.send = requested.set
        while True:
            requested.clear()
            yield StorageBatch([], self._store.committed.state_machine.keyspace.revision)
            await requested.wait()
