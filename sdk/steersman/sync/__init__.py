"""The synchronous client: the same methods without `await`.

    with steersman.sync.connect() as api:
        pod = api.pods.get("web-0", namespace="default")
        for event in api.pods.watch(namespace="default"):
            ...

Every method stands for the one of the same name of `steersman.client`, which runs in a thread of this connection's;
`tools/generate_sync_client.py` makes them from those. A connection may be used from several threads. Functions that
are handed over (a state to wait for, a change to make) run in the connection's thread and may not use the connection.
"""

from __future__ import annotations

from collections.abc import Callable
from pathlib import Path
from typing import Any, Self, TypeVar, overload

from google.protobuf.message import Message

from steersman import client, config, deprecated, kinds
from steersman._sync_clients import (
    ApiAttributes,
    Bindings,
    Connection,
    Forward,
    NamespaceClient,
    PodClient,
    Process,
    ResourceClient,
)
from steersman.config import Context
from steersman.sync.portal import Portal

__all__ = [
    "Api",
    "Bindings",
    "Connection",
    "Forward",
    "NamespaceClient",
    "PodClient",
    "Process",
    "ResourceClient",
    "connect",
]

M = TypeVar("M", bound=Message)


class Api(ApiAttributes):
    """A connection to the apiserver, with one client per kind: `api.pods`, `api.deployments`, ..."""

    def __init__(self, make: Callable[[], client.Api]) -> None:
        """Start a thread; connect when it is first used.

        Args:
            make: makes the client that this one stands for.
        """
        self._face = make()
        self._portal = Portal()
        self._resources: dict[str, ResourceClient[Any]] = {}

    @property
    def namespace(self) -> str:
        """Return the default namespace."""
        return self._face.namespace

    @property
    def wait_for_server(self) -> bool:
        """Return whether idempotent calls wait for an unavailable apiserver."""
        return self._face.wait_for_server

    @wait_for_server.setter
    def wait_for_server(self, wait_for_server: bool) -> None:
        self._face.wait_for_server = wait_for_server

    @overload
    def resource(self, kind: kinds.Kind | str) -> ResourceClient[Any]: ...

    @overload
    def resource(self, kind: type[M]) -> ResourceClient[M]: ...

    def resource(self, kind: kinds.Kind | str | type[Any]) -> ResourceClient[Any]:
        """Return the client of a kind, given as a kind, by name or as its message class."""
        face = self._face.resource(kind)
        known = self._resources.get(face.kind.service)
        if known is None:
            own: dict[type[Any], type[Any]] = {client.PodClient: PodClient, client.NamespaceClient: NamespaceClient}
            made = own.get(type(face), ResourceClient)
            known = self._resources.setdefault(face.kind.service, made(self._portal, face))
        return known

    def close(self) -> None:
        """Close the connection; running calls are cut. Idempotent."""
        if not self._portal.closed:
            self._portal.call(_close(self._face))
            self._portal.close()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()


async def _close(face: Any) -> None:
    await face.close()
    # The event loop ends now, and grpcio closes at once.
    abort = getattr(face.channel, "abort", None)
    if abort is not None:
        abort()


def connect(
    source: Context | Path | str | None = None,
    *,
    context: str | None = None,
    namespace: str | None = None,
    on_warning: Callable[[str], None] | None = None,
) -> Api:
    """Return a client, as `steersman.connect`.

    Raises:
        ConfigError: the configuration cannot be used.
        TLSFileError: one of its certificate files cannot be read.
    """
    # Read it here, so that errors are raised here.
    chosen = config.with_namespace(config.resolve(source, context), namespace)
    return Api(lambda: client.connect(chosen, on_warning=on_warning))


deprecated.install(__name__)
