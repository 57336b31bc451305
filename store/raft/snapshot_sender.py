"""Sends the leader's snapshot to members that need entries which are compacted."""

from __future__ import annotations

import asyncio
from collections.abc import AsyncIterator

import grpc
import structlog
from etcd.peer_pb2 import SnapshotChunk

from store.errors import StoreError
from store.raft.log.snapshot import SnapshotFile
from store.raft.log.snapshotter import Snapshotter
from store.raft.peers import PeerNetwork
from store.raft.raft_proposer import RaftProposer

log = structlog.get_logger(__name__)

CHUNK_BYTES = 512 * 1024
PAUSE_S = 0.5


class SnapshotSender:
    """Runs at most one transfer to each member."""

    def __init__(
        self, proposer: RaftProposer, network: PeerNetwork, file: SnapshotFile, snapshotter: Snapshotter
    ) -> None:
        self._proposer = proposer
        self._network = network
        self._file = file
        self._snapshotter = snapshotter
        self._sending: dict[int, asyncio.Task[None]] = {}
        proposer.node.needs_snapshot = self.send

    def send(self, target: int) -> None:
        """Start a transfer to `target`, unless one is under way or its disk is full."""
        if target not in self._sending and target not in self._proposer.status().full_disks:
            task = asyncio.create_task(self._send(target))
            self._sending[target] = task
            task.add_done_callback(lambda _done: self._sending.pop(target, None))

    async def _send(self, target: int) -> None:
        try:
            log.info("sending snapshot", to=f"{target:x}")
            await self._snapshotter.cover_log()
            index = await self._network.install_snapshot(target, self._chunks(target))
            self._proposer.node.on_snapshot_installed(target, index)
            self._proposer.wake()
            log.info("snapshot sent", to=f"{target:x}", index=index)
        except (grpc.aio.AioRpcError, StoreError, OSError) as error:
            reason = error.details() if isinstance(error, grpc.aio.AioRpcError) else str(error)
            log.warning("sending snapshot failed, will retry", to=f"{target:x}", reason=reason)
            await asyncio.sleep(PAUSE_S)

    async def _chunks(self, target: int) -> AsyncIterator[SnapshotChunk]:
        # The open descriptor keeps the file readable when a newer snapshot replaces it.
        with self._file.path.open("rb") as file:
            yield SnapshotChunk(hello=self._network.hello(target), term=self._proposer.term)
            while data := await asyncio.to_thread(file.read, CHUNK_BYTES):
                yield SnapshotChunk(data=data)

    async def stop(self) -> None:
        """Cancel all transfers."""
        tasks = list(self._sending.values())
        for task in tasks:
            task.cancel()
        await asyncio.gather(*tasks, return_exceptions=True)
