"""The client of pods: the common verbs, and bind, evict, logs, and streams to containers.

async for line in api.pods.logs("web-0", follow=True):
    ...
done = await api.pods.exec("web-0", ["ls", "/"])
async with api.pods.exec_stream("web-0", ["sh"], stdin=True) as process:
    ...
async with api.pods.port_forward("web-0", 80) as port:
    ...
"""

from __future__ import annotations

import asyncio
from collections.abc import AsyncGenerator, Callable, Sequence
from contextlib import aclosing
from functools import cached_property
from os import PathLike
from typing import TYPE_CHECKING, cast

from google.protobuf.message import Message

from steersman import deprecated, errors
from steersman.core.v1.pod_pb2 import (
    Pod,
    PodAttachRequest,
    PodAttachResponse,
    PodAttachStart,
    PodBindRequest,
    PodExecRequest,
    PodExecResponse,
    PodExecStart,
    PodLogsRequest,
    PodPortForwardRequest,
    PodPortForwardResponse,
    PodPortForwardStart,
)
from steersman.meta.v1.object_meta_pb2 import ObjectMeta
from steersman.meta.v1.requests_pb2 import WriteOptions
from steersman.pod_rpc import PodRpc
from steersman.policy.v1.eviction_pb2 import Eviction
from steersman.resource import ResourceClient, delete_options
from steersman.streams.bindings import Bindings
from steersman.streams.connection import Connection, Forward
from steersman.streams.duplex import Duplex
from steersman.streams.lines import lines_of
from steersman.streams.process import Completed, Process

if TYPE_CHECKING:
    from steersman.streams.file_copy import Copied


