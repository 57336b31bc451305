"""The pool: a sparse file on the disk of the node with an XFS for all images."""

from __future__ import annotations

import fcntl
import json
import math
import os
import secrets
import shutil
import subprocess
import threading
import time
from collections import defaultdict
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import asdict, dataclass
from hashlib import sha256
from pathlib import Path
from typing import IO

from steersman._base import atomic_file, formats
from steersman._base.log import get_logger
from steersman.errors import Conflict, Exhausted, FailedPrecondition

from addons.local_volumes import file_systems, loop_devices
from addons.local_volumes.deleted import DeletedVolumes
from addons.local_volumes.file_systems import MIB, XFS, FileSystemError
from addons.local_volumes.records import Records, allocated_bytes
from component_base import mounts

log = get_logger(__name__)

GIB = 1024 * MIB
POOL_BYTES_MIN = GIB
RELEASE_S = TRIM_S = 10.0
# How long the deletion of a volume waits for its release.
UNMOUNT_S = 5.0
# Shares of the disk that a pool of the default size takes, and that no pool may take.
DEFAULT_SHARE, FREE_SHARE = 0.5, 0.05
# XFS needs space for its own trees, also for those of shared blocks.
OVERHEAD_SHARE = 0.03
# Temporary data is evicted when the disk has less than this, or than FREE_SHARE of a small disk.
MARGIN_BYTES = 2 * GIB

# The name of the outgoing snapshot that seals its volume.
FINAL_PASS = "final"
# Exists if block devices may be attached, which outlive their driver.
BLOCK_DEVICES = "block-devices"
# Exists if the pool has headroom.
_LIMIT = "limit.json"


class PoolError(Exception):
    """The pool cannot be used. The message says what is missing, and the remedy."""


@dataclass(frozen=True)
class _Limit:
    """The size of a pool without its headroom (`Pool.make_headroom`).

    Attributes:
        bytes: the size that the file would have.
        log_bytes: the part of it that XFS keeps for its log.
    """

    bytes: int
    log_bytes: int


