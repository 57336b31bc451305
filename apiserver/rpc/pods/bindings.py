"""Pods/Bind and Pods/BindMany: bind pods to nodes."""

from __future__ import annotations

import asyncio
from collections.abc import AsyncIterator
from functools import lru_cache
from typing import Any

import grpc
import structlog
from google.protobuf.any_pb2 import Any as AnyMessage
from google.protobuf.timestamp_pb2 import Timestamp
from google.rpc import error_details_pb2, status_pb2
from steersman.clock import Clock
from steersman.core.v1 import PodCondition
from steersman.core.v1.pod_pb2 import Pod, PodBindManyRequest, PodBindManyResponse, PodBindRequest
from steersman.meta.v1.requests_pb2 import WriteOptions

from apiserver import errors
from apiserver.authn.user import User
from apiserver.registry.registry import Registry
from apiserver.registry.updater import BINDING
from apiserver.registry.write_steps import WriteResult
from apiserver.rpc.context import HandlerContext
from apiserver.rpc.errors import status_of
from apiserver.rpc.pipeline import RequestPipeline

log = structlog.get_logger(__name__)

# Maximum concurrent bindings per stream. Flow control holds back the rest.
CONCURRENT_MAX = 256


class BindingHandlers:
    """Handlers of both rpcs."""

    def __init__(self, pods: Registry, pipeline: RequestPipeline, clock: Clock) -> None:
        self._pods = pods
        self._pipeline = pipeline
        self._clock = clock

    def methods(self) -> dict[str, grpc.RpcMethodHandler[Any, Any]]:
        """Return the handlers by rpc name."""
        return {
            "Bind": grpc.unary_unary_rpc_method_handler(
                self._pipeline.unary("pods", "bind", self.bind), request_deserializer=PodBindRequest.FromString
            ),
            "BindMany": grpc.stream_stream_rpc_method_handler(
                self._pipeline.stream("pods", "bindmany", self.bind_many),
                request_deserializer=PodBindManyRequest.FromString,
            ),
        }

    async def bind(self, user: User, request: PodBindRequest, context: HandlerContext) -> bytes:
        """Pods/Bind."""
        written = await self._bind(user, request)
        return written.response()

    async def bind_many(
        self, user: User, requests: AsyncIterator[PodBindManyRequest], context: HandlerContext
    ) -> AsyncIterator[bytes]:
        """Pods/BindMany."""
        running: asyncio.Queue[asyncio.Task[PodBindManyResponse] | None] = asyncio.Queue(CONCURRENT_MAX)
        started: set[asyncio.Task[PodBindManyResponse]] = set()

        async def start() -> None:
            async for request in requests:
                task = asyncio.create_task(self._result(user, request))
                started.add(task)
                task.add_done_callback(started.discard)
                await running.put(task)
            await running.put(None)

        starter = asyncio.create_task(start())
        # When the request stream fails, the loop below must not wait for further results.
        starter.add_done_callback(lambda done: _put_end(running) if not done.cancelled() and done.exception() else None)
        try:
            while (task := await running.get()) is not None:
                yield (await task).SerializeToString()
            await starter
        finally:
            starter.cancel()
            for task in [*started]:
                task.cancel()
            await asyncio.gather(starter, *started, return_exceptions=True)

    async def _result(self, user: User, request: PodBindManyRequest) -> PodBindManyResponse:
        try:
            written = await self._bind(user, request.bind)
        except Exception as error:
            status = status_of(error)
            if status is None:
                # Fail this binding only, not the stream.
                log.exception("binding failed", pod=f"{request.bind.namespace}/{request.bind.name}")
                response = PodBindManyResponse(id=request.id)
                response.failure.code = grpc.StatusCode.INTERNAL.value[0]
                response.failure.message = "internal error; the apiserver's log says more"
                return response
            return _failed(request.id, status)
        return PodBindManyResponse(id=request.id, resource_version=str(written.revision))

    async def _bind(self, user: User, request: PodBindRequest) -> WriteResult:
        if not request.node_name:
            raise errors.BadRequest("node_name", "required")
        now_s = int(self._clock.now().timestamp())

        async def bind(pod: Pod) -> Pod:
            spec, status = pod.spec, pod.status
            if pod.metadata.HasField("deletion_timestamp"):
                raise errors.FailedPrecondition(f"pod {request.name!r} is being deleted")
            if spec.node_name:
                raise errors.Conflict("pods", request.name, f"it is already bound to node {spec.node_name!r}")
            if spec.scheduling_gates:
                gates = ", ".join(gate.name for gate in spec.scheduling_gates)
                raise errors.FailedPrecondition(f"pod {request.name!r} has scheduling gates: {gates}")
            spec.node_name = request.node_name
            conditions = status.conditions
            for index in reversed(range(len(conditions))):
                if conditions[index].type == "PodScheduled":
                    del conditions[index]
            conditions.append(_scheduled_condition(now_s))
            status.ClearField("nominated_node_name")
            return pod

        return await self._pods.modify(
            user, request.namespace, request.name, bind, WriteOptions(), uid=request.uid, update_kind=BINDING
        )


@lru_cache(maxsize=1)
def _scheduled_condition(now_s: int) -> PodCondition:
    return PodCondition(type="PodScheduled", status="True", last_transition_time=Timestamp(seconds=now_s))


def _put_end(queue: asyncio.Queue[asyncio.Task[PodBindManyResponse] | None]) -> None:
    """Put the end marker into a queue, in place of a result if it is full: the client of a failed stream gets none."""
    if queue.full():
        queue.get_nowait()
    queue.put_nowait(None)


def _failed(request_id: int, status: Any) -> PodBindManyResponse:
    """Return the response for a failed binding, with the error that Pods/Bind returns."""
    response = PodBindManyResponse(id=request_id)
    response.failure.code, response.failure.message = status.code.value[0], status.details
    for _, packed in status.trailing_metadata:
        for detail in status_pb2.Status.FromString(packed).details:
            response.failure.reason = response.failure.reason or _reason(detail)
    return response


def _reason(detail: AnyMessage) -> str:
    info = error_details_pb2.ErrorInfo()
    return str(info.reason) if detail.Unpack(info) else ""
