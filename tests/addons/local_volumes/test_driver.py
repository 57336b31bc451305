"""The driver for local volumes, as the node agent and the controllers use it."""

from __future__ import annotations

import contextlib
import os
import stat
import subprocess
import sys
import threading
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

import csi
import grpc
import pytest

from tests.support.eventually import eventually_sync
from tests.support.local_volumes import BLOCK, MIB, Driver, Staged, devices_of, mounted, running_driver

pytestmark = pytest.mark.root

_Mode = csi.VolumeCapability.AccessMode


@pytest.fixture(scope="module")
def shared() -> Iterator[Driver]:
    with running_driver() as driver:
        yield driver


@pytest.fixture
def driver(shared: Driver) -> Iterator[Driver]:
    """A driver without volumes, which the test leaves without devices."""
    yield shared
    for entry in shared.call("Controller", "ListSnapshots").entries:
        shared.call("Controller", "DeleteSnapshot", snapshot_id=entry.snapshot.snapshot_id)
    for entry in shared.call("Controller", "ListVolumes").entries:
        shared.call("Controller", "DeleteVolume", volume_id=entry.volume.volume_id)
    eventually_sync(lambda: devices_of(shared) == ["pool.img"])


def code_of(call: Callable[[], object]) -> str:
    with pytest.raises(grpc.RpcError) as caught:
        call()
    return str(caught.value.code().name)  # type: ignore[attr-defined]


def test_a_volume_keeps_its_files_and_has_a_real_size(driver: Driver) -> None:
    volume = driver.create("a", 300)
    assert volume.capacity_bytes == 300 * MIB
    assert volume.accessible_topology[0].segments == {"topology.local.steersman/node": "n1"}
    staged = Staged(driver, volume.volume_id, mounted())
    (staged.target / "file").write_text("kept")
    with pytest.raises(OSError, match="No space left on device"), (staged.target / "large").open("wb") as file:
        for _ in range(301):
            file.write(bytes(MIB))
    (staged.target / "large").unlink()
    assert (
        code_of(lambda: driver.call("Controller", "DeleteVolume", volume_id=volume.volume_id)) == "FAILED_PRECONDITION"
    )
    staged.end()
    assert not staged.target.exists()
    again = Staged(driver, volume.volume_id, mounted())
    assert (again.target / "file").read_text() == "kept"
    again.end()


@pytest.mark.parametrize("mib", [300, 20], ids=["xfs", "ext4"])
def test_a_new_volume_is_writable_for_all_users_until_its_mode_is_changed(driver: Driver, mib: int) -> None:
    volume = driver.create("a", mib)
    staged = Staged(driver, volume.volume_id, mounted())
    fresh = staged.target.stat()
    staged.target.chmod(0o755)
    staged.end()
    assert (stat.filemode(fresh.st_mode), fresh.st_uid, fresh.st_gid) == ("drwxrwxrwx", 0, 0)
    source = csi.VolumeContentSource()
    source.volume.volume_id = volume.volume_id
    for each in (driver.create("a", mib), driver.create("clone", mib, volume_content_source=source)):
        staged = Staged(driver, each.volume_id, mounted())
        mode = stat.filemode(staged.target.stat().st_mode)
        staged.end()
        assert mode == "drwxr-xr-x"
    assert not (driver.root / "pool").stat().st_mode & stat.S_IWOTH


def test_every_call_can_be_repeated(driver: Driver) -> None:
    volume = driver.create("a", 300)
    assert driver.create("a", 300) == volume
    assert code_of(lambda: driver.create("a", 400)) == "ALREADY_EXISTS"
    assert code_of(lambda: driver.create("a", 300, BLOCK)) == "ALREADY_EXISTS"
    staged = Staged(driver, volume.volume_id, mounted())
    staged.stage()
    staged.publish()
    assert Path("/proc/self/mountinfo").read_text().count(volume.volume_id) == 2
    staged.end()
    staged.end()
    for _ in range(2):
        driver.call("Controller", "DeleteVolume", volume_id=volume.volume_id)


@pytest.mark.parametrize("mib", [300, 20], ids=["xfs", "ext4"])
def test_a_volume_grows(driver: Driver, mib: int) -> None:
    volume = driver.create("a", mib)
    staged = Staged(driver, volume.volume_id, mounted())
    before = os.statvfs(staged.target).f_blocks
    size = csi.CapacityRange(required_bytes=2 * mib * MIB)
    grown = driver.call("Controller", "ControllerExpandVolume", volume_id=volume.volume_id, capacity_range=size)
    assert (grown.capacity_bytes, grown.node_expansion_required) == (2 * mib * MIB, True)
    try:
        assert staged.expand().capacity_bytes == 2 * mib * MIB
    except grpc.RpcError as error:
        # ext4 needs a right that some machines withhold. Then the next mount enlarges it.
        assert mib == 20 and "restart the pods" in error.details()  # type: ignore[attr-defined]
        staged.end()
        staged = Staged(driver, volume.volume_id, mounted())
    assert os.statvfs(staged.target).f_blocks > 1.7 * before
    staged.end()


