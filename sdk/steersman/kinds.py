"""The kinds of the API, read from the protobuf descriptors.

A kind is a service with the `steersman.meta.v1.resource` option. Its messages are imported on first use, so that
looking up a name is cheap. Custom resources are kinds that the process has learnt from a cluster:
`steersman.custom_resources`.
"""

from __future__ import annotations

import importlib
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from functools import cache, cached_property
from typing import TYPE_CHECKING, Any, cast

from steersman._kinds_index import ROWS

if TYPE_CHECKING:
    from google.protobuf.any_pb2 import Any as AnyMessage
    from google.protobuf.descriptor import ServiceDescriptor
    from google.protobuf.message import Message


class UnknownKindError(LookupError):
    """No kind has this name.

    Attributes:
        name: the name.
    """

    def __init__(self, name: str) -> None:
        super().__init__(f"unknown kind {name!r}")
        self.name = name


@dataclass(frozen=True)
class Kind:
    """A kind of object and the service that serves it.

    Attributes:
        group: API group, empty for the core group.
        version: API version.
        kind: name of the kind, "Pod".
        plural: "pods"; also the name in storage keys.
        singular: "pod".
        short_names: shorter names for the command line.
        namespaced: whether objects live in a namespace.
        categories: collective names for the command line.
        module: Python module of the messages.
        service: full name of the gRPC service.
    """

    group: str
    version: str
    kind: str
    plural: str
    singular: str
    short_names: tuple[str, ...]
    namespaced: bool
    categories: tuple[str, ...]
    module: str
    service: str

    @property
    def api_version(self) -> str:
        """The apiVersion in manifests: "v1", "apps/v1"."""
        return f"{self.group}/{self.version}" if self.group else self.version

    @property
    def qualified_plural(self) -> str:
        """Plural with its group, "deployments.apps"; unique among all kinds."""
        return f"{self.plural}.{self.group}" if self.group else self.plural

    def _message(self, name: str) -> type[Message]:
        message: type[Message] = getattr(importlib.import_module(self.module), name)
        return message

    @cached_property
    def message(self) -> type[Message]:
        """The object's message class."""
        return self._message(self.kind)

    @cached_property
    def list_message(self) -> type[Message]:
        """The message class of a list of objects."""
        return self._message(f"{self.kind}List")

    @cached_property
    def write_request(self) -> type[Message]:
        """The request of Create, Update, UpdateStatus and Apply."""
        return self._message(f"{self.kind}WriteRequest")

    @cached_property
    def watch_event(self) -> type[Message]:
        """The message of a watch."""
        return self._message(f"{self.kind}WatchEvent")

    @property
    def descriptor(self) -> ServiceDescriptor:
        """The descriptor of the service."""
        services: Any = self.message.DESCRIPTOR.file.services_by_name
        return cast("ServiceDescriptor", services[self.service.rpartition(".")[2]])

    @property
    def message_name(self) -> str:
        """Full name of the object's message in this process."""
        return f"{self.service.rpartition('.')[0]}.{self.kind}"

    @property
    def proto_name(self) -> str:
        """Full name of the object's message in proto files, which other processes know."""
        return self.message_name

    @cached_property
    def has_status(self) -> bool:
        """Return whether objects have a status that is written apart from the rest."""
        return "status" in self.message.DESCRIPTOR.fields_by_name

    def __str__(self) -> str:
        return f"{self.api_version} {self.kind}"


@cache
def _built_in() -> tuple[Kind, ...]:
    return tuple(Kind(*row) for row in ROWS)


class _CustomKinds:
    """The custom kinds of this process: those that the clusters serve to which it is connected."""

    def __init__(self) -> None:
        self.by_service: dict[str, Kind] = {}
        # Also of replaced and removed kinds, since there may still be objects.
        self.by_message: dict[str, Kind] = {}
        self.discover: Callable[[], None] | None = None
        self.failure = ""

    def complete(self) -> bool:
        """Run the discovery, if there is one that has not run; return whether it did."""
        discover, self.discover = self.discover, None
        if discover is None:
            return False
        discover()
        return True


