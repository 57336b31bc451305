"""Connections to other members: one gRPC stream to each, over mutual TLS."""

from __future__ import annotations

import asyncio
import ssl
from collections.abc import AsyncIterator, Callable
from typing import Any

import grpc
import structlog
from etcd.peer_pb2 import (
    Answer,
    Envelope,
    Envelopes,
    Hello,
    IdentifyReply,
    IdentifyRequest,
    Question,
    SnapshotChunk,
    SnapshotReply,
)
from google.protobuf.message import Message
from steersman._base import transport
from steersman._base.transport import Channel, ChannelOptions
from typing_extensions import override

from store.config import MemberURL
from store.errors import RequestTimeout
from store.membership import Members
from store.raft.transport import EnvelopeSender

log = structlog.get_logger(__name__)

SERVICE = "steersman.store.Peer"
REMOVED = "the member has been removed from the cluster"
RETRY_S = 0.05
RETRY_MAX_S = 1.0
CONNECT_TIMEOUT_S = 2.0
REQUEST_TIMEOUT_S = 5.0
# Reopen the stream to a member that has not responded for this many seconds. After a network partition, TCP would
# deliver the data that it has buffered only at its next retransmission, which can take minutes.
SILENCE_S = 2.0
# Size limit of the queue to one member. Beyond it the stream is closed; Raft sends what was lost again.
QUEUE_BYTES = 64 * 1024 * 1024


def _serialize(message: Message) -> bytes:
    return message.SerializeToString()


def open_channel(url: str, tls: ssl.SSLContext | None) -> Channel:
    """Open a channel to a peer URL."""
    endpoint = MemberURL.parse(url)
    options = ChannelOptions(tls=tls if endpoint.secure else None, backoff_max_s=RETRY_S * 10)
    return transport.open_channel(endpoint.address, options)


async def identify(url: str, tls: ssl.SSLContext | None) -> IdentifyReply:
    """Ask the member at `url` for the identity of its cluster. Raises grpc.aio.AioRpcError."""
    async with open_channel(url, tls) as channel:
        call = channel.unary_unary(
            f"/{SERVICE}/Identify",
            request_serializer=_serialize,
            response_deserializer=IdentifyReply.FromString,
        )
        reply: IdentifyReply = await call(IdentifyRequest(), timeout=REQUEST_TIMEOUT_S)
        return reply


def _cannot_write(_request: bytes) -> bool:
    return False


class PeerEvents:
    """Callbacks for changes of connectivity."""

    def __init__(
        self, connected: Callable[[int], None], disconnected: Callable[[int], None], removed: Callable[[], None]
    ) -> None:
        """Store the callbacks. The first two get a member ID; `removed` is called when this member has been removed."""
        self.connected = connected
        self.disconnected = disconnected
        self.removed = removed


