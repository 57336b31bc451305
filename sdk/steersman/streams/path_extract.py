"""Extraction of untrusted archives on Windows, where directories cannot be opened as `safe_extract` does it.

Paths are checked before they are used, and no links are created, so the archive cannot change where a path leads.
"""

from __future__ import annotations

import os
import re
import stat
from collections.abc import Callable, Sequence
from contextlib import suppress
from pathlib import Path
from typing import BinaryIO, Self

from steersman.streams import tar_stream
from steersman.streams.safe_extract import THROUGH_LINK, UnpackError
from steersman.streams.tar_stream import TarEntry

# Separators, drives and streams; endings that Windows strips, which makes ".. " the parent; and devices.
_SPECIAL_NAME = re.compile(
    r'[\\:*?"<>|\x00-\x1f]|[. ]$|^(con|conin\$|conout\$|prn|aux|nul|(com|lpt)[0-9¹²³]) *(\.|$)', re.IGNORECASE
)
# The bit of a reparse tag that says that the file stands for another one.
_NAME_SURROGATE = 0x20000000


class PathExtractor:
    """Creates files and directories in a directory. It has the methods and errors of `SafeExtractor`."""

    def __init__(self, folder: Path, top: str, *, preserve: bool = True, warn: Callable[[str], None]) -> None:
        """Create an extractor. `preserve` keeps the times of files; Windows has no use for their permissions."""
        self._folder = folder
        self._top = top
        self._preserve = preserve
        self._warn = warn
        self._open: tuple[BinaryIO, TarEntry] | None = None
        self.files = self.bytes = 0

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_error: object) -> None:
        if self._open is not None:
            self._open[0].close()

    def begin(self, entry: TarEntry, parts: Sequence[str]) -> None:
        """Start an entry whose path below the top is `parts`."""
        self.finish()
        if any(_SPECIAL_NAME.search(part) for part in parts):
            self._warn(f"{entry.name}: left out, not a valid file name on Windows")
            return
        if entry.kind not in (tar_stream.FOLDER, tar_stream.FILE):
            self._warn(f"{entry.name}: left out, only files and folders are copied to Windows")
            return
        names = (self._top, *parts)
        try:
            if entry.kind == tar_stream.FOLDER:
                self._make_folders(entry, names)
                return
            path = self._make_folders(entry, names[:-1]) / names[-1]
            path.unlink(missing_ok=True)
            self._open = path.open("xb"), entry
        except OSError as error:
            raise UnpackError(entry.name, error.strerror or str(error)) from error

    def write(self, data: bytes) -> None:
        """Write to the current file; drop the content of skipped entries."""
        if self._open is None:
            return
        file, entry = self._open
        try:
            self.bytes += file.write(data)
        except OSError as error:
            raise UnpackError(entry.name, error.strerror or str(error)) from error

    def finish(self) -> None:
        """Finish the current file."""
        if self._open is None:
            return
        (file, entry), self._open = self._open, None
        file.close()
        if self._preserve:
            os.utime(file.name, (entry.mtime, entry.mtime))
        self.files += 1

    def _make_folders(self, entry: TarEntry, names: Sequence[str]) -> Path:
        path = self._folder
        for name in names:
            path /= name
            with suppress(FileExistsError):
                path.mkdir()
            found = path.lstat()
            # A junction is a directory with a reparse tag.
            if not stat.S_ISDIR(found.st_mode) or getattr(found, "st_reparse_tag", 0) & _NAME_SURROGATE:
                raise UnpackError(entry.name, THROUGH_LINK)
        return path
