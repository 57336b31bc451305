"""etcdserverpb.KV: reads, writes, transactions and compaction."""

from __future__ import annotations

from collections.abc import Awaitable, Callable

from etcd.rpc_pb2 import CompactionRequest, DeleteRangeRequest, PutRequest, RangeRequest, TxnRequest

from store.errors import RequestTooLarge
from store.maintenance.quota import Quota
from store.mvcc import ranges, validation
from store.raft import proposer as kinds
from store.raft.proposer import Proposer
from store.replica import Replica
from store.rpc.calls import Headers, UnaryMethod

SERVICE = "etcdserverpb.KV"


class KVServicer:
    """Validates requests, proposes changes, and reads from the replica."""

    def __init__(
        self,
        replica: Replica,
        proposer: Proposer,
        headers: Headers,
        quota: Quota,
        *,
        request_bytes_max: int,
        txn_operations_max: int,
        wait_compacted: Callable[[], Awaitable[None]],
    ) -> None:
        """Create the servicer.

        Args:
            replica: state to read from.
            proposer: replicates changes.
            headers: response headers of this member.
            quota: space quota, checked before a put.
            request_bytes_max: maximum size of a change.
            txn_operations_max: maximum number of operations in a transaction.
            wait_compacted: returns when compacted versions are freed.
        """
        self._replica = replica
        self._proposer = proposer
        self._headers = headers
        self._quota = quota
        self._bytes_max = request_bytes_max
        self._operations_max = txn_operations_max
        self._wait_compacted = wait_compacted

    def methods(self) -> dict[str, UnaryMethod]:
        """Return the unary methods by name."""
        return {
            "Range": self.range,
            "Put": self.put,
            "DeleteRange": self.delete_range,
            "Txn": self.txn,
            "Compact": self.compact,
        }

    async def range(self, raw: bytes) -> bytes:
        """Read keys; linearizable unless `serializable` is set."""
        request = RangeRequest.FromString(raw)
        validation.check_range(request)
        if not request.serializable:
            await self._proposer.barrier()
        keyspace = self._replica.state_machine.keyspace
        return ranges.encode_response(self._headers.encoded(keyspace.revision), ranges.read(keyspace, request))

    async def put(self, raw: bytes) -> bytes:
        """Write a key."""
        validation.check_put(PutRequest.FromString(raw))
        await self._quota.check_space(len(raw))
        return await self._change(kinds.PUT, raw)

    async def delete_range(self, raw: bytes) -> bytes:
        """Delete keys."""
        validation.check_delete(DeleteRangeRequest.FromString(raw))
        return await self._change(kinds.DELETE_RANGE, raw)

    async def txn(self, raw: bytes) -> bytes:
        """Run a transaction. A read-only one writes no log entry."""
        request = TxnRequest.FromString(raw)
        operations = validation.check_txn(request, self._operations_max)
        reads = [operation for operation in operations if isinstance(operation, RangeRequest)]
        if len(reads) < len(operations):
            if PutRequest in map(type, operations):
                await self._quota.check_space(len(raw))
            return await self._change(kinds.TXN, raw)
        if not all(read.serializable for read in reads):
            await self._proposer.barrier()
        state_machine = self._replica.state_machine
        return self._headers.answer(state_machine.read_txn(request), state_machine.keyspace.revision)

    async def compact(self, raw: bytes) -> bytes:
        """Compact the history before a revision."""
        request = CompactionRequest.FromString(raw)
        answer = await self._change(kinds.COMPACTION, raw)
        if request.physical:
            await self._wait_compacted()
        return answer

    async def _change(self, kind: int, raw: bytes) -> bytes:
        if len(raw) > self._bytes_max:
            raise RequestTooLarge
        return self._headers.answer_result(await self._proposer.propose(kind, raw))
