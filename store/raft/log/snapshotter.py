"""Takes snapshots when the log has grown, and compacts the log after them."""

from __future__ import annotations

import asyncio
import os
from collections.abc import Callable
from pathlib import Path

import structlog
from etcd.log_pb2 import SnapshotHead

from store.mvcc.keyspace import Keyspace
from store.raft.log import snapshot
from store.raft.log.fsync import write_all
from store.raft.log.journal import DurableJournal
from store.raft.log.snapshot import SnapshotFile
from store.raft.pysyncobj_node import PySyncObjNode
from store.replica import Replica

log = structlog.get_logger(__name__)

CHECK_INTERVAL_S = 1.0
# Pause after a failed snapshot. Each attempt on a disk with too little space fills it for a moment.
RETRY_S = 10.0
# A snapshot is due when the log has grown by this much or by a quarter of the last snapshot, whichever is more.
LOG_BYTES = 16 * 1024 * 1024
LOG_ENTRIES = 50_000
# Size limit of the entries that are kept before a snapshot for slow followers. Beyond it, sending the snapshot is
# faster.
CATCHUP_BYTES = 64 * 1024 * 1024
# Applied entries that the only member of a cluster keeps in memory.
SINGLE_MEMBER_BYTES = 256 * 1024
WRITE_BYTES = 512 * 1024


class Snapshotter:
    """Takes a snapshot when the log has grown enough, then drops the log before it."""

    def __init__(
        self,
        *,
        replica: Replica,
        node: PySyncObjNode,
        call_when_durable: Callable[[Callable[[], None]], None],
        journal: DurableJournal,
        file: SnapshotFile,
        cluster_id: int,
        history: asyncio.Lock,
        index: int,
        entries_kept: int,
    ) -> None:
        """Create the snapshotter.

        Args:
            replica: state to save.
            node: knows the terms of entries, and drops them from memory.
            call_when_durable: calls a function while the journal is not being written.
            journal: deletes log files.
            file: snapshot of the member.
            cluster_id: written into the snapshot.
            history: lock that is held while a snapshot is written, so that nothing is swept.
            index: log index of the existing snapshot; 0 for none.
            entries_kept: number of entries to keep before a snapshot, for followers that are slightly behind.
        """
        self._replica = replica
        self._node = node
        self._when_durable = call_when_durable
        self._journal = journal
        self._file = file
        self._cluster_id = cluster_id
        self._history = history
        self.index = index
        self._entries_kept = entries_kept
        self._size = file.path.stat().st_size if file.exists() else 0
        # Size of the entries after the snapshot that are on the disk only.
        self._released_bytes = 0
        self._task: asyncio.Task[None] | None = None

    @property
    def is_due(self) -> bool:
        """True if the log has grown enough since the last snapshot."""
        applied = self._replica.state_machine.applied
        grown = self._released_bytes + self._journal.bytes_since(self.index)
        return applied > self.index + 1 and (
            applied - self.index > LOG_ENTRIES or grown > max(LOG_BYTES, self._size // 4)
        )

    async def take(self) -> None:
        """Take a snapshot of the current state. Raises OSError; then the previous snapshot stays."""
        async with self._history:
            state_machine = self._replica.state_machine
            index = state_machine.applied
            if index <= max(self.index, 1):
                return
            head = snapshot.make_head(
                state_machine, self._cluster_id, self._node.term_at(index), self._node.term_at(index - 1)
            )
            descriptor = self._file.begin()
            try:
                await self._write(descriptor, state_machine.keyspace, head)
            except BaseException:
                self._file.abort_write(descriptor)
                raise
            if index <= self.index:
                # A newer snapshot of the leader has arrived meanwhile.
                self._file.abort_write(descriptor)
                return
            await asyncio.to_thread(self._file.commit, descriptor)
        self.installed(index)
        self._when_durable(self.compact_log)
        log.info("snapshot saved", index=index, bytes=self._size, revision=head.revision)

    async def cover_log(self) -> None:
        """Take a snapshot unless the log in memory continues the last one, as a follower needs it. Raises OSError."""
        if self.index < self._journal.entries[0][1]:
            await self.take()

    def release_applied(self) -> None:
        """Drop applied entries from memory if there is no member to send them to. They stay on the disk."""
        if len(self._node.configuration) == 1:
            # A snapshot needs the terms of the last two applied entries.
            needed = self._replica.state_machine.applied - 1
            keep_from = self._journal.first_index_within(needed, SINGLE_MEMBER_BYTES)
            entries = self._journal.entries
            self._released_bytes += sum(len(command) for command, index, _ in entries if self.index < index < keep_from)
            self._node.compact_log(keep_from)

    async def _write(self, descriptor: int, keyspace: Keyspace, head: SnapshotHead) -> None:
        chunks: list[bytes] = []
        size = 0
        for chunk in snapshot.encode_snapshot(keyspace, head):
            chunks.append(chunk)
            size += len(chunk)
            if size >= WRITE_BYTES:
                await asyncio.to_thread(write_all, descriptor, b"".join(chunks))
                chunks, size = [], 0
            else:
                await asyncio.sleep(0)
        await asyncio.to_thread(write_all, descriptor, b"".join(chunks))

    def installed(self, index: int) -> None:
        """Record that a snapshot, of this member or of the leader, has replaced the last one."""
        self._released_bytes = 0
        self.index = index
        self._size = self._file.path.stat().st_size

    async def export(self, path: Path) -> None:
        """Write a snapshot of the current state to a separate file, for a backup. Raises OSError."""
        async with self._history:
            state_machine = self._replica.state_machine
            index = state_machine.applied
            head = snapshot.make_head(
                state_machine, self._cluster_id, self._node.term_at(index), self._node.term_at(max(1, index - 1))
            )
            descriptor = os.open(path, os.O_WRONLY | os.O_CREAT | os.O_TRUNC | os.O_CLOEXEC, 0o600)
            try:
                await self._write(descriptor, state_machine.keyspace, head)
            finally:
                os.close(descriptor)

    def compact_log(self) -> None:
        """Drop entries and log files that the snapshot covers. Raises OSError."""
        keep_from = self.index - 1 if self._node.is_single_voter else max(1, self.index - 1 - self._entries_kept)
        keep_from = max(keep_from, self._journal.first_index_within(self.index - 1, CATCHUP_BYTES))
        self._node.compact_log(keep_from)
        # The log in memory may begin after the snapshot. The one on the disk must not.
        self._journal.remove_files_before(min(keep_from, self.index - 1))

    def start(self) -> None:
        """Start to take snapshots when they are due."""
        self._task = asyncio.create_task(self._run())

    async def stop(self) -> None:
        """Stop. Cancels a snapshot that is being written."""
        if self._task is not None:
            self._task.cancel()
            await asyncio.gather(self._task, return_exceptions=True)

    async def _run(self) -> None:
        while True:
            await asyncio.sleep(CHECK_INTERVAL_S)
            if self.is_due:
                try:
                    await self.take()
                except OSError as error:
                    log.error("snapshot failed, log keeps growing", error=str(error))
                    await asyncio.sleep(RETRY_S)
            self.release_applied()
