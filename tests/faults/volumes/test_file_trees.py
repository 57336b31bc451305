"""Random files on real volumes go through a backup, a deletion and a move: they stay equal, or a failure says why.

FILE_TREE_SEEDS is the number of seeds, and FILE_TREE_FIRST_SEED the first. `-rP` shows what each fault led to.
"""

from __future__ import annotations

import os
import re
import signal
import threading
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from random import Random

import csi
import grpc
import pytest

from addons.backup.model import StepFailed
from addons.backup.mover.volumes import SavedData, Show, VolumeFull
from tests.support.bad_blocks import bad_blocks
from tests.support.file_trees import Description, assert_equal, describe, fill, populate
from tests.support.local_volumes import BLOCK, MIB, Driver, running_driver, send_pass
from tests.support.volume_data import Repository, flip_byte, new_volume, published

pytestmark = pytest.mark.root

FIRST_SEED = int(os.environ.get("FILE_TREE_FIRST_SEED", "1"))
SEEDS = range(FIRST_SEED, FIRST_SEED + int(os.environ.get("FILE_TREE_SEEDS", "2")))
# The first and the last size in MiB. A volume keeps its file system and its journal when it grows.
HISTORIES = ((4, 4), (7, 8), (16, 16), (7, 24), (40, 40), (100, 128), (64, 300), (300, 300))
NAMES_A_PATH = r"""['"]/.*['"]"""


@pytest.fixture(scope="module")
def drivers() -> Iterator[tuple[Driver, Driver]]:
    with running_driver() as source, running_driver(node="n2") as target:
        yield source, target


@pytest.mark.parametrize("seed", SEEDS)
def test_files_stay_equal_or_a_failure_says_why(drivers: tuple[Driver, Driver], tmp_path: Path, seed: int) -> None:
    source, target = drivers
    chance = Random(seed)
    first_mib, mib = chance.choice(HISTORIES)
    filler_bytes = chance.choice((None, None, MIB, *((0, 1, 5000) if mib <= 24 else (70_000,))))
    print(f"volume: {first_mib} to {mib} MiB, filled with files of {filler_bytes} bytes")
    volume = source.create(f"seed-{seed}", first_mib).volume_id
    size = csi.CapacityRange(required_bytes=mib * MIB)
    source.call("Controller", "ControllerExpandVolume", volume_id=volume, capacity_range=size)
    repository = Repository(tmp_path)
    with published(source, volume) as path:
        (path / "table").write_bytes(chance.randbytes(100_000))
        populate(path, chance, 20)
        if chance.random() < 0.5:
            repository.back_up(path)
        populate(path, chance, 40)
        if filler_bytes is not None:
            fill(path, chance, filler_bytes)
        expected = describe(path)
        saved = back_up(repository, path, chance)
    restore(repository, saved, target, mib, expected, chance)
    volume = delete_and_recover(source, volume, chance)
    move(source, target, volume, expected, chance)
    for driver in drivers:
        driver.call("Controller", "DeleteVolume", volume_id=volume)


@contextmanager
def may_fail(fault: str, message: str, kind: type[StepFailed] = StepFailed) -> Iterator[None]:
    try:
        yield
    except StepFailed as error:
        assert re.search(message, str(error)) and isinstance(error, VolumeFull) == (kind is VolumeFull), error
        print(f"{fault}: failed: {error}")
    else:
        print(f"{fault}: equal")


def kill_restic_when(step: str) -> Show:
    def show(progress: str) -> None:
        if progress.startswith(step):
            for child in Path(f"/proc/self/task/{threading.get_native_id()}/children").read_text().split():
                if Path(f"/proc/{child}/comm").read_text() == "restic\n":
                    os.kill(int(child), signal.SIGKILL)

    return show


