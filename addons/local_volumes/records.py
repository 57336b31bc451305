"""The volumes and snapshots in the pool, with their records on the disk."""

from __future__ import annotations

import fcntl
import json
import os
import re
from collections.abc import Callable, Mapping
from dataclasses import asdict, dataclass, replace
from pathlib import Path

from steersman._base import atomic_file, file_tree
from steersman._base.log import get_logger
from steersman.rules.volumes.local_volumes import CLAIM, CLASS
from steersman.rules.volumes.local_volumes import id_of as id_of

log = get_logger(__name__)

_ID = re.compile(r"[0-9a-f]{32}")
_FICLONE = 0x40049409
# A file of its own, because earlier releases reject a record with another field.
_ORIGIN = "origin"
_UNFINISHED = ".new-"


@dataclass(frozen=True)
class Record:
    """A volume or a snapshot.

    Attributes:
        id: its ID, which follows from its name.
        name: the name that the controller gave it.
        bytes: its size.
        kind: its file system, or "block".
        file_system_bytes: the size that its file system has been made for.
        source: ID of the volume, snapshot or deleted volume whose data it began with; empty: none.
        created_s: when it was made, in seconds since the epoch.
        reserved_bytes: what it may need in the pool.
    """

    id: str
    name: str
    bytes: int
    kind: str
    file_system_bytes: int
    source: str
    created_s: float
    reserved_bytes: int

    @classmethod
    def read(cls, folder: Path) -> Record:
        """Return the record in a volume's directory. Raises OSError, ValueError or TypeError."""
        return cls(**json.loads((folder / "record").read_text()))


def write_origin(folder: Path, parameters: Mapping[str, str]) -> None:
    """Note the claim and class of a new volume, for the day when its objects are lost."""
    (folder / _ORIGIN).write_text(json.dumps({key: parameters[key] for key in (CLAIM, CLASS) if key in parameters}))


def read_origin(folder: Path) -> dict[str, str]:
    """Return the note of `write_origin`; empty for a volume without one."""
    try:
        return dict(json.loads((folder / _ORIGIN).read_text()))
    except (OSError, ValueError):
        return {}


def is_id(text: str) -> bool:
    """Return whether a text can be an ID. Everything else must not become a path."""
    return _ID.fullmatch(text) is not None


class Records:
    """The volumes, or the snapshots, in one folder. Each appears and vanishes as a whole, whenever the driver ends."""

    def __init__(self, folder: Path) -> None:
        """Read the records, and remove what a killed driver left unfinished."""
        self._folder = folder
        atomic_file.make_directory(folder, 0o700)
        self._known: dict[str, Record] = {}
        for path in folder.iterdir():
            if is_id(path.name):
                try:
                    self._known[path.name] = Record.read(path)
                except (OSError, ValueError, TypeError) as error:
                    log.error("cannot read the record of a volume, leaving its data", path=str(path), error=str(error))
            elif path.name.startswith(_UNFINISHED):
                file_tree.remove(path)

    def get(self, identifier: str) -> Record | None:
        """Return a record; None if it does not exist."""
        return self._known.get(identifier)

    def every(self) -> list[Record]:
        """Return all records, ordered by ID."""
        return sorted(self._known.copy().values(), key=lambda record: record.id)

    def image(self, identifier: str) -> Path:
        """Return the path of an image."""
        return self._folder / identifier / "image"

    def create(self, record: Record, fill: Callable[[Path], None]) -> None:
        """Create a volume or snapshot, whose image `fill` writes."""
        fresh = self._folder / f"{_UNFINISHED}{record.id}"
        file_tree.remove(fresh)
        fresh.mkdir(mode=0o700)
        try:
            fill(fresh / "image")
            (fresh / "record").write_text(_encode(record))
            atomic_file.publish(fresh, self._folder / record.id)
        except BaseException:
            file_tree.remove(fresh)
            raise
        self._known[record.id] = record

    def update(self, identifier: str, **changes: int) -> Record:
        """Change a record, and return it."""
        record = replace(self._known[identifier], **changes)  # type: ignore[arg-type]
        atomic_file.write(self._folder / identifier / "record", _encode(record))
        self._known[identifier] = record
        return record

    def delete(self, identifier: str) -> None:
        """Delete a volume or snapshot with its data. Idempotent."""
        if self._known.pop(identifier, None) is not None:
            remove_tree(self._folder / identifier)

    def move_out(self, identifier: str, folder: Path) -> None:
        """Turn a volume into a directory elsewhere in the pool."""
        atomic_file.rename(self._folder / identifier, folder)
        self.forget(identifier)

    def forget(self, identifier: str) -> None:
        """Drop the record of a directory that was moved away."""
        del self._known[identifier]

    def move_in(self, folder: Path, record: Record) -> None:
        """Turn a directory with a synced image, elsewhere in the pool, into a volume."""
        # The image first: it may be larger than the record says, but never smaller.
        os.truncate(folder / "image", record.bytes)
        atomic_file.sync_tree(folder / "image")
        atomic_file.write(folder / "record", _encode(record))
        atomic_file.rename(folder, self._folder / record.id)
        self._known[record.id] = record


def remove_tree(folder: Path) -> None:
    """Delete a directory as a whole. A killed driver leaves it complete, or under a name that is not an ID."""
    doomed = folder.with_name(f"{_UNFINISHED}{folder.name}")
    file_tree.remove(doomed)
    atomic_file.rename(folder, doomed)
    file_tree.remove(doomed)


def allocated_bytes(path: Path) -> int:
    """Return the space that a sparse file takes."""
    return path.stat().st_blocks * 512


def clone(source: Path, image: Path) -> None:
    """Make an image that shares all blocks with another one, at one moment of its content."""
    with source.open("rb") as original, image.open("wb") as copy:
        fcntl.ioctl(copy, _FICLONE, original.fileno())


def _encode(record: Record) -> str:
    return json.dumps(asdict(record))
