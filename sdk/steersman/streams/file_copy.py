"""Copying files and folders into and out of containers, through `tar` in the container.

    await copy_to(api, "web-0", Path("site"), "/www", namespace="default")
    await copy_from(api, "web-0", "/var/log/app", Path("logs"))

As with `cp -r`, a target that is an existing folder or ends with "/" receives the source under its own name; otherwise
the target is the new name. Permissions and times are preserved, owners are not. Archives from containers are untrusted,
and extracted only below the target (`steersman.streams.safe_extract`).
"""

from __future__ import annotations

import asyncio
import os
import posixpath
import stat
from collections.abc import AsyncGenerator, AsyncIterator, Callable, Iterator
from contextlib import aclosing
from dataclasses import dataclass, field
from pathlib import Path
from typing import TYPE_CHECKING, Any

from steersman.core.v1.pod_pb2 import PodExecRequest, PodExecStart
from steersman.streams import tar_stream
from steersman.streams.path_extract import PathExtractor
from steersman.streams.safe_extract import SafeExtractor, UnpackError, parts_of
from steersman.streams.tar_stream import FILE, FOLDER, SYMLINK, ArchiveError, TarEntry

if TYPE_CHECKING:
    from steersman.client import Api
    from steersman.core.v1 import PodExecResponse

PIECE = 64 * 1024
# Limit for error messages of tar.
COMPLAINTS_MAX = 4096
# Exit codes of shells and runtimes for a missing program.
NO_PROGRAM = frozenset({126, 127, 128, 255})
NO_TAR = "there is no tar in the container's image, and copying needs it"


class CopyError(Exception):
    """The copy failed or is incomplete. The message names the file and the cause."""


@dataclass
class Copied:
    """The result of a copy.

    Attributes:
        files: number of files and links.
        bytes: size of their content.
        left_out: files that were not copied, with the cause.
    """

    files: int = 0
    bytes: int = 0
    left_out: list[str] = field(default_factory=list)


# --- into a container -----------------------------------------------------------------------------------------------


async def copy_to(
    api: Any,
    pod: str,
    source: str | os.PathLike[str],
    target: str,
    *,
    namespace: str = "",
    container: str = "",
    preserve: bool = True,
) -> Copied:
    """Copy a file or a folder of this machine into a container.

    Args:
        api: the client.
        pod: the pod's name.
        source: file or folder to copy. A link is followed; links inside a folder are copied as links.
        target: path in the container.
        namespace: the pod's namespace; empty: the client's default.
        container: name of the container; empty: the only one, or the pod's default.
        preserve: preserve permissions.

    Raises:
        CopyError: the source cannot be read, or the target cannot be written.
        ApiError: the container cannot be reached.
    """
    path, name = _named_here(Path(source))
    run = _Run(api, pod, namespace, container)
    folder, base = await _place(run, target, name)
    copied = Copied()
    archive = _pack(path, base, copied, preserve=preserve)
    await run.consume(_extracting(folder), archive)
    return copied


def _named_here(source: Path) -> tuple[Path, str]:
    """Return the path of a local file and its name in the copy."""
    if not source.exists():
        raise CopyError(f"{source}: there is no such file or folder here")
    path = source.resolve() if source.is_symlink() else source
    return path, source.name if source.name not in ("", "..") else source.resolve().name


async def stream_to(
    api: Any, pod: str, archive: AsyncIterator[bytes], target: str, *, namespace: str = "", container: str = ""
) -> None:
    """Unpack a tar archive in a folder of a container, which must exist.

    Raises:
        CopyError: the archive cannot be extracted there.
        ApiError: the container cannot be reached.
    """
    await _Run(api, pod, namespace, container).consume(_extracting(target or "."), archive)


async def _place(run: _Run, target: str, name: str) -> tuple[str, str]:
    """Return the target directory and the name of the copy in it."""
    if not target:
        raise CopyError("copy where to? the path in the container is empty")
    if target.endswith("/") or posixpath.basename(target) in (".", "..") or await run.is_folder(target):
        return target.rstrip("/") or "/", name
    return posixpath.dirname(target) or ".", posixpath.basename(target)


def _extracting(folder: str) -> list[str]:
    # m: set the current time; p: preserve permissions; o: ignore owners.
    return ["tar", "xmpof", "-", "-C", folder]


