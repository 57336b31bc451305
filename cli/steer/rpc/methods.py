"""The methods of the API, by the names that users type."""

from __future__ import annotations

import importlib
from collections.abc import Iterator
from dataclasses import dataclass
from typing import Any

from google.protobuf.message_factory import GetMessageClass
from steersman import kinds
from steersman.messages import descriptors

from steer.errors import USAGE, CommandError
from steer.selection.suggestions import did_you_mean

# The services that the apiserver does not have, by the starts of their names.
_OTHER_SERVERS = {
    "steersman.admission.": "a webhook",
    "steersman.apiextensions.v1.ConversionWebhook": "a webhook",
    "steersman.cloud.": "a cloud provider",
    "steersman.dashboard.": "the dashboard",
    "steersman.metrics.v1.MetricsProvider": "a metrics provider",
    "steersman.netproxy.": "each node's netproxy",
    "steersman.nodeagent.": "each node's agent",
    "steersman.scheduler.v1.Extender": "a scheduler extender",
    "steersman.scheduler.": "the scheduler",
}


@dataclass(frozen=True)
class Method:
    """A method of a gRPC service.

    Attributes:
        service: full name of the service.
        name: name of the method, "CreateToken".
        request: message class of a request.
        response: message class of a response.
        takes_stream: whether it takes a stream of requests.
        returns_stream: whether it returns a stream of responses.
    """

    service: str
    name: str
    request: Any
    response: Any
    takes_stream: bool
    returns_stream: bool

    def __str__(self) -> str:
        return f"{self.service}/{self.name}"

    @property
    def is_namespaced(self) -> bool:
        """False for the methods of a cluster-scoped kind."""
        kind = _kind_of(self.service)
        return self.service != "steersman.metrics.v1.Nodes" if kind is None else kind.namespaced


def _kind_of(service: str) -> kinds.Kind | None:
    return next((kind for kind in (*kinds.built_in(), *kinds.custom()) if kind.service == service), None)


def _other_server(service: str) -> str:
    return next((server for start, server in _OTHER_SERVERS.items() if service.startswith(start)), "")


def find_service(word: str) -> str:
    """Return the full name of a service for the name of a kind ("pods", "deploy"), or of a service.

    Raises:
        CommandError: there is none or several, or the apiserver does not serve it.
    """
    try:
        return kinds.by_name(word).service
    except kinds.UnknownKindError:
        pass
    names = [*(name for name, _ in _services()), *(kind.service for kind in kinds.custom())]
    found = [name for name in names if word.lower() in (name.lower(), name.rpartition(".")[2].lower())]
    if found and all(map(_other_server, found)):
        server = _other_server(found[0])
        raise CommandError(f"{found[0]} is served by {server}, not by the apiserver; see docs/debugging.md", USAGE)
    found = [name for name in found if not _other_server(name)]
    if len(found) > 1:
        raise CommandError(f"{word!r} is ambiguous: {', '.join(found)}", USAGE)
    if not found:
        # Of two names that differ in case, the last is shown.
        known = [*(name.rpartition(".")[2] for name in names), *(kind.plural for kind in kinds.every())]
        raise CommandError(f"no service {word!r}{did_you_mean(word, known)}", USAGE)
    return found[0]


def find_method(service: str, word: str) -> Method:
    """Return the method of a service (full name) for "Create", "create", "CreateToken" or "create-token".

    Raises:
        CommandError: the service has no such method.
    """
    if (kind := _kind_of(service)) is not None:
        methods = kind.descriptor.methods
    else:
        module = importlib.import_module(next(module for name, module in _services() if name == service))
        methods = module.DESCRIPTOR.services_by_name[service.rpartition(".")[2]].methods
    wanted = word.replace("-", "").lower()
    for method in methods:
        if method.name.lower() == wanted:
            return Method(
                service,
                method.name,
                GetMessageClass(method.input_type),
                GetMessageClass(method.output_type),
                method.client_streaming,
                method.server_streaming,
            )
    names = ", ".join(method.name for method in methods)
    raise CommandError(f"{service} has no method {word!r}; it has {names}", USAGE)


def _services() -> Iterator[tuple[str, str]]:
    """Yield the full names of all services with the Python modules of their messages."""
    for file in descriptors.file_set().file:
        for service in file.service:
            yield f"{file.package}.{service.name}", file.name.removesuffix(".proto").replace("/", ".") + "_pb2"
