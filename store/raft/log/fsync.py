"""Complete writes, and the error for files that are corrupt."""

from __future__ import annotations

import os
from pathlib import Path


class DataCorrupt(Exception):
    """A file in the data directory is corrupt, and not merely torn at its end by a crash.

    Attributes:
        path: the file.
        offset: start of the corruption, in bytes.
        reason: description for the operator.
    """

    def __init__(self, path: Path, offset: int, reason: str) -> None:
        super().__init__(
            f"{path} is corrupt at byte {offset}: {reason}. Acknowledged writes may be missing, so this member "
            "does not start. In a cluster: remove the member and add it again with an empty data directory. "
            "Alone: restore a snapshot with `steer store restore`."
        )
        self.path = path
        self.offset = offset
        self.reason = reason


def write_all(descriptor: int, data: bytes) -> None:
    """Write all of `data`, also if the kernel accepts only a part at a time. Raises OSError."""
    view = memoryview(data)
    while view:
        view = view[os.write(descriptor, view) :]
