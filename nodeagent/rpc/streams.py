"""steersman.nodeagent.v1.Streams: logs, commands and connections of this node's pods, for the apiserver only."""

from __future__ import annotations

import asyncio
import contextlib
import errno
from collections.abc import AsyncIterator, Awaitable, Callable
from datetime import timedelta
from functools import partial
from typing import TYPE_CHECKING, Any

import grpc
import structlog
from steersman.clock import Clock, from_timestamp
from steersman.core.v1.container_pb2 import Container
from steersman.core.v1.pod_pb2 import (
    Pod,
    PodAttachRequest,
    PodAttachResponse,
    PodExecRequest,
    PodExecResponse,
    PodExecStart,
    PodLogsRequest,
    PodLogsResponse,
    PodPortForwardRequest,
    PodPortForwardResponse,
)
from steersman.nodeagent.v1 import streams_pb2

from component_base.node_channels import POD_UID_KEY
from nodeagent.container_files import ContainerFileThreads
from nodeagent.cri import logs
from nodeagent.cri.exec import ExecExit, ExecOutput, ExecSession
from nodeagent.cri.runtime import RuntimeService
from nodeagent.cri.task_exec import TaskCommand
from nodeagent.errors import RuntimeFailedError
from nodeagent.log_archive.log_files import LogFiles
from nodeagent.network import namespace
from nodeagent.paths import NodePaths
from nodeagent.pod import plan
from nodeagent.pod.state import ContainerPhase, ContainerRecord
from nodeagent.rpc.errors import BadRequestError, NotRunningError, PodNotFoundError, status_of
from nodeagent.rpc.port_forward import relay
from nodeagent.rpc.replay import replay_log
from nodeagent.workers.pod_manager import PodManager
from nodeagent.workers.pod_worker import PodWorker

if TYPE_CHECKING:
    from google.protobuf.message import Message

log = structlog.get_logger(__name__)

SERVICE: str = streams_pb2.DESCRIPTOR.services_by_name["Streams"].full_name
DEFAULT_CONTAINER = "kubectl.kubernetes.io/default-container"
CHUNK_BYTES = 64 * 1024
# Time until the agent sees the exit of a program.
END_S = 5.0

Context = grpc.aio.ServicerContext[Any, Any]