# Over 250 lines: one method per verb, and most lines are their documentation.
class PodClient(ResourceClient[Pod]):
    """The verbs of pods."""

    async def bind(self, name: str | Pod, *, namespace: str = "", node_name: str, uid: str = "") -> Pod:
        """Bind the pod to a node. A pod that is given as itself is bound only if no newer one has its name.

        Raises:
            Conflict: the pod is bound already, or has another uid.
        """
        if not uid and not isinstance(name, str):
            uid = name.metadata.uid
        request = PodBindRequest(**self._place(name, namespace), uid=uid, node_name=node_name)
        return cast(Pod, await self._call("Bind", request, Pod))

    @cached_property
    def rpc(self) -> PodRpc:
        """The streaming calls with their messages."""
        return PodRpc(self.api)

    async def logs(
        self,
        pod: str | Pod,
        *,
        namespace: str = "",
        container: str = "",
        follow: bool = False,
        previous: bool = False,
        tail_lines: int | None = None,
        since_s: int | None = None,
        timestamps: bool = False,
    ) -> AsyncGenerator[str, None]:
        """Yield the lines of a container's log. `rpc.logs` yields its bytes.

        Args:
            pod: name of the pod, or the pod.
            namespace: its namespace.
            container: the container; may be empty if the pod has only one.
            follow: continue with new output until the container exits.
            previous: read the log of the container's previous run.
            tail_lines: number of lines from the end.
            since_s: maximum age of the lines in seconds.
            timestamps: prefix each line with its time.

        Raises:
            NotFound: the pod or the container does not exist.
            FailedPrecondition: the container has not started.
        """
        request = PodLogsRequest(
            **self._place(pod, namespace),
            container=container,
            follow=follow,
            previous=previous,
            tail_lines=tail_lines,
            since_seconds=since_s,
            timestamps=timestamps,
        )
        async with aclosing(lines_of(self.rpc.logs(request))) as lines:
            async for line in lines:
                yield line

    def exec_stream(
        self,
        pod: str | Pod,
        command: Sequence[str],
        *,
        namespace: str = "",
        container: str = "",
        stdin: bool = False,
        tty: bool = False,
    ) -> Process:
        """Return a command in a container, run while the returned object's `async with` lasts.

        Args:
            pod: name of the pod, or the pod.
            command: program and arguments, without a shell.
            namespace: the pod's namespace.
            container: the container; may be empty if the pod has only one.
            stdin: open standard input, for `write`.
            tty: allocate a terminal; standard error is then part of standard output.
        """
        start = PodExecStart(**self._place(pod, namespace), container=container, command=command, stdin=stdin, tty=tty)
        return Process(self._duplex_of("Exec", PodExecRequest(start=start), PodExecResponse))

    async def exec(
        self,
        pod: str | Pod,
        command: Sequence[str],
        *,
        namespace: str = "",
        container: str = "",
        input: bytes | None = None,
        timeout_s: float | None = None,
    ) -> Completed:
        """Run a command in a container with an input; return its output and exit code.

        As in a shell, the code is 127 if the program does not exist, and 126 if it cannot be run.

        Args:
            pod: name of the pod, or the pod.
            command: program and arguments, without a shell.
            namespace: the pod's namespace.
            container: the container; may be empty if the pod has only one.
            input: its standard input; None: closed.
            timeout_s: maximum time to wait. The command may continue in the container afterwards.

        Raises:
            TimeoutError: the command has not ended within `timeout_s`.
            NotFound: the pod or the container does not exist.
        """
        async with (
            asyncio.timeout(timeout_s),
            self.exec_stream(
                pod, command, namespace=namespace, container=container, stdin=input is not None
            ) as process,
        ):
            return await process.communicate(input or b"")

    def attach(self, pod: str | Pod, *, namespace: str = "", container: str = "", stdin: bool = False) -> Process:
        """Return the main process of a container, attached while the returned object's `async with` lasts.

        Its exit code is unknown here; read it from the container's status.
        """
        start = PodAttachStart(**self._place(pod, namespace), container=container, stdin=stdin)
        return Process(self._duplex_of("Attach", PodAttachRequest(start=start), PodAttachResponse))

    async def copy_to(
        self, pod: str | Pod, source: str | PathLike[str], target: str, *, namespace: str = "", container: str = ""
    ) -> Copied:
        """Copy a file or folder from this machine to a container, with the container's `tar`.

        Args:
            pod: name of the pod, or the pod.
            source: file or folder to copy.
            target: path in the container. If it is an existing folder or ends with "/", the source keeps its name.
            namespace: the pod's namespace.
            container: the container; may be empty if the pod has only one.

        Raises:
            CopyError: the source cannot be read, the target cannot be written, or the container has no `tar`.
        """
        from steersman.streams import file_copy

        place = self._place(pod, namespace)
        return await file_copy.copy_to(
            self.api, place["name"], source, target, namespace=place["namespace"], container=container
        )

    async def copy_from(
        self, pod: str | Pod, source: str, target: str | PathLike[str], *, namespace: str = "", container: str = ""
    ) -> Copied:
        """Copy a file or folder from a container, with its `tar`, to this machine; write only below `target`.

        Args:
            pod: name of the pod, or the pod.
            source: path in the container.
            target: local path, as for `copy_to`.
            namespace: the pod's namespace.
            container: the container; may be empty if the pod has only one.

        Raises:
            CopyError: the source cannot be read, the target cannot be written, or the container sent other files.
        """
        from steersman.streams import file_copy

        place = self._place(pod, namespace)
        return await file_copy.copy_from(
            self.api, place["name"], source, target, namespace=place["namespace"], container=container
        )

    def dial(self, pod: str | Pod, port: int, *, namespace: str = "") -> Connection:
        """Return a connection to a TCP port of the pod, open while the returned object's `async with` lasts."""
        start = PodPortForwardStart(**self._place(pod, namespace), port=port, half_close=True)
        return Connection(self._duplex_of("PortForward", PodPortForwardRequest(start=start), PodPortForwardResponse))

    def port_forward(
        self,
        pod: str | Pod,
        port: int,
        *,
        namespace: str = "",
        local_port: int = 0,
        address: str = "127.0.0.1",
        on_error: Callable[[errors.ApiError], None] | None = None,
    ) -> Forward:
        """Forward a local port to a port of the pod while the returned object's `async with` lasts.

        Args:
            pod: name of the pod, or the pod.
            port: its port.
            namespace: its namespace.
            local_port: port to listen on; 0: any free port, which `async with` returns.
            address: the local address.
            on_error: called with the error of a failed connection; None: log it.

        Raises:
            NotFound: the pod does not exist.
        """

        async def check() -> None:
            await self.get(pod, namespace=namespace)

        return Forward(
            lambda: self.dial(pod, port, namespace=namespace),
            check=check,
            address=address,
            port=local_port,
            on_error=on_error,
        )

    def bindings(self) -> Bindings:
        """Return a stream for many bindings, open while the returned object's `async with` lasts.

        The first binding raises Forbidden if the caller may not bind pods in all namespaces.
        """
        return Bindings(self.rpc.bind_many, self.api.namespace)

    async def evict(
        self,
        name: str | Pod,
        *,
        namespace: str = "",
        uid: str | None = None,
        resource_version: str | None = None,
        grace_period_s: int | None = None,
        dry_run: bool = False,
    ) -> Pod:
        """Delete the pod like `delete`, if its disruption budgets allow it.

        Raises:
            Exhausted: a budget currently allows no eviction.
            FailedPrecondition: several budgets select the pod.
            NotFound: the pod does not exist.
            Conflict: the pod has another uid or version.
        """
        request = Eviction(
            delete_options=delete_options(uid, resource_version, grace_period_s, None, dry_run),
        )
        request.metadata = ObjectMeta(**self._place(name, namespace))
        return cast(Pod, await self._call("Evict", request, Pod))

    async def update_ephemeral_containers(self, pod: Pod, *, field_manager: str = "", dry_run: bool = False) -> Pod:
        """Add the object's ephemeral containers to the pod; other fields are ignored.

        Raises:
            Invalid: an existing one is missing or changed, or a new one is invalid.
        """
        options = WriteOptions(field_manager=field_manager, dry_run=dry_run)
        return await self._write("UpdateEphemeralContainers", pod, options)

    async def resize(self, pod: Pod, *, field_manager: str = "", dry_run: bool = False) -> Pod:
        """Set the resources of the pod's containers from the object; other fields are ignored.

        Raises:
            Invalid: a resource other than cpu and memory changes, or the QoS class would change.
        """
        return await self._write("Resize", pod, WriteOptions(field_manager=field_manager, dry_run=dry_run))

    def _duplex_of(self, verb: str, start: Message, response: type[Message]) -> Duplex:
        return Duplex(lambda: self.rpc.stream(verb, type(start), response)(metadata=self.api.metadata), start)


deprecated.install(__name__)
