"""steersman.nodeagent.v1.Logs: searches in the logs of this node's pods, for the apiserver only."""

from __future__ import annotations

import asyncio
import contextlib
import sys
from asyncio.subprocess import PIPE
from collections.abc import AsyncIterator
from typing import Any

import grpc
import structlog
from steersman.core.v1.pod_log_search_pb2 import PodSearchLogsRequest
from steersman.nodeagent.v1 import logs_pb2
from steersman.rules import selectors
from steersman.rules.patterns import compile_pattern

from nodeagent import child_process
from nodeagent.log_archive import search
from nodeagent.paths import NodePaths
from nodeagent.rpc.errors import BadRequestError, status_of

log = structlog.get_logger(__name__)

SERVICE: str = logs_pb2.DESCRIPTOR.services_by_name["Logs"].full_name
# Searches that run, and those whose results are still being read. Further ones wait.
CONCURRENT_MAX, OPEN_MAX = 2, 20
PATTERN_BYTES_MAX = 1000

Context = grpc.aio.ServicerContext[Any, Any]


class LogSearch:
    """Runs one process for each search. It ends with the call."""

    def __init__(self, folders: NodePaths) -> None:
        self._folders = folders
        self._slots = asyncio.Semaphore(CONCURRENT_MAX)
        self._open = asyncio.Semaphore(OPEN_MAX)

    def handler(self) -> grpc.GenericRpcHandler:
        """Return the handler for the gRPC server. The responses are those of the process, unchanged."""
        method: Any = grpc.unary_stream_rpc_method_handler(
            self._search, request_deserializer=PodSearchLogsRequest.FromString
        )
        return grpc.method_handlers_generic_handler(SERVICE, {"Search": method})

    async def _search(self, request: PodSearchLogsRequest, context: Context) -> AsyncIterator[bytes]:
        try:
            await _check(request)
            async with self._open, contextlib.AsyncExitStack() as slot:
                await slot.enter_async_context(self._slots)
                async for response in self._responses(request):
                    # The search is over at the first response. The client may take its time.
                    await slot.aclose()
                    yield response
        except (asyncio.CancelledError, GeneratorExit):
            raise
        except Exception as error:
            code, message = status_of(error)
            if code is grpc.StatusCode.INTERNAL:
                log.exception("log search failed")
            await context.abort(code, message)

    async def _responses(self, request: PodSearchLogsRequest) -> AsyncIterator[bytes]:
        folders = (str(self._folders.all_logs), str(self._folders.log_archive))
        command = (sys.executable, "-m", search.__name__, *folders)
        process = await asyncio.create_subprocess_exec(*command, stdin=PIPE, stdout=PIPE)
        assert process.stdin is not None and process.stdout is not None
        try:
            process.stdin.write(request.SerializeToString())
            process.stdin.close()
            with contextlib.suppress(asyncio.IncompleteReadError):
                while True:
                    length = int.from_bytes(await process.stdout.readexactly(search.LENGTH_BYTES), "big")
                    yield await process.stdout.readexactly(length)
            if await process.wait() != 0:
                raise OSError(f"the log search ended with the exit code {process.returncode}; see the agent's log")
        finally:
            await child_process.end(process)


async def _check(request: PodSearchLogsRequest) -> None:
    """Raise `BadRequestError` if the pattern or the selector is invalid."""
    if len(request.pattern.encode()) > PATTERN_BYTES_MAX:
        raise BadRequestError(f"pattern has more than {PATTERN_BYTES_MAX} bytes")
    try:
        await asyncio.to_thread(compile_pattern, request.pattern)
        selectors.parse(request.label_selector)
    except ValueError as error:
        raise BadRequestError(str(error)) from error
