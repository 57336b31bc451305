"""etcdserverpb.Lease: leases, and the keys attached to them."""

from __future__ import annotations

from collections.abc import AsyncIterator, Callable
from typing import TYPE_CHECKING

from etcd.peer_pb2 import Question
from etcd.rpc_pb2 import (
    LeaseGrantRequest,
    LeaseKeepAliveRequest,
    LeaseKeepAliveResponse,
    LeaseLeasesRequest,
    LeaseLeasesResponse,
    LeaseRevokeRequest,
    LeaseStatus,
    LeaseTimeToLiveRequest,
    LeaseTimeToLiveResponse,
)

from store.errors import LeaseNotFound, NotLeader
from store.lease.lessor import Lessor
from store.raft import proposer as kinds
from store.raft.proposer import Proposer
from store.replica import Replica
from store.rpc.calls import Headers, StreamMethod, UnaryMethod

if TYPE_CHECKING:
    from grpcwire.server.server_call import ServerCall

SERVICE = "etcdserverpb.Lease"


class LeaseServicer:
    """Grants and revokes leases through the log. The leader renews them."""

    def __init__(
        self,
        replica: Replica,
        proposer: Proposer,
        lessor: Lessor,
        headers: Headers,
        new_identifier: Callable[[], int],
    ) -> None:
        """Create the servicer; `new_identifier` returns random lease IDs from 1 to 2^63 - 1."""
        self._replica = replica
        self._proposer = proposer
        self._lessor = lessor
        self._headers = headers
        self._new_identifier = new_identifier

    def methods(self) -> dict[str, UnaryMethod]:
        """Return the unary methods by name."""
        return {
            "LeaseGrant": self.grant,
            "LeaseRevoke": self.revoke,
            "LeaseTimeToLive": self.time_to_live,
            "LeaseLeases": self.leases,
        }

    def streams(self) -> dict[str, StreamMethod]:
        """Return the streaming methods by name."""
        return {"LeaseKeepAlive": self.keep_alive}

    async def grant(self, raw: bytes) -> bytes:
        """Create a lease."""
        request = LeaseGrantRequest.FromString(raw)
        if request.ID == 0:
            request.ID = self._new_identifier()
            raw = request.SerializeToString()
        return self._headers.answer_result(await self._proposer.propose(kinds.LEASE_GRANT, raw))

    async def revoke(self, raw: bytes) -> bytes:
        """Revoke a lease and delete its keys."""
        LeaseRevokeRequest.FromString(raw)
        return self._headers.answer_result(await self._proposer.propose(kinds.LEASE_REVOKE, raw))

    async def keep_alive(self, requests: AsyncIterator[bytes], context: ServerCall) -> None:
        """Renew a lease for each request of the stream."""
        async for raw in requests:
            request = LeaseKeepAliveRequest.FromString(raw)
            try:
                ttl = await self._enqueue(request.ID)
            except LeaseNotFound:
                ttl = 0
            response = LeaseKeepAliveResponse(ID=request.ID, TTL=ttl)
            await context.write(self._headers.answer(response, self._replica.state_machine.keyspace.revision))

    async def _enqueue(self, identifier: int) -> int:
        try:
            return await self._lessor.keep_alive(identifier)
        except NotLeader:
            return (await self._proposer.ask_leader(Question(keep_alive=identifier))).ttl

    async def _remaining(self, identifier: int) -> int:
        try:
            return self._lessor.remaining(identifier)
        except NotLeader:
            return (await self._proposer.ask_leader(Question(time_to_live=identifier))).ttl

    async def time_to_live(self, raw: bytes) -> bytes:
        """Return the remaining TTL of a lease, and its keys if the request asks for them."""
        request = LeaseTimeToLiveRequest.FromString(raw)
        await self._proposer.barrier()
        state_machine = self._replica.state_machine
        try:
            lease = state_machine.leases.get(request.ID)
            response = LeaseTimeToLiveResponse(
                ID=request.ID, TTL=await self._remaining(request.ID), grantedTTL=lease.ttl
            )
            if request.keys:
                response.keys.extend(sorted(lease.keys))
        except LeaseNotFound:
            response = LeaseTimeToLiveResponse(ID=request.ID, TTL=-1)
        return self._headers.answer(response, state_machine.keyspace.revision)

    async def leases(self, raw: bytes) -> bytes:
        """List the leases."""
        LeaseLeasesRequest.FromString(raw)
        await self._proposer.barrier()
        state_machine = self._replica.state_machine
        response = LeaseLeasesResponse(
            leases=[LeaseStatus(ID=lease.identifier) for lease in state_machine.leases.all()]
        )
        return self._headers.answer(response, state_machine.keyspace.revision)