def test_snapshots_and_clones_have_the_data_of_their_moment(driver: Driver) -> None:
    volume = driver.create("a", 300)
    staged = Staged(driver, volume.volume_id, mounted())
    (staged.target / "file").write_text("before")
    made = driver.call("Controller", "CreateSnapshot", name="s", source_volume_id=volume.volume_id).snapshot
    assert made.ready_to_use
    (staged.target / "file").write_text("after")
    again = driver.call("Controller", "CreateSnapshot", name="s", source_volume_id=volume.volume_id).snapshot
    assert again == made
    source = csi.VolumeContentSource()
    source.snapshot.snapshot_id = made.snapshot_id
    restored = driver.create("b", 400, volume_content_source=source)
    assert restored.content_source == source
    source.volume.volume_id = volume.volume_id
    cloned = driver.create("c", 300, volume_content_source=source)
    driver.call("Controller", "DeleteSnapshot", snapshot_id=made.snapshot_id)
    copies = [Staged(driver, each.volume_id, mounted()) for each in (restored, cloned)]
    assert [(each.target / "file").read_text() for each in copies] == ["before", "after"]
    sizes = [os.statvfs(each.target).f_blocks for each in (*copies, staged)]
    assert sizes[0] > sizes[1] == sizes[2]
    for each in (*copies, staged):
        each.end()
    small = csi.CapacityRange(limit_bytes=100 * MIB)
    capabilities = [mounted()]
    fields = {
        "name": "d",
        "capacity_range": small,
        "volume_capabilities": capabilities,
        "volume_content_source": source,
    }
    assert code_of(lambda: driver.call("Controller", "CreateVolume", **fields)) == "OUT_OF_RANGE"


def test_block_devices_keep_their_bytes(driver: Driver) -> None:
    volume = driver.create("raw", 10, BLOCK)
    staged = Staged(driver, volume.volume_id, BLOCK)
    assert staged.target.is_block_device()
    with staged.target.open("r+b") as device:
        device.write(b"raw bytes")
    assert (
        code_of(lambda: driver.call("Controller", "DeleteVolume", volume_id=volume.volume_id)) == "FAILED_PRECONDITION"
    )
    size = csi.CapacityRange(required_bytes=20 * MIB)
    driver.call("Controller", "ControllerExpandVolume", volume_id=volume.volume_id, capacity_range=size)
    staged.expand()
    assert subprocess.check_output(["blockdev", "--getsize64", staged.target]) == b"%d\n" % (20 * MIB)
    staged.end()
    again = Staged(driver, volume.volume_id, BLOCK)
    with again.target.open("rb") as device:
        assert device.read(9) == b"raw bytes"
    again.end()


def test_a_read_only_volume_and_a_single_writer(driver: Driver) -> None:
    volume = driver.create("a", 20, mounted(mode=_Mode.SINGLE_NODE_SINGLE_WRITER))
    staged = Staged(driver, volume.volume_id, mounted("", "noatime"), readonly=True)
    with pytest.raises(OSError, match="Read-only"):
        (staged.target / "file").write_text("")
    assert os.statvfs(staged.target).f_flag & os.ST_NOATIME
    capability = mounted(mode=_Mode.SINGLE_NODE_SINGLE_WRITER)
    second = str(driver.folder / "targets" / "second")
    assert code_of(lambda: staged.publish(target_path=second, volume_capability=capability)) == "FAILED_PRECONDITION"
    assert staged.target.exists()
    staged.end()


def test_the_pool_promises_no_more_than_it_has(driver: Driver) -> None:
    def free() -> int:
        return int(driver.call("Controller", "GetCapacity").available_capacity)

    before = free()
    assert 7 * 1024 * MIB < before < 8 * 1024 * MIB
    driver.create("a", 2048)
    assert free() == before - 2048 * MIB
    assert code_of(lambda: driver.create("b", 6 * 1024)) == "RESOURCE_EXHAUSTED"
    elsewhere = csi.Topology(segments={"topology.local.steersman/node": "n2"})
    assert driver.call("Controller", "GetCapacity", accessible_topology=elsewhere).available_capacity == 0
    required = csi.TopologyRequirement(requisite=[elsewhere])
    assert code_of(lambda: driver.create("c", 20, accessibility_requirements=required)) == "RESOURCE_EXHAUSTED"


def test_lists_have_pages(driver: Driver) -> None:
    made = {driver.create(name, 4).volume_id for name in "abc"}
    first = driver.call("Controller", "ListVolumes", max_entries=2)
    second = driver.call("Controller", "ListVolumes", starting_token=first.next_token)
    assert {each.volume.volume_id for each in (*first.entries, *second.entries)} == made
    assert (len(first.entries), second.next_token) == (2, "")
    assert code_of(lambda: driver.call("Controller", "ListVolumes", starting_token="../x")) == "ABORTED"


