"""etcdserverpb.Watch: streams of events."""

from __future__ import annotations

import asyncio
import contextlib
from collections.abc import AsyncIterator
from typing import TYPE_CHECKING

from etcd.rpc_pb2 import WatchRequest

from store.errors import NoLeader
from store.replica import Replica
from store.rpc.calls import Headers, StreamMethod
from store.rpc.leader_monitor import LeaderMonitor
from store.watch.hub import WatchHub
from store.watch.stream import WatchStream

if TYPE_CHECKING:
    from grpcwire.server.server_call import ServerCall

SERVICE = "etcdserverpb.Watch"


class WatchServicer:
    """Serves watch streams."""

    def __init__(
        self, replica: Replica, hub: WatchHub, headers: Headers, leader: LeaderMonitor, *, progress_interval_s: float
    ) -> None:
        """Create the servicer. Watches with `progress_notify` get a response at least every `progress_interval_s`."""
        self._replica = replica
        self._hub = hub
        self._headers = headers
        self._leader = leader
        self._progress_interval_s = progress_interval_s
        self._streams: set[WatchStream] = set()
        self._closing = asyncio.Event()

    def streams(self) -> dict[str, StreamMethod]:
        """Return the streaming methods by name."""
        return {"Watch": self.watch}

    @property
    def stream_count(self) -> int:
        """Number of open streams."""
        return len(self._streams)

    def close(self) -> None:
        """End all streams, so that clients reconnect to another member."""
        self._closing.set()
        for stream in self._streams:
            stream.ready.set()

    async def watch(self, requests: AsyncIterator[bytes], context: ServerCall) -> None:
        """Serve a stream until the client cancels it or the store stops.

        Raises:
            NoLeader: the client requires a leader, and this member has lost it.
        """
        stream = WatchStream(
            self._hub, lambda: self._replica.state_machine.keyspace, self._headers.message, self._headers.as_field
        )
        leaderless = asyncio.Event()

        def lose_leader() -> None:
            leaderless.set()
            stream.ready.set()

        with self._leader.guard(context, lose_leader):
            await self._serve(stream, requests, context, leaderless)

    async def _serve(
        self, stream: WatchStream, requests: AsyncIterator[bytes], context: ServerCall, leaderless: asyncio.Event
    ) -> None:
        self._streams.add(stream)
        taken = asyncio.Event()
        reading = asyncio.create_task(self._read(requests, stream, taken))
        notifying = asyncio.create_task(self._notify(stream))
        try:
            while not self._closing.is_set():
                if leaderless.is_set():
                    raise NoLeader
                if answers := stream.take():
                    taken.set()
                    await context.write_all(answers)
                    continue
                if reading.done() and not stream.ready.is_set():
                    reading.result()
                    # The watches of a client that has closed its side go on.
                    if not stream:
                        return
                await stream.ready.wait()
        finally:
            self._streams.discard(stream)
            stream.close()
            for task in (reading, notifying):
                task.cancel()
                with contextlib.suppress(asyncio.CancelledError, Exception):
                    await task

    async def _read(self, requests: AsyncIterator[bytes], stream: WatchStream, taken: asyncio.Event) -> None:
        try:
            async for request in requests:
                stream.handle(WatchRequest.FromString(request))
                # Flow control holds back a client that does not read its responses.
                while stream.is_backlogged:
                    taken.clear()
                    await taken.wait()
        finally:
            stream.ready.set()

    async def _notify(self, stream: WatchStream) -> None:
        while True:
            await asyncio.sleep(self._progress_interval_s)
            stream.notify_progress()
