"""The images on the nodes of a cluster, through the service NodeImages."""

from __future__ import annotations

import asyncio
import json
from collections.abc import AsyncIterator, Awaitable, Callable, Iterable, Iterator, Sequence
from dataclasses import dataclass, field
from pathlib import Path
from typing import TypeVar

import grpc
from google.protobuf.message import Message
from steersman import errors
from steersman.client import Api
from steersman.core.v1 import Node
from steersman.images.v1 import node_images_pb2 as messages
from steersman.rules.conditions import is_ready
from steersman.rules.nodes import simulated

from steer.errors import CommandError
from steer.images import archives
from steer.images.image import BUILT_IN, LOCAL, Image, Layer

SERVICE = "steersman.images.v1.NodeImages"
NODES_AT_ONCE = 8
QUERY_TIMEOUT_S = 60.0
TRANSFER_TIMEOUT_S = 3600.0

M = TypeVar("M", bound=Message)


@dataclass(frozen=True)
class Delivery:
    """The nodes that have got an image, and the reason for each of the others."""

    loaded: list[str] = field(default_factory=list)
    failures: dict[str, str] = field(default_factory=dict)

    def check_complete(self) -> None:
        """Raise CommandError if a node was left out."""
        if self.failures:
            count = f"{len(self.failures)} of {len(self.failures) + len(self.loaded)}"
            raise CommandError(_list_failures(f"{count} nodes did not get the image", self.failures))


def _list_failures(heading: str, failures: dict[str, str]) -> str:
    return "\n".join([f"{heading}:", *(f"  {node}: {reason}" for node, reason in sorted(failures.items()))])


async def list_nodes(api: Api) -> list[Node]:
    """Return all nodes. Raises CommandError if none can take an image."""
    nodes = await api.nodes.list()
    if nodes and all(map(simulated.is_simulated, nodes)):
        remedy = "run the program on this machine, or start real nodes with steer up"
        raise CommandError(f"no node takes an image: {simulated.NO_CONTAINERS}; {remedy}")
    if not any(map(is_ready, nodes)):
        raise CommandError("no node is ready; see steer get nodes")
    return nodes


