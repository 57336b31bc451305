"""Attaching to a new container as soon as it runs."""

from __future__ import annotations

import asyncio
import sys
from typing import TYPE_CHECKING

from steersman.client import DELETED, Api

from steer.errors import CommandError
from steer.output.progress import ProgressLine

if TYPE_CHECKING:
    from steersman.core.v1 import ContainerStatus, Pod

# Waiting reasons that do not resolve without a change to the pod.
HOPELESS = frozenset({"InvalidImageName", "ErrImageNeverPull", "CreateContainerConfigError", "ImageInspectError"})

# Time to wait until the container's exit is reported.
ENDED_S = 5.0


def status_of(pod: Pod, container: str) -> ContainerStatus | None:
    """Return the status of a container of any type; None if it has none yet."""
    status = pod.status
    for group in (status.container_statuses, status.ephemeral_container_statuses, status.init_container_statuses):
        for each in group:
            if each.name == container:
                return each
    return None


def waits_for(pod: Pod, container: str) -> str:
    """Describe why a container is not running yet."""
    found = status_of(pod, container)
    if found is not None and found.state.HasField("waiting"):
        waiting = found.state.waiting
        return f"{waiting.reason}: {waiting.message}" if waiting.message else str(waiting.reason)
    for condition in pod.status.conditions:
        if condition.type == "PodScheduled" and condition.status == "False":
            return str(condition.message)
    return str(pod.status.message or pod.status.phase or "waiting for its node")


async def wait_started(api: Api, namespace: str, name: str, container: str, timeout_s: float) -> Pod:
    """Wait until a container runs or has run; return the pod.

    Raises:
        CommandError: it does not start within `timeout_s` seconds, cannot start, or the pod is deleted.
    """
    from steer.wait.resuming_watch import watch_resuming

    progress, why = ProgressLine(), "waiting for its node"
    try:
        async with asyncio.timeout(timeout_s):
            async for event in watch_resuming(api.pods, namespace=namespace, name=name):
                pod: Pod | None = event.object
                if event.type == DELETED:
                    raise CommandError(f"pod/{name} was deleted")
                if pod is None:
                    continue
                status = status_of(pod, container)
                if status is not None and (status.state.HasField("running") or status.state.HasField("terminated")):
                    return pod
                if pod.status.phase in ("Failed", "Succeeded"):
                    raise CommandError(f"pod/{name} has terminated: {pod.status.reason} {pod.status.message}".strip())
                why = waits_for(pod, container)
                if status is not None and status.state.waiting.reason in HOPELESS:
                    raise CommandError(f"pod/{name} cannot start: {why}")
                progress.show(f"waiting for pod/{name} to start: {why}")
    except TimeoutError:
        raise CommandError(f"timed out after {timeout_s:g} s waiting for pod/{name} to start: {why}") from None
    finally:
        progress.clear()
    raise AssertionError("a watch ends only by an error")


async def attach_terminal(api: Api, pod: Pod, container: str, *, stdin: bool, tty: bool) -> None:
    """Connect the terminal to a container until it exits.

    Without stdin, the log is followed instead, which includes output from before the connection.
    """
    from steersman import errors
    from steersman.core.v1.pod_pb2 import PodAttachRequest, PodAttachStart, PodLogsRequest

    from steer.output.stream_writer import write_bytes
    from steer.terminal.session import raw_terminal, run_session

    metadata = pod.metadata
    status = status_of(pod, container)
    running = status is not None and status.state.HasField("running")
    if not stdin or not running:
        request = PodLogsRequest(namespace=metadata.namespace, name=metadata.name, container=container, follow=running)
        async for piece in api.pods.rpc.logs(request):
            await write_bytes(piece)
        return
    if tty:
        print("If you don't see a command prompt, try pressing enter.", file=sys.stderr)
    # Request earlier output too: the program may have written or exited before the attach.
    start = PodAttachStart(namespace=metadata.namespace, name=metadata.name, container=container, stdin=True, logs=True)
    try:
        with raw_terminal(enabled=tty):
            await run_session(api.pods.rpc.attach, PodAttachRequest, start, stdin=True, tty=tty)
    except errors.ServerError:
        # Input sent to a program that just exited may break the stream before its end is reported.
        if await exit_code(api, metadata.namespace, metadata.name, container, ENDED_S) is None:
            raise


async def exit_code(api: Api, namespace: str, name: str, container: str, timeout_s: float) -> int | None:
    """Return a container's exit code; None if its pod is deleted, or it is not reported within `timeout_s`."""
    from steersman.until import WaitTimeout

    def code_in(pod: Pod) -> int | None:
        status = status_of(pod, container)
        if status is None or not status.state.HasField("terminated"):
            return None
        return int(status.state.terminated.exit_code)

    def is_decided(pod: Pod | None) -> bool:
        return pod is None or code_in(pod) is not None

    try:
        return code_in(await api.pods.wait(name, is_decided, namespace=namespace, timeout_s=timeout_s))
    except WaitTimeout:
        return None
