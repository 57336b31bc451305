"""Loop devices: files as block devices.

A device for a mount detaches itself when the mount ends (autoclear), so that none is left behind by a killed driver.
"""

from __future__ import annotations

import errno
import fcntl
import os
import stat
import struct
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from component_base import mounts

CONTROL = Path("/dev/loop-control")
_DEVICES = Path("/sys/block")
_MAJOR = 7
_SET_CAPACITY, _GET_STATUS, _CLEAR, _CONFIGURE, _GET_FREE = 0x4C07, 0x4C05, 0x4C01, 0x4C0A, 0x4C82
_READ_ONLY = 1
_AUTOCLEAR, _DIRECT_IO = 4, 16
# struct loop_info64: device and inode of the file, ..., flags, name, ...
_INFO = struct.Struct("=QQQQQIIII64s64s32sQQ")
_FLAGS, _NAME = 8, 9
# Images that share blocks need I/O in blocks of their file system, and a volume must keep its sector size for ever.
SECTOR_BYTES = 4096
_ATTEMPTS = 50
# Some kernels refuse to mount a device that is open for writing.
_HOLD = os.O_RDONLY | os.O_CLOEXEC


@dataclass(frozen=True)
class LoopDevice:
    """An attached device.

    Attributes:
        path: "/dev/loop7".
        number: its device number, as `st_rdev` has it, and `st_dev` of files on it.
        is_kept: whether it stays attached without a mount.
    """

    path: Path
    number: int
    is_kept: bool

    @classmethod
    def of(cls, descriptor: int) -> LoopDevice:
        """Return an open device."""
        number = os.fstat(descriptor).st_rdev
        flags = _status(descriptor)[_FLAGS]
        return cls(Path(f"/dev/loop{os.minor(number)}"), number, is_kept=not int(flags) & _AUTOCLEAR)


def tag(owner: str, volume: str) -> bytes:
    """Return the name by which a device is found when its files are gone, at most 63 bytes.

    Args:
        owner: ID of the driver's pool, 16 characters.
        volume: ID of the volume.
    """
    return f"{owner}/{volume}".encode()


@contextmanager
def attached(image: Path, name: bytes, *, is_kept: bool = False, is_read_only: bool = False) -> Iterator[LoopDevice]:
    """Yield the device of a file, and attach one if there is none.

    It stays attached until the last mount of it ends, or with `is_kept` until `detach`. There is never a second device
    for a file: two mounts of one file system destroy it.

    Raises:
        OSError: no device can be attached.
    """
    descriptor = _open_attached(image)
    if descriptor is None:
        descriptor = _attach(image, name, is_kept=is_kept, is_read_only=is_read_only)
    try:
        yield LoopDevice.of(descriptor)
    finally:
        os.close(descriptor)


def find(image: Path) -> LoopDevice | None:
    """Return the device of a file; None if it has none."""
    descriptor = _open_attached(image)
    if descriptor is None:
        return None
    try:
        return LoopDevice.of(descriptor)
    finally:
        os.close(descriptor)


def flush(image: Path) -> None:
    """Write to an image what programs have written to its file system, if it is mounted."""
    device = find(image)
    if device is not None:
        for target in mounts.of_device(device.number)[:1]:
            mounts.sync(target)


def resize(device: LoopDevice) -> None:
    """Make a device as large as its file."""
    with device.path.open("rb") as file:
        fcntl.ioctl(file, _SET_CAPACITY)


def detach(image: Path) -> None:
    """Detach the device of a file, as soon as nothing uses it any more. Idempotent."""
    descriptor = _open_attached(image)
    if descriptor is not None:
        try:
            fcntl.ioctl(descriptor, _CLEAR)
        finally:
            os.close(descriptor)


def names(owner: str) -> list[str]:
    """Return what the devices of a driver are for: "pool", and IDs of volumes. Their files may be gone."""
    return [name for _, name in _owned(owner)]


def detach_all(owner: str) -> None:
    """Detach all devices of a driver as soon as nothing uses them any more. Idempotent."""
    for path, _ in _owned(owner):
        with suppress(OSError), path.open("rb") as device:
            fcntl.ioctl(device, _CLEAR)


def _owned(owner: str) -> Iterator[tuple[Path, str]]:
    for path in _attached_paths():
        with suppress(OSError), path.open("rb") as device:
            found, _, name = bytes(_status(device.fileno())[_NAME]).rstrip(b"\0").partition(b"/")
            if found == owner.encode():
                yield path, name.decode()


def _attached_paths(suffix: str = "") -> Iterator[Path]:
    for entry in _DEVICES.glob("loop*"):
        with suppress(OSError):
            # In another mount namespace the path begins differently.
            if (entry / "loop" / "backing_file").read_text().rstrip("\n").endswith(suffix):
                yield Path("/dev") / entry.name


def _status(descriptor: int) -> tuple[Any, ...]:
    return _INFO.unpack(fcntl.ioctl(descriptor, _GET_STATUS, bytes(_INFO.size)))


def _open_attached(image: Path) -> int | None:
    """Open the device of a file, which then cannot detach itself."""
    wanted = image.stat()
    for path in _attached_paths(f"/{image.parent.name}/{image.name}"):
        try:
            descriptor = os.open(path, _HOLD)
        except OSError:
            continue
        with suppress(OSError):
            if _status(descriptor)[:2] == (wanted.st_dev, wanted.st_ino):
                return descriptor
        os.close(descriptor)
    return None


def _attach(image: Path, name: bytes, *, is_kept: bool, is_read_only: bool) -> int:
    flags = _DIRECT_IO | (0 if is_kept else _AUTOCLEAR) | (_READ_ONLY if is_read_only else 0)
    info = _INFO.pack(0, 0, 0, 0, 0, 0, 0, 0, flags, name, b"", b"", 0, 0)
    with image.open("r+b") as file, CONTROL.open("rb") as control:
        configuration = struct.pack("=II", file.fileno(), SECTOR_BYTES) + info + bytes(64)
        for _ in range(_ATTEMPTS):
            path = _device(fcntl.ioctl(control, _GET_FREE))
            descriptor = os.open(path, os.O_RDWR | os.O_CLOEXEC)
            try:
                fcntl.ioctl(descriptor, _CONFIGURE, configuration)
                if is_read_only and not _status(descriptor)[_FLAGS] & _DIRECT_IO:
                    # It would read zeros from an evicted image (temporary.py).
                    fcntl.ioctl(descriptor, _CLEAR)
                    raise OSError(errno.ENOTSUP, "the kernel refuses direct I/O for a loop device", str(image))
                return os.open(path, _HOLD)
            except OSError as error:
                # Another program was faster.
                if error.errno != errno.EBUSY:
                    raise
            finally:
                os.close(descriptor)
    raise OSError(errno.EBUSY, "no free loop device", str(image))


def _device(number: int) -> Path:
    path = Path(f"/dev/loop{number}")
    if not path.exists():
        # In a container, /dev does not follow the kernel.
        with suppress(FileExistsError):
            os.mknod(path, stat.S_IFBLK | 0o660, os.makedev(_MAJOR, number))
    return path
