"""Saving and restoring the data of a claim, with the real restic and real local volumes."""

from __future__ import annotations

import fcntl
import json
import mmap
import os
import shutil
import struct
import subprocess
import sys
import tracemalloc
from collections.abc import Callable, Iterator
from contextlib import chdir
from pathlib import Path
from random import Random

import pytest

from addons.backup.model import MoverPaths, StepFailed
from addons.backup.mover import volumes
from addons.backup.mover.files.capacity import Usage
from addons.backup.mover.volumes import SavedData, VolumeFull
from tests.support.bad_blocks import bad_blocks
from tests.support.eventually import eventually_sync
from tests.support.file_trees import PAGE, acl, assert_equal, describe, fill, populate, until_full
from tests.support.local_volumes import BLOCK, MIB, Driver, mounted, running_driver
from tests.support.volume_data import Repository, flip_byte, new_volume, published

pytestmark = pytest.mark.root

SAMPLE = Path(__file__).parents[2] / "support/samples/fcdb04bd/backup-repository"
AroundBackup = Callable[[str, str], None]
# Cuts the power of one file system: FS_IOC_SHUTDOWN without a flush of the journal.
SHUTDOWN = (0x8004587D, struct.pack("=I", 2))
CHURN = """
import itertools, os, shutil
for number in itertools.count():
    os.makedirs(f"d{number}/sub")
    for name in (f"d{number}/sub/file", f"f{number}", "new", "journal", "log"):
        with open(name, "a") as file:
            file.write("x")
    os.replace("new", "state")
    os.unlink("journal")
    if number >= 50:
        shutil.rmtree(f"d{number - 50}")
        os.unlink(f"f{number - 50}")
"""


@pytest.fixture(scope="module")
def driver() -> Iterator[Driver]:
    with running_driver() as made:
        yield made


@pytest.fixture
def repository(tmp_path: Path) -> Repository:
    return Repository(tmp_path)


@pytest.fixture
def data(tmp_path: Path) -> Path:
    (tmp_path / "old/mount").mkdir(parents=True)
    return tmp_path / "old/mount"


@pytest.fixture
def empty(tmp_path: Path) -> Path:
    (tmp_path / "new/mount").mkdir(parents=True)
    return tmp_path / "new/mount"


@pytest.fixture
def around_backup(tmp_path: Path, data: Path, monkeypatch: pytest.MonkeyPatch) -> AroundBackup:
    """Run scripts in the volume right before and after the next `restic backup`."""

    def install(before: str, after: str) -> None:
        real = shutil.which("restic")
        (tmp_path / "restic").write_text(
            f'#!/bin/sh\n[ "$4" = backup ] && mkdir "$0.ran" 2>/dev/null || exec {real} "$@"\n'
            f"(cd {data} || exit; {before}) >/dev/null\n"
            f'{real} "$@"; code=$?; (cd {data} || exit; {after}); exit $code\n'
        )
        (tmp_path / "restic").chmod(0o700)
        monkeypatch.setenv("PATH", str(tmp_path), prepend=os.pathsep)

    return install


def back_up_without_listing(repository: Repository, path: Path) -> SavedData:
    stored = repository.restic.store_directory([], path, lambda *_: None)
    return SavedData(stored.id, stored.size_bytes)


@pytest.mark.parametrize(("name", "shown", "is_live"), [("table", "table", False), ("t\udcff", "t", True)])
def test_a_read_error_names_the_file(
    driver: Driver, repository: Repository, name: str, shown: str, is_live: bool
) -> None:
    with new_volume(driver, 300) as path:
        (path / name).write_bytes(os.urandom(MIB))
        with bad_blocks(path / name), pytest.raises(StepFailed, match=f"cannot read '/{shown}"):
            repository.back_up(path, is_live=is_live)


