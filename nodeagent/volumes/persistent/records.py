"""Records of mounts on the disk, by which an agent that starts again finds them."""

from __future__ import annotations

import json
from collections.abc import Iterator
from dataclasses import asdict, dataclass
from hashlib import sha256
from pathlib import Path

import structlog
from steersman._base import atomic_file

from nodeagent.paths import NodePaths

log = structlog.get_logger(__name__)

_RECORD = "record"


@dataclass(frozen=True)
class VolumeRecord:
    """A CSI volume of a pod, or a staged one.

    Attributes:
        driver: name of its driver.
        handle: its ID at the driver.
        is_staged: whether the driver stages volumes.
        is_block: whether it is a block device.
        is_exclusive: whether only one pod may use it.
        is_attached: whether a controller attaches it to the node, and has to know that it is in use.
        is_complete: whether containers can use it.
        namespace: namespace of its claim; empty without a claim.
        claim: name of the claim.
        volume: name of the PersistentVolume.
    """

    driver: str
    handle: str
    is_staged: bool = False
    is_block: bool = False
    is_exclusive: bool = False
    is_attached: bool = False
    is_complete: bool = False
    namespace: str = ""
    claim: str = ""
    volume: str = ""

    @property
    def key(self) -> str:
        """Name of the folder in which it is staged."""
        return sha256(f"{self.driver}\0{self.handle}".encode()).hexdigest()[:32]


def write(folder: Path, record: VolumeRecord) -> None:
    """Write a record durably. Raises OSError."""
    atomic_file.make_directory(folder, 0o750)
    atomic_file.write(folder / _RECORD, json.dumps(asdict(record)))


def read(folder: Path) -> VolumeRecord | None:
    """Return the record in a folder; None without one."""
    try:
        return VolumeRecord(**json.loads((folder / _RECORD).read_text()))
    except FileNotFoundError:
        return None
    except (OSError, ValueError, TypeError) as error:
        log.error("cannot read the record of a volume", folder=str(folder), error=str(error))
        return None


def remove(folder: Path, mount: str) -> None:
    """Remove the folder of a volume that is no longer mounted, and never a file of the volume.

    Raises:
        OSError: the mount point is not empty.
    """
    target = folder / mount
    if target.is_dir():
        target.rmdir()
    elif target.exists() and target.stat().st_size == 0:
        target.unlink()
    # The leftover of an earlier release.
    (folder / f"{_RECORD}.new").unlink(missing_ok=True)
    # A record that returns after a power cut only repeats the unmount.
    atomic_file.remove(folder / _RECORD, sync=False)
    if folder.is_dir():
        folder.rmdir()


def of_pods(paths: NodePaths) -> Iterator[tuple[str, str, VolumeRecord]]:
    """Yield the uid of the pod, the name of the volume, and the record of each published volume."""
    for path in paths.pods.glob(f"*/volumes/{paths.volume('', 'csi', '').name}/*/{_RECORD}"):
        record = read(path.parent)
        if record is not None:
            yield path.relative_to(paths.pods).parts[0], path.parent.name, record


def staged(paths: NodePaths) -> Iterator[VolumeRecord]:
    """Yield the records of staged volumes."""
    for path in paths.staged_volumes.glob(f"*/{_RECORD}"):
        record = read(path.parent)
        if record is not None:
            yield record
