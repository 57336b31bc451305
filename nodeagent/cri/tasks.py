"""Tasks of containerd: the processes of containers, for what CRI has no call.

StartContainer creates a task and starts it. A caller that dies in between can leave `runc init` waiting for the start.
containerd then counts the container as not running: it neither stops it nor removes it, because it has a task.
"""

from __future__ import annotations

import json
import signal
from collections.abc import Sequence
from dataclasses import dataclass
from pathlib import Path

import cri
import structlog
from cri.tasks_pb2 import (
    CloseIORequest,
    CloseIOResponse,
    DeleteProcessRequest,
    DeleteTaskRequest,
    DeleteTaskResponse,
    ExecProcessRequest,
    ExecProcessResponse,
    GetTaskRequest,
    GetTaskResponse,
    KillTaskRequest,
    KillTaskResponse,
    StartProcessRequest,
    StartProcessResponse,
    WaitTaskRequest,
    WaitTaskResponse,
)
from google.protobuf.any_pb2 import Any as AnyMessage
from google.protobuf.message import Message

from nodeagent.cri.channel import RuntimeChannel
from nodeagent.errors import RuntimeFailedError

log = structlog.get_logger(__name__)

SERVICE = "/containerd.services.tasks.v1.Tasks"
TIMEOUT_S = 10.0
# No task; a task that has ended already; a runtime without this service.
_NOTHING_TO_DO = ("NOT_FOUND", "FAILED_PRECONDITION", "UNIMPLEMENTED")
_STOPPED = 3
_PROCESS_TYPE = "types.containerd.io/opencontainers/runtime-spec/1/Process"


async def delete_unstarted_task(channel: RuntimeChannel, container_id: str) -> None:
    """Kill and delete the task of a container that was never started, if it has one.

    Raises:
        RuntimeFailedError: the runtime failed.
    """
    for method, request, response in (
        ("Kill", KillTaskRequest(container_id=container_id, signal=signal.SIGKILL, all=True), KillTaskResponse),
        ("Wait", WaitTaskRequest(container_id=container_id), WaitTaskResponse),
        ("Delete", DeleteTaskRequest(container_id=container_id), DeleteTaskResponse),
    ):
        try:
            await channel.call(f"{SERVICE}/{method}", request, response, timeout_s=TIMEOUT_S)
        except RuntimeFailedError as error:
            if error.code not in _NOTHING_TO_DO:
                raise


async def end_shim(channel: RuntimeChannel, sandbox_id: str) -> None:
    """End the shim of a stopped sandbox, if containerd has forgotten it.

    That happens when a busy disk delays the deletion of the sandbox's task by ten seconds (containerd's issue 7496).
    A further deletion finds no task, and shuts the shim down. A failure is logged, and does not hold the pod back.
    """
    request = DeleteTaskRequest(container_id=sandbox_id)
    try:
        await channel.call(
            f"{SERVICE}/Delete", request, DeleteTaskResponse, timeout_s=TIMEOUT_S, expected=_NOTHING_TO_DO
        )
    except RuntimeFailedError as error:
        if error.code not in _NOTHING_TO_DO:
            log.warning("cannot end shim, it may keep running", sandbox=sandbox_id[:12], error=str(error))


async def signal_task(channel: RuntimeChannel, container_id: str, number: int, *, wait_s: float) -> None:
    """Send a signal to the first process of a container, and wait until it ends, at most `wait_s` seconds.

    Raises:
        RuntimeFailedError: the runtime failed.
    """
    try:
        request = KillTaskRequest(container_id=container_id, signal=number)
        await channel.call(f"{SERVICE}/Kill", request, KillTaskResponse, timeout_s=TIMEOUT_S)
        await channel.call(
            f"{SERVICE}/Wait", WaitTaskRequest(container_id=container_id), WaitTaskResponse, timeout_s=wait_s
        )
    except RuntimeFailedError as error:
        if error.code not in (*_NOTHING_TO_DO, "DEADLINE_EXCEEDED"):
            raise


async def has_ended(channel: RuntimeChannel, container_id: str) -> bool:
    """Return whether the first process of a container has ended, which CRI shows only later.

    Raises:
        RuntimeFailedError: the runtime failed.
    """
    try:
        answer = await channel.call(f"{SERVICE}/Get", GetTaskRequest(container_id=container_id), GetTaskResponse)
    except RuntimeFailedError as error:
        if not error.not_found:
            raise
        return True
    return answer.process.status == _STOPPED


@dataclass(frozen=True)
class ExecProcess:
    """A further process in a container. Methods raise `RuntimeFailedError`."""

    channel: RuntimeChannel
    container_id: str
    exec_id: str

    async def create(self, command: Sequence[str], stdin: Path | None, stdout: Path, stderr: Path) -> None:
        """Create it with the user, environment and privileges of the container's first process, as CRI's Exec does."""
        status = await self.channel.call(
            "RuntimeService/ContainerStatus",
            cri.ContainerStatusRequest(container_id=self.container_id, verbose=True),
            cri.ContainerStatusResponse,
        )
        spec = json.loads(status.info["info"])["runtimeSpec"]["process"] | {"args": list(command), "terminal": False}
        request = ExecProcessRequest(
            container_id=self.container_id,
            exec_id=self.exec_id,
            stdin=str(stdin or ""),
            stdout=str(stdout),
            stderr=str(stderr),
            spec=AnyMessage(type_url=_PROCESS_TYPE, value=json.dumps(spec).encode()),
        )
        await self.channel.call(f"{SERVICE}/Exec", request, ExecProcessResponse)

    async def start(self) -> None:
        """Start the process. The shim has opened the FIFOs of its output afterwards."""
        request = StartProcessRequest(container_id=self.container_id, exec_id=self.exec_id)
        await self.channel.call(f"{SERVICE}/Start", request, StartProcessResponse)

    async def close_own_input(self) -> None:
        """Make the shim close its own writer of the process's input."""
        request = CloseIORequest(container_id=self.container_id, exec_id=self.exec_id, stdin=True)
        await self._unless_gone("CloseIO", request, CloseIOResponse)

    async def wait(self) -> int:
        """Wait for the exit code."""
        request = WaitTaskRequest(container_id=self.container_id, exec_id=self.exec_id)
        return (await self.channel.call(f"{SERVICE}/Wait", request, WaitTaskResponse, timeout_s=None)).exit_status

    async def kill(self, number: int) -> None:
        """Send a signal to the process, unless it has ended."""
        request = KillTaskRequest(container_id=self.container_id, exec_id=self.exec_id, signal=number)
        await self._unless_gone("Kill", request, KillTaskResponse)

    async def delete(self) -> None:
        """Delete the process after its end. Idempotent."""
        request = DeleteProcessRequest(container_id=self.container_id, exec_id=self.exec_id)
        await self._unless_gone("DeleteProcess", request, DeleteTaskResponse)

    async def _unless_gone(self, method: str, request: Message, response: type[Message]) -> None:
        try:
            await self.channel.call(f"{SERVICE}/{method}", request, response)
        except RuntimeFailedError as error:
            if not error.not_found:
                raise
