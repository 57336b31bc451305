"""Snapshots are taken by a CSI driver, and become volumes again."""

from __future__ import annotations

import csi
from google.protobuf.message import Message
from steersman import errors
from steersman.client import Api
from steersman.snapshot.v1 import VolumeSnapshotContent

from tests.controllers.persistent_volume.objects import DRIVER, claim, storage_class
from tests.support.controllers.manager import AddNode
from tests.support.controllers.volumes import FROM_SNAPSHOT, is_claim, snapshot, snapshot_class, told
from tests.support.eventually import eventually
from tests.support.memory_driver import MemoryDriver


async def prepare(api: Api, add_node: AddNode, policy: str = "Delete") -> dict[str, MemoryDriver]:
    """Create a bound claim `data`, on one of two nodes with disks of their own."""
    drivers = {name: MemoryDriver(name) for name in ("n1", "n2", "n3")}
    for name, driver in drivers.items():
        await add_node(name, driver)
    await api.storageclasses.create(storage_class("local", delayed=True))
    await api.storageclasses.create(storage_class("any"))
    await api.volumesnapshotclasses.create(snapshot_class(policy))
    await api.persistentvolumeclaims.create(claim("data", storage_class="any", size="2Gi"))
    await eventually(lambda: is_claim(api, "data", "Bound"))
    return drivers


async def is_ready(api: Api) -> bool:
    return (await api.volumesnapshots.get("monday")).status.ready_to_use


async def is_gone(api: Api) -> bool:
    try:
        await api.volumesnapshots.get("monday")
    except errors.NotFound:
        return True
    return False


async def test_a_snapshot_outlives_its_volume_and_becomes_another(node_api: Api, add_node: AddNode) -> None:
    drivers = await prepare(node_api, add_node)
    (driver,) = [each for each in drivers.values() if each.volumes]
    await node_api.volumesnapshots.create(snapshot())
    await eventually(lambda: is_ready(node_api))
    made = await node_api.volumesnapshots.get("monday")
    assert made.status.restore_size.value == "2Gi"
    await node_api.persistentvolumeclaims.delete("data")
    await eventually(lambda: not driver.volumes)
    # Without a pod that would select a node: the snapshot selects its own.
    await node_api.persistentvolumeclaims.create(
        claim("restored", storage_class="local", size="2Gi", dataSource=FROM_SNAPSHOT)
    )
    await eventually(lambda: is_claim(node_api, "restored", "Bound"))
    (restored,) = driver.volumes.values()
    assert restored.content_source.snapshot.snapshot_id in driver.snapshots
    await node_api.volumesnapshots.delete("monday")
    await eventually(lambda: not driver.snapshots)
    await eventually(lambda: is_gone(node_api))
    assert not await node_api.volumesnapshotcontents.list()


async def test_a_retained_snapshot_can_be_used_again(node_api: Api, add_node: AddNode) -> None:
    drivers = await prepare(node_api, add_node, "Retain")
    await node_api.volumesnapshots.create(snapshot())
    await eventually(lambda: is_ready(node_api))
    await node_api.volumesnapshots.delete("monday")
    await eventually(lambda: is_gone(node_api))
    (handle,) = [handle for driver in drivers.values() for handle in driver.snapshots]
    existing = VolumeSnapshotContent(metadata={"name": "kept"})
    existing.spec.driver, existing.spec.deletion_policy = DRIVER, "Retain"
    existing.spec.source.snapshot_handle = handle
    existing.spec.volume_snapshot_ref.name, existing.spec.volume_snapshot_ref.namespace = "monday", "default"
    await node_api.volumesnapshotcontents.create(existing)
    await node_api.volumesnapshots.create(snapshot(volumeSnapshotContentName="kept"))
    await eventually(lambda: is_ready(node_api))


async def test_a_claim_waits_for_its_snapshot(node_api: Api, add_node: AddNode) -> None:
    drivers = await prepare(node_api, add_node)
    is_broken = True

    def fail(request: Message) -> None:
        if is_broken and isinstance(request, csi.CreateSnapshotRequest):
            raise errors.Unavailable("the array is busy")

    for driver in drivers.values():
        driver.fail = fail
    await node_api.volumesnapshots.create(snapshot())
    await node_api.persistentvolumeclaims.create(
        claim("restored", storage_class="any", size="2Gi", dataSource=FROM_SNAPSHOT)
    )
    assert "is not ready yet" in await eventually(lambda: told(node_api, "restored", "ProvisioningFailed"))

    async def problem() -> str:
        return (await node_api.volumesnapshots.get("monday")).status.error.message

    assert await eventually(problem) == "the array is busy"
    is_broken = False
    await eventually(lambda: is_claim(node_api, "restored", "Bound"), timeout_s=30)


async def test_a_snapshot_of_no_claim_says_so(node_api: Api, add_node: AddNode) -> None:
    await node_api.volumesnapshots.create(snapshot(persistentVolumeClaimName="absent"))
    assert '"absent" not found' in await eventually(lambda: told(node_api, "monday", "SnapshotCreationFailed"))
    await node_api.volumesnapshots.delete("monday")
    await eventually(lambda: is_gone(node_api))