class _PeerConnection:
    """The stream to one member, reopened whenever it breaks."""

    def __init__(self, network: PeerNetwork, member: int, urls: tuple[str, ...]) -> None:
        self.urls = urls
        self._network = network
        self._member = member
        self._queue: list[Envelope] = []
        self._queued_bytes = 0
        self._ready = asyncio.Event()
        self._open = False
        self._overflown = False
        self._unanswered_since: float | None = None
        self._channel: Channel | None = None
        self._attempt = 0
        self._call: Any = None
        # Writes a serialized request without waiting; False if it cannot. Only calls of grpcwire have it.
        self._write_now: Callable[[bytes], bool] = _cannot_write
        self._task = asyncio.create_task(self._run())

    @property
    def is_open(self) -> bool:
        """True if the member has accepted the stream."""
        return self._open

    def send(self, envelopes: list[Envelope]) -> None:
        if not self._open:
            return
        if not self._queue and self._call is not None:
            # Usually the flow-control window has space and the message can be written here, without the sending task.
            if self._unanswered_since is None:
                self._unanswered_since = self._network.now()
            if self._write_now(Envelopes(envelopes=envelopes).SerializeToString()):
                return
        self._queue += envelopes
        self._queued_bytes += sum(envelope.ByteSize() for envelope in envelopes)
        if self._queued_bytes > QUEUE_BYTES:
            self._overflown = True
        if self._unanswered_since is None:
            self._unanswered_since = self._network.now()
        self._ready.set()

    def mark_alive(self) -> None:
        self._unanswered_since = None

    @property
    def is_silent(self) -> bool:
        since = self._unanswered_since
        return since is not None and self._network.now() - since > SILENCE_S

    def channel(self) -> Channel:
        if self._channel is None:
            self._channel = open_channel(self.urls[self._attempt % len(self.urls)], self._network.tls)
        return self._channel

    async def close(self) -> None:
        self._task.cancel()
        await asyncio.gather(self._task, return_exceptions=True)
        await self._close_channel()

    async def _close_channel(self) -> None:
        channel, self._channel = self._channel, None
        if channel is not None:
            await channel.close()

    async def _run(self) -> None:
        pause = RETRY_S
        while True:
            try:
                await self._stream()
            except (grpc.aio.AioRpcError, asyncio.InvalidStateError, TimeoutError, asyncio.CancelledError) as error:
                if isinstance(error, asyncio.CancelledError) and not _call_was_cut():
                    raise
                details = error.details() if isinstance(error, grpc.aio.AioRpcError) else type(error).__name__
                if details == REMOVED:
                    self._network.events.removed()
            if self._open:
                self._open = False
                pause = RETRY_S
                log.info("lost connection to peer", member=f"{self._member:x}", url=self.urls[0])
                self._network.events.disconnected(self._member)
            await self._close_channel()
            self._attempt += 1
            await asyncio.sleep(pause)
            pause = min(RETRY_MAX_S, pause * 2)

    async def _stream(self) -> None:
        call = self.channel().stream_stream(
            f"/{SERVICE}/Messages", request_serializer=_serialize, response_deserializer=bytes
        )()
        try:
            # Not asyncio.wait_for: before Python 3.12 it ignores a cancellation that arrives together with the result,
            # and then this task never ends.
            async with asyncio.timeout(CONNECT_TIMEOUT_S):
                await call.write(Envelopes(hello=self._network.hello(self._member)))
                answer = await call.read()
            if answer is grpc.aio.EOF:
                raise await _ended(call)
            self._queue, self._queued_bytes, self._overflown = [], 0, False
            self._unanswered_since = None
            self._open = True
            self._network.events.connected(self._member)
            self._call = call
            self._write_now = getattr(call, "write_now", _cannot_write)
            ended = asyncio.ensure_future(call.read())
            ended.add_done_callback(lambda _done: self._ready.set())
            try:
                while not ended.done() and not self._overflown:
                    await self._ready.wait()
                    self._ready.clear()
                    if self._queue:
                        envelopes, self._queue, self._queued_bytes = self._queue, [], 0
                        await call.write(Envelopes(envelopes=envelopes))
                if ended.done():
                    raise await _ended(call)
            finally:
                ended.cancel()
                await asyncio.gather(ended, return_exceptions=True)
        finally:
            self._call = None
            call.cancel()

    def close_if_silent(self) -> None:
        """Cancel the stream if the member has not responded for too long."""
        if self._call is not None and self.is_silent:
            self._call.cancel()


