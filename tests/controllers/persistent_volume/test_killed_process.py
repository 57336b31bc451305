"""The volume controllers, killed after any of their writes, make each volume once and leave none behind."""

from __future__ import annotations

import asyncio

import pytest
from steersman import errors
from steersman.client import Api
from steersman.controller.manager import Manager

from component_base.node_channels import node_channels
from controllers.csi.client import CSIClient
from controllers.persistent_volume.controller import PersistentVolumeController
from controllers.persistent_volume.provisioner import VolumeProvisioner
from controllers.volume_protection import StorageProtection
from controllers.volume_snapshot.controller import SnapshotController
from controllers.volume_snapshot.snapshotter import Snapshotter
from tests.controllers.persistent_volume.objects import claim, storage_class
from tests.support.controllers.volumes import FROM_SNAPSHOT, snapshot, snapshot_class
from tests.support.killed_process import run_with_kills
from tests.support.memory_driver import DriverNode, MemoryDriver


def volumes(manager: Manager) -> None:
    drivers = CSIClient(manager, node_channels(None))
    PersistentVolumeController(manager)
    VolumeProvisioner(manager, drivers)
    StorageProtection(manager)
    SnapshotController(manager)
    Snapshotter(manager, drivers)


async def copy_and_delete(api: Api, namespace: str) -> tuple[int, int, int, int]:
    """Make a volume, a snapshot, and a volume of that; return the numbers at the driver before and after deletion."""
    driver = MemoryDriver(namespace)
    node = DriverNode(api, namespace, driver, None)
    await node.start()
    for made in (storage_class("any"), snapshot_class()):
        try:
            await api.resource(type(made)).create(made)
        except errors.AlreadyExists:
            continue
    data, copy, monday = claim("data", storage_class="any"), claim("copy", storage_class="any"), snapshot()
    copy.spec.data_source.api_group, copy.spec.data_source.kind = FROM_SNAPSHOT["apiGroup"], FROM_SNAPSHOT["kind"]
    copy.spec.data_source.name = FROM_SNAPSHOT["name"]
    for each in (data, copy, monday):
        each.metadata.namespace = namespace
        await api.resource(type(each)).create(each)
    for name in ("data", "copy"):
        await api.persistentvolumeclaims.wait(
            name, lambda found: found is not None and found.status.phase == "Bound", namespace=namespace, timeout_s=900
        )
    before = len(driver.volumes), len(driver.snapshots)
    for name in ("data", "copy"):
        await api.persistentvolumeclaims.delete(name, namespace=namespace)
    await api.volumesnapshots.delete("monday", namespace=namespace)
    await asyncio.sleep(900)
    assert not await api.persistentvolumes.list()
    assert not await api.volumesnapshotcontents.list()
    await api.csinodes.delete(namespace)
    await api.nodes.delete(namespace)
    await node.stop()
    return *before, len(driver.volumes), len(driver.snapshots)


@pytest.mark.slow
def test_volumes_survive_a_kill_after_any_write(kill_every: int) -> None:
    assert run_with_kills(volumes, copy_and_delete, every=kill_every) == (2, 1, 0, 0)