async def _pack(source: Path, base: str, copied: Copied, *, preserve: bool) -> AsyncIterator[bytes]:
    """Yield a tar archive of a file or a folder while reading it."""
    for path, name in _walk(source, base):
        try:
            entry, file = await asyncio.to_thread(_look, path, name, preserve)
        except OSError as error:
            raise CopyError(f"{path}: {error.strerror}") from error
        if entry is None:
            copied.left_out.append(f"{path}: neither file, folder nor link")
            continue
        yield tar_stream.header(entry)
        if file is not None:
            try:
                async for piece in _content(file, entry.size):
                    copied.bytes += len(piece)
                    yield piece
            except OSError as error:
                raise CopyError(f"{path}: {error.strerror}") from error
            finally:
                os.close(file)
            yield tar_stream.padding(entry.size)
        copied.files += entry.kind != FOLDER
    yield tar_stream.END


def _walk(source: Path, base: str) -> Iterator[tuple[Path, str]]:
    """Return the files to copy with their names in the archive, folders before their contents."""
    left = [(source, base)]
    while left:
        path, name = left.pop()
        yield path, name
        if path.is_dir() and not path.is_symlink():
            try:
                inner = sorted(path.iterdir(), reverse=True)
            except OSError as error:
                raise CopyError(f"{path}: {error.strerror}") from error
            left += [(each, f"{name}/{each.name}") for each in inner]


def _look(path: Path, name: str, preserve: bool) -> tuple[TarEntry | None, int | None]:
    """Return the archive entry of a path, with a file descriptor if it is a file."""
    found = path.lstat()
    mode = stat.S_IMODE(found.st_mode) & 0o777
    if not preserve:
        mode = 0o755 if stat.S_ISDIR(found.st_mode) or mode & 0o100 else 0o644
    if stat.S_ISLNK(found.st_mode):
        return TarEntry(name, SYMLINK, 0o777, found.st_mtime, link=path.readlink().as_posix()), None
    if stat.S_ISDIR(found.st_mode):
        return TarEntry(name, FOLDER, mode, found.st_mtime), None
    if not stat.S_ISREG(found.st_mode):
        return None, None
    file = os.open(path, os.O_RDONLY | getattr(os, "O_NOFOLLOW", 0) | getattr(os, "O_BINARY", 0))
    return TarEntry(name, FILE, mode, found.st_mtime, os.fstat(file).st_size), file


async def _content(file: int, size: int) -> AsyncIterator[bytes]:
    """Yield exactly the announced number of bytes: truncate a file that grows, and pad one that shrinks."""
    left = size
    while left:
        piece = await asyncio.to_thread(os.read, file, min(PIECE, left))
        if not piece:
            piece = bytes(min(PIECE, left))
        left -= len(piece)
        yield piece


# --- out of a container ---------------------------------------------------------------------------------------------


async def copy_from(
    api: Any,
    pod: str,
    source: str,
    target: str | os.PathLike[str],
    *,
    namespace: str = "",
    container: str = "",
    preserve: bool = True,
    warn: Callable[[str], None] = lambda _: None,
) -> Copied:
    """Copy a file or a folder of a container to this machine.

    Args:
        api: the client.
        pod: the pod's name.
        source: path in the container. If it ends with "/.", only the content of the folder is copied.
        target: local path.
        namespace: the pod's namespace; empty: the client's default.
        container: name of the container; empty: the only one, or the pod's default.
        preserve: preserve permissions and times.
        warn: called for each skipped file.

    Raises:
        CopyError: the source cannot be read, the target cannot be written, or the container sent other files.
        ApiError: the container cannot be reached.
    """
    folder, base = _split(source)
    place = _place_here(target, base)
    copied = Copied()

    def left_out(text: str) -> None:
        copied.left_out.append(text)
        warn(text)

    run = _Run(api, pod, namespace, container)
    unpacker = await asyncio.to_thread(_extractor, place, preserve, left_out)
    with unpacker:
        reader = tar_stream.Reader()
        seen = False
        try:
            async with aclosing(run.output(["tar", "cf", "-", "-C", folder, f"./{base}"])) as pieces:
                async for data in pieces:
                    seen = True
                    await asyncio.to_thread(_unpack, reader, unpacker, base, data)
            if not seen:
                raise CopyError(f"{source}: nothing came")
            reader.close()
            await asyncio.to_thread(unpacker.finish)
        except (ArchiveError, UnpackError) as error:
            raise CopyError(f"{source}: {error}") from error
        except OSError as error:
            raise CopyError(f"{target}: {error.strerror}") from error
        copied.files, copied.bytes = unpacker.files, unpacker.bytes
    return copied


def _extractor(place: Path, preserve: bool, warn: Callable[[str], None]) -> SafeExtractor | PathExtractor:
    if hasattr(os, "O_DIRECTORY"):
        return SafeExtractor(place.parent, place.name, preserve=preserve, warn=warn)
    return PathExtractor(place.parent, place.name, preserve=preserve, warn=warn)


