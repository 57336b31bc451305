"""Images and their names as values, in the format of the OCI image specification."""

from __future__ import annotations

import hashlib
import json
import re
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import NamedTuple

from steer.errors import USAGE, CommandError

MANIFEST_TYPE = "application/vnd.oci.image.manifest.v1+json"
CONFIG_TYPE = "application/vnd.oci.image.config.v1+json"
LAYER_TYPE = "application/vnd.oci.image.layer.v1.tar"
# Images under these names are in no registry.
BUILT_IN = "steersman.local/"
LOCAL = "localhost/"
_WORD = r"[a-z0-9]+(?:(?:[._]|__|-+)[a-z0-9]+)*"
_NAME = re.compile(rf"(?:[a-z0-9.-]+:\d+/)?{_WORD}(?:/{_WORD})*(?::\w[\w.-]{{0,127}})?", re.ASCII)


class ImageName(NamedTuple):
    """A repository with its registry, and a tag that may be empty."""

    repository: str
    tag: str = ""

    def __str__(self) -> str:
        return f"{self.repository}:{self.tag}" if self.tag else self.repository


def split_name(text: str) -> ImageName:
    """Return the name that a node looks up for a container's `image`, without a digest."""
    name = text.partition("@")[0]
    repository, _, tag = name.rpartition(":") if ":" in name.rpartition("/")[2] else (name, "", "")
    registry, slash, path = repository.partition("/")
    if not slash or not (registry == "localhost" or "." in registry or ":" in registry):
        registry = "docker.io"
        path = repository
    if registry in ("docker.io", "index.docker.io"):
        repository = f"docker.io/{path}" if "/" in path else f"docker.io/library/{path}"
    return ImageName(repository, tag)


def parse_name(text: str) -> ImageName:
    """Return the name for a new image. Raises CommandError if it is invalid."""
    if len(text) > 255 or not _NAME.fullmatch(text):
        raise CommandError(f"invalid image name {text!r}; give -t a lowercase name such as app or team/app:1", USAGE)
    return split_name(text)


def to_object_name(text: str) -> str:
    """Return the name of a directory or an image as a DNS label."""
    return re.sub(r"[^a-z0-9]+", "-", text.lower())[:50].strip("-")


def digest_of(content: bytes) -> str:
    """Return the digest of a blob."""
    return f"sha256:{hashlib.sha256(content).hexdigest()}"


def to_document(data: object) -> bytes:
    """Return JSON that is the same for equal data."""
    return json.dumps(data, sort_keys=True, separators=(",", ":")).encode()


@dataclass(frozen=True)
class Layer:
    """A layer. `source` is its file on this machine, or the name of a node that has it."""

    digest: str
    size: int
    source: Path | str
    media_type: str = LAYER_TYPE


@dataclass(frozen=True)
class Image:
    """An image for one platform: its configuration as JSON, and its layers, lowest first."""

    config: bytes
    layers: tuple[Layer, ...]

    @property
    def content_tag(self) -> str:
        """A tag that changes with the content: the start of the image's ID."""
        return hashlib.sha256(self.config).hexdigest()[:12]

    @property
    def architecture(self) -> str:
        """Such as "amd64"."""
        return str(json.loads(self.config).get("architecture", ""))

    @property
    def working_directory(self) -> str:
        """The directory in which its containers start."""
        return str((json.loads(self.config).get("config") or {}).get("WorkingDir") or "/")

    @property
    def manifest(self) -> bytes:
        """Its manifest."""
        config = {"mediaType": CONFIG_TYPE, "digest": digest_of(self.config), "size": len(self.config)}
        layers = [{"mediaType": each.media_type, "digest": each.digest, "size": each.size} for each in self.layers]
        return to_document({"schemaVersion": 2, "mediaType": MANIFEST_TYPE, "config": config, "layers": layers})

    def extend(self, layers: Sequence[Layer], settings: Mapping[str, object]) -> Image:
        """Return the image with further uncompressed layers, and with other defaults such as `Entrypoint`."""
        data = json.loads(self.config)
        data["config"] = {**(data.get("config") or {}), **settings}
        data["rootfs"]["diff_ids"] = [*(data["rootfs"].get("diff_ids") or ()), *(each.digest for each in layers)]
        if data.get("history"):
            data["history"] += [{"created": "1970-01-01T00:00:00Z", "created_by": "steer build"} for _ in layers]
        return Image(to_document(data), (*self.layers, *layers))
