"""Expiry of leases: the leader tracks deadlines and proposes the revocation of expired leases."""

from __future__ import annotations

import asyncio
from collections.abc import Callable

import structlog
from etcd.log_pb2 import LeaseExpiry, Proposal
from etcd.rpc_pb2 import LeaseCheckpointRequest
from steersman._base.running_time import RunningClock

from store.errors import LeaseNotFound, NotLeader, StoreError
from store.lease.deadlines import Deadlines
from store.raft import proposer as kinds
from store.raft.proposer import Proposer
from store.replica import Replica
from store.state_machine import ApplyResult

log = structlog.get_logger(__name__)

CHECK_INTERVAL_S = 0.25
EXPIRE_BATCH = 500
# Leases with a longer TTL are checkpointed: a new leader would otherwise give them their full TTL again.
CHECKPOINT_TTL_S = 300
CHECKPOINT_EVERY_S = 60.0


class Lessor:
    """Tracks and renews leases while this member leads."""

    def __init__(self, replica: Replica, proposer: Proposer, clock: Callable[[], float]) -> None:
        """Subscribe to `replica` and `proposer`; `clock` returns monotonic seconds."""
        self._replica = replica
        self._proposer = proposer
        # Renewals that arrive during a stall of this process are read only after it.
        self._clock = RunningClock(clock, CHECK_INTERVAL_S)
        self._deadlines = Deadlines()
        self._is_leader = False
        self._checkpoint_at = 0.0
        self._task: asyncio.Task[None] | None = None
        replica.on_applied(self._applied, "lease_grant", "lease_revoke", "lease_expiry")
        proposer.on_leadership(self._on_leadership)

    def _on_leadership(self, leads: bool) -> None:
        self._is_leader = leads
        if leads:
            self._deadlines.start(self._replica.state_machine.leases.all(), self._clock())
            self._checkpoint_at = self._clock() + CHECKPOINT_EVERY_S
        else:
            self._deadlines.stop()

    def _applied(self, proposal: Proposal, result: ApplyResult) -> None:
        if not self._is_leader:
            return
        kind = result.kind
        if kind == "lease_grant":
            self._deadlines.set(result.response.ID, self._clock() + result.response.TTL)
        elif kind == "lease_revoke":
            self._deadlines.forget(proposal.lease_revoke.ID)
        elif kind == "lease_expiry":
            for identifier in proposal.lease_expiry.IDs:
                self._deadlines.forget(identifier)

    async def keep_alive(self, identifier: int) -> int:
        """Renew the lease and return its TTL.

        Raises:
            LeaseNotFound: the lease does not exist or has expired.
            NotLeader: only the leader tracks deadlines.
        """
        if not self._is_leader:
            raise NotLeader
        lease = self._replica.state_machine.leases.get(identifier)
        remaining = self._deadlines.remaining(identifier, self._clock())
        if remaining is None or remaining <= 0:
            raise LeaseNotFound
        if lease.remaining:
            # Clear the checkpoint, so that a new leader does not count from the old remaining TTL.
            checkpoint = LeaseCheckpointRequest()
            checkpoint.checkpoints.add(ID=identifier, remaining_TTL=0)
            await self._proposer.propose(kinds.LEASE_CHECKPOINT, checkpoint.SerializeToString())
        self._deadlines.set(identifier, self._clock() + lease.ttl)
        return lease.ttl

    def remaining(self, identifier: int) -> int:
        """Return the whole seconds that a lease has left. Raises as `keep_alive`."""
        if not self._is_leader:
            raise NotLeader
        self._replica.state_machine.leases.get(identifier)
        remaining = self._deadlines.remaining(identifier, self._clock())
        if remaining is None or remaining <= 0:
            raise LeaseNotFound
        return int(remaining)

    def start(self) -> None:
        """Start to revoke expired leases."""
        self._task = asyncio.create_task(self._run())

    async def stop(self) -> None:
        """Stop the task."""
        if self._task is not None:
            self._task.cancel()
            await asyncio.gather(self._task, return_exceptions=True)

    async def _run(self) -> None:
        while True:
            await asyncio.sleep(CHECK_INTERVAL_S)
            try:
                await self._revoke_expired()
                await self._checkpoint()
            except StoreError as error:
                # The next leader retries; so does this member if it still leads.
                log.info("lease expiry failed, will retry", reason=type(error).__name__)

    async def _revoke_expired(self) -> None:
        while self._is_leader and (expired := self._deadlines.expired(self._clock(), EXPIRE_BATCH)):
            # A proposal for each, so that each lease has a revision of its own, as in etcd. They share a log entry.
            term = self._proposer.term
            requests = (LeaseExpiry(IDs=[identifier], term=term).SerializeToString() for identifier in expired)
            await asyncio.gather(*(self._proposer.propose(kinds.LEASE_EXPIRY, request) for request in requests))

    async def _checkpoint(self) -> None:
        now = self._clock()
        if not self._is_leader or now < self._checkpoint_at:
            return
        self._checkpoint_at = now + CHECKPOINT_EVERY_S
        request = LeaseCheckpointRequest()
        for lease in self._replica.state_machine.leases.all():
            remaining = self._deadlines.remaining(lease.identifier, now)
            if lease.ttl > CHECKPOINT_TTL_S and remaining is not None and remaining >= 1:
                request.checkpoints.add(ID=lease.identifier, remaining_TTL=int(remaining))
        if request.checkpoints:
            await self._proposer.propose(kinds.LEASE_CHECKPOINT, request.SerializeToString())
