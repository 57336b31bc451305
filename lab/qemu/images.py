"""Disk images of machines. A machine's disk is an overlay on one, so an image is never changed or replaced.

All labs share them, in `.images` beside the labs' directories. The name of each is a hash of its sources.
"""

from __future__ import annotations

import fcntl
import hashlib
import json
import os
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import NotRequired, TypedDict

from steersman._base import atomic_file, file_tree

from host.progress import Progress
from host.subprocesses import CommandFailed, run
from lab.drivers.driver import DriverError

SUITE = "trixie"
KEYRING = Path("/usr/share/keyrings/debian-archive-keyring.gpg")
BUILD_PROGRAMS = {"mmdebstrap": "mmdebstrap", "mkfs.ext4": "e2fsprogs"}
BUILD_TIMEOUT_S = 3600.0
# A server as Debian's cloud images have it.
STOCK_PACKAGES = (
    "ca-certificates",
    "dbus",
    "libpam-systemd",
    "linux-image-amd64",
    "openssh-server",
    "systemd-resolved",
    "systemd-sysv",
    "systemd-timesyncd",
)
_BUILD = Path(__file__).with_name("build_image.sh")
_Info = TypedDict(
    "_Info",
    {
        "format": str,
        "virtual-size": int,
        "backing-filename": NotRequired[str],
        "format-specific": NotRequired[dict[str, dict[str, object]]],
    },
)


@dataclass(frozen=True)
class Image:
    """An image in its directory."""

    directory: Path

    @property
    def disk(self) -> Path:
        """The disk, in the format qcow2."""
        return self.directory / "disk.qcow2"

    @property
    def kernel(self) -> Path | None:
        """The kernel that QEMU starts; None if the disk has a boot loader and cloud-init."""
        found = self.directory / "vmlinuz"
        return found if found.exists() else None

    @property
    def initrd(self) -> Path:
        """The initial RAM disk of the kernel."""
        return self.directory / "initrd.img"


def debian(store: Path, packages: Sequence[str], script: str, progress: Progress) -> Image:
    """Return an image of Debian, which is built unless it exists.

    Args:
        store: directory of all images.
        packages: Debian packages besides the stock ones.
        script: shell commands that run in the image last; empty: none.
        progress: shows the build.

    Raises:
        DriverError: the build failed. Nothing of it is left.
    """
    include = ",".join(sorted({*STOCK_PACKAGES, *packages}))
    digest = hashlib.sha256(json.dumps([SUITE, include, script, _BUILD.read_text()]).encode()).hexdigest()

    def build(directory: Path) -> None:
        with progress.step(f"building an image of Debian {SUITE}, once"):
            isolated = ("unshare", "--mount", "--pid", "--fork", "--kill-child", "--mount-proc")
            try:
                run(
                    *isolated, "sh", _BUILD, directory, SUITE, KEYRING, include, stdin=script, timeout_s=BUILD_TIMEOUT_S
                )
            except CommandFailed as error:
                raise DriverError(
                    f"cannot build the image; apt and pip must reach their registries:\n{error.output.strip()}"
                ) from error

    return _stored(store / f"debian-{digest[:16]}", build)


def imported(store: Path, file: Path, progress: Progress) -> Image:
    """Return a copy of a cloud image, so that the lab survives changes of the file.

    Raises:
        DriverError: the file is missing, or is not an image that stands alone.
        CommandFailed: it is damaged.
    """
    try:
        with file.open("rb") as content:
            digest = hashlib.file_digest(content, "sha256").hexdigest()
    except OSError as error:
        raise DriverError(
            f"cannot read the image {file}: {error.strerror}; download a cloud image, or leave out `image` for Debian"
        ) from error
    found = _describe(file)
    # Such an image can name any file of this computer, whose content the machine would then read.
    has_data_file = "data-file" in found.get("format-specific", {}).get("data", {})
    if found["format"] not in ("qcow2", "raw") or "backing-filename" in found or has_data_file:
        raise DriverError(
            f"the image {file} is not a single file in the format qcow2 or raw; qemu-img convert -O qcow2 makes one"
        )
    if found["format"] == "raw" and not _has_boot_sector(file):
        raise DriverError(f"the image {file} has no boot sector; unpack it if it is an archive")

    def copy(directory: Path) -> None:
        with progress.step(f"copying {file.name}, once"):
            words = ("convert", "-f", found["format"], "-O", "qcow2", file, Image(directory).disk)
            run("qemu-img", *words, timeout_s=BUILD_TIMEOUT_S)

    return _stored(store / f"cloud-{digest[:16]}", copy)


def check_size(image: Image, disk_bytes: int) -> None:
    """Raise DriverError if a machine's disk cannot hold an image."""
    least = _describe(image.disk)["virtual-size"]
    if disk_bytes < least:
        raise DriverError(f"the disk is smaller than its image; set `disk` to {-(-least // 2**30)}Gi or more")


def create_overlay(image: Image, disk: Path, size_bytes: int) -> None:
    """Create the disk of a machine, whose file is as large as its changes. Raises CommandFailed."""
    fresh = disk.with_suffix(".new")
    run("qemu-img", "create", "-q", "-f", "qcow2", "-F", "qcow2", "-b", image.disk, fresh, str(size_bytes))
    atomic_file.publish(fresh, disk)


def _stored(directory: Path, fill: Callable[[Path], None]) -> Image:
    """Return the image in a directory, which appears when it is complete. Concurrent commands wait for the first."""
    directory.parent.mkdir(parents=True, exist_ok=True)
    with (directory.parent / ".lock").open("w") as lock:
        if not directory.exists():
            fcntl.flock(lock, fcntl.LOCK_EX)
        if not directory.exists():
            fresh = directory.with_name(".new")
            file_tree.remove(fresh)
            fresh.mkdir()
            try:
                fill(fresh)
                atomic_file.publish(fresh, directory)
            finally:
                file_tree.remove(fresh)
    return Image(directory)


def _has_boot_sector(file: Path) -> bool:
    with file.open("rb") as content:
        return os.pread(content.fileno(), 2, 510) == b"\x55\xaa"


def _describe(file: Path) -> _Info:
    """Return the format and size of a disk image. Raises CommandFailed."""
    found: _Info = json.loads(run("qemu-img", "info", "--output=json", file.absolute()))
    return found
