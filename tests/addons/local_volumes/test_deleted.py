"""The driver keeps the data of deleted volumes until its space is needed."""

from __future__ import annotations

import os
import shutil
from collections.abc import Iterator
from pathlib import Path

import csi
import grpc
import pytest

from addons.local_volumes.deleted_service import DeletedVolumesService
from addons.local_volumes.pool import Pool
from tests.support.local_volumes import BLOCK, MIB, Driver, running_driver

pytestmark = pytest.mark.root


@pytest.fixture(scope="module")
def shared() -> Iterator[Driver]:
    with running_driver("--pool-size", "1Gi") as driver:
        yield driver


@pytest.fixture
def driver(shared: Driver) -> Iterator[Driver]:
    yield shared
    for entry in shared.call("Controller", "ListSnapshots").entries:
        shared.call("Controller", "DeleteSnapshot", snapshot_id=entry.snapshot.snapshot_id)
    for entry in shared.call("Controller", "ListVolumes").entries:
        shared.call("Controller", "DeleteVolume", volume_id=entry.volume.volume_id)
    shared.call("DeletedVolumes", "Purge")


def filled(driver: Driver, name: str, mib: int) -> str:
    """Create a volume that takes all its space, and begins with its name."""
    identifier: str = driver.create(name, mib, BLOCK).volume_id
    with driver.image(identifier).open("r+b") as image:
        os.posix_fallocate(image.fileno(), 0, mib * MIB)
        image.write(name.encode())
    return identifier


def keep(driver: Driver, name: str, mib: int = 100, seconds: float = 3600) -> None:
    origin = csi.Origin(namespace="shop", name=name, uid=name)
    driver.call("DeletedVolumes", "Keep", volume_id=filled(driver, name, mib), origin=origin, keep_seconds=seconds)


def recover(driver: Driver, name: str, mib: int = 0) -> csi.RecoverResponse:
    origin = csi.Origin(namespace="shop", uid=name)
    fields = {"origin": origin, "name": f"new-{name}", "is_block": True, "required_bytes": mib * MIB}
    answer: csi.RecoverResponse = driver.call("DeletedVolumes", "Recover", **fields)
    return answer


def is_kept(driver: Driver, name: str) -> bool:
    """Return whether a volume's data was kept, and purge it."""
    return bool(driver.call("DeletedVolumes", "Purge", namespace="shop", name=name).volumes)


def free_mib(driver: Driver) -> int:
    return int(driver.call("Controller", "GetCapacity").available_capacity) // MIB


def test_kept_data_counts_as_free_and_survives_a_killed_driver(driver: Driver) -> None:
    before = free_mib(driver)
    keep(driver, "a")
    assert free_mib(driver) == before and not driver.call("Controller", "ListVolumes").entries
    driver.kill()
    driver.start("--pool-size", "1Gi")
    made = recover(driver, "a", 120)
    assert recover(driver, "a", 120) == made
    with driver.image(made.volume_id).open("rb") as image:
        assert image.read(2) == b"a\0" and image.seek(0, os.SEEK_END) == made.capacity_bytes == 120 * MIB
    assert free_mib(driver) == before - 120 and not is_kept(driver, "a")


@pytest.mark.parametrize("need", ["volume", "growth", "snapshot", "recovery"])
def test_the_oldest_data_goes_when_its_space_is_needed(driver: Driver, need: str) -> None:
    live = filled(driver, "live", 60)
    for name in "abc":
        keep(driver, name)
    driver.create("rest", free_mib(driver) - 310, BLOCK)
    if need == "volume":
        driver.create("new", 60, BLOCK)
    elif need == "growth":
        size = csi.CapacityRange(required_bytes=120 * MIB)
        driver.call("Controller", "ControllerExpandVolume", volume_id=live, capacity_range=size)
    elif need == "snapshot":
        driver.call("Controller", "CreateSnapshot", name="s", source_volume_id=live)
    else:
        recover(driver, "a", 160)
    assert [is_kept(driver, name) for name in "abc"] == [False, need != "recovery", True]


def test_a_scratch_volume_takes_no_space_from_kept_data(driver: Driver) -> None:
    keep(driver, "a")
    size_mib = free_mib(driver) - 1
    with pytest.raises(grpc.RpcError, match="beside the data that it keeps for undo"):
        driver.create("scratch", size_mib, BLOCK, parameters={"steersman.io/temporary": "true"})
    assert is_kept(driver, "a")


def test_a_request_that_cannot_fit_purges_nothing(driver: Driver) -> None:
    keep(driver, "a")
    with pytest.raises(grpc.RpcError, match="RESOURCE_EXHAUSTED"):
        driver.create("large", free_mib(driver) + 1, BLOCK)
    assert is_kept(driver, "a")


def test_data_expires(driver: Driver) -> None:
    keep(driver, "short", seconds=1e-6)
    keep(driver, "long")
    driver.kill()
    # What the driver does every ten seconds.
    pool = Pool(driver.root, 0)
    DeletedVolumesService(pool).expire()
    pool.close()
    driver.start("--pool-size", "1Gi")
    assert [is_kept(driver, name) for name in ("short", "long")] == [False, True]


def test_disk_pressure_gets_the_space_of_the_oldest_data(driver: Driver) -> None:
    volume = driver.create("old", 64, BLOCK).volume_id
    with driver.image(volume).open("r+b") as image:
        image.write(os.urandom(MIB) * 64)
        os.fsync(image.fileno())
    driver.call("DeletedVolumes", "Keep", volume_id=volume, origin=csi.Origin(uid="old"), keep_seconds=3600)
    keep(driver, "young")
    assert driver.call("DeletedVolumes", "FreeDisk", path="/proc").volumes == 0
    before = (driver.root / "pool.img").stat().st_blocks * 512
    assert driver.call("DeletedVolumes", "FreeDisk", path=str(driver.folder)).volumes == 1
    assert (driver.root / "pool.img").stat().st_blocks * 512 < before - 60 * MIB
    assert is_kept(driver, "young")


def test_data_that_a_release_kept_is_for_the_namespace_that_existed_then(driver: Driver) -> None:
    [sample] = (Path(__file__).parents[2] / "support/samples/fcdb04bd/deleted-volumes/deleted").iterdir()
    shutil.copytree(sample, driver.image("any").parents[2] / "deleted" / sample.name)
    driver.kill()
    driver.start()
    fields = {"origin": csi.Origin(namespace="shop", uid="uid-data"), "name": "recovered"}
    with pytest.raises(grpc.RpcError, match="does not have the data"):
        driver.call("DeletedVolumes", "Recover", tenant=csi.Tenant(namespace_uids=["next"], since_seconds=2), **fields)
    made = driver.call(
        "DeletedVolumes", "Recover", tenant=csi.Tenant(namespace_uids=["own"], since_seconds=1), **fields
    )
    assert driver.image(made.volume_id).read_bytes().startswith((sample / "image").read_bytes())