class PeerNetwork(EnvelopeSender):
    """Connections to all other members."""

    def __init__(
        self,
        *,
        cluster: int,
        member: int,
        peer_urls: tuple[str, ...],
        tls: ssl.SSLContext | None,
        now: Callable[[], float],
        events: PeerEvents,
    ) -> None:
        """Create a network without members.

        Args:
            cluster: cluster ID.
            member: ID of this member.
            peer_urls: URLs at which others can reach this member.
            tls: certificate of this member and trusted CA; None for plain text.
            now: monotonic seconds.
            events: callbacks.
        """
        self.tls = tls
        self.now = now
        self.events = events
        self._cluster = cluster
        self._member = member
        self._peer_urls = peer_urls
        self._connections: dict[int, _PeerConnection] = {}
        self._configured: dict[int, tuple[str, ...]] = {}
        self._closing: set[asyncio.Task[None]] = set()

    def hello(self, member: int) -> Hello:
        """Return the first message of a stream to `member`."""
        return Hello(cluster_id=self._cluster, sender=self._member, destination=member, peer_urls=self._peer_urls)

    @override
    def transmit(self, member: int, envelopes: list[Envelope]) -> None:
        connection = self._connections.get(member)
        if connection is not None:
            connection.send(envelopes)

    def mark_alive(self, member: int) -> None:
        """Record that something arrived from `member`."""
        connection = self._connections.get(member)
        if connection is not None:
            connection.mark_alive()

    async def monitor(self) -> None:
        """Close silent streams until cancelled."""
        while True:
            await asyncio.sleep(SILENCE_S / 4)
            for connection in self._connections.values():
                connection.close_if_silent()

    def urls(self) -> dict[int, tuple[str, ...]]:
        """Return the URLs at which the other members are called."""
        return {member: connection.urls for member, connection in self._connections.items()}

    def unconnected(self) -> set[int]:
        """Return the members without an open stream."""
        return {member for member, connection in self._connections.items() if not connection.is_open}

    def set_urls(self, member: int, urls: tuple[str, ...]) -> None:
        """Set the URLs of `member`. It may have been added by a log entry that has not arrived here yet."""
        connection = self._connections.get(member)
        if member == self._member or not urls or (connection is not None and connection.urls == urls):
            return
        if connection is not None:
            self._drop(member)
        self._connections[member] = _PeerConnection(self, member, urls)

    def configure(self, members: Members) -> None:
        """Connect to new members, and disconnect from removed ones."""
        configured = {member.ID: tuple(member.peerURLs) for member in members.all()}
        for member, urls in configured.items():
            # A member that has moved stays connected at its new URLs until the log has them.
            if urls != self._configured.get(member):
                self.set_urls(member, urls)
        self._configured = configured
        for removed_member in set(self._connections) & members.removed:
            self._drop(removed_member)

    def _drop(self, member: int) -> None:
        task = asyncio.create_task(self._connections.pop(member).close())
        self._closing.add(task)
        task.add_done_callback(self._closing.discard)
        self.events.disconnected(member)

    def channel(self, member: int) -> Channel:
        """Return the channel to `member`. Raises RequestTimeout if its URLs are unknown."""
        connection = self._connections.get(member)
        if connection is None:
            raise RequestTimeout
        return connection.channel()

    async def ask(self, member: int, question: Question) -> Answer:
        """Send a question to `member`. Raises RequestTimeout if it does not answer."""
        question.cluster_id = self._cluster
        call = self.channel(member).unary_unary(
            f"/{SERVICE}/Ask", request_serializer=_serialize, response_deserializer=Answer.FromString
        )
        try:
            answer: Answer = await call(question, timeout=REQUEST_TIMEOUT_S)
            return answer
        except (grpc.aio.AioRpcError, asyncio.CancelledError) as error:
            if isinstance(error, asyncio.CancelledError) and not _call_was_cut():
                raise
            raise RequestTimeout from error

    async def install_snapshot(self, member: int, chunks: AsyncIterator[SnapshotChunk]) -> int:
        """Stream a snapshot to `member` and return the index that it then has. Raises grpc.aio.AioRpcError."""
        call = self.channel(member).stream_unary(
            f"/{SERVICE}/InstallSnapshot",
            request_serializer=_serialize,
            response_deserializer=SnapshotReply.FromString,
        )
        reply: SnapshotReply = await call(chunks)
        return reply.index

    async def close(self) -> None:
        """Close all connections."""
        connections, self._connections = list(self._connections.values()), {}
        await asyncio.gather(
            *(connection.close() for connection in connections), *self._closing, return_exceptions=True
        )


async def _ended(call: Any) -> grpc.aio.AioRpcError:
    """Return the status with which the server ended the call, as an exception."""
    return grpc.aio.AioRpcError(await call.code(), grpc.aio.Metadata(), grpc.aio.Metadata(), await call.details())


def _call_was_cut() -> bool:
    """Return whether the call was cancelled because its channel was closed, not because the task was cancelled."""
    task = asyncio.current_task()
    return task is not None and task.cancelling() == 0
