"""The content of images, through containerd's own API and `ctr`. CRI can only pull and remove images."""

from __future__ import annotations

import asyncio
import json
import tempfile
from asyncio.subprocess import DEVNULL, PIPE
from collections import deque
from collections.abc import AsyncGenerator, AsyncIterator, Sequence
from contextlib import aclosing, suppress

import cri

from nodeagent import child_process
from nodeagent.cri.channel import NAMESPACE, RuntimeChannel
from nodeagent.cri.images import ImageService
from nodeagent.errors import ImageError, RuntimeFailedError

_CONTENT = "/containerd.services.content.v1.Content"
_RECORDS = "/containerd.services.images.v1.Images"
DOCUMENT_BYTES_MAX = 4 * 1024 * 1024
MANIFESTS_MAX = 256
COMPLAINT_BYTES_MAX = 2000
# CRI learns of an imported image by an event.
VISIBLE_WITHIN_S = 30.0
POLL_S = 0.01


class ImageStore:
    """The images of the node. All methods raise RuntimeFailedError."""

    def __init__(self, endpoint: str, channel: RuntimeChannel, images: ImageService) -> None:
        address = endpoint.removeprefix("unix://").removeprefix("unix:")
        self._import = ("ctr", "--address", address, "--namespace", NAMESPACE, "images", "import")
        self._channel = channel
        self._images = images
        self._local: tuple[str, ...] | None = None

    async def describe(self, image: str, *, pull: bool) -> tuple[bytes, bytes]:
        """Return the manifest and the configuration of an image."""
        found = await self._images.find(image)
        if found is None and pull:
            try:
                found = await self._images.pull(image, (), cri.PodSandboxConfig())
            except ImageError as error:
                raise RuntimeFailedError("PullImage", "FAILED_PRECONDITION", error.message) from error
        if found is None:
            raise RuntimeFailedError("ImageStatus", "NOT_FOUND", f"image {image!r} not found")
        request = cri.ImageRecordRequest(name=found.id)
        record = await self._channel.call(f"{_RECORDS}/Get", request, cri.GetImageRecordResponse)
        # The ID is the digest of the configuration, so it tells which manifest of an index the runtime has chosen.
        waiting = deque([record.image.target.digest])
        for _ in range(MANIFESTS_MAX):
            if waiting and await self.has_blob(digest := waiting.popleft()):
                content = await self._read_document(digest)
                document = json.loads(content)
                if document.get("config", {}).get("digest") == found.id:
                    return content, await self._read_document(found.id)
                waiting += [each["digest"] for each in document.get("manifests", ())[:MANIFESTS_MAX]]
        raise RuntimeFailedError("Get", "FAILED_PRECONDITION", f"the manifest of {image!r} is missing; load it again")

    async def has_blob(self, digest: str) -> bool:
        """Return whether the node has a blob."""
        try:
            await self._channel.call(f"{_CONTENT}/Info", cri.ContentRequest(digest=digest), cri.ContentInfoResponse)
        except RuntimeFailedError as error:
            if error.code != "NOT_FOUND":
                raise
            return False
        return True

    async def read_blob(self, digest: str) -> AsyncGenerator[bytes, None]:
        """Yield a blob in parts."""
        request = cri.ContentRequest(digest=digest)
        async for response in self._channel.stream(f"{_CONTENT}/Read", request, cri.ReadContentResponse):
            yield response.data

    async def _read_document(self, digest: str) -> bytes:
        content = bytearray()
        async with aclosing(self.read_blob(digest)) as parts:
            async for part in parts:
                content += part
                if len(content) > DOCUMENT_BYTES_MAX:
                    raise RuntimeFailedError("Read", "FAILED_PRECONDITION", f"the document {digest} exceeds 4 MiB")
        return bytes(content)

    async def import_archive(self, archive: AsyncIterator[bytes], names: Sequence[str]) -> None:
        """Import and unpack an archive, and wait until pods can use the named images."""
        # A label of the namespace gives ctr the node's snapshotter.
        command = (*self._import, *await self._local_flag(), "-")
        with tempfile.TemporaryFile() as complaints:
            process = await asyncio.create_subprocess_exec(*command, stdin=PIPE, stdout=DEVNULL, stderr=complaints)
            assert process.stdin is not None
            try:
                # ctr stops reading at the first error, and before the padding of an archive.
                with suppress(ConnectionError):
                    async for data in archive:
                        if process.stdin.is_closing():
                            break
                        process.stdin.write(data)
                        await process.stdin.drain()
                process.stdin.close()
                code = await process.wait()
            finally:
                await child_process.end(process)
            if code:
                complaints.seek(0)
                said = complaints.read(COMPLAINT_BYTES_MAX).decode(errors="replace").strip()
                raise RuntimeFailedError("Import", "FAILED_PRECONDITION", said or f"ctr: exit code {code}")
        for name in names:
            await self._wait_until_visible(name)

    async def _wait_until_visible(self, name: str) -> None:
        for _ in range(round(VISIBLE_WITHIN_S / POLL_S)):
            if await self._images.find(name) is not None:
                return
            await asyncio.sleep(POLL_S)
        raise RuntimeFailedError("Import", "FAILED_PRECONDITION", f"the archive has no {name!r} for this platform")

    async def _local_flag(self) -> tuple[str, ...]:
        """Return the flag that bypasses the transfer service, which ignores that label. ctr 1.6 has neither."""
        if self._local is None:
            trial = (*self._import, "--local", "--help")
            process = await asyncio.create_subprocess_exec(*trial, stdin=DEVNULL, stdout=DEVNULL, stderr=DEVNULL)
            self._local = () if await process.wait() else ("--local",)
        return self._local

    async def delete(self, name: str) -> None:
        """Remove a name, and the image if it has no other."""
        found = await self._images.find(name)
        if found is None:
            return
        if found.names == (name,):
            await self._images.remove(found.id)
        else:
            request = cri.ImageRecordRequest(name=name)
            await self._channel.call(f"{_RECORDS}/Delete", request, cri.DeleteImageRecordResponse)