@pytest.mark.parametrize(
    ("method", "fields", "code"),
    [
        ("Controller/CreateVolume", {"name": ""}, "INVALID_ARGUMENT"),
        ("Controller/CreateVolume", {"name": "n" * 200}, "INVALID_ARGUMENT"),
        ("Controller/CreateVolume", {"name": "n"}, "INVALID_ARGUMENT"),
        ("Controller/CreateVolume", {"name": "n", "volume_capabilities": [mounted("vfat")]}, "INVALID_ARGUMENT"),
        ("Controller/CreateVolume", {"name": "n", "volume_capabilities": [mounted(), BLOCK]}, "INVALID_ARGUMENT"),
        (
            "Controller/CreateVolume",
            {"name": "n", "volume_capabilities": [mounted(mode=_Mode.MULTI_NODE_MULTI_WRITER)]},
            "INVALID_ARGUMENT",
        ),
        (
            "Controller/CreateVolume",
            {"name": "n", "volume_capabilities": [mounted()], "capacity_range": csi.CapacityRange(limit_bytes=5)},
            "OUT_OF_RANGE",
        ),
        (
            "Controller/CreateVolume",
            {"name": "n", "volume_capabilities": [mounted()], "capacity_range": csi.CapacityRange(required_bytes=-5)},
            "INVALID_ARGUMENT",
        ),
        ("Controller/DeleteVolume", {"volume_id": ""}, "INVALID_ARGUMENT"),
        ("Controller/CreateSnapshot", {"name": "s", "source_volume_id": "../../etc"}, "NOT_FOUND"),
        ("Node/NodeStageVolume", {"volume_id": "../../etc", "staging_target_path": "/tmp/x"}, "NOT_FOUND"),
        ("Node/NodeStageVolume", {"volume_id": "x", "staging_target_path": "relative"}, "INVALID_ARGUMENT"),
        ("Node/NodeUnpublishVolume", {"volume_id": "x", "target_path": "/tmp/../etc"}, "INVALID_ARGUMENT"),
        ("Node/NodeGetVolumeStats", {"volume_id": "0" * 32, "volume_path": "/etc"}, "NOT_FOUND"),
        ("Controller/ControllerModifyVolume", {"volume_id": "x"}, "UNIMPLEMENTED"),
    ],
)
def test_invalid_requests(driver: Driver, method: str, fields: dict[str, Any], code: str) -> None:
    service, _, name = method.partition("/")
    assert code_of(lambda: driver.call(service, name, **fields)) == code


def test_deleting_what_does_not_exist_succeeds(driver: Driver) -> None:
    driver.call("Controller", "DeleteVolume", volume_id="../../../etc")
    driver.call("Controller", "DeleteSnapshot", snapshot_id="0" * 32)
    assert Path("/etc").exists()


def test_volumes_survive_a_killed_driver(driver: Driver) -> None:
    volumes = [driver.create("a", 300), driver.create("raw", 10, BLOCK)]
    staged = [Staged(driver, each.volume_id, kind) for each, kind in zip(volumes, (mounted(), BLOCK), strict=True)]
    driver.kill()
    (staged[0].target / "file").write_text("while it was away")
    driver.start()
    assert len(driver.call("Controller", "ListVolumes").entries) == 2
    for each in staged:
        each.stage()
        each.publish()
    assert len(devices_of(driver)) == 3
    assert (staged[0].target / "file").read_text() == "while it was away"
    for each in staged:
        each.end()


@pytest.mark.parametrize("delay_ms", [5, 20, 40, 70, 110, 160])
def test_a_driver_killed_at_any_moment_leaves_nothing_half_done(driver: Driver, delay_ms: int) -> None:
    driver.create("source", 300)
    doomed = threading.Timer(delay_ms / 1000, driver.process.kill)  # type: ignore[union-attr]
    doomed.start()
    with contextlib.suppress(grpc.RpcError):
        for number in range(100):
            made = driver.create(f"v{number}", 300)
            Staged(driver, made.volume_id, mounted()).end()
    doomed.join()
    driver.kill()
    driver.start()
    assert not list((driver.root / "pool" / "volumes").glob(".new-*"))
    for entry in driver.call("Controller", "ListVolumes").entries:
        staged = Staged(driver, entry.volume.volume_id, mounted())
        (staged.target / "file").write_text("usable")
        mode = stat.S_IMODE(staged.target.stat().st_mode)
        staged.end()
        assert mode == 0o777


def test_a_node_without_the_programs_says_what_is_missing(tmp_path: Path) -> None:
    command = [sys.executable, "-m", "addons.local_volumes", "--root-dir", tmp_path / "volumes"]
    command += ["--plugin-registrations", tmp_path]
    with (tmp_path / "log").open("wb") as log:
        process = subprocess.Popen(command, stdout=log, stderr=log, env={**os.environ, "PATH": "/nowhere"})
    try:
        eventually_sync(
            lambda: "mkfs.xfs is missing: install the package xfsprogs" in (tmp_path / "log").read_text(), 20
        )
        assert process.poll() is None
        assert (tmp_path / "nfs.sock").is_socket(), "NFS volumes need no pool"
    finally:
        process.terminate()
        assert process.wait(10) == 0
