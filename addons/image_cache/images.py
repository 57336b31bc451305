"""Images by reference: pushed ones, cached ones, and those of other registries."""

from __future__ import annotations

from hashlib import sha256
from pathlib import Path

from steersman._base import atomic_file, formats

from addons.image_cache import references
from addons.image_cache.blobs import Blob, BlobCache
from addons.image_cache.pushed import PushedImages
from addons.image_cache.references import NotFound, Reference
from addons.image_cache.upstream import Unreachable, Upstream
from component_base.registries import is_loopback


class Images:
    """The images that nodes can pull. Thread-safe."""

    def __init__(self, folder: Path, bytes_max: int, upstream: Upstream, pushed: PushedImages) -> None:
        """Cache blobs and tags in a folder, up to `bytes_max` of blobs.

        Raises:
            UnsupportedFormat: a newer release has used the folder.
        """
        folder.mkdir(parents=True, exist_ok=True)
        formats.mark_directory(folder, formats.IMAGE_CACHE)
        self._blobs = BlobCache(folder / "blobs", bytes_max)
        self._tags = folder / "tags"
        self._tags.mkdir(exist_ok=True)
        self._upstream = upstream
        self._pushed = pushed

    def digest(self, wanted: Reference) -> str:
        """Return the digest that a reference has now, or had when its registry last answered.

        Raises:
            NotFound: there is no such image, or its registry does not answer.
        """
        if wanted.has_digest:
            return wanted.reference
        if is_loopback(wanted.registry):
            return self._pushed.digest(wanted)
        known = self._tags / sha256(f"{wanted.registry}/{wanted.path}".encode()).hexdigest()
        try:
            with self._upstream.open(wanted, "HEAD") as response:
                digest = response.headers.get("Docker-Content-Digest", "")
        except Unreachable:
            if known.exists() and references.is_digest(last := known.read_text()):
                return last
            raise
        if not references.is_digest(digest):
            raise NotFound(f"{wanted.registry} did not send the digest of {wanted.path}")
        atomic_file.write(known, digest, sync=False)
        return digest

    def blob(self, wanted: Reference) -> Blob:
        """Return the manifest or blob of a digest.

        Raises:
            NotFound: it does not exist, or its registry does not answer.
        """
        if not is_loopback(wanted.registry):
            return self._blobs.get(wanted.reference, lambda: self._upstream.open(wanted))
        return self._pushed.blob(wanted)