class Streams:
    """Logs, exec, attach and port-forward."""

    def __init__(
        self,
        pods: PodManager,
        runtime: RuntimeService,
        folders: NodePaths,
        files: ContainerFileThreads,
        clock: Clock,
    ) -> None:
        """Create the service.

        Args:
            pods: the workers.
            runtime: the container runtime.
            folders: paths of the logs.
            files: threads for reading them.
            clock: the clock, for relative times in log requests.
        """
        self._pods = pods
        self._runtime = runtime
        self._folders = folders
        self._files = files
        self._clock = clock

    def handler(self) -> grpc.GenericRpcHandler:
        """Return the handler for the gRPC server."""
        return grpc.method_handlers_generic_handler(
            SERVICE,
            {
                "Logs": grpc.unary_stream_rpc_method_handler(
                    self._guarded(self._logs),
                    request_deserializer=PodLogsRequest.FromString,
                    response_serializer=PodLogsResponse.SerializeToString,
                ),
                "Exec": grpc.stream_stream_rpc_method_handler(
                    self._guarded(self._exec),
                    request_deserializer=PodExecRequest.FromString,
                    response_serializer=PodExecResponse.SerializeToString,
                ),
                "Attach": grpc.stream_stream_rpc_method_handler(
                    self._guarded(self._attach),
                    request_deserializer=PodAttachRequest.FromString,
                    response_serializer=PodAttachResponse.SerializeToString,
                ),
                "PortForward": grpc.stream_stream_rpc_method_handler(
                    self._guarded(self._port_forward),
                    request_deserializer=PodPortForwardRequest.FromString,
                    response_serializer=PodPortForwardResponse.SerializeToString,
                ),
                "Connect": grpc.stream_stream_rpc_method_handler(
                    self._guarded(partial(self._port_forward, to_loopback=False)),
                    request_deserializer=PodPortForwardRequest.FromString,
                    response_serializer=PodPortForwardResponse.SerializeToString,
                ),
            },
        )

    def _guarded(self, serve: Callable[[Any, str], AsyncIterator[Any]]) -> Any:
        """Map errors to gRPC statuses."""

        async def guarded(request: Message, context: Context) -> AsyncIterator[Any]:
            uid = next((str(value) for key, value in context.invocation_metadata() or () if key == POD_UID_KEY), "")
            try:
                async for response in serve(request, uid):
                    yield response
            except (asyncio.CancelledError, GeneratorExit):
                raise
            except Exception as error:
                code, message = status_of(error)
                if code is grpc.StatusCode.INTERNAL:
                    log.exception("stream failed")
                await context.abort(code, message)

        return guarded

    def _find(self, pod_namespace: str, name: str, uid: str) -> tuple[PodWorker, Pod]:
        worker = self._pods.find(pod_namespace, name)
        # An apiserver of an earlier release sends no UID.
        if worker is None or worker.pod is None or uid not in ("", worker.identity.uid):
            raise PodNotFoundError(f"pod {pod_namespace}/{name} is not on this node")
        return worker, worker.pod

    @staticmethod
    def _container(pod: Pod, name: str) -> Container:
        every = [*pod.spec.containers, *pod.spec.init_containers, *plan.ephemeral_containers(pod)]
        name = name or pod.metadata.annotations.get(DEFAULT_CONTAINER, "")
        if not name:
            if len(pod.spec.containers) == 1:
                return pod.spec.containers[0]
            choices = " ".join(each.name for each in every)
            raise BadRequestError(f"a container name must be given for pod {pod.metadata.name}, one of: {choices}")
        for each in every:
            if each.name == name:
                return each
        raise BadRequestError(f"container {name} is not in pod {pod.metadata.name}")

    def _running(self, worker: PodWorker, pod: Pod, name: str) -> ContainerRecord:
        container = self._container(pod, name)
        record = worker.runtime.latest(container.name)
        if record is None or record.life is not ContainerPhase.RUNNING:
            raise NotRunningError(f"container {container.name} of pod {pod.metadata.name} is not running")
        return record

    async def _logs(self, request: PodLogsRequest, uid: str) -> AsyncIterator[PodLogsResponse]:
        worker, pod = self._find(request.namespace, request.name, uid)
        container = self._container(pod, request.container)
        record = _record_for_logs(worker, pod, container.name, previous=request.previous)
        since = None
        if request.HasField("since_time"):
            since = from_timestamp(request.since_time)
        elif request.HasField("since_seconds"):
            since = self._clock.now() - timedelta(seconds=request.since_seconds)
        query = logs.LogQuery(
            follow=request.follow,
            tail_lines=request.tail_lines if request.HasField("tail_lines") else None,
            since=since,
            timestamps=request.timestamps,
            limit_bytes=request.limit_bytes if request.HasField("limit_bytes") else None,
        )
        identity = worker.identity
        path = self._folders.log(identity.namespace, identity.name, identity.uid, record.name, record.attempt)
        later = partial(LogFiles(self._folders.all_logs, self._folders.log_archive).following, path)
        try:
            async for data in logs.read(path, query, lambda: _is_alive(worker, record), self._files, later):
                yield PodLogsResponse(data=data)
        except FileNotFoundError as error:
            raise PodNotFoundError(f"container {record.name} has no log") from error

    async def _exec(self, requests: AsyncIterator[PodExecRequest], uid: str) -> AsyncIterator[PodExecResponse]:
        first = await anext(aiter(requests), None)
        if first is None or not first.HasField("start"):
            raise BadRequestError("the first message must be start")
        start = first.start
        if not start.command:
            raise BadRequestError("start.command must name a program")
        worker, pod = self._find(start.namespace, start.name, uid)
        record = self._running(worker, pod, start.container)
        async with self._command(pod, record, start) as session, _beside(_feed(session, requests)):
            async for piece in session.output():
                if isinstance(piece, ExecExit):
                    if piece.message:
                        reason = f"{piece.message}\n".encode()
                        yield PodExecResponse(stdout=reason) if start.tty else PodExecResponse(stderr=reason)
                    yield PodExecResponse(exit_code=piece.code)
                elif piece.stderr:
                    yield PodExecResponse(stderr=piece.data)
                else:
                    yield PodExecResponse(stdout=piece.data)

    @contextlib.asynccontextmanager
    async def _command(
        self, pod: Pod, record: ContainerRecord, start: PodExecStart
    ) -> AsyncIterator[ExecSession | TaskCommand]:
        """Start a command: on FIFOs of the agent if possible, and otherwise through the runtime's streaming server."""
        async with contextlib.AsyncExitStack() as stack:
            session: ExecSession | TaskCommand | None = None
            if not start.tty and (await self._runtime.version())[0] == "containerd":
                directory = self._folders.pod(pod.metadata.uid)
                command = self._runtime.commands.run(record.id, start.command, stdin=start.stdin, directory=directory)
                try:
                    session = await stack.enter_async_context(command)
                except OSError as error:
                    # The command has not started, and may be the one that makes room on the disk.
                    if error.errno not in (errno.ENOSPC, errno.EDQUOT, errno.EROFS):
                        raise
            if session is None:
                url = await self._runtime.exec_url(record.id, start.command, stdin=start.stdin, tty=start.tty)
                session = await stack.enter_async_context(ExecSession(url, stdin=start.stdin, tty=start.tty))
            yield session

    async def _attach(self, requests: AsyncIterator[PodAttachRequest], uid: str) -> AsyncIterator[PodAttachResponse]:
        first = await anext(aiter(requests), None)
        if first is None or not first.HasField("start"):
            raise BadRequestError("the first message must be start")
        start = first.start
        worker, pod = self._find(start.namespace, start.name, uid)
        container = self._container(pod, start.container)
        if start.stdin and not container.stdin:
            raise BadRequestError(f"container {container.name} of pod {start.name} reads no standard input")
        record = worker.runtime.latest(container.name) if start.logs else None
        if record is None:
            record = self._running(worker, pod, start.container)
        # Terminals end lines with "\r\n", but the log contains only "\n".
        line_end = b"\r\n" if container.tty else b"\n"
        try:
            url = await self._runtime.attach_url(record.id, stdin=start.stdin, tty=container.tty)
        except RuntimeFailedError:
            if not start.logs or record.life is ContainerPhase.CREATED:
                raise
            # The container has exited.
            async for piece in self._whole_log(worker, record, line_end):
                yield _attached(piece)
            return
        joined = asyncio.Event()
        async with (
            ExecSession(url, stdin=start.stdin, tty=container.tty) as session,
            _beside(_feed(session, requests, after=joined if start.logs else None)),
        ):
            output = self._with_last_output(worker, record, session.output())
            if start.logs:
                output = replay_log(
                    output,
                    lambda: self._log(worker, record, line_end),
                    lambda: self._whole_log(worker, record, line_end),
                    joined.set,
                )
            async for each in output:
                yield _attached(each)

    async def _with_last_output(
        self, worker: PodWorker, record: ContainerRecord, stream: AsyncIterator[ExecOutput | ExecExit]
    ) -> AsyncIterator[ExecOutput]:
        """Yield an attached stream, and then the output that the runtime has dropped at the container's end."""
        with self._runtime.last_output.listen(record.id) as recovered:
            async for piece in stream:
                if isinstance(piece, ExecOutput):
                    yield piece
            if await self._runtime.last_output.is_pending(record.id):
                await self._until_ended(worker, record)
        for name, data in recovered.items():
            for at in range(0, len(data), CHUNK_BYTES):
                yield ExecOutput(data[at : at + CHUNK_BYTES], name == "stderr")

    async def _until_ended(self, worker: PodWorker, record: ContainerRecord) -> None:
        """Wait until the log of a container that has ended is complete."""
        deadline_s = self._clock.monotonic() + END_S
        while _is_alive(worker, record) and self._clock.monotonic() < deadline_s:
            await self._clock.sleep(logs.POLL_S)

    async def _log(self, worker: PodWorker, record: ContainerRecord, line_end: bytes) -> AsyncIterator[ExecOutput]:
        """Yield a container's output from its log, many lines at a time."""
        identity = worker.identity
        path = self._folders.log(identity.namespace, identity.name, identity.uid, record.name, record.attempt)
        data, is_stderr = bytearray(), False
        with contextlib.suppress(FileNotFoundError):
            async for entry in logs.entries(path, self._files):
                if data and (entry.stderr != is_stderr or len(data) >= CHUNK_BYTES):
                    yield ExecOutput(bytes(data), is_stderr)
                    data.clear()
                data += entry.text + line_end if entry.full else entry.text
                is_stderr = entry.stderr
        if data:
            yield ExecOutput(bytes(data), is_stderr)

    async def _whole_log(
        self, worker: PodWorker, record: ContainerRecord, line_end: bytes
    ) -> AsyncIterator[ExecOutput]:
        """Return the complete output of a finished container, after the runtime has closed its log."""
        await self._until_ended(worker, record)
        async for piece in self._log(worker, record, line_end):
            yield piece

    async def _port_forward(
        self, requests: AsyncIterator[PodPortForwardRequest], uid: str, *, to_loopback: bool = True
    ) -> AsyncIterator[PodPortForwardResponse]:
        first = await anext(aiter(requests), None)
        if first is None or not first.HasField("start"):
            raise BadRequestError("the first message must be start")
        start = first.start
        if not 0 < start.port < 65536:
            raise BadRequestError(f"start.port {start.port} is not a port")
        worker, pod = self._find(start.namespace, start.name, uid)
        sandbox = worker.runtime.sandbox
        if sandbox is None:
            raise NotRunningError(f"pod {start.name} is not running")
        inside = None if pod.spec.host_network else await self._runtime.network_namespace(sandbox.id)
        address = next(iter(sandbox.ips), pod.status.host_ip if pod.spec.host_network else "")
        if not to_loopback and not address:
            raise NotRunningError(f"pod {start.name} has no address yet")
        connection = await namespace.connect(inside, start.port, "" if to_loopback else address)
        with connection:
            # The caller may wait for it before it sends anything.
            yield PodPortForwardResponse()
            async with contextlib.aclosing(relay(connection, requests, half_close=start.half_close)) as responses:
                async for response in responses:
                    yield response