def test_a_path_that_is_too_long_for_restic_is_named(repository: Repository, data: Path) -> None:
    deep = Path(*["d" * 200] * 20)
    with chdir(data):
        deep.mkdir(parents=True)
        os.chdir(deep)
        Path("f" * 200 + "end").touch()
    with pytest.raises(StepFailed, match=r"cannot read '/d+\.\.\.f+end': file name too long"):
        repository.back_up(data, is_live=True)


def test_an_attribute_that_restic_cannot_read_back_is_named(repository: Repository, data: Path) -> None:
    (data / "table").touch()
    os.setxattr(data / "table", "user.a=b", b"c")
    with pytest.raises(StepFailed, match=r"user\.a=b.* of '/table'"):
        repository.back_up(data)


def test_a_backup_stores_again_what_the_repository_lost(repository: Repository, data: Path, empty: Path) -> None:
    (data / "table").write_bytes(os.urandom(100_000))
    repository.back_up(data)
    repository.packs()[-1].unlink()
    repository.restic.run("rebuild-index")
    repository.restore(empty, repository.back_up(data))
    assert_equal(empty, describe(data))


def test_a_change_that_keeps_size_and_times_is_saved(repository: Repository, data: Path, empty: Path) -> None:
    (data / "map").write_bytes(b"...")
    with (data / "map").open("r+b") as file, mmap.mmap(file.fileno(), 0) as memory:
        memory[:] = b"old"
        repository.back_up(data, is_live=True)
        memory[:] = b"new"
        repository.restore(empty, repository.back_up(data, is_live=True))
    assert (empty / "map").read_bytes() == b"new"


@pytest.mark.parametrize("is_live", [False, True])
def test_a_file_that_restic_did_not_see_fails_the_backup(
    repository: Repository, data: Path, around_backup: AroundBackup, is_live: bool
) -> None:
    (data / "base").mkdir()
    (data / "base/table").touch()
    around_backup("mv base ..", "mv ../base ." if is_live else "true")
    with pytest.raises(StepFailed, match="the backup lacks '/base"):
        repository.back_up(data, is_live=is_live)


def test_live_files_are_restored_as_restic_read_them(
    repository: Repository, data: Path, empty: Path, around_backup: AroundBackup
) -> None:
    script = "mkdir gone; mkfifo gone/pipe; echo 1 | tee log a turned; ln a b; ln log log2"
    subprocess.run(["sh", "-ec", script], cwd=data, check=True)
    around_backup("rm -r gone b turned; mkdir turned; echo 2 | tee -a log b brief turned/new", "rm brief; echo 3 >>log")
    repository.restore(empty, repository.back_up(data, is_live=True))
    found = {each.name: each.is_dir() or "".join(each.read_text().split()) for each in empty.rglob("*")}
    assert found == {"a": "1", "b": "2", "brief": "2", "log": "12", "log2": "12", "turned": True, "new": "2"}
    assert (empty / "log").samefile(empty / "log2")


@pytest.mark.long
def test_a_busy_live_volume_is_saved(driver: Driver, repository: Repository, data: Path) -> None:
    (data / "table").write_text("rows")
    with subprocess.Popen([sys.executable, "-c", CHURN], cwd=data) as writer:
        try:
            for _ in range(20):
                with new_volume(driver, 16) as path:
                    repository.restore(path, repository.back_up(data, is_live=True))
                    assert (path / "table").read_text() == "rows"
        finally:
            writer.kill()


def test_a_damaged_directory_fails_although_restic_dump_succeeds(
    repository: Repository, data: Path, empty: Path
) -> None:
    (data / "base").mkdir()
    (data / "base/table").write_bytes(os.urandom(100_000))
    saved = repository.back_up(data)
    flip_byte(repository.packs()[0], 20)
    with pytest.raises(StepFailed, match="'/base' is missing or damaged"):
        repository.restore(empty, saved)
    with pytest.raises(StepFailed, match="restic check"):
        repository.back_up(data)