class NodeImages:
    """Reads and writes images. Layers that one node has and another needs pass through `scratch`."""

    def __init__(self, api: Api, scratch: Path) -> None:
        self._api = api
        self._scratch = scratch
        self._downloads: dict[str, Path] = {}
        self._downloading = asyncio.Lock()

    async def find(self, name: str) -> Image:
        """Return an image that any node has, or else let one pull it. Raises CommandError."""
        failures = {}
        lacking = []
        for node in (each.metadata.name for each in await list_nodes(self._api) if is_ready(each)):
            try:
                return await self._get(node, name, pull=False)
            except errors.NotFound:
                lacking.append(node)
            except (errors.Forbidden, errors.Unauthenticated):
                raise
            except errors.ApiError as error:
                failures[node] = _reason(error)
        if not lacking:
            raise CommandError(_list_failures(f"cannot read the base image {name}", failures))
        problem = f"no node has the base image {name}"
        if not name.startswith((BUILT_IN, LOCAL)):
            try:
                return await self._get(lacking[0], name, pull=True)
            except errors.FailedPrecondition as error:
                problem += f", and {lacking[0]} cannot pull it ({error.message})"
        raise CommandError(f"{problem}; steer image load adds it, and steer build --help names the built-in ones")

    async def _get(self, node: str, name: str, *, pull: bool) -> Image:
        request = messages.GetImageRequest(name=node, image=name, pull=pull)
        found = await self._call("Get", [request], messages.Image, TRANSFER_TIMEOUT_S if pull else QUERY_TIMEOUT_S)
        layers = json.loads(found.manifest)["layers"] or ()
        return Image(
            found.config, tuple(Layer(each["digest"], each["size"], node, each["mediaType"]) for each in layers)
        )

    async def fetch_layers(self, layers: Iterable[Layer]) -> dict[str, Path]:
        """Return the files of layers by their digests."""
        async with self._downloading:
            return {each.digest: await self._fetch(each) for each in layers}

    async def _fetch(self, layer: Layer) -> Path:
        if isinstance(layer.source, Path):
            return layer.source
        if layer.digest not in self._downloads:
            path = self._scratch / f"download-{len(self._downloads)}"
            request = messages.ReadBlobRequest(name=layer.source, digest=layer.digest)
            with path.open("wb") as file:
                async for part in self._stream("ReadBlob", [request], messages.ReadBlobResponse, TRANSFER_TIMEOUT_S):
                    file.write(part.data)
            self._downloads[layer.digest] = path
        return self._downloads[layer.digest]

    async def load(self, image: Image, names: Sequence[str]) -> Delivery:
        """Give every node an image. A node gets only the layers that it lacks."""

        async def load_into(node: Node) -> None:
            name = node.metadata.name
            architecture = node.status.node_info.architecture
            if architecture not in ("", image.architecture):
                raise CommandError(f"the node is {architecture} and the image {image.architecture}; use a registry")
            request = messages.FindMissingBlobsRequest(name=name, digests=[each.digest for each in image.layers])
            missing = await self._call("FindMissingBlobs", [request], messages.FindMissingBlobsResponse)
            files = await self.fetch_layers(each for each in image.layers if each.digest in missing.digests)
            await self._import(name, names, archives.stream_image(image, names, files))

        return await self._on_each(load_into)

    async def load_archive(self, path: Path, names: Sequence[str]) -> Delivery:
        """Give every node the images in an archive."""
        return await self._on_each(lambda node: self._import(node.metadata.name, names, archives.stream_file(path)))

    async def delete(self, name: str) -> Delivery:
        """Remove an image from every node."""

        async def delete_from(node: Node) -> None:
            request = messages.DeleteImageRequest(name=node.metadata.name, image=name)
            await self._call("Delete", [request], messages.DeleteImageResponse)

        return await self._on_each(delete_from)

    async def _import(self, node: str, names: Sequence[str], archive: Iterable[bytes]) -> None:
        def requests() -> Iterator[Message]:
            yield messages.ImportImageRequest(start=messages.ImportImageStart(name=node, images=names))
            yield from (messages.ImportImageRequest(data=part) for part in archive)

        await self._call("Import", requests(), messages.ImportImageResponse, TRANSFER_TIMEOUT_S)

    async def _on_each(self, work: Callable[[Node], Awaitable[None]]) -> Delivery:
        delivery = Delivery()
        waiting = iter(await list_nodes(self._api))

        async def worker() -> None:
            for node in waiting:
                try:
                    if not is_ready(node):
                        raise CommandError("the node is not ready; start it, and repeat the command")
                    await work(node)
                    delivery.loaded.append(node.metadata.name)
                except (errors.ApiError, CommandError) as error:
                    delivery.failures[node.metadata.name] = _reason(error)

        async with asyncio.TaskGroup() as group:
            for _ in range(NODES_AT_ONCE):
                group.create_task(worker())
        delivery.loaded.sort()
        return delivery

    async def _call(
        self, method: str, requests: Iterable[Message], response: type[M], timeout_s: float = QUERY_TIMEOUT_S
    ) -> M:
        [answer] = [each async for each in self._stream(method, requests, response, timeout_s)]
        return answer

    async def _stream(
        self, method: str, requests: Iterable[Message], response: type[M], timeout_s: float
    ) -> AsyncIterator[M]:
        async def sent() -> AsyncIterator[Message]:
            for request in requests:
                yield request

        start = self._api.channel.stream_stream(f"/{SERVICE}/{method}", _encode, response.FromString)
        call = start(sent(), metadata=self._api.metadata, timeout=timeout_s)
        try:
            async for answer in call:
                yield answer
        except grpc.aio.AioRpcError as error:
            raise errors.from_rpc(error) from None
        finally:
            call.cancel()


def _encode(request: Message) -> bytes:
    return request.SerializeToString()


def _reason(error: errors.ApiError | CommandError) -> str:
    if isinstance(error, errors.Unsupported):
        return "the node or the apiserver runs a release that takes no images; upgrade it, or use a registry"
    if isinstance(error, errors.Unavailable):
        return f"{error.message}; repeat the command when it is back"
    return error.message if isinstance(error, errors.ApiError) else str(error)
