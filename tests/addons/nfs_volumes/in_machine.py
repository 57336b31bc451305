"""The checks of `test_directories.py`, as a program for a machine whose NFS server runs."""

from __future__ import annotations

import stat
import subprocess
from collections.abc import Callable
from pathlib import Path

from steersman.core.v1 import NFSVolumeSource
from steersman.rules.volumes.nfs_volumes import Export

from addons.nfs_volumes.directories import Directories
from addons.nfs_volumes.volume import Volume
from component_base import mounts, nfs
from tests.support.uml import nfs_server
from tests.support.uml.debian import ADDRESS

EXPORTED, MOUNT_POINTS, OUTSIDE = Path(nfs_server.EXPORTED), Path("/run/mount-points"), Path("/run/outside")


def volume(name: str, *options: str) -> Volume:
    return Volume(Export(ADDRESS, "/"), name, options)


def mode_of(path: Path) -> int:
    return stat.S_IMODE(path.stat().st_mode)


def names_in(directory: Path) -> list[str]:
    return [each.name for each in directory.iterdir()]


def error_of(call: Callable[[], None]) -> str:
    try:
        call()
    except OSError as error:
        return str(error)
    return ""


def check_creation_and_deletion(directories: Directories) -> None:
    for _ in range(2):
        directories.create(volume("a", "ro", "hard"), 0o777)
    directories.create(volume("b"), 0o770)
    assert (mode_of(EXPORTED / "a"), mode_of(EXPORTED / "b")) == (0o777, 0o770)
    (EXPORTED / "a" / "c" / "d").mkdir(parents=True)
    for _ in range(2):
        directories.delete(volume("a"))
    assert names_in(EXPORTED) == ["b"]


def check_symbolic_links(directories: Directories) -> None:
    OUTSIDE.mkdir(mode=0o700)
    (OUTSIDE / "file").touch()
    (EXPORTED / "link").symlink_to(OUTSIDE)
    (EXPORTED / "b" / "link").symlink_to(OUTSIDE)
    assert "cannot create the directory link" in error_of(lambda: directories.create(volume("link"), 0o777))
    directories.delete(volume("link"))
    directories.delete(volume("b"))
    assert (names_in(EXPORTED), names_in(OUTSIDE), mode_of(OUTSIDE)) == ([], ["file"], 0o700)


def check_retries_report_the_same_error(directories: Directories) -> None:
    missing = Volume(Export(ADDRESS, "/missing"), "a", ())
    (said,) = {error_of(lambda: directories.create(missing, 0o777)) for _ in range(2)}
    assert "that the server exports this path" in said


def check_root_squash(directories: Directories) -> None:
    directories.create(volume("kept"), 0o777)
    subprocess.run(nfs_server.export(root_squash=True), shell=True, check=True)
    assert "no_root_squash" in error_of(lambda: directories.create(volume("new"), 0o777))
    assert "no_root_squash" in error_of(lambda: directories.delete(volume("kept")))


def main() -> None:
    # A driver that was killed right after its mount leaves this.
    nfs.mount(NFSVolumeSource(server=ADDRESS, path="/"), MOUNT_POINTS / "left", [])
    directories = Directories(MOUNT_POINTS)
    checks = (check_creation_and_deletion, check_symbolic_links, check_retries_report_the_same_error, check_root_squash)
    for check in checks:
        check(directories)
        assert not mounts.below(MOUNT_POINTS) and not names_in(MOUNT_POINTS), check.__name__


if __name__ == "__main__":
    main()
