"""steersman.store.Peer: messages, snapshots and questions from other members."""

from __future__ import annotations

import asyncio
import os
from collections.abc import AsyncIterator, Callable
from pathlib import Path
from typing import TYPE_CHECKING

import grpc
import structlog
from etcd.log_pb2 import Identity
from etcd.peer_pb2 import (
    Answer,
    Envelopes,
    Hello,
    IdentifyReply,
    IdentifyRequest,
    Question,
    SnapshotChunk,
    SnapshotReply,
    Welcome,
)
from steersman._base import atomic_file
from steersman._base.formats import UnsupportedFormat

from store.errors import OtherCluster, StoreError
from store.lease.lessor import Lessor
from store.raft.log import snapshot
from store.raft.log.fsync import DataCorrupt, write_all
from store.raft.log.snapshot import SnapshotFile
from store.raft.peers import REMOVED, SERVICE, PeerNetwork
from store.raft.raft_proposer import RaftProposer
from store.raft.transport import RaftTransport
from store.rpc.calls import StreamMethod, UnaryMethod

if TYPE_CHECKING:
    from grpcwire.server.server_call import ServerCall

log = structlog.get_logger(__name__)

__all__ = ["SERVICE", "PeerServicer"]


class PeerServicer:
    """Serves other members of the cluster."""

    def __init__(
        self,
        *,
        identity: Identity,
        member: RaftProposer,
        transport: RaftTransport,
        network: PeerNetwork,
        lessor: Lessor,
        file: SnapshotFile,
        history: asyncio.Lock,
        on_snapshot_installed: Callable[[int], None],
    ) -> None:
        """Create the servicer.

        Args:
            identity: IDs of cluster and member.
            member: proposer of this member.
            transport: receives Raft messages.
            network: learns the peer URLs of callers, and that they are alive.
            lessor: renews leases while this member leads.
            file: snapshot of this member.
            history: lock that is held while `file` is replaced.
            on_snapshot_installed: called with the index of a snapshot that was installed.
        """
        self._history = history
        self._identity = identity
        self._proposer = member
        self._transport = transport
        self._network = network
        self._lessor = lessor
        self._file = file
        self._on_snapshot_installed = on_snapshot_installed
        self._streams: dict[int, object] = {}
        self._installing = asyncio.Lock()

    def methods(self) -> dict[str, UnaryMethod]:
        """Return the unary methods by name."""
        return {"Ask": self.ask, "Identify": self.identify}

    def streams(self) -> dict[str, StreamMethod]:
        """Return the streaming methods by name."""
        return {"Messages": self.messages, "InstallSnapshot": self.install_snapshot}

    async def _check_hello(self, hello: Hello, context: ServerCall) -> None:
        """Abort the call unless it comes from a current member of this cluster and is addressed to this member."""
        identity = self._identity
        if hello.cluster_id != identity.cluster_id or hello.destination != identity.member_id:
            self._transport.dropped["wrong cluster"] += 1
            log.warning(
                "rejected peer: not a member of this cluster",
                sender=f"{hello.sender:x}",
                cluster=f"{hello.cluster_id:x}",
            )
            await context.abort(grpc.StatusCode.FAILED_PRECONDITION, "etcdserver: cluster ID mismatch")
        if hello.sender in self._proposer.node.configuration.removed:
            await context.abort(grpc.StatusCode.FAILED_PRECONDITION, REMOVED)

    async def messages(self, requests: AsyncIterator[bytes], context: ServerCall) -> None:
        """Receive the messages of a member.

        A newer stream of the same member ends this one, so that no message arrives late or twice.
        """
        token = object()
        sender = 0
        try:
            async for raw in requests:
                batch = Envelopes.FromString(raw)
                if batch.HasField("hello"):
                    await self._check_hello(batch.hello, context)
                    sender = batch.hello.sender
                    self._streams[sender] = token
                    self._network.set_urls(sender, tuple(batch.hello.peer_urls))
                    await context.write(Welcome().SerializeToString())
                if not sender or self._streams.get(sender) is not token:
                    return
                if sender in self._proposer.node.configuration.removed:
                    await context.abort(grpc.StatusCode.FAILED_PRECONDITION, REMOVED)
                self._network.mark_alive(sender)
                for envelope in batch.envelopes:
                    if envelope.sender == sender:
                        self._transport.deliver(envelope)
        finally:
            if self._streams.get(sender) is token:
                del self._streams[sender]

    async def install_snapshot(self, requests: AsyncIterator[bytes], context: ServerCall) -> bytes:
        """Replace the state of this member by the leader's snapshot, if that is newer."""
        async with self._installing:
            incoming = self._file.path.with_name("snapshot.incoming")
            descriptor = os.open(incoming, os.O_WRONLY | os.O_CREAT | os.O_TRUNC | os.O_CLOEXEC, 0o600)
            term = 0
            try:
                async for raw in requests:
                    chunk = SnapshotChunk.FromString(raw)
                    if not term:
                        await self._check_hello(chunk.hello, context)
                        term = chunk.term
                    await asyncio.to_thread(write_all, descriptor, chunk.data)
                await asyncio.to_thread(os.fsync, descriptor)
            except OSError as error:
                # The part that has arrived may be what fills the disk.
                incoming.unlink(missing_ok=True)
                await context.abort(grpc.StatusCode.RESOURCE_EXHAUSTED, f"cannot write {incoming}: {error.strerror}")
            finally:
                os.close(descriptor)
            try:
                index = await self._install(incoming, term)
            except DataCorrupt as error:
                await context.abort(grpc.StatusCode.DATA_LOSS, str(error))
            except UnsupportedFormat as error:
                await context.abort(grpc.StatusCode.UNIMPLEMENTED, str(error))
            finally:
                incoming.unlink(missing_ok=True)
            return SnapshotReply(index=index).SerializeToString()

    async def _install(self, incoming: Path, term: int) -> int:
        head, state_machine = await asyncio.to_thread(snapshot.load, incoming)
        if head.cluster_id != self._identity.cluster_id:
            raise DataCorrupt(incoming, 0, "the snapshot has another cluster ID")
        done: asyncio.Future[int] = asyncio.get_running_loop().create_future()

        def install() -> None:
            node = self._proposer.node
            if term < node.raftCurrentTerm or head.index <= node.raftCommitIndex:
                # The leader was deposed, or the snapshot is older than the local state. Keep the local state.
                done.set_result(node.raftCommitIndex if term == node.raftCurrentTerm else 0)
                return
            # Rename the snapshot before the log is truncated to begin behind it.
            atomic_file.rename(incoming, self._file.path)
            self._proposer.install_snapshot(head, state_machine)
            self._on_snapshot_installed(head.index)
            log.info("installed snapshot from leader", index=head.index, revision=head.revision)
            done.set_result(head.index)

        # A local snapshot that is being written must not replace this one afterwards.
        async with self._history:
            self._proposer.call_when_durable(install)
            return await done

    async def identify(self, raw: bytes) -> bytes:
        """Return identity and members of the cluster to a member that is joining, or looks for the others."""
        IdentifyRequest.FromString(raw)
        members = self._proposer.node.configuration.all()
        urls = [url for each in self._network.urls().values() for url in each]
        return IdentifyReply(genesis=self._identity, members=members, peer_urls=urls).SerializeToString()

    async def ask(self, raw: bytes) -> bytes:
        """Answer a question that only the leader can answer. Raises OtherCluster."""
        question = Question.FromString(raw)
        if question.cluster_id != self._identity.cluster_id:
            raise OtherCluster
        answer = Answer()
        try:
            await self._answer(question, answer)
        except StoreError as error:
            answer.refusal = type(error).__name__
        return answer.SerializeToString()

    async def _answer(self, question: Question, answer: Answer) -> None:
        kind = question.WhichOneof("question")
        if kind == "read_index":
            answer.index = await self._proposer.read_index()
        elif kind == "keep_alive":
            answer.ttl = await self._lessor.keep_alive(question.keep_alive)
        elif kind == "time_to_live":
            answer.ttl = self._lessor.remaining(question.time_to_live)
        elif kind == "membership":
            result = await self._proposer.change_members_as_leader(question.membership)
            if result.error is not None:
                raise result.error
            answer.members.extend(result.response.members)
            answer.revision = result.revision
