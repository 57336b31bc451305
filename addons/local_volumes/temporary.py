"""Temporary snapshots and their read-only copies. They reserve no space, and are evicted when the volumes need it.

An eviction truncates the image. That frees its blocks at once, even while it is mounted, and a loop device with direct
I/O fails each read beyond the end of its file with EIO. So the device of a copy is read-only, because a write would
extend the file with a hole that reads as zeros, and is never resized, because its reader would see an early end.
"""

from __future__ import annotations

import os
import threading
from collections import defaultdict
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path

from steersman._base.log import get_logger
from steersman.errors import FailedPrecondition
from steersman.rules.volumes.local_volumes import is_temporary_id

from addons.local_volumes import file_systems, loop_devices
from addons.local_volumes.file_systems import BLOCK
from addons.local_volumes.pool import Pool
from addons.local_volumes.records import Record, allocated_bytes, clone
from component_base import mounts

log = get_logger(__name__)

# The pool's headroom, or the disk's margin, takes the writes between two checks.
CHECK_PERIOD_S = 0.2


def check_permanent(volume: Record) -> None:
    """Check that a volume may be copied, moved or enlarged. Raises `FailedPrecondition`."""
    if is_temporary_id(volume.id):
        raise FailedPrecondition(f"volume {volume.name} is the temporary copy of a backup: wait until that has ended")


def check_intact(image: Path, node: str) -> None:
    """Check that an image, or the original of a clone, was not evicted. Raises `FailedPrecondition`."""
    if not image.stat().st_size:
        raise FailedPrecondition(
            f"the temporary snapshot was evicted, because the volumes of node {node} needed its space: "
            "free space there, or retry when less is written"
        )


def replay_journal(pool: Pool, record: Record, image: Path) -> None:
    """Make the file system of a new copy clean, so that a read-only device shows all that was synced."""
    if record.kind == BLOCK:
        return
    # A mount namespace that copies ours meanwhile keeps the writable device, so the image becomes another file.
    dirty = image.rename(image.with_name("dirty"))
    target = image.with_name("mount")
    target.mkdir()
    with loop_devices.attached(dirty, loop_devices.tag(pool.owner, record.id)) as device:
        file_systems.mount(record.kind, device, target, ["nosuid", "nodev"])
        try:
            mounts.mount(str(device.path), target, record.kind, ["remount", "ro"])
        finally:
            mounts.unmount(target)
    clone(dirty, image)
    dirty.unlink()
    target.rmdir()


def prepare_snapshot(pool: Pool, image: Path, shared_bytes: int) -> None:
    """Prepare for the worst case, in which all volumes with temporary snapshots are overwritten."""
    held = shared_bytes + sum(max(images.values()) for images in _by_snapshot(pool).values())
    pool.make_headroom(held)
    # With preallocation, the scattered writes of a database fill the pool up to 32 times as fast.
    file_systems.set_preallocation(image, is_enabled=held <= pool.spare_bytes())


def evict_one(pool: Pool, reason: str) -> bool:
    """Evict a snapshot with its copies; return False if there is none. It needs no lock, which may be held for long."""
    groups = _by_snapshot(pool)
    if not groups:
        return False
    victim = max(groups, key=lambda each: (_has_diverged(pool, each), max(groups[each].values())))
    for image in groups[victim]:
        with suppress(FileNotFoundError):
            os.truncate(image, 0)
    log.warning("evicted a temporary snapshot, and its backup fails", snapshot=victim, reason=reason)
    return True


@contextmanager
def evicting(pool: Pool) -> Iterator[None]:
    """Evict temporary data whenever the pool or its disk is full."""
    stop = threading.Event()

    def run() -> None:
        while not stop.wait(CHECK_PERIOD_S):
            try:
                while _by_snapshot(pool) and (reason := pool.shortage()):
                    evict_one(pool, reason)
            except OSError as error:
                log.warning("cannot evict temporary snapshots, retrying", error=str(error))
                stop.wait(5.0)

    thread = threading.Thread(target=run, name="eviction")
    thread.start()
    try:
        yield
    finally:
        stop.set()
        thread.join()


def _by_snapshot(pool: Pool) -> dict[str, dict[Path, int]]:
    """Return the temporary images that have blocks, with their bytes, by the snapshot whose blocks they share."""
    groups: defaultdict[str, dict[Path, int]] = defaultdict(dict)
    for store in (pool.snapshots, pool.volumes):
        for record in (each for each in store.every() if is_temporary_id(each.id)):
            image = store.image(record.id)
            with suppress(FileNotFoundError):
                if image.stat().st_size and (size := allocated_bytes(image)):
                    groups[record.id if store is pool.snapshots else record.source][image] = size
    return groups


def _has_diverged(pool: Pool, snapshot: str) -> bool:
    """Return whether a snapshot may have blocks of its own."""
    record = pool.snapshots.get(snapshot)
    try:
        return record is None or pool.volumes.image(record.source).stat().st_mtime > record.created_s
    except FileNotFoundError:
        return True