@pytest.mark.long
def test_a_full_repository_is_named(driver: Driver, data: Path) -> None:
    (data / "table").write_bytes(os.urandom(8 * MIB))
    with new_volume(driver, 4) as disk, pytest.raises(StepFailed, match="free space on the disk of the repository"):
        Repository(disk).back_up(data)


@pytest.mark.long
def test_a_lock_stops_a_backup_until_it_is_stale(repository: Repository, data: Path) -> None:
    paths = repository.paths
    command = ["restic", "--no-cache", f"--repo={paths.repository}", f"--password-file={paths.secret}/password"]
    # It locks the repository, and waits for the new password.
    with subprocess.Popen([*command, "key", "passwd"], stdin=subprocess.PIPE) as holder:
        try:
            eventually_sync(lambda: list(paths.repository.glob("locks/" + "?" * 64)))
            with pytest.raises(StepFailed, match=r"already locked.*30 minutes"):
                repository.back_up(data)
        finally:
            holder.kill()
    repository.back_up(data)


def test_an_empty_volume_keeps_its_root_and_gains_nothing(driver: Driver, repository: Repository, data: Path) -> None:
    os.chown(data, 70, 71)
    data.chmod(0o2750)
    saved = repository.back_up(data)
    with new_volume(driver, saved.required_bytes // MIB) as path:
        os.setxattr(path, "system.posix_acl_default", acl(5))
        (path / "lost+found/#12").touch()
        with pytest.raises(StepFailed, match="is not empty"):
            repository.restore(path, saved)
        (path / "lost+found/#12").unlink()
        repository.restore(path, saved)
        assert_equal(path, describe(data))


@pytest.mark.parametrize("size", [20 * MIB, pytest.param(8200 * MIB, marks=pytest.mark.long)])
def test_holes_and_reserved_space_are_restored_durably_in_bounded_memory(
    driver: Driver, repository: Repository, data: Path, size: int
) -> None:
    (data / "reserved").write_bytes(bytes(MIB))
    with (data / "map").open("wb") as file:
        for offset in (*range(0, 8 * MIB, 4 * PAGE), size):
            os.pwrite(file.fileno(), b"x", offset)
    volume = driver.create(f"holes-{size}", 12).volume_id
    with published(driver, volume) as path:
        tracemalloc.start()
        try:
            saved = repository.back_up(data)
            repository.restore(path, saved)
            assert tracemalloc.get_traced_memory()[1] < 4 * MIB
        finally:
            tracemalloc.stop()
        with (path / "map").open("rb") as restored:
            fcntl.ioctl(restored, *SHUTDOWN)
    with published(driver, volume) as path:
        assert_equal(path, describe(data))
        assert (path / "reserved").stat().st_blocks * 512 >= MIB
    assert saved.required_bytes < 16 * MIB


def test_a_block_volume_stays_thin_and_old_data_is_overwritten(driver: Driver, repository: Repository) -> None:
    content = b"first" + bytes(16 * MIB - 9) + b"last"
    with new_volume(driver, 16, BLOCK) as device:
        device.write_bytes(content)
        saved = repository.back_up(device)
    with new_volume(driver, 15, BLOCK) as device, pytest.raises(VolumeFull):
        repository.restore(device, saved)
    volume = driver.create("thin", saved.required_bytes // MIB, BLOCK).volume_id
    with published(driver, volume, BLOCK) as device:
        with device.open("r+b") as file:
            os.pwrite(file.fileno(), b"old", 5 * MIB)
        repository.restore(device, saved)
        assert driver.image(volume).read_bytes() == content
    assert driver.image(volume).stat().st_blocks * 512 < 8 * MIB


@pytest.mark.parametrize("mib", [4, 8, 32, 127, 128, 299, 300, 640, 4096])
def test_the_required_size_follows_the_space_of_real_volumes(driver: Driver, mib: int) -> None:
    with new_volume(driver, mib) as path:
        room = os.statvfs(path)
    free_bytes = room.f_bavail * room.f_frsize
    assert Usage(used_bytes=free_bytes).required_bytes() > mib * MIB
    assert Usage(inodes=room.f_favail).required_bytes() > mib * MIB
    assert Usage(inodes=100, used_bytes=int(free_bytes * 0.75)).required_bytes() <= mib * MIB


@pytest.mark.long
@pytest.mark.parametrize("case", ["ext4", "clones", "holes", "inodes", "attributes"])
def test_a_volume_fits_into_its_required_size(driver: Driver, repository: Repository, case: str) -> None:
    with new_volume(driver, 300, mounted("ext4" if case == "ext4" else "xfs")) as path:
        (path / "0").write_bytes(os.urandom(MIB))
        if case == "clones":
            for number in range(1, 400):
                subprocess.run(["cp", "--reflink", path / "0", path / str(number)], check=True)
        elif case == "holes":
            with until_full(), (path / "comb").open("wb") as file:
                file.truncate(600 * MIB)
                for offset in range(0, 600 * MIB, 2 * PAGE):
                    os.pwrite(file.fileno(), b"x", offset)
        elif case == "attributes":
            os.setxattr(path / "0", "user.large", os.urandom(60_000))
        else:
            fill(path, Random(1), MIB if case == "ext4" else 0)
        expected = describe(path)
        saved = repository.back_up(path)
    with new_volume(driver, saved.required_bytes // MIB) as path:
        repository.restore(path, saved)
        assert_equal(path, expected)


def test_a_value_that_the_new_file_system_changes_is_named(driver: Driver, repository: Repository) -> None:
    with new_volume(driver, 300) as path:
        (path / "late").touch()
        # In the year 2470. The times of ext4 end in 2446.
        os.utime(path / "late", (0, 15_800_000_000))
        saved = repository.back_up(path)
    with new_volume(driver, 4) as path, pytest.raises(StepFailed, match="'/late' has the mtime_ns"):
        repository.restore(path, saved)


def test_content_that_changes_on_the_new_volume_is_named(repository: Repository, data: Path, empty: Path) -> None:
    for name in "ab":
        (data / name).write_text("rows")

    def damage(progress: str) -> None:
        if progress.startswith("verifying"):
            (empty / "b").write_text("cows")
            shutil.copystat(data / "b", empty / "b")

    with pytest.raises(StepFailed, match="'/b' has other content"):
        repository.restore(empty, repository.back_up(data), damage)


def test_plain_restic_restores_a_backup(repository: Repository, data: Path, empty: Path) -> None:
    (data / "table").write_text("rows")
    repository.restic.run("restore", "--no-lock", f"--target={empty.parent}", repository.back_up(data).snapshot)
    assert_equal(empty, describe(data))


def test_the_sample_of_fcdb04bd_fits_into_its_old_size(driver: Driver, repository: Repository) -> None:
    [claim] = json.loads((SAMPLE / "status.json").read_text())["claims"]
    repository.paths = MoverPaths(SAMPLE / "secret", SAMPLE / "repository")
    with new_volume(driver, 48) as path:
        repository.restore(path, SavedData(claim["snapshot"], claim["bytes"]))
        assert (path / "link").read_text() == "committed"
        assert (path / "sparse").read_bytes() == bytes(64 * MIB) + b"end"


def test_a_backup_without_a_listing_is_restored_exactly(repository: Repository, data: Path, empty: Path) -> None:
    populate(data, Random(1), is_plain=True)
    repository.restore(empty, back_up_without_listing(repository, data))
    assert_equal(empty, describe(data))


@pytest.mark.long
def test_a_backup_with_many_directories_and_no_listing_is_restored(
    driver: Driver, repository: Repository, data: Path, empty: Path
) -> None:
    for number in range(6 * volumes.UNLISTED_DIRECTORIES_MAX):
        (data / str(number)).mkdir()
    saved = back_up_without_listing(repository, data)
    with new_volume(driver, 4) as path, pytest.raises(VolumeFull):
        repository.restore(path, saved)
    repository.restore(empty, saved)
    assert_equal(empty, describe(data))
