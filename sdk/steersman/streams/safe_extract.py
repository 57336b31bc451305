"""Extraction of untrusted archives into a folder: nothing is written outside of it.

Each folder of an entry's path is opened separately, without following links. An existing file with the entry's name is
removed first, so that no data is written through symbolic or hard links. Symbolic links are created only if their
target is inside the folder.
"""

from __future__ import annotations

import errno
import os
import stat
from collections.abc import Callable, Sequence
from contextlib import suppress
from pathlib import Path
from types import TracebackType
from typing import Self

from steersman.streams import tar_stream
from steersman.streams.tar_stream import TarEntry

THROUGH_LINK = "there is a link or a file where a folder belongs; nothing is written through it"


class UnpackError(Exception):
    """An entry cannot be extracted.

    Attributes:
        name: the entry.
    """

    def __init__(self, name: str, reason: str) -> None:
        super().__init__(f"{name!r}: {reason}")
        self.name = name


def parts_of(name: str) -> tuple[str, ...]:
    """Return the segments of a path.

    Raises:
        UnpackError: the path is absolute or contains "..".
    """
    parts = tuple(part for part in name.split("/") if part not in ("", "."))
    if name.startswith("/") or ".." in parts or "\0" in name:
        raise UnpackError(name, "leads out of the folder that is copied to")
    return parts


def stays_inside(link: str, depth: int) -> bool:
    """Return whether the target of a symbolic link is inside the directory.

    Args:
        link: target of the link.
        depth: number of folders between the top and the link.
    """
    parts = [part for part in link.split("/") if part not in ("", ".")]
    leading = next((index for index, part in enumerate(parts) if part != ".."), len(parts))
    # Reject ".." after a name: the name may itself be a link, and then its parent can be anywhere.
    return not link.startswith("/") and leading <= depth and ".." not in parts[leading:]


class SafeExtractor:
    """Creates files, directories and links in a directory. Use it as a context manager."""

    def __init__(self, folder: Path, top: str, *, preserve: bool = True, warn: Callable[[str], None]) -> None:
        """Create an extractor.

        Args:
            folder: an existing folder.
            top: name of the extracted file or folder; paths of entries are relative to it.
            preserve: preserve permissions and times.
            warn: called for each skipped entry.
        """
        self._root = os.open(folder, os.O_RDONLY | os.O_DIRECTORY)
        self._top = top
        self._preserve = preserve
        self._warn = warn
        self._file = -1
        self._entry: TarEntry | None = None
        self._folders: dict[tuple[str, ...], TarEntry] = {}
        self.files = self.bytes = 0

    def __enter__(self) -> Self:
        return self

    def __exit__(
        self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None
    ) -> None:
        if self._file >= 0:
            os.close(self._file)
            self._file = -1
        os.close(self._root)

    def begin(self, entry: TarEntry, parts: Sequence[str]) -> None:
        """Start an entry; `write` adds the content of a file.

        Args:
            entry: the entry.
            parts: its path below the top; empty for the top itself.

        Raises:
            UnpackError: the entry cannot be created.
        """
        self.end()
        path = (self._top, *parts)
        try:
            match entry.kind:
                case tar_stream.FOLDER:
                    self._make_folder(entry, path)
                case tar_stream.FILE:
                    self._make_file(entry, path)
                case tar_stream.SYMLINK if stays_inside(entry.link, len(parts) - 1):
                    self._make_symlink(entry, path)
                case tar_stream.SYMLINK:
                    self._warn(f"{entry.name}: left out, a link to {entry.link}, which is outside")
                case tar_stream.HARDLINK:
                    self._make_hardlink(entry, path)
                case _:
                    self._warn(f"{entry.name}: left out, neither file, folder nor link")
        except OSError as error:
            raise UnpackError(entry.name, _words(error)) from error

    def write(self, data: bytes) -> None:
        """Write to the current file; drop the content of skipped entries.

        Raises:
            UnpackError: the file cannot be written.
        """
        if self._file < 0 or self._entry is None:
            return
        try:
            view = memoryview(data)
            while view:
                view = view[os.write(self._file, view) :]
        except OSError as error:
            raise UnpackError(self._entry.name, _words(error)) from error
        self.bytes += len(data)

    def end(self) -> None:
        """Finish the current file."""
        if self._file < 0 or self._entry is None:
            return
        if self._preserve:
            os.fchmod(self._file, self._entry.mode & 0o777)
            os.utime(self._file, (self._entry.mtime, self._entry.mtime))
        os.close(self._file)
        self._file, self._entry = -1, None
        self.files += 1

    def finish(self) -> None:
        """Finish all entries: set the modes of read-only directories last."""
        self.end()
        if not self._preserve:
            return
        for path, entry in sorted(self._folders.items(), reverse=True):
            descriptor = self._open(path)
            try:
                os.fchmod(descriptor, entry.mode & 0o777)
                os.utime(descriptor, (entry.mtime, entry.mtime))
            finally:
                os.close(descriptor)

    # --- kinds ------------------------------------------------------------------------------------------------------

    def _make_folder(self, entry: TarEntry, path: tuple[str, ...]) -> None:
        os.close(self._open(path, make=True))
        self._folders[path] = entry

    def _make_file(self, entry: TarEntry, path: tuple[str, ...]) -> None:
        parent = self._open(path[:-1], make=True)
        try:
            _clear(path[-1], parent)
            flags = os.O_WRONLY | os.O_CREAT | os.O_EXCL | os.O_NOFOLLOW
            self._file = os.open(path[-1], flags, 0o600 if self._preserve else 0o666, dir_fd=parent)
        finally:
            os.close(parent)
        self._entry = entry

    def _make_symlink(self, entry: TarEntry, path: tuple[str, ...]) -> None:
        parent = self._open(path[:-1], make=True)
        try:
            _clear(path[-1], parent)
            os.symlink(entry.link, path[-1], dir_fd=parent)
        finally:
            os.close(parent)
        self.files += 1

    def _make_hardlink(self, entry: TarEntry, path: tuple[str, ...]) -> None:
        known = parts_of(entry.link)
        # Names in the archive start with the original name of the top.
        target = (self._top, *known[len(parts_of(entry.name)) - len(path[1:]) :])
        parent = self._open(path[:-1], make=True)
        try:
            folder = self._open(target[:-1])
            try:
                if not stat.S_ISREG(os.lstat(target[-1], dir_fd=folder).st_mode):
                    raise UnpackError(entry.name, f"a second name of {entry.link!r}, which is no file")
                _clear(path[-1], parent)
                os.link(target[-1], path[-1], src_dir_fd=folder, dst_dir_fd=parent, follow_symlinks=False)
            finally:
                os.close(folder)
        finally:
            os.close(parent)
        self.files += 1

    def _open(self, path: Sequence[str], *, make: bool = False) -> int:
        """Open a directory without following symbolic links."""
        current = os.dup(self._root)
        for name in path:
            try:
                if make:
                    with suppress(FileExistsError):
                        os.mkdir(name, 0o777, dir_fd=current)
                inner = os.open(name, os.O_RDONLY | os.O_DIRECTORY | os.O_NOFOLLOW, dir_fd=current)
            finally:
                os.close(current)
            current = inner
        return current


def _clear(name: str, parent: int) -> None:
    """Remove an existing file; a directory of that name is an error."""
    try:
        os.unlink(name, dir_fd=parent)
    except FileNotFoundError:
        return


def _words(error: OSError) -> str:
    if error.errno in (errno.ELOOP, errno.ENOTDIR):
        return THROUGH_LINK
    if error.errno == errno.EISDIR:
        return "there is a folder of this name"
    return error.strerror or str(error)
