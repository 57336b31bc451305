"""gRPC service for the images of the node."""

from __future__ import annotations

from collections.abc import AsyncIterator, Callable
from typing import TypeVar

import grpc
import structlog
from google.protobuf.message import Message
from steersman.images.v1 import node_images_pb2 as messages

from nodeagent.cri.image_store import ImageStore
from nodeagent.rpc.errors import BadRequestError, status_of

log = structlog.get_logger(__name__)

SERVICE: str = messages.DESCRIPTOR.services_by_name["NodeImages"].full_name
DIGESTS_MAX = 1000

R = TypeVar("R")
Context = grpc.aio.ServicerContext[Message, bytes]


class NodeImages:
    """The gRPC service over the image store. On the wire, a single response is a stream of one."""

    def __init__(self, store: ImageStore) -> None:
        self._store = store

    def handler(self) -> grpc.GenericRpcHandler:
        """Return the handler for the gRPC server."""
        of_one = grpc.unary_stream_rpc_method_handler
        of_many = grpc.stream_stream_rpc_method_handler
        return grpc.method_handlers_generic_handler(
            SERVICE,
            {
                "Get": of_one(_served(self._get), messages.GetImageRequest.FromString),
                "FindMissingBlobs": of_one(_served(self._find_missing), messages.FindMissingBlobsRequest.FromString),
                "ReadBlob": of_one(_served(self._read_blob), messages.ReadBlobRequest.FromString),
                "Import": of_many(_served(self._import), messages.ImportImageRequest.FromString),
                "Delete": of_one(_served(self._delete), messages.DeleteImageRequest.FromString),
            },
        )

    async def _get(self, request: messages.GetImageRequest) -> AsyncIterator[Message]:
        manifest, config = await self._store.describe(request.image, pull=request.pull)
        yield messages.Image(manifest=manifest, config=config)

    async def _find_missing(self, request: messages.FindMissingBlobsRequest) -> AsyncIterator[Message]:
        if len(request.digests) > DIGESTS_MAX:
            raise BadRequestError(f"digests: at most {DIGESTS_MAX} are allowed")
        missing = [each for each in request.digests if not await self._store.has_blob(each)]
        yield messages.FindMissingBlobsResponse(digests=missing)

    async def _read_blob(self, request: messages.ReadBlobRequest) -> AsyncIterator[Message]:
        async for data in self._store.read_blob(request.digest):
            yield messages.ReadBlobResponse(data=data)

    async def _import(self, requests: AsyncIterator[messages.ImportImageRequest]) -> AsyncIterator[Message]:
        requests = aiter(requests)
        first = await anext(requests, None)
        if first is None or not first.HasField("start"):
            raise BadRequestError("start: required in the first message")
        await self._store.import_archive((each.data async for each in requests), first.start.images)
        log.info("imported images", images=list(first.start.images))
        yield messages.ImportImageResponse()

    async def _delete(self, request: messages.DeleteImageRequest) -> AsyncIterator[Message]:
        await self._store.delete(request.image)
        yield messages.DeleteImageResponse()


def _served(method: Callable[[R], AsyncIterator[Message]]) -> Callable[[R, Context], AsyncIterator[bytes]]:
    async def serve(request: R, context: Context) -> AsyncIterator[bytes]:
        try:
            async for response in method(request):
                yield response.SerializeToString()
        except Exception as error:
            code, message = status_of(error)
            if code is grpc.StatusCode.INTERNAL:
                log.exception("image request failed")
            await context.abort(code, message)

    return serve
