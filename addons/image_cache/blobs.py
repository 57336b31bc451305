"""Cached blobs. Several readers can follow one download."""

from __future__ import annotations

import hashlib
import os
import threading
import weakref
from collections.abc import Callable, Iterator
from contextlib import suppress
from dataclasses import dataclass
from http.client import HTTPResponse
from pathlib import Path

import structlog
from steersman._base import atomic_file

CHUNK_BYTES = 1 << 20

log = structlog.get_logger("image-cache")


@dataclass(frozen=True)
class Blob:
    """The size of a blob, and its content in chunks. Reading them raises `OSError` if the download fails."""

    size: int
    chunks: Iterator[bytes]


def read_file(path: Path) -> Blob:
    """Return a file as a blob.

    Raises:
        FileNotFoundError: there is no such file.
    """
    file = path.open("rb")

    def chunks() -> Iterator[bytes]:
        with file:
            while chunk := file.read(CHUNK_BYTES):
                yield chunk

    return Blob(os.fstat(file.fileno()).st_size, chunks())


class BlobCache:
    """Blobs in a folder, by digest. Thread-safe."""

    def __init__(self, folder: Path, bytes_max: int) -> None:
        """Use a folder; the least recently used blobs are deleted when it exceeds `bytes_max`."""
        self._folder = folder
        self._bytes_max = bytes_max
        self._lock = threading.Lock()
        self._downloads: dict[str, _Download] = {}
        folder.mkdir(parents=True, exist_ok=True)
        for unfinished in folder.glob("*.part"):
            unfinished.unlink()

    def get(self, digest: str, request: Callable[[], HTTPResponse]) -> Blob:
        """Return a blob, from the answer to a request if it is not cached. Concurrent calls share one request.

        Raises:
            Exception: whatever `request` raised.
        """
        path = self._folder / digest.removeprefix("sha256:")
        with self._lock:
            with suppress(FileNotFoundError):
                os.utime(path)
                return read_file(path)
            download = self._downloads.get(digest)
            if download is None:
                download = self._downloads[digest] = _Download(path.with_suffix(".part"))
                # In a thread of its own, so that it goes on when the first reader hangs up.
                threading.Thread(target=self._fetch, args=(digest, download, request, path), daemon=True).start()
        return download.follow()

    def _fetch(self, digest: str, download: _Download, request: Callable[[], HTTPResponse], path: Path) -> None:
        try:
            with request() as response:
                download.write(response, digest)
            # The digest of a cached blob is not checked again, so a power cut must not tear it.
            atomic_file.publish(download.path, path)
        except Exception as error:
            download.fail(error)
            download.path.unlink(missing_ok=True)
        finally:
            with self._lock:
                del self._downloads[digest]
                self._delete_oldest()

    def _delete_oldest(self) -> None:
        found = [(path, path.stat()) for path in self._folder.iterdir() if path.suffix != ".part"]
        size = sum(stat.st_size for _, stat in found)
        for path, stat in sorted(found, key=lambda each: each[1].st_mtime):
            if size <= self._bytes_max:
                break
            path.unlink()
            size -= stat.st_size


class _Download:
    """A blob on its way from a registry into a file."""

    def __init__(self, path: Path) -> None:
        self.path = path
        self._file = os.open(path, os.O_RDWR | os.O_CREAT | os.O_TRUNC, 0o600)
        # Readers may need the file after it was completed or deleted.
        weakref.finalize(self, os.close, self._file)
        self._size: int | None = None
        self._written = 0
        self._failure: Exception | None = None
        self._changed = threading.Condition()

    def write(self, response: HTTPResponse, digest: str) -> None:
        """Write the body of a response.

        Raises:
            ValueError: it has no length, or another digest.
            OSError: the connection or the disk failed.
        """
        if response.length is None:
            raise ValueError("the registry did not send a Content-Length")
        size, content = response.length, hashlib.sha256()
        with self._changed:
            self._size = size
            self._changed.notify_all()
        while chunk := response.read(CHUNK_BYTES):
            content.update(chunk)
            view = memoryview(chunk)
            while view:
                view = view[os.write(self._file, view) :]
            if self._written + len(chunk) == size and f"sha256:{content.hexdigest()}" != digest:
                raise ValueError(f"the registry sent other content than {digest}")
            with self._changed:
                self._written += len(chunk)
                self._changed.notify_all()
        if self._written != size:
            raise OSError(f"the connection ended after {self._written} of {size} bytes")

    def fail(self, error: Exception) -> None:
        """Tell the readers that there will be no more content."""
        log.info("download failed", file=self.path.name, error=str(error))
        with self._changed:
            self._failure = error
            self._changed.notify_all()

    def follow(self) -> Blob:
        """Return the blob as soon as its size is known. Its chunks arrive as they are written."""
        with self._changed:
            self._changed.wait_for(lambda: self._size is not None or self._failure)
            if self._size is None:
                assert self._failure is not None
                raise self._failure
            return Blob(self._size, self._chunks(self._size))

    def _chunks(self, size: int) -> Iterator[bytes]:
        position = 0
        while position < size:
            with self._changed:
                while self._written <= position:
                    if self._failure:
                        raise OSError(f"the download failed: {self._failure}")
                    self._changed.wait()
            chunk = os.pread(self._file, CHUNK_BYTES, position)
            position += len(chunk)
            yield chunk