def back_up(repository: Repository, path: Path, chance: Random) -> SavedData:
    """Return the first backup that succeeds, even if a fault hit it."""
    is_live = chance.random() < 0.3
    if chance.random() < 0.6:
        with bad_blocks(path / "table", chance.randrange(20) * 4096), may_fail("read error", NAMES_A_PATH):
            repository.back_up(path, is_live=is_live)
            pytest.fail("the read error was not noticed")
    if chance.random() < 0.5:
        with may_fail("killed backup", "killed by signal 9"):
            return repository.back_up(path, kill_restic_when(chance.choice(("saving", "reading"))), is_live=is_live)
    return repository.back_up(path, is_live=is_live)


def restore(
    repository: Repository, saved: SavedData, driver: Driver, old_mib: int, expected: Description, chance: Random
) -> None:
    def attempt(mib: int, show: Show = lambda _: None) -> None:
        with new_volume(driver, mib) as path:
            repository.restore(path, saved, show)
            assert_equal(path, expected)

    required_mib = saved.required_bytes // MIB
    attempt(chance.choice((required_mib, max(old_mib, required_mib))))
    # restic 0.14 asks for a missing pack for about a minute.
    fault = chance.choices(("no space", "killed restore", "damaged pack", "missing pack"), (3, 3, 5, 1))[0]
    if fault == "no space":
        with may_fail(fault, NAMES_A_PATH, VolumeFull):
            attempt(max(4, int(required_mib * chance.uniform(0.2, 0.9))))
    elif fault == "killed restore":
        with may_fail(fault, "killed by signal 9"):
            attempt(required_mib, kill_restic_when("restoring"))
    else:
        pack = repository.packs()[int(chance.random() * len(repository.packs()))]
        place = chance.random()
        if fault == "missing pack":
            pack.unlink()
        else:
            flip_byte(pack, int(place * pack.stat().st_size))
        with may_fail(fault, f"(?=.*restic check).*{NAMES_A_PATH}"):
            attempt(required_mib)


def may_crash(driver: Driver, chance: Random) -> None:
    if chance.random() < 0.25:
        driver.kill()
        driver.start()
        print("killed driver: equal")


def delete_and_recover(driver: Driver, volume: str, chance: Random) -> str:
    origin = csi.Origin(namespace="shop", name="data", uid=volume)
    driver.call("DeletedVolumes", "Keep", volume_id=volume, origin=origin, keep_seconds=3600)
    may_crash(driver, chance)
    with pytest.raises(grpc.RpcError, match="RESOURCE_EXHAUSTED"):
        driver.call("DeletedVolumes", "Recover", origin=origin, name=volume, required_bytes=1 << 40)
    size = chance.choice((0, 320 * MIB))
    return str(driver.call("DeletedVolumes", "Recover", origin=origin, name=volume, required_bytes=size).volume_id)


def move(source: Driver, target: Driver, volume: str, expected: Description, chance: Random) -> None:
    """Compare a volume, and move it while its files change."""
    ids = {"volume_id": volume, "move_id": "m"}
    with published(source, volume) as path:
        assert_equal(path, expected)
        if chance.random() < 0.3:
            free_mib = target.call("Controller", "GetCapacity").available_capacity // MIB
            other = target.create("other", free_mib - 1, BLOCK).volume_id
            with pytest.raises(grpc.RpcError, match="RESOURCE_EXHAUSTED"):
                send_pass(source, target, volume)
            target.call("Controller", "DeleteVolume", volume_id=other)
        send_pass(source, target, volume, chunks=chance.randrange(1, 4))
        may_crash(chance.choice((source, target)), chance)
        (path / "table").unlink()
        populate(path, chance, 15)
        send_pass(source, target, volume)
        expected = describe(path)
    with pytest.raises(grpc.RpcError, match="does not have the complete copy"):
        target.call("VolumeReceiver", "PublishCopy", **ids)
    send_pass(source, target, volume, is_final=True, chunks=1)
    may_crash(chance.choice((source, target)), chance)
    send_pass(source, target, volume, is_final=True)
    target.call("VolumeReceiver", "PublishCopy", **ids)
    source.call("VolumeSender", "EndSending", **ids)
    with published(target, volume) as path:
        assert_equal(path, expected)