_custom = _CustomKinds()


def add(kind: Kind) -> None:
    """Add a custom kind, or replace the one with the same service."""
    _custom.by_service[kind.service] = kind
    _custom.by_message[kind.message_name] = kind


def remove(kind: Kind) -> None:
    """Remove a custom kind, unless another one has replaced it."""
    if _custom.by_service.get(kind.service) == kind:
        del _custom.by_service[kind.service]


def discover_with(discover: Callable[[], None] | None) -> None:
    """Set a function that adds the custom kinds. It is called once, when a name is unknown or all kinds are needed."""
    _custom.discover, _custom.failure = discover, ""


def set_discovery_failure(reason: str) -> None:
    """Record that the custom kinds could not be read, until the next `discover_with`."""
    _custom.failure = reason


def discovery_failure() -> str:
    """Return why the custom kinds could not be read; empty if they were, or if there is no cluster."""
    return _custom.failure


def every() -> Iterator[Kind]:
    """All kinds, ordered by group and name; custom kinds last."""
    _custom.complete()
    return iter((*_built_in(), *_custom.by_service.values()))


def built_in() -> Iterator[Kind]:
    """The kinds that every cluster has, ordered by group and name."""
    return iter(_built_in())


def custom() -> Iterator[Kind]:
    """The custom kinds that are known by now."""
    return iter(list(_custom.by_service.values()))


@cache
def _by_message() -> dict[str, Kind]:
    return {kind.message_name: kind for kind in _built_in()}


def of(message: Message | type[Message]) -> Kind:
    """Return the kind of an object or of its message class.

    Raises:
        UnknownKindError: the message is not an object of a served kind.
        TypeError: it is no message.
    """
    descriptor = getattr(message, "DESCRIPTOR", None)
    if descriptor is None:
        raise TypeError(f"expected a kind such as steersman.core.v1.Pod, got {message!r:.80}")
    return by_message_name(descriptor.full_name)


def by_message_name(name: str) -> Kind:
    """Return the kind of the objects of a message, given by its full name in this process.

    Raises:
        UnknownKindError: there is none.
    """
    found = _by_message().get(name) or _custom.by_message.get(name)
    if found is None:
        raise UnknownKindError(name)
    return found


def packed(obj: Message) -> AnyMessage:
    """Return an object, or another message, as `google.protobuf.Any` under the name that other processes know."""
    from google.protobuf.any_pb2 import Any as Packed

    name = obj.DESCRIPTOR.full_name
    found = _custom.by_message.get(name)
    return Packed(
        type_url=f"type.googleapis.com/{found.proto_name if found is not None else name}", value=obj.SerializeToString()
    )


def _find(name: str, matches: Callable[[Kind], bool]) -> Kind:
    for kinds in (_built_in(), list(_custom.by_service.values())):
        for kind in kinds:
            if matches(kind):
                return kind
    if _custom.complete():
        return _find(name, matches)
    raise UnknownKindError(name)


def by_api(api_version: str, kind: str) -> Kind:
    """Return the kind for a manifest's apiVersion and kind.

    Raises:
        UnknownKindError: there is none.
    """
    return _find(f"{api_version} {kind}", lambda each: each.kind == kind and each.api_version == api_version)


def by_name(name: str) -> Kind:
    """Return the kind for a name on the command line: "pods", "po", "Pod", "deployments.apps", "deployments.v1.apps".

    Raises:
        UnknownKindError: there is none.
    """
    wanted = name.lower()
    return _find(
        name,
        lambda kind: (
            wanted
            in (
                kind.plural,
                kind.singular,
                kind.qualified_plural,
                f"{kind.singular}.{kind.group}",
                f"{kind.plural}.{kind.version}.{kind.group}",
                *kind.short_names,
            )
        ),
    )