def _is_alive(worker: PodWorker, record: ContainerRecord) -> bool:
    """Return whether the log of a container may still grow, as it does shortly after the event of its exit."""
    return any(each.id == record.id and (each.alive or not each.has_details) for each in worker.runtime.containers)


def _attached(piece: ExecOutput) -> PodAttachResponse:
    return PodAttachResponse(stderr=piece.data) if piece.stderr else PodAttachResponse(stdout=piece.data)


def _record_for_logs(worker: PodWorker, pod: Pod, name: str, *, previous: bool) -> ContainerRecord:
    """Return the newest container, or with `previous` the finished one before it.

    For a container that waits for its restart, both are the last finished one.
    """
    latest = worker.runtime.latest(name)
    if not previous:
        if latest is None:
            raise BadRequestError(f"container {name} in pod {pod.metadata.name} is waiting to start")
        return latest
    waits = any(
        each.name == name and each.state.HasField("waiting")
        for each in (*pod.status.container_statuses, *pod.status.init_container_statuses)
    )
    found = (
        latest
        if latest is not None and latest.life is ContainerPhase.EXITED and waits
        else worker.runtime.previous(name)
    )
    if found is None:
        raise BadRequestError(f"previous terminated container {name} in pod {pod.metadata.name} not found")
    return found


async def _feed(
    session: ExecSession | TaskCommand,
    requests: AsyncIterator[PodExecRequest] | AsyncIterator[PodAttachRequest],
    *,
    after: asyncio.Event | None = None,
) -> None:
    """Forward the caller's input after the first message; with `after`, only once that is set."""
    if after is not None:
        await after.wait()
    async for request in requests:
        if request.HasField("stdin"):
            await session.write(request.stdin)
        elif request.HasField("stdin_eof"):
            await session.end_input()
        elif request.HasField("resize"):
            await session.resize(request.resize.width, request.resize.height)


@contextlib.asynccontextmanager
async def _beside(work: Awaitable[None]) -> AsyncIterator[None]:
    """Run `work` while the block runs; its end or failure does not affect the block."""
    task = asyncio.ensure_future(work)
    try:
        yield
    finally:
        task.cancel()
        with contextlib.suppress(asyncio.CancelledError, OSError, grpc.RpcError):
            await task
