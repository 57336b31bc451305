"""One stored log, plain or compressed.

A compressed log is an ordinary zstd file. If a rotation has split its last line, a skippable frame with the first part
of that line precedes the content, because searches in the next log need it.
"""

from __future__ import annotations

import os
import struct
from collections.abc import Iterator, Sequence
from pathlib import Path
from types import TracebackType
from typing import BinaryIO, Self

import zstandard
from steersman._base import atomic_file

from nodeagent.cri.logs import LINE_BYTES_MAX
from nodeagent.log_archive import split_lines

COMPRESSED = ".zst"
LEVEL = 3
BLOCK_BYTES = 1024 * 1024
# RFC 8878, section 3.1.2: the magic number of a skippable frame, and the size of its content.
_FRAME = struct.Struct("<II")
_FRAME_MAGIC = 0x184D2A50


class StoredLog:
    """An open log; a context manager that closes it."""

    def __init__(self, file: BinaryIO, is_compressed: bool) -> None:
        self._file = file
        self._is_compressed = is_compressed

    def __enter__(self) -> Self:
        return self

    def __exit__(
        self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None
    ) -> None:
        self._file.close()

    def first_parts(self) -> Sequence[bytes]:
        """Return the first parts of lines that its rotation has split, which `blocks` contains too."""
        if not self._is_compressed:
            return split_lines.first_parts(self._file)
        return self._skip_frame().splitlines(keepends=True)

    def read_lines(self, offset: int, size: int) -> bytes:
        """Return whole lines from an offset in the content on: about `size` bytes, at least one line if there is one.

        Raises:
            OSError: the file cannot be read.
            zstandard.ZstdError: the file is damaged.
        """
        source = self._content()
        source.seek(offset)
        data = source.read(size)
        while b"\n" not in data and len(data) <= LINE_BYTES_MAX and (more := source.read(BLOCK_BYTES)):
            data += more
        return data[: data.rfind(b"\n") + 1]

    def blocks(self) -> Iterator[bytes]:
        """Yield the content in blocks of whole lines.

        Raises:
            OSError: the file cannot be read.
            zstandard.ZstdError: the file is damaged.
        """
        source = self._content()
        rest = b""
        while block := source.read(BLOCK_BYTES):
            end = block.rfind(b"\n") + 1
            if end:
                yield rest + block[:end]
                rest = b""
            rest += block[end:]
            if len(rest) > LINE_BYTES_MAX:
                rest = b""

    def _content(self) -> zstandard.ZstdDecompressionReader | BinaryIO:
        """Return the content from its start on."""
        if self._is_compressed:
            self._skip_frame()
            return zstandard.ZstdDecompressor().stream_reader(self._file)
        self._file.seek(0)
        return self._file

    def _skip_frame(self) -> bytes:
        """Move to the content, and return that of a skippable frame before it."""
        self._file.seek(0)
        header = self._file.read(_FRAME.size)
        if len(header) == _FRAME.size:
            magic, size = _FRAME.unpack(header)
            if magic == _FRAME_MAGIC and size <= split_lines.END_BYTES:
                return self._file.read(size)
        self._file.seek(0)
        return b""


def compress(path: Path) -> None:
    """Replace a log by a compressed one with the same modification time.

    Raises:
        OSError: the disk is full, for instance. The log is still there.
    """
    # Synced: a power cut must not leave an empty file in place of the log.
    with path.open("rb") as source, atomic_file.writing(path.with_name(f"{path.name}{COMPRESSED}")) as target:
        if parts := b"".join(split_lines.first_parts(source)):
            target.write(_FRAME.pack(_FRAME_MAGIC, len(parts)) + parts)
        source.seek(0)
        zstandard.ZstdCompressor(level=LEVEL, write_checksum=True).copy_stream(source, target)
        target.flush()
        status = os.fstat(source.fileno())
        os.utime(target.fileno(), ns=(status.st_atime_ns, status.st_mtime_ns))
    path.unlink()
