"""NodeImages: the images of a node, relayed to its agent."""

from __future__ import annotations

from collections.abc import AsyncIterator

import grpc
from google.protobuf.message import Message
from google.protobuf.message_factory import GetMessageClass
from steersman.images.v1 import node_images_pb2 as messages
from typing_extensions import override

from apiserver import errors
from apiserver.authn.user import User
from apiserver.authz.attributes import Attributes
from apiserver.registry.registry import Registry
from apiserver.rpc.attributes import ApiMethod
from apiserver.rpc.context import HandlerContext
from apiserver.rpc.pipeline import RequestPipeline, StreamCall
from apiserver.rpc.pods.streams import relay
from component_base.node_channels import NodeChannel, address_of

_DESCRIPTOR = messages.DESCRIPTOR.services_by_name["NodeImages"]
SERVICE: str = _DESCRIPTOR.full_name
_VERBS = {"Get": "get", "FindMissingBlobs": "get", "ReadBlob": "get", "Import": "create", "Delete": "delete"}

_Request = (
    messages.GetImageRequest
    | messages.FindMissingBlobsRequest
    | messages.ReadBlobRequest
    | messages.ImportImageRequest
    | messages.DeleteImageRequest
)


def _node_of(request: _Request | None) -> str:
    if isinstance(request, messages.ImportImageRequest):
        return request.start.name
    return "" if request is None else request.name


def _encode(request: _Request) -> bytes:
    return request.SerializeToString()


class _ImageMethod(ApiMethod):
    """A method of this service, which is authorized as the subresource `images` of a node."""

    def __init__(self, name: str) -> None:
        super().__init__("nodes/images", _VERBS[name])
        self._rpc = _DESCRIPTOR.methods_by_name[name]
        self._path = f"/{SERVICE}/{name}"

    @property
    @override
    def path(self) -> str:
        return self._path

    @override
    def attributes_of(self, request: _Request | None) -> Attributes:
        pulls = isinstance(request, messages.GetImageRequest) and request.pull
        return self.attributes._replace(verb="create" if pulls else self.verb, name=_node_of(request))


def handler(pipeline: RequestPipeline, nodes: Registry, node_channel: NodeChannel) -> grpc.GenericRpcHandler:
    """Return the handler of the service. All methods are served as streams, which take no seat while a node works."""

    def relayed(method: ApiMethod) -> StreamCall:
        async def call(
            _user: User, given: _Request | AsyncIterator[_Request], _context: HandlerContext
        ) -> AsyncIterator[bytes]:
            first = await anext(given, None) if isinstance(given, AsyncIterator) else given
            name = _node_of(first)
            if first is None or not name:
                raise errors.BadRequest("start.name" if method.takes_stream else "name", "required")
            node, _ = await nodes.get_object("", name)
            address = address_of(node)
            if not address:
                raise errors.NodeUnreachable(name, "it has not reported the address of its agent")

            async def requests() -> AsyncIterator[_Request]:
                yield first
                if isinstance(given, AsyncIterator):
                    async for request in given:
                        yield request

            channel = node_channel(name, address)
            async for response in relay(name, channel.stream_stream(method.path, _encode)(requests())):
                yield response

        return call

    methods: dict[str, grpc.RpcMethodHandler[Message, object]] = {}
    for rpc in _DESCRIPTOR.methods:
        method = _ImageMethod(rpc.name)
        create = grpc.stream_stream_rpc_method_handler if method.takes_stream else grpc.unary_stream_rpc_method_handler
        decode = GetMessageClass(rpc.input_type).FromString
        methods[rpc.name] = create(pipeline.stream_of(method, relayed(method)), decode)
    return grpc.method_handlers_generic_handler(SERVICE, methods)
