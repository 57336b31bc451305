"""The logs of a node, plain and compressed: finding and reading them while they are rotated and compressed."""

from __future__ import annotations

import json
import os
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from itertools import groupby
from pathlib import Path

from steersman._base.atomic_file import UNFINISHED

from nodeagent.container_files import open_regular
from nodeagent.log_archive import split_lines
from nodeagent.log_archive.stored_log import COMPRESSED, StoredLog

# File with the labels of a pod, next to its logs.
LABELS = "labels.json"
# File with the Unix time at which the apiserver created the pod.
CREATED = "created"


@dataclass(frozen=True)
class LogFile:
    """One file of a container's log.

    Attributes:
        folder: directory of the pod's logs, below that of all logs or of the archive.
        container: name of the container.
        name: name of the file, without that of the compression.
        inode: identifies the file, also when it is renamed.
        written_ns: time of its last line.
        previous: the file before it in the same log, if it is still there.
        is_rotated: whether the log continues in another file.
    """

    folder: str
    container: str
    name: str
    inode: int
    written_ns: int
    previous: LogFile | None = None
    is_rotated: bool = False

    @property
    def pod(self) -> tuple[str, str]:
        """Namespace and name of the pod."""
        namespace, name, _ = self.folder.split("_")
        return namespace, name


class LogFiles:
    """The logs of a node."""

    def __init__(self, logs: Path, archive: Path) -> None:
        """Read the logs of present pods, and the archive."""
        # A log moves from the first to the second. Listing them in this order misses none.
        self._roots = (logs, archive)

    def folders(self) -> set[str]:
        """Return the directories of all pods that have logs, named NAMESPACE_POD_UID."""
        return {entry.name for root in self._roots for entry in _entries(root) if entry.name.count("_") == 2}

    def labels(self, folder: str) -> Mapping[str, str]:
        """Return the labels of a pod; none if they are unknown."""
        for root in self._roots:
            try:
                return dict(json.loads((root / folder / LABELS).read_bytes()))
            except (OSError, ValueError):
                continue
        return {}

    def created_s(self, folder: str) -> int | None:
        """Return when a pod was created; None for static pods, and for pods that an earlier release has started."""
        for root in self._roots:
            try:
                return int((root / folder / CREATED).read_bytes()) or None
            except (OSError, ValueError):
                continue
        return None

    def files(self, folder: str, container: str = "") -> list[LogFile]:
        """Return the logs of a pod; `container` selects one container."""
        found: dict[tuple[str, str], LogFile] = {}
        for root in self._roots:
            for parent in _entries(root / folder):
                if not parent.is_dir(follow_symlinks=False) or container not in ("", parent.name):
                    continue
                for entry in _entries(Path(parent.path)):
                    name = entry.name.removesuffix(COMPRESSED)
                    if ".log" not in name or name.endswith(UNFINISHED):
                        continue
                    try:
                        status = entry.stat(follow_symlinks=False)
                    except FileNotFoundError:
                        # It was compressed just now; the other name is listed too, or `open` finds it.
                        continue
                    found[parent.name, name] = LogFile(folder, parent.name, name, status.st_ino, status.st_mtime_ns)
        return list(_in_order(found.values()))

    def blocks(self, file: LogFile) -> Iterator[bytes]:
        """Yield a log in blocks of whole lines. Skip it if it was deleted.

        Raises:
            OSError: the file cannot be read.
            zstandard.ZstdError: the file is damaged.
        """
        opened = self._open(file)
        if opened is None:
            return
        with opened:
            moved = opened.first_parts() if file.is_rotated else ()
            first_parts = self._first_parts(file.previous)
            for block in opened.blocks():
                for part in moved:
                    block = block.replace(part, b"", 1)
                if first_parts:
                    block, first_parts = split_lines.join(first_parts, block), ()
                if block:
                    yield block
            if first_parts:
                # The log is still empty.
                yield b"".join(first_parts)

    def following(self, path: Path, finished: os.stat_result, except_inode: int) -> Iterator[bytes]:
        """Return the content of the files of one log that follow a file, the oldest first.

        The files are chosen at once, and opened when their turn comes. Lines that a rotation has split stay split.

        Args:
            path: the current file of the log, which need not exist.
            finished: status of the file, which the caller has open.
            except_inode: a file to leave out.
        """
        every = [
            each for each in self.files(path.parent.parent.name, path.parent.name) if each.name.startswith(path.name)
        ]
        # Compression replaces the inode and keeps the time. Times alone do not give the order, because the runtime
        # finishes a rotated file while it writes the next one.
        same = [at for at, each in enumerate(every) if each.inode == finished.st_ino]
        same = same or [at for at, each in enumerate(every) if each.written_ns == finished.st_mtime_ns]
        after = every[same[-1] + 1 :] if same else [each for each in every if each.written_ns > finished.st_mtime_ns]
        later = [each for each in after if each.inode != except_inode]

        def content() -> Iterator[bytes]:
            for opened in filter(None, map(self._open, later)):
                with opened:
                    yield from opened.blocks()

        return content()

    def read(self, file: LogFile, offset: int, size: int) -> bytes:
        """Return whole lines of a log, see `StoredLog.read_lines`; none if it was deleted.

        Raises:
            OSError: the file cannot be read.
            zstandard.ZstdError: the file is damaged.
        """
        opened = self._open(file)
        if opened is None:
            return b""
        with opened:
            return opened.read_lines(offset, size)

    def _first_parts(self, file: LogFile | None) -> Sequence[bytes]:
        opened = self._open(file) if file is not None else None
        if opened is None:
            return ()
        with opened:
            return opened.first_parts()

    def _open(self, file: LogFile) -> StoredLog | None:
        """Open a log at its present place."""
        for root in self._roots:
            folder = root / file.folder / file.container
            for path in (folder / file.name, *sorted(folder.glob(f"{file.name}.*"))):
                try:
                    handle = open_regular(path)
                except FileNotFoundError:
                    continue
                if path.name == f"{file.name}{COMPRESSED}":
                    return StoredLog(handle, True)
                # After a rotation, another file has the name.
                if os.fstat(handle.fileno()).st_ino == file.inode:
                    return StoredLog(handle, path.suffix == COMPRESSED)
                handle.close()
        return None


def _in_order(files: Iterable[LogFile]) -> Iterator[LogFile]:
    """Connect the files of each log: those that were rotated, by time, and then the one with the plain name."""

    def attempt(file: LogFile) -> tuple[str, str]:
        return file.container, file.name.partition(".")[0]

    ordered = sorted(files, key=lambda file: (*attempt(file), file.name.endswith(".log"), file.name))
    for _, log in groupby(ordered, attempt):
        parts = list(log)
        for previous, file in zip([None, *parts], parts, strict=False):
            yield replace(file, previous=previous, is_rotated=file is not parts[-1])


def _entries(folder: Path) -> list[os.DirEntry[str]]:
    try:
        with os.scandir(folder) as entries:
            return list(entries)
    except (FileNotFoundError, NotADirectoryError):
        return []
