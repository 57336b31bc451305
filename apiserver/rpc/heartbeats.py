"""Nodes/Heartbeat: the streams on which node agents send heartbeats."""

from __future__ import annotations

from collections.abc import AsyncIterator
from typing import Any

import grpc
from steersman._base.running_time import RunningTimeout
from steersman.core.v1.node_pb2 import NodeHeartbeatRequest, NodeHeartbeatResponse
from steersman.rules.nodes.heartbeats import INTERVAL_MAX_S, INTERVAL_S, MISSING_MAX

from apiserver import errors
from apiserver.apiserver_lease import ApiserverLease
from apiserver.authn.user import User
from apiserver.registry.registry import Registry
from apiserver.rpc.context import HandlerContext
from apiserver.rpc.pipeline import RequestPipeline


class HeartbeatHandlers:
    """Handler of the rpc."""

    def __init__(self, nodes: Registry, pipeline: RequestPipeline, lease: ApiserverLease) -> None:
        self._nodes = nodes
        self._pipeline = pipeline
        self._lease = lease

    def methods(self) -> dict[str, grpc.RpcMethodHandler[Any, Any]]:
        """Return the handler by rpc name."""
        handler: grpc.RpcMethodHandler[Any, Any] = grpc.stream_stream_rpc_method_handler(
            self._pipeline.stream("nodes", "heartbeat", self.heartbeat),
            request_deserializer=NodeHeartbeatRequest.FromString,
        )
        return {"Heartbeat": handler}

    async def heartbeat(
        self, user: User, requests: AsyncIterator[NodeHeartbeatRequest], context: HandlerContext
    ) -> AsyncIterator[bytes]:
        """Confirm heartbeats; end the stream when one is missing."""
        first = await anext(requests, None)
        if first is None or not first.start.name:
            raise errors.BadRequest("start.name", "the first request names the node")
        node = first.start.name
        interval_s = first.start.interval_seconds or INTERVAL_S
        if not 1 <= interval_s <= INTERVAL_MAX_S:
            raise errors.BadRequest("start.interval_seconds", f"{interval_s} is not from 1 to {INTERVAL_MAX_S}")
        await self._nodes.get_object("", node)
        response = NodeHeartbeatResponse().SerializeToString()
        self._lease.connected(node)
        is_silent = False
        try:
            while await self._lease.may_confirm(node):
                yield response
                async with RunningTimeout(MISSING_MAX * interval_s):
                    if await anext(requests, None) is None:
                        return
            raise errors.StorageUnavailable("this apiserver cannot renew its lease")
        except TimeoutError:
            is_silent = True
            raise errors.FailedPrecondition(f"no heartbeat of node {node!r} for {MISSING_MAX * interval_s} s") from None
        finally:
            self._lease.disconnected(node, is_silent=is_silent)
