"""etcdserverpb.Maintenance: status, alarms, checksums and backups of one member."""

from __future__ import annotations

import asyncio
import hashlib
from collections.abc import AsyncIterator, Awaitable, Callable
from pathlib import Path
from typing import TYPE_CHECKING

from etcd.rpc_pb2 import (
    NONE,
    NOSPACE,
    AlarmMember,
    AlarmRequest,
    AlarmResponse,
    AlarmType,
    DefragmentRequest,
    DefragmentResponse,
    HashKVRequest,
    HashKVResponse,
    HashRequest,
    HashResponse,
    MoveLeaderRequest,
    MoveLeaderResponse,
    SnapshotRequest,
    SnapshotResponse,
    StatusRequest,
    StatusResponse,
)

from store.errors import NoSpace
from store.maintenance.alarms import DISK_FULL
from store.maintenance.hash_kv import hash_kv
from store.raft import proposer as kinds
from store.raft.proposer import Proposer
from store.replica import Replica
from store.rpc.calls import Headers, StreamMethod, UnaryMethod

if TYPE_CHECKING:
    from grpcwire.server.server_call import ServerCall

SERVICE = "etcdserverpb.Maintenance"
# The etcd release whose protocol is served.
VERSION = "3.5.21"
STORAGE_VERSION = "3.5.0"
CHUNK_BYTES = 64 * 1024


class MaintenanceOps:
    """Operations on the data of one member."""

    def __init__(
        self,
        *,
        disk_bytes: Callable[[], int],
        defragment: Callable[[], Awaitable[None]],
        export: Callable[[], Awaitable[Path]],
    ) -> None:
        """Create the operations from functions.

        Args:
            disk_bytes: returns the size of the data directory.
            defragment: frees compacted data in memory and on the disk.
            export: writes a backup to a new file, which the caller deletes. Raises OSError.
        """
        self.disk_bytes = disk_bytes
        self.defragment = defragment
        self.export = export


class MaintenanceServicer:
    """Serves maintenance requests for this member."""

    def __init__(
        self,
        replica: Replica,
        proposer: Proposer,
        headers: Headers,
        ops: MaintenanceOps,
        *,
        quota_bytes: int,
        history: asyncio.Lock,
    ) -> None:
        """Create the servicer. `history` is locked while old versions are read."""
        self._replica = replica
        self._proposer = proposer
        self._headers = headers
        self._ops = ops
        self._quota_bytes = quota_bytes
        self._history = history

    def methods(self) -> dict[str, UnaryMethod]:
        """Return the unary methods by name."""
        return {
            "Status": self.status,
            "Alarm": self.alarm,
            "Defragment": self.defragment,
            "Hash": self.hash,
            "HashKV": self.hash_kv,
            "MoveLeader": self.move_leader,
        }

    def streams(self) -> dict[str, StreamMethod]:
        """Return the streaming methods by name."""
        return {"Snapshot": self.snapshot}

    async def status(self, raw: bytes) -> bytes:
        """Return version, size, leader and log indexes of this member."""
        StatusRequest.FromString(raw)
        status = self._proposer.status()
        state_machine = self._replica.state_machine
        response = StatusResponse(
            version=VERSION,
            dbSize=self._ops.disk_bytes(),
            dbSizeInUse=state_machine.keyspace.size,
            dbSizeQuota=self._quota_bytes,
            storageVersion=STORAGE_VERSION,
            leader=status.leader,
            raftIndex=status.index,
            raftTerm=status.term,
            raftAppliedIndex=status.applied,
            isLearner=status.member in state_machine.members and state_machine.members.get(status.member).isLearner,
            errors=[f"memberID:{member} alarm:{AlarmType.Name(alarm)} " for member, alarm in self._alarms()],
        )
        response.errors.extend(f"memberID:{member} {DISK_FULL}" for member in sorted(status.full_disks))
        if not status.leader:
            response.errors.append("etcdserver: no leader")
        return self._headers.answer(response, state_machine.keyspace.revision)

    def _alarms(self) -> list[tuple[int, AlarmType]]:
        """Return member and type of the alarms in the log, and of full disks."""
        full_disks = {(member, NOSPACE) for member in self._proposer.status().full_disks}
        return sorted(self._replica.state_machine.alarms | full_disks)

    async def alarm(self, raw: bytes) -> bytes:
        """List, raise or clear alarms. Listing writes nothing, so that it works on a full disk."""
        request = AlarmRequest.FromString(raw)
        if request.action != AlarmRequest.GET:
            return self._headers.answer_result(await self._proposer.propose(kinds.ALARM, raw))
        await self._proposer.barrier()
        alarms = [
            AlarmMember(memberID=member, alarm=alarm)
            for member, alarm in self._alarms()
            if request.alarm in (NONE, alarm)
        ]
        return self._headers.answer(AlarmResponse(alarms=alarms), self._replica.state_machine.keyspace.revision)

    async def defragment(self, raw: bytes) -> bytes:
        """Free compacted data. The store does so by itself; this waits until it is done."""
        DefragmentRequest.FromString(raw)
        await self._ops.defragment()
        return self._headers.answer(DefragmentResponse(), self._replica.state_machine.keyspace.revision)

    async def hash(self, raw: bytes) -> bytes:
        """Return a checksum of the data of this member."""
        HashRequest.FromString(raw)
        async with self._history:
            keyspace = self._replica.state_machine.keyspace
            revision = keyspace.revision
            return self._headers.answer(HashResponse(hash=await hash_kv(keyspace, revision)), revision)

    async def hash_kv(self, raw: bytes) -> bytes:
        """Return a checksum of all versions up to a revision."""
        request = HashKVRequest.FromString(raw)
        await self._proposer.barrier()
        async with self._history:
            keyspace = self._replica.state_machine.keyspace
            keyspace.check_revision(request.revision, keyspace.revision)
            revision = request.revision or keyspace.revision
            response = HashKVResponse(
                compact_revision=keyspace.compact_revision or -1,
                hash_revision=revision,
                hash=await hash_kv(keyspace, revision),
            )
            return self._headers.answer(response, keyspace.revision)

    async def snapshot(self, requests: AsyncIterator[bytes], context: ServerCall) -> None:
        """Stream a backup, followed by its SHA-256."""
        async for raw in requests:
            SnapshotRequest.FromString(raw)
        try:
            path = await self._ops.export()
        except OSError as error:
            raise NoSpace from error
        header = self._headers.message(self._replica.state_machine.keyspace.revision)
        checksum = hashlib.sha256()
        try:
            remaining = path.stat().st_size + checksum.digest_size
            with path.open("rb") as file:
                while data := await asyncio.to_thread(file.read, CHUNK_BYTES):
                    checksum.update(data)
                    remaining -= len(data)
                    response = SnapshotResponse(
                        header=header, remaining_bytes=remaining, blob=data, version=STORAGE_VERSION
                    )
                    await context.write(response.SerializeToString())
            response = SnapshotResponse(header=header, blob=checksum.digest(), version=STORAGE_VERSION)
            await context.write(response.SerializeToString())
        finally:
            path.unlink(missing_ok=True)

    async def move_leader(self, raw: bytes) -> bytes:
        """Transfer leadership to another member."""
        await self._proposer.transfer_leadership(MoveLeaderRequest.FromString(raw).targetID)
        return self._headers.answer(MoveLeaderResponse(), self._replica.state_machine.keyspace.revision)
