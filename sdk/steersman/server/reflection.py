"""Server reflection with JSON names and comments: grpcurl prints the names of manifests, and the documentation.

Services of custom resources are added and removed while the server runs.
"""

from __future__ import annotations

from collections.abc import AsyncIterable, AsyncIterator, Iterable, Iterator
from functools import cache

from google.protobuf.descriptor_pb2 import DescriptorProto, FileDescriptorProto
from grpc_reflection.v1alpha import reflection, reflection_pb2
from typing_extensions import override

from steersman.messages import descriptors

SERVICE_NAME = reflection.SERVICE_NAME


class ReflectionServicer(reflection.aio.ReflectionServicer):  # type: ignore[misc]
    """grpcio's servicer, with complete descriptors of the API's files."""

    def __init__(self, services: Iterable[str]) -> None:
        """Create a servicer for services whose messages this process has."""
        self._present = frozenset(services)
        self._added: dict[str, bytes] = {}
        super().__init__(self._present)

    def add(self, service: str, file: bytes) -> None:
        """Add a service with the file that defines it, an encoded FileDescriptorProto."""
        self._added[service] = file

    def remove(self, service: str) -> None:
        """Remove an added service."""
        self._added.pop(service, None)

    @override
    async def ServerReflectionInfo(
        self, request_iterator: AsyncIterable[reflection_pb2.ServerReflectionRequest], unused_context: object
    ) -> AsyncIterator[reflection_pb2.ServerReflectionResponse]:
        async for request in request_iterator:
            response = self._answer_for_added(request)
            if response is not None:
                yield response
                continue
            async for other in super().ServerReflectionInfo(_only(request), unused_context):
                if other.HasField("file_descriptor_response"):
                    files = other.file_descriptor_response.file_descriptor_proto
                    files[:] = [_complete(file) for file in files]
                yield other

    def _answer_for_added(
        self, request: reflection_pb2.ServerReflectionRequest
    ) -> reflection_pb2.ServerReflectionResponse | None:
        """Return the response to a request that concerns added services, or None."""
        response = reflection_pb2.ServerReflectionResponse(original_request=request)
        if request.HasField("list_services"):
            for name in sorted([*self._present, *self._added]):
                response.list_services_response.service.add(name=name)
            return response
        file: FileDescriptorProto | None = None
        if request.HasField("file_containing_symbol"):
            file = self._file_of(request.file_containing_symbol)
        elif request.HasField("file_by_filename"):
            file = next((each for each in self._files() if each.name == request.file_by_filename), None)
        if file is None:
            return None
        files = [with_absolute_names(file).SerializeToString(), *_dependencies(file)]
        response.file_descriptor_response.file_descriptor_proto.extend(files)
        return response

    def _file_of(self, symbol: str) -> FileDescriptorProto | None:
        """Return the file that defines a service, a method or a message."""
        for file in self._files(symbol):
            name = symbol.removeprefix(f"{file.package}.").partition(".")[0]
            if name in {*(each.name for each in file.service), *(each.name for each in file.message_type)}:
                return file
        return None

    def _files(self, symbol: str = "") -> Iterator[FileDescriptorProto]:
        """Decode the files, or only those whose package can contain a symbol."""
        for service, file in self._added.items():
            if not symbol or symbol.startswith(f"{service.rpartition('.')[0]}."):
                yield FileDescriptorProto.FromString(file)


async def _only(
    request: reflection_pb2.ServerReflectionRequest,
) -> AsyncIterator[reflection_pb2.ServerReflectionRequest]:
    yield request


def _dependencies(file: FileDescriptorProto) -> Iterator[bytes]:
    """Yield all files of the API that a file imports, directly or not."""
    seen: set[str] = set()
    waiting = list(file.dependency)
    while waiting:
        name = waiting.pop()
        if name not in seen:
            seen.add(name)
            waiting += FileDescriptorProto.FromString(_by_name()[name]).dependency
            yield _by_name()[name]


def with_absolute_names(file: FileDescriptorProto) -> FileDescriptorProto:
    """Return a file in which the names of its own types are absolute, as clients expect them."""
    copy = FileDescriptorProto()
    copy.CopyFrom(file)

    def resolve(message: DescriptorProto, scopes: list[tuple[str, set[str]]]) -> None:
        path = f"{scopes[-1][0]}.{message.name}"
        inner = [*scopes, (path, {nested.name for nested in message.nested_type})]
        for field in message.field:
            if field.type_name and not field.type_name.startswith("."):
                scope = next(scope for scope, names in reversed(inner) if field.type_name in names)
                field.type_name = f"{scope}.{field.type_name}"
        for nested in message.nested_type:
            resolve(nested, inner)

    root = (f".{file.package}", {message.name for message in file.message_type})
    for message in copy.message_type:
        resolve(message, [root])
    for service in copy.service:
        for method in service.method:
            for name in ("input_type", "output_type"):
                if not getattr(method, name).startswith("."):
                    setattr(method, name, f"{root[0]}.{getattr(method, name)}")
    return copy


@cache
def _by_name() -> dict[str, bytes]:
    return {file.name: file.SerializeToString() for file in descriptors.file_set().file}


def _complete(serialized: bytes) -> bytes:
    """Return the complete descriptor of a file; that of a foreign protocol as it is."""
    return _by_name().get(FileDescriptorProto.FromString(serialized).name, serialized)
