"""Images through CRI: look-up and pulls."""

from __future__ import annotations

import asyncio
import base64
import binascii
import json
from collections.abc import Iterable
from dataclasses import dataclass
from fnmatch import fnmatchcase

import cri
from steersman.core.v1.secret_pb2 import Secret

from nodeagent.cri.channel import RuntimeChannel
from nodeagent.errors import ImageError, RuntimeFailedError

PULL_TIMEOUT_S = 3600.0
DEFAULT_REGISTRY = "docker.io"


@dataclass(frozen=True)
class PresentImage:
    """An image on the node.

    Attributes:
        id: image ID, a hash of the content.
        uid: default user as a number, if it is one.
        user: default user as a name; empty if it is a number or not set.
        names: references with tags and digests.
        size_bytes: size on disk.
    """

    id: str
    uid: int | None
    user: str
    names: tuple[str, ...]
    size_bytes: int


def _present(image: cri.Image) -> PresentImage:
    return PresentImage(
        id=image.id,
        uid=image.uid.value if image.HasField("uid") else None,
        user=image.username,
        names=(*image.repo_digests, *image.repo_tags),
        size_bytes=image.size,
    )


def pull_policy(image: str, given: str) -> str:
    """Return the pull policy: Always, IfNotPresent or Never; the default for `:latest` and no tag is Always."""
    if given:
        return given
    last = image.rpartition("/")[2]
    if "@" in last:
        return "IfNotPresent"
    tag = last.partition(":")[2]
    return "Always" if tag in ("", "latest") else "IfNotPresent"


def credentials(image: str, secrets: Iterable[Secret]) -> list[cri.AuthConfig]:
    """Return the credentials of pull secrets that match an image's registry, most specific first."""
    reference = image.removeprefix("index.") if image.startswith(f"index.{DEFAULT_REGISTRY}/") else image
    reference = reference if _has_registry(image) else f"{DEFAULT_REGISTRY}/{image}"
    found: list[tuple[int, cri.AuthConfig]] = []
    for secret in secrets:
        for key in (".dockerconfigjson", ".dockercfg"):
            if key not in secret.data:
                continue
            try:
                document = json.loads(secret.data[key])
            except ValueError:
                continue
            entries = document.get("auths", document if key == ".dockercfg" else {})
            for registry, entry in entries.items():
                prefix = registry.removeprefix("https://").removeprefix("http://").rstrip("/")
                prefix = prefix.removesuffix("/v1").removesuffix("/v2").replace("index.docker.io", DEFAULT_REGISTRY)
                if _is_for(prefix, reference):
                    found.append((len(prefix), _auth(entry)))
    return [auth for _, auth in sorted(found, key=lambda each: -each[0])]


def _is_for(prefix: str, reference: str) -> bool:
    """Return whether credentials for a registry and path apply to an image. A * matches within one label."""
    (pattern, _, path), (host, _, repository) = prefix.partition("/"), reference.partition("/")
    (pattern, _, wanted_port), (host, _, port) = pattern.partition(":"), host.partition(":")
    wanted, labels = pattern.split("."), host.split(".")
    is_host = wanted_port == port and len(wanted) == len(labels) and all(map(fnmatchcase, labels, wanted))
    # Brackets in a pattern would not match the brackets of an IPv6 address.
    is_host = is_host or prefix.partition("/")[0] == reference.partition("/")[0]
    return is_host and (not path or repository == path or repository.startswith((f"{path}/", f"{path}:", f"{path}@")))


def _has_registry(image: str) -> bool:
    first, slash, _ = image.partition("/")
    return bool(slash) and ("." in first or ":" in first or first == "localhost")


def _auth(entry: dict[str, str]) -> cri.AuthConfig:
    username, password = entry.get("username", ""), entry.get("password", "")
    if entry.get("auth") and not username:
        try:
            username, _, password = base64.b64decode(entry["auth"]).decode().partition(":")
        except (binascii.Error, UnicodeDecodeError):
            username = ""
    return cri.AuthConfig(username=username, password=password, identity_token=entry.get("identitytoken", ""))


class ImageService:
    """The runtime's images. Concurrent pulls of the same image are combined."""

    def __init__(self, channel: RuntimeChannel) -> None:
        self._channel = channel
        self._pulls: dict[str, asyncio.Lock] = {}

    async def find(self, image: str) -> PresentImage | None:
        """Return the image if it is present.

        Raises:
            RuntimeFailedError: the runtime failed.
        """
        answer = await self._channel.call(
            "ImageService/ImageStatus",
            cri.ImageStatusRequest(image=cri.ImageSpec(image=image)),
            cri.ImageStatusResponse,
        )
        return _present(answer.image) if answer.HasField("image") else None

    async def every(self) -> list[PresentImage]:
        """Return all images of the node, largest first.

        Raises:
            RuntimeFailedError: the runtime failed.
        """
        answer = await self._channel.call("ImageService/ListImages", cri.ListImagesRequest(), cri.ListImagesResponse)
        return sorted(map(_present, answer.images), key=lambda each: -each.size_bytes)

    async def remove(self, image_id: str) -> None:
        """Remove an image with all its names.

        Raises:
            RuntimeFailedError: the runtime failed.
        """
        request = cri.RemoveImageRequest(image=cri.ImageSpec(image=image_id))
        await self._channel.call("ImageService/RemoveImage", request, cri.RemoveImageResponse)

    async def pull(self, image: str, secrets: Iterable[Secret], sandbox: cri.PodSandboxConfig) -> PresentImage:
        """Pull an image, with each matching credential until one works.

        Raises:
            ImageError: the image cannot be pulled.
        """
        lock = self._pulls.setdefault(image, asyncio.Lock())
        async with lock:
            failure = ""
            for auth in [*credentials(image, secrets), None]:
                request = cri.PullImageRequest(image=cri.ImageSpec(image=image), sandbox_config=sandbox)
                if auth is not None:
                    request.auth.CopyFrom(auth)
                try:
                    await self._channel.call(
                        "ImageService/PullImage", request, cri.PullImageResponse, timeout_s=PULL_TIMEOUT_S
                    )
                    found = await self.find(image)
                    if found is not None:
                        return found
                    failure = "the runtime does not show it after fetching it"
                except RuntimeFailedError as error:
                    reason = "InvalidImageName" if "invalid reference format" in error.message else "ErrImagePull"
                    if reason == "InvalidImageName":
                        raise ImageError(reason, error.message) from error
                    failure = error.message
            raise ImageError("ErrImagePull", failure)
