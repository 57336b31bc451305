"""The heartbeat stream of a node, by which the control plane notices its failure within seconds."""

from __future__ import annotations

import time
from typing import Any

from steersman import errors
from steersman._base import transport
from steersman._base.log import get_logger
from steersman._base.retry import Backoff
from steersman._base.running_time import RunningTimeout
from steersman.client import Api
from steersman.clock import Clock
from steersman.core.v1.node_pb2 import NodeHeartbeatRequest, NodeHeartbeatResponse, NodeHeartbeatStart
from steersman.rules.nodes.heartbeats import INTERVAL_S, scaled
from steersman.streams.duplex import Duplex

log = get_logger(__name__)

# An apiserver that confirms no heartbeat for this long is given up. The node then has time to connect to another one
# before its fenced pods stop, and before the control plane takes it for lost.
CONFIRM_S = 4.0
METHOD = "/steersman.core.v1.Nodes/Heartbeat"


class HeartbeatStream:
    """Sends heartbeats to an apiserver, and to another one when that fails."""

    def __init__(self, api: Api, node: str, clock: Clock, *, interval_s: int = INTERVAL_S) -> None:
        """Prepare the stream of a node; `run` opens it."""
        self._interval_s = interval_s
        self._api = api
        self._node = node
        self._clock = clock
        self._method: Any = api.channel.stream_stream(
            METHOD,
            request_serializer=NodeHeartbeatRequest.SerializeToString,
            response_deserializer=NodeHeartbeatResponse.FromString,
        )
        self._confirmed_at_s = float("-inf")

    def silent_s(self) -> float:
        """Return the seconds since the last confirmed heartbeat was sent, including those of a suspended machine."""
        return _uptime_s() - self._confirmed_at_s

    async def run(self) -> None:
        """Send heartbeats until cancelled."""
        backoff = Backoff(base_s=0.1, limit_s=1.0)
        while True:
            stream = self.open()
            try:
                await self._send(stream, backoff)
            except (errors.ApiError, BrokenPipeError) as error:
                log.info("heartbeat stream broken, opening another", node=self._node, error=str(error))
            except TimeoutError:
                log.warning("apiserver does not confirm heartbeats, trying another one", node=self._node)
                transport.leave_server(self._api.channel)
            finally:
                stream.close()
            await self._clock.sleep(backoff.next_s())

    def open(self) -> Duplex:
        """Return a new stream whose first request is a heartbeat."""
        start = NodeHeartbeatRequest(start=NodeHeartbeatStart(name=self._node, interval_seconds=self._interval_s))
        return Duplex(lambda: self._method(metadata=self._api.metadata), start)

    async def _send(self, stream: Duplex, backoff: Backoff) -> None:
        sent_at_s = _uptime_s()
        await stream.open()
        while True:
            async with RunningTimeout(scaled(CONFIRM_S, self._interval_s)):
                if await stream.read() is None:
                    return
            backoff.reset()
            self._confirmed_at_s = sent_at_s
            await self._clock.sleep(self._interval_s)
            sent_at_s = _uptime_s()
            await stream.send(NodeHeartbeatRequest())


def _uptime_s() -> float:
    # Only the fake nodes of tests run on systems without this clock.
    return time.clock_gettime(time.CLOCK_BOOTTIME) if hasattr(time, "CLOCK_BOOTTIME") else time.monotonic()
