"""The client's functions and methods with the arguments of release 0.1.0."""

from __future__ import annotations

from collections.abc import AsyncGenerator, AsyncIterator, Callable, Iterable, Iterator
from pathlib import Path

from steersman import client, sync
from steersman.config import Context
from steersman.core.v1.pod_pb2 import (
    PodAttachRequest,
    PodAttachResponse,
    PodBindManyRequest,
    PodBindManyResponse,
    PodExecRequest,
    PodExecResponse,
    PodLogsRequest,
    PodPortForwardRequest,
    PodPortForwardResponse,
)
from steersman.pods import PodClient

OnWarning = Callable[[str], None] | None


def connect(
    path: Path | None = None, *, context: str | None = None, namespace: str | None = None, on_warning: OnWarning = None
) -> client.Api:
    """Return a client for a configuration file."""
    return client.connect(path, context=context, namespace=namespace, on_warning=on_warning)


def connect_to(context: Context, *, on_warning: OnWarning = None) -> client.Api:
    """Return a client for a context."""
    return client.connect(context, on_warning=on_warning)


def sync_connect(
    path: Path | None = None, *, context: str | None = None, namespace: str | None = None, on_warning: OnWarning = None
) -> sync.Api:
    """Return a synchronous client for a configuration file."""
    return sync.connect(path, context=context, namespace=namespace, on_warning=on_warning)


def sync_connect_to(context: Context, *, on_warning: OnWarning = None) -> sync.Api:
    """Return a synchronous client for a context."""
    return sync.connect(context, on_warning=on_warning)


def logs(self: PodClient, pod: PodLogsRequest, **_ignored: object) -> AsyncGenerator[bytes, None]:
    """Call `Pods/Logs`."""
    return self.rpc.logs(pod)


def exec(self: PodClient, requests: AsyncIterator[PodExecRequest]) -> AsyncGenerator[PodExecResponse, None]:
    """Call `Pods/Exec`."""
    return self.rpc.exec(requests)


def attach(self: PodClient, requests: AsyncIterator[PodAttachRequest]) -> AsyncGenerator[PodAttachResponse, None]:
    """Call `Pods/Attach`."""
    return self.rpc.attach(requests)


def port_forward(
    self: PodClient, requests: AsyncIterator[PodPortForwardRequest]
) -> AsyncGenerator[PodPortForwardResponse, None]:
    """Call `Pods/PortForward`."""
    return self.rpc.port_forward(requests)


def bind_many(
    self: PodClient, requests: AsyncIterator[PodBindManyRequest]
) -> AsyncGenerator[PodBindManyResponse, None]:
    """Call `Pods/BindMany`."""
    return self.rpc.bind_many(requests)


def sync_logs(self: sync.PodClient, pod: PodLogsRequest, **_ignored: object) -> Iterator[bytes]:
    """Call `Pods/Logs`."""
    return self._portal.iterate(self._face.rpc.logs(pod))


def sync_exec(self: sync.PodClient, requests: Iterable[PodExecRequest]) -> Iterator[PodExecResponse]:
    """Call `Pods/Exec`."""
    return self._portal.iterate(self._face.rpc.exec(self._portal.feed(requests)))


def sync_attach(self: sync.PodClient, requests: Iterable[PodAttachRequest]) -> Iterator[PodAttachResponse]:
    """Call `Pods/Attach`."""
    return self._portal.iterate(self._face.rpc.attach(self._portal.feed(requests)))


def sync_port_forward(
    self: sync.PodClient, requests: Iterable[PodPortForwardRequest]
) -> Iterator[PodPortForwardResponse]:
    """Call `Pods/PortForward`."""
    return self._portal.iterate(self._face.rpc.port_forward(self._portal.feed(requests)))


def sync_bind_many(self: sync.PodClient, requests: Iterable[PodBindManyRequest]) -> Iterator[PodBindManyResponse]:
    """Call `Pods/BindMany`."""
    return self._portal.iterate(self._face.rpc.bind_many(self._portal.feed(requests)))