def _place_here(target: str | os.PathLike[str], base: str) -> Path:
    """Return the local path for the remote name `base`."""
    path = Path(target)
    inside = os.fspath(target).endswith("/") or path.is_dir()
    place = path / base if inside and base != "." else path
    # If the path is a link or "..", use the name of the actual folder.
    place = place.resolve() if place.is_dir() else place.absolute()
    if not place.parent.is_dir():
        raise CopyError(f"{place.parent}: there is no such folder here")
    return place


def _split(source: str) -> tuple[str, str]:
    """Return the parent folder and the name of a path."""
    if not source:
        raise CopyError("copy what? the path in the container is empty")
    if source.rstrip("/") == "":
        return "/", "."
    contents = posixpath.basename(source) == "."
    path = source.rstrip("/")
    if contents or posixpath.basename(path) == "..":
        return path, "."
    return posixpath.dirname(path) or ".", posixpath.basename(path)


def _unpack(reader: tar_stream.Reader, unpacker: SafeExtractor | PathExtractor, base: str, data: bytes) -> None:
    for piece in reader.feed(data):
        if isinstance(piece, bytes):
            unpacker.write(piece)
            continue
        parts = parts_of(piece.name)
        if base != ".":
            if not parts or parts[0] != base:
                raise UnpackError(piece.name, f"was not asked for; {base!r} was")
            parts = parts[1:]
        unpacker.begin(piece, parts)


async def stream_from(
    api: Any, pod: str, source: str, *, namespace: str = "", container: str = ""
) -> AsyncIterator[bytes]:
    """Yield a tar archive of a file or a folder in a container.

    Raises:
        CopyError: the source cannot be read.
        ApiError: the container cannot be reached.
    """
    folder, base = _split(source)
    run = _Run(api, pod, namespace, container)
    async with aclosing(run.output(["tar", "cf", "-", "-C", folder, f"./{base}"])) as pieces:
        async for data in pieces:
            yield data


# --- commands in the container --------------------------------------------------------------------------------------


class _Run:
    """Commands in one container."""

    def __init__(self, api: Api, pod: str, namespace: str, container: str) -> None:
        self._api = api
        self._start = PodExecStart(namespace=namespace or api.namespace, name=pod, container=container)

    async def is_folder(self, path: str) -> bool:
        """Return whether a path is a directory. False if the image has no `test` program."""
        code = 1
        async with aclosing(self._call(["test", "-d", path], None)) as answers:
            async for answer in answers:
                if answer.WhichOneof("message") == "exit_code":
                    code = answer.exit_code
        return code == 0

    async def consume(self, command: list[str], data: AsyncIterator[bytes]) -> None:
        """Run a command with an input."""
        async with aclosing(self.output(command, data)) as pieces:
            async for _ in pieces:
                continue

    async def output(self, command: list[str], data: AsyncIterator[bytes] | None = None) -> AsyncGenerator[bytes]:
        """Run `tar` with `data` as input, and yield its output.

        Raises:
            CopyError: `tar` failed.
        """
        complaints = b""
        code: int | None = None
        wrote = False
        async with aclosing(self._call(command, data)) as answers:
            async for answer in answers:
                match answer.WhichOneof("message"):
                    case "stdout":
                        wrote = True
                        yield answer.stdout
                    case "stderr":
                        complaints = (complaints + answer.stderr)[:COMPLAINTS_MAX]
                    case "exit_code":
                        code = answer.exit_code
        if code == 0:
            return
        words = complaints.decode(errors="replace").strip().replace("\n", "; ")
        if code in NO_PROGRAM and not wrote and ("tar:" not in words or "not found" in words):
            raise CopyError(NO_TAR)
        if code is None:
            raise CopyError("the container went away in the middle of it")
        raise CopyError(words or f"tar ended with {code}")

    async def _call(self, command: list[str], data: AsyncIterator[bytes] | None) -> AsyncGenerator[PodExecResponse]:
        start = PodExecStart()
        start.CopyFrom(self._start)
        start.command.extend(command)
        start.stdin = data is not None
        failure: list[CopyError] = []
        over = asyncio.Event()

        async def requests() -> AsyncIterator[PodExecRequest]:
            yield PodExecRequest(start=start)
            if data is not None:
                try:
                    async for piece in data:
                        yield PodExecRequest(stdin=piece)
                except CopyError as error:
                    # The call is cancelled below. Report this error instead of tar's message about a truncated archive.
                    failure.append(error)
                yield PodExecRequest(stdin_eof=True)
            await over.wait()

        try:
            async with aclosing(self._api.pods.rpc.exec(requests())) as answers:
                async for answer in answers:
                    yield answer
        finally:
            over.set()
        if failure:
            raise failure[0]