class Pool:
    """The open pool of one driver.

    Attributes:
        root: folder with everything of the driver.
        owner: name of its loop devices; computers may share a kernel, and have the same folders.
        volumes: the volumes.
        snapshots: the snapshots.
        outgoing: the snapshots of volumes that are being copied to another node; each is a pass.
        incoming: the copies of volumes from other nodes, until they become volumes.
        deleted: the kept data of deleted volumes.
        node: name of the node.
        volume_locks: by ID, held while a volume is staged or unstaged; taken before `lock`.
        lock: held for each change, so that volumes never promise more space than there is.
    """

    def __init__(self, root: Path, size_bytes: int, node: str = "") -> None:
        """Open the pool, and make it first if it does not exist.

        Args:
            root: folder for everything of the driver.
            size_bytes: size of the pool; 0: half of the free disk. An existing pool can only grow.
            node: name of the node, for messages.

        Raises:
            PoolError: see the class.
            UnsupportedFormat: a newer release has used the pool.
        """
        self.root = root
        self.node = node
        self.volume_locks: defaultdict[str, threading.Lock] = defaultdict(threading.Lock)
        self.lock = threading.Lock()
        _check_requirements()
        try:
            atomic_file.make_directory(root, 0o700)
            self._lock_file = _lock(root / "lock")
            formats.mark_directory(root, formats.LOCAL_VOLUMES)
            self.owner = _owner(root) or _new_owner(root)
            self._mount = root / "pool"
            self._mount.mkdir(mode=0o700, exist_ok=True)
            self._open(root / "pool.img", size_bytes)
            self.volumes = Records(self._mount / "volumes")
            self.snapshots = Records(self._mount / "snapshots")
            self.outgoing = Records(self._mount / "outgoing")
            self.incoming = Records(self._mount / "incoming")
            self.deleted = DeletedVolumes(self._mount / "deleted", self.volumes)
        except (OSError, FileSystemError) as error:
            raise PoolError(f"cannot use the pool of volumes in {root}: {error}") from error

    def _open(self, image: Path, size_bytes: int) -> None:
        present = image.stat().st_size if image.exists() else 0
        if not present:
            (self.root / _LIMIT).unlink(missing_ok=True)
        limit = _read_limit(self.root / _LIMIT)
        before = limit.bytes if limit is not None else present
        wanted = _size(image.parent, size_bytes, before, allocated_bytes(image) if present else 0)
        if not present:
            fresh = image.with_suffix(".new")
            fresh.unlink(missing_ok=True)
            with fresh.open("wb") as file:
                file.truncate(wanted)
            fresh.chmod(0o600)
            file_systems.make(XFS, fresh)
            atomic_file.publish(fresh, image)
            log.info("created the pool of volumes", path=str(image), gigabytes=wanted // GIB)
        elif wanted > before:
            os.truncate(image, present + wanted - before)
        self._mount_whole(image)
        self._limit = _Limit(wanted, limit.log_bytes if limit is not None else wanted - self._file_system_bytes())
        if limit is not None and limit != self._limit:
            self._write_limit()

    def _mount_whole(self, image: Path) -> None:
        with loop_devices.attached(image, loop_devices.tag(self.owner, "pool")) as device:
            if not mounts.is_mount(self._mount):
                file_systems.mount(XFS, device, self._mount, ["noatime", "nosuid", "nodev"])
            # Always, because a driver may have been killed after it had made the file larger.
            loop_devices.resize(device)
            file_systems.grow_mounted(XFS, device, self._mount)

    def _write_limit(self) -> None:
        atomic_file.write(self.root / _LIMIT, json.dumps(asdict(self._limit)))

    def _file_system_bytes(self) -> int:
        found = os.statvfs(self._mount)
        return found.f_blocks * found.f_frsize

    @property
    def _capacity_bytes(self) -> int:
        return self._limit.bytes - self._limit.log_bytes

    def make_headroom(self, held: int) -> None:
        """Make the sparse file system larger than the pool, by the bytes that temporary data may come to hold.

        The headroom is never promised. With it no write of a volume fails, however late an eviction comes, even while
        the driver does not run. The caller holds the lock.
        """
        # One GiB more is for the journals that copies replay.
        headroom = math.ceil(held * (1 + 2 * OVERHEAD_SHARE) / GIB + 1) * GIB
        if self._file_system_bytes() < self._capacity_bytes + headroom:
            image = self.root / "pool.img"
            self._write_limit()
            os.truncate(image, max(image.stat().st_size, self._limit.bytes + headroom))
            self._mount_whole(image)

    def shortage(self) -> str:
        """Return why temporary data has to go; empty: there is space for it."""
        disk = os.statvfs(self.root)
        if disk.f_bavail * disk.f_frsize < min(MARGIN_BYTES, disk.f_blocks * disk.f_frsize * FREE_SHARE):
            return f"the disk of {self.root} is full"
        pool = os.statvfs(self._mount)
        headroom = pool.f_blocks * pool.f_frsize - self._capacity_bytes
        return "the pool is full" if pool.f_bfree * pool.f_frsize < headroom * (1 - OVERHEAD_SHARE) else ""

    def spare_bytes(self) -> int:
        """Return the space that neither volumes nor snapshots may need, and that holds no kept data."""
        return self._unpromised_bytes(sum(each.allocated_bytes for each in self.deleted.oldest_first()))

    def free_bytes(self) -> int:
        """Return the space that no volume or snapshot may need, and that the disk has. Kept data counts as free."""
        kept = sum(each.allocated_bytes for each in self.deleted.oldest_first())
        return max(0, self._unpromised_bytes(kept) + kept)

    def _unpromised_bytes(self, kept: int) -> int:
        """Return the free space beside `kept` bytes of deleted volumes; negative if more than that is promised."""
        pool, disk = os.statvfs(self._mount), os.statvfs(self.root)
        stores = (self.volumes, self.snapshots, self.outgoing, self.incoming)
        reserved = kept + sum(record.reserved_bytes for store in stores for record in store.every())
        size = int(self._capacity_bytes * (1 - OVERHEAD_SHARE))
        used = (pool.f_blocks - pool.f_bfree) * pool.f_frsize
        # Other files may have taken the disk below the sparse pool.
        promised = max(0, reserved - used)
        return min(size - reserved, disk.f_bavail * disk.f_frsize - promised)

    def make_room(self, needed: int, *, recovered: str = "", may_purge: bool = True) -> None:
        """Purge deleted volumes, oldest first, until more bytes can be promised. The caller holds the lock.

        Args:
            needed: the bytes.
            recovered: key of the kept data that the bytes are for, which stays.
            may_purge: False for a scratch volume, which is worth less than kept data.

        Raises:
            Exhausted: all of them would not be enough. None was purged.
        """
        if needed > (free := self.free_bytes()):
            raise Exhausted(f"node {self.node} has {free} bytes left for volumes, and {needed} are needed")
        kept = self.deleted.oldest_first()
        missing = needed - self._unpromised_bytes(sum(each.allocated_bytes for each in kept))
        missing -= sum(each.allocated_bytes for each in kept if each.key == recovered)
        if missing > 0 and not may_purge:
            raise Exhausted(f"node {self.node} has no room for a scratch volume beside the data that it keeps for undo")
        victims = []
        for each in kept:
            if missing > 0 and each.key != recovered:
                victims.append(each)
                missing -= each.allocated_bytes
        for each in victims:
            self.deleted.purge(each, "its space is needed")
        if victims:
            self.trim()

    def trim(self) -> None:
        """Wait until the disk has the space of deleted files back. XFS frees and discards them in the background."""
        deadline = time.monotonic() + TRIM_S
        before = (-1, -1)
        while time.monotonic() < deadline:
            mounts.sync(self._mount)
            now = (os.statvfs(self._mount).f_bfree, allocated_bytes(self.root / "pool.img") // MIB)
            if now == before:
                return
            before = now
            time.sleep(0.1)

    @contextmanager
    def released(self, identifier: str) -> Iterator[None]:
        """Hold the lock for a volume that is not staged, or does not exist.

        Raises:
            FailedPrecondition: it is in use.
        """
        # The object of a pod may be deleted moments before its node has unmounted the volume.
        deadline = time.monotonic() + UNMOUNT_S
        while self._is_used(identifier) and time.monotonic() < deadline:
            time.sleep(0.05)
        with self.volume_locks[identifier], self.lock:
            if self._is_used(identifier):
                raise FailedPrecondition(f"volume {identifier} is in use on node {self.node}")
            yield

    def is_sealed(self, identifier: str) -> bool:
        """Return whether a volume must not change, because its final state is being copied to another node."""
        return any(each.source == identifier and each.name == FINAL_PASS for each in self.outgoing.every())

    def check_unsealed(self, identifier: str) -> None:
        """Check that a volume may change. Raises `Conflict`."""
        if self.is_sealed(identifier):
            raise Conflict(f"volume {identifier} is being moved from node {self.node} to another node")

    def _is_used(self, identifier: str) -> bool:
        if self.volumes.get(identifier) is None:
            return False
        device = loop_devices.find(self.volumes.image(identifier))
        # Without a mount here, only a mount namespace that copied ours still has it, or a process that ends.
        return device is not None and (device.is_kept or bool(mounts.of_device(device.number)))

    def close(self) -> None:
        """Release the lock. The pool stays mounted, because pods use its volumes."""
        self._lock_file.close()


def clean_up(root: Path) -> None:
    """Unmount everything of a driver that does not run, and detach its devices, but keep its files. Idempotent.

    Raises:
        PoolError: a process still uses a volume, or a mount namespace that was copied from this one.
    """
    for target in mounts.below(root):
        mounts.unmount(target)
    owner = _owner(root)
    deadline = time.monotonic() + RELEASE_S
    while owner and (names := loop_devices.names(owner)):
        loop_devices.detach_all(owner)
        if time.monotonic() > deadline:
            raise PoolError(f"volumes in {root} are still in use: {', '.join(names)}")
        time.sleep(0.05)
    (root / BLOCK_DEVICES).unlink(missing_ok=True)


def _read_limit(path: Path) -> _Limit | None:
    try:
        return _Limit(**json.loads(path.read_text()))
    except FileNotFoundError:
        return None
    except (ValueError, TypeError) as error:
        raise PoolError(f"{path} is damaged ({error}): delete it, and the pool has the size of its file") from error


def _owner(root: Path) -> str:
    """Return the name of the loop devices of a pool; empty without a pool."""
    path = root / "owner"
    # A copy of the folder is another pool.
    return sha256(f"{root}/{path.read_text()}".encode()).hexdigest()[:16] if path.exists() else ""


def _new_owner(root: Path) -> str:
    atomic_file.write(root / "owner", secrets.token_hex(8))
    return _owner(root)


def _size(folder: Path, wanted: int, present: int, allocated: int) -> int:
    """Return the size of the pool, which the disk must be able to hold."""
    disk = os.statvfs(folder)
    room = disk.f_bavail * disk.f_frsize + allocated - int(disk.f_blocks * disk.f_frsize * FREE_SHARE)
    size = min(wanted, room) if wanted else present or int(room * DEFAULT_SHARE)
    size -= size % MIB
    if not present and size < POOL_BYTES_MIN:
        raise PoolError(
            f"the disk of {folder} has {max(0, room) // MIB} MiB for volumes, a pool needs {POOL_BYTES_MIN // MIB}: "
            "free some space, or set --root-dir to a larger disk"
        )
    if wanted > size and wanted > present:
        log.warning("the pool of volumes is smaller than configured: the disk has no space", bytes=max(size, present))
    return max(size, present)


def _check_requirements() -> None:
    for program, package in (("mkfs.xfs", "xfsprogs"), ("mkfs.ext4", "e2fsprogs"), ("debugfs", "e2fsprogs")):
        if shutil.which(program) is None:
            raise PoolError(f"{program} is missing: install the package {package}")
    if XFS not in Path("/proc/filesystems").read_text().split() and not _loads_module(XFS):
        raise PoolError("the kernel has no XFS: load the module xfs, or run a kernel with it")
    if not loop_devices.CONTROL.exists() and not _loads_module("loop"):
        raise PoolError(f"the kernel has no loop devices ({loop_devices.CONTROL} is missing): load the module loop")


def _loads_module(name: str) -> bool:
    try:
        return subprocess.run(["modprobe", name], capture_output=True, check=False).returncode == 0
    except OSError:
        return False


def _lock(path: Path) -> IO[str]:
    file = path.open("w")
    try:
        fcntl.flock(file, fcntl.LOCK_EX | fcntl.LOCK_NB)
    except BlockingIOError:
        file.close()
        raise PoolError(f"another driver uses {path.parent}") from None
    return file
