"""Temporary snapshots and their copies, which backups read."""

import os
from collections.abc import Iterator
from pathlib import Path

import csi
import grpc
import pytest
from steersman.rules.volumes.local_volumes import TEMPORARY

from tests.support.eventually import eventually_sync
from tests.support.local_volumes import BLOCK, MIB, Driver, Staged, devices_of, mounted, running_driver

pytestmark = pytest.mark.root
SIZE = ("--pool-size", "1Gi")
ORIGIN = csi.Origin(namespace="shop", name="old", uid="1")


@pytest.fixture
def driver() -> Iterator[Driver]:
    with running_driver(*SIZE) as running:
        yield running


def take(original: Staged) -> str:
    fields = {"name": "backup", "source_volume_id": original.volume, "parameters": {TEMPORARY: "true"}}
    return original.driver.call("Controller", "CreateSnapshot", **fields).snapshot.snapshot_id


def copy_of(original: Staged, name: str = "copy") -> Staged:
    reader = csi.VolumeCapability()
    reader.CopyFrom(original.capability)
    reader.access_mode.mode = reader.access_mode.SINGLE_NODE_READER_ONLY
    made = original.driver.create(name, 1, reader, volume_content_source={"snapshot": {"snapshot_id": take(original)}})
    return Staged(original.driver, made.volume_id, original.capability, readonly=True)


def data(staged: Staged) -> Path:
    return staged.target if staged.capability == BLOCK else staged.target / "table"


def fill(staged: Staged, byte: bytes, mib: int) -> None:
    with os.fdopen(os.open(data(staged), os.O_WRONLY | os.O_CREAT), "wb", buffering=0) as file:
        for _ in range(mib):
            file.write(byte * MIB)
        os.fsync(file.fileno())


def keep_deleted_data(driver: Driver) -> None:
    driver.call("DeletedVolumes", "Keep", volume_id=driver.create("old", 8).volume_id, origin=ORIGIN, keep_seconds=999)


def free(driver: Driver) -> int:
    return driver.call("Controller", "GetCapacity").available_capacity


@pytest.mark.parametrize("capability", [mounted("xfs"), mounted("ext4"), BLOCK], ids=["xfs", "ext4", "block"])
def test_a_copy_has_the_synced_data_and_gives_way_before_deleted_data(driver: Driver, capability) -> None:
    keep_deleted_data(driver)
    original = Staged(driver, driver.create("db", 900, capability).volume_id, capability)
    fill(original, b"a", 64)
    before = free(driver)
    copy = copy_of(original)
    fill(original, b"b", 1)
    assert free(driver) == before
    with data(copy).open("rb") as reader:
        assert reader.read(MIB) == b"a" * MIB
        driver.call("DeletedVolumes", "FreeDisk", path=str(driver.root))
        with pytest.raises(grpc.RpcError, match="was evicted"):
            copy.stage()
        with pytest.raises(OSError, match="Input/output error"):
            while chunk := reader.read(MIB):
                assert not chunk.strip(b"a")
    with pytest.raises(grpc.RpcError, match="was evicted"):
        copy_of(original, "late")
    with pytest.raises(grpc.RpcError, match="temporary copy"):
        driver.create("clone", 1, capability, volume_content_source={"volume": {"volume_id": copy.volume}})
    copy.end()
    original.end()
    driver.call("DeletedVolumes", "Keep", volume_id=copy.volume, origin={"uid": "2"}, keep_seconds=999)
    assert driver.call("DeletedVolumes", "Purge", name="old").volumes == 1
    assert driver.call("DeletedVolumes", "Purge").volumes == 0
    eventually_sync(lambda: devices_of(driver) == ["pool.img"])


def test_a_full_volume_is_overwritten_during_its_backup_even_without_the_driver(driver: Driver) -> None:
    keep_deleted_data(driver)
    original = Staged(driver, driver.create("db", 560, BLOCK).volume_id, BLOCK)
    fill(original, b"a", 560)
    before = free(driver)
    copy = copy_of(original)
    driver.kill()
    fill(original, b"b", 560)
    with data(copy).open("rb") as reader:
        assert reader.read(MIB) == b"a" * MIB
        driver.start(*SIZE)
        eventually_sync(lambda: "the pool is full" in driver.log())
        with pytest.raises(OSError, match="Input/output error"):
            os.pread(reader.fileno(), MIB, 500 * MIB)
    assert free(driver) == before
    assert driver.call("DeletedVolumes", "Purge").volumes == 1
    copy.end()
    original.end()
    driver.kill()
    driver.start("--pool-size", "2Gi")
    assert free(driver) - before == pytest.approx(1024 * MIB, rel=0.05)


def test_scattered_writes_take_only_their_own_blocks_when_the_pool_is_promised(driver: Driver) -> None:
    original = Staged(driver, driver.create("db", 920, BLOCK).volume_id, BLOCK)
    fill(original, b"a", 64)
    take(original)
    before = driver.image(original.volume).stat().st_blocks
    with data(original).open("r+b") as file:
        for offset in range(0, 64 * MIB, MIB // 4):
            os.pwrite(file.fileno(), bytes(4096), offset)
        os.fsync(file.fileno())
    assert (driver.image(original.volume).stat().st_blocks - before) * 512 < 2 * MIB
    original.end()
