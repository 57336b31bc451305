"""Volumes are made and deleted through a CSI driver."""

from __future__ import annotations

from typing import Any

import csi
import pytest
from google.protobuf.message import Message
from steersman import errors
from steersman.client import Api
from steersman.core.v1 import Secret
from steersman.rules.volumes.csi_volumes import WITH_SIDECARS
from steersman.rules.volumes.persistent_volumes import SELECTED_NODE
from steersman.storage.v1 import CSINode

from controllers.csi.client import CALLS_MAX, WORKERS
from tests.controllers.persistent_volume.objects import claim, storage_class
from tests.support.controllers.manager import AddNode
from tests.support.controllers.volumes import is_claim, told
from tests.support.eventually import eventually
from tests.support.memory_driver import DRIVER, TOPOLOGY, MemoryDriver


async def test_a_claim_gets_a_new_volume_which_goes_with_it(node_api: Api, add_node: AddNode) -> None:
    driver = MemoryDriver()
    await add_node("n1", driver)
    await node_api.storageclasses.create(
        storage_class("fast", parameters={"kind": "ssd", "csi.storage.k8s.io/fstype": "xfs"}, mountOptions=["noatime"])
    )
    await node_api.persistentvolumeclaims.create(claim("data", storage_class="fast", size="2Gi"))
    await eventually(lambda: is_claim(node_api, "data", "Bound"))
    assert await eventually(lambda: told(node_api, "data", "ProvisioningSucceeded"))
    bound = await node_api.persistentvolumeclaims.get("data")
    volume = await node_api.persistentvolumes.get(bound.spec.volume_name)
    assert volume.metadata.name == f"pvc-{bound.metadata.uid}"
    assert volume.spec.capacity["storage"].value == "2Gi"
    assert list(volume.spec.mount_options) == ["noatime"]
    source = volume.spec.persistent_volume_source.csi
    assert (source.fs_type, dict(source.volume_attributes)) == ("xfs", {"kind": "ssd"})
    assert [*driver.volumes] == [source.volume_handle]
    await node_api.persistentvolumeclaims.delete("data")
    await eventually(lambda: not driver.volumes)
    await eventually(lambda: has_no_volumes(node_api))


async def has_no_volumes(api: Api) -> bool:
    return not await api.persistentvolumes.list()


async def test_a_retained_volume_stays_until_its_object_is_deleted(node_api: Api, add_node: AddNode) -> None:
    driver = MemoryDriver()
    await add_node("n1", driver)
    await node_api.storageclasses.create(storage_class("keep", reclaimPolicy="Retain"))
    await node_api.persistentvolumeclaims.create(claim("data", storage_class="keep"))
    await eventually(lambda: is_claim(node_api, "data", "Bound"))
    name = (await node_api.persistentvolumeclaims.get("data")).spec.volume_name
    await node_api.persistentvolumeclaims.delete("data")

    async def is_released() -> bool:
        return (await node_api.persistentvolumes.get(name)).status.phase == "Released"

    await eventually(is_released)
    await node_api.persistentvolumes.delete(name)
    await eventually(lambda: has_no_volumes(node_api))
    assert driver.volumes


async def test_a_local_volume_is_made_on_the_selected_node(node_api: Api, add_node: AddNode) -> None:
    drivers = {name: MemoryDriver(name) for name in ("n1", "n2", "n3")}
    for name, driver in drivers.items():
        await add_node(name, driver)
    await node_api.storageclasses.create(storage_class("local", delayed=True))
    wanted = claim("data", storage_class="local")
    wanted.metadata.annotations[SELECTED_NODE] = "n2"
    await node_api.persistentvolumeclaims.create(wanted)
    await eventually(lambda: is_claim(node_api, "data", "Bound"))
    assert [name for name, driver in drivers.items() if driver.volumes] == ["n2"]
    (volume,) = await node_api.persistentvolumes.list()
    (term,) = volume.spec.node_affinity.required.node_selector_terms
    assert [(each.key, [*each.values]) for each in term.match_expressions] == [(TOPOLOGY, ["n2"])]
    await node_api.persistentvolumeclaims.delete("data")
    await eventually(lambda: not drivers["n2"].volumes)


async def test_a_full_node_is_left_for_another(node_api: Api, add_node: AddNode) -> None:
    drivers = {name: MemoryDriver(name) for name in ("n1", "n2", "n3")}
    for name, driver in drivers.items():
        driver.capacity = 0 if name != "n3" else 1 << 40
        await add_node(name, driver)
    await node_api.storageclasses.create(storage_class("any"))
    for number in range(5):
        await node_api.persistentvolumeclaims.create(claim(f"data-{number}", storage_class="any"))
    for number in range(5):
        name = f"data-{number}"
        await eventually(lambda name=name: is_claim(node_api, name, "Bound"), timeout_s=30)
    assert len(drivers["n3"].volumes) == 5


async def test_a_delayed_claim_is_rescheduled_when_its_node_is_full(node_api: Api, add_node: AddNode) -> None:
    driver = MemoryDriver("n1")
    driver.capacity = 0
    await add_node("n1", driver)
    await node_api.storageclasses.create(storage_class("local", delayed=True))
    wanted = claim("data", storage_class="local")
    wanted.metadata.annotations[SELECTED_NODE] = "n1"
    await node_api.persistentvolumeclaims.create(wanted)

    async def is_rejected() -> bool:
        return SELECTED_NODE not in (await node_api.persistentvolumeclaims.get("data")).metadata.annotations

    await eventually(is_rejected)
    assert "disk is full" in await eventually(lambda: told(node_api, "data", "ProvisioningFailed"))
    driver.capacity = 1 << 40
    chosen = await node_api.persistentvolumeclaims.get("data")
    assert not driver.volumes, "not before the scheduler has chosen again"
    chosen.metadata.annotations[SELECTED_NODE] = "n1"
    await node_api.persistentvolumeclaims.update(chosen)
    await eventually(lambda: is_claim(node_api, "data", "Bound"))


async def test_the_volume_of_a_claim_deleted_meanwhile_is_deleted(node_api: Api, add_node: AddNode) -> None:
    driver = MemoryDriver()
    await add_node("n1", driver)
    is_broken = True

    def fail(request: Message) -> None:
        if is_broken and isinstance(request, csi.CreateVolumeRequest):
            # As if the volume had been made before the connection broke.
            driver.volumes[request.name] = csi.Volume(
                volume_id=request.name, capacity_bytes=request.capacity_range.required_bytes
            )
            raise errors.Unavailable("the connection broke")

    driver.fail = fail
    await node_api.storageclasses.create(storage_class("fast"))
    await node_api.persistentvolumeclaims.create(claim("data", storage_class="fast"))
    await eventually(lambda: driver.volumes)
    await node_api.persistentvolumeclaims.delete("data")
    is_broken = False
    await eventually(lambda: not driver.volumes, timeout_s=30)
    await eventually(lambda: has_no_volumes(node_api))


@pytest.mark.parametrize(
    ("lie", "message"),
    [
        ({"capacity_bytes": 1 << 20}, "instead of 1073741824"),
        ({"accessible_topology": [{"segments": {"no label": "x"}}]}, "no label"),
    ],
    ids=["size", "topology"],
)
async def test_a_volume_other_than_requested_is_deleted(
    node_api: Api, add_node: AddNode, lie: dict[str, Any], message: str
) -> None:
    driver = MemoryDriver()
    driver.lie.MergeFrom(csi.Volume(**lie))
    await add_node("n1", driver)
    await node_api.storageclasses.create(storage_class("fast"))
    await node_api.persistentvolumeclaims.create(claim("data", storage_class="fast"))
    assert message in await eventually(lambda: told(node_api, "data", "ProvisioningFailed"))
    await eventually(lambda: driver.count(csi.DeleteVolumeRequest))
    assert not await node_api.persistentvolumes.list()


@pytest.mark.slow
async def test_a_driver_that_hangs_does_not_stop_others(node_api: Api, add_node: AddNode) -> None:
    drivers = {name: MemoryDriver(name) for name in ("n1", "n2")}
    for name, driver in drivers.items():
        await add_node(name, driver)
    drivers["n1"].hangs = True
    await node_api.storageclasses.create(storage_class("local", delayed=True))

    async def request(name: str, node: str) -> None:
        wanted = claim(name, storage_class="local")
        wanted.metadata.annotations[SELECTED_NODE] = node
        await node_api.persistentvolumeclaims.create(wanted)

    for number in range(WORKERS + CALLS_MAX):
        await request(f"stuck-{number}", "n1")
    await eventually(lambda: drivers["n1"].count(csi.CreateVolumeRequest) == CALLS_MAX)
    await request("data", "n2")
    await eventually(lambda: is_claim(node_api, "data", "Bound"), timeout_s=40)
    assert "has not responded" in await eventually(lambda: told(node_api, f"stuck-{WORKERS}", "ProvisioningFailed"))


async def test_secrets_of_the_class_reach_the_driver(node_api: Api, add_node: AddNode) -> None:
    driver = MemoryDriver()
    await add_node("n1", driver)
    prefix = "csi.storage.k8s.io/provisioner-secret"
    await node_api.storageclasses.create(
        storage_class(
            "safe",
            parameters={f"{prefix}-name": "disk-${pvc.name}", f"{prefix}-namespace": "${pvc.namespace}"},
        )
    )
    await node_api.persistentvolumeclaims.create(claim("data", storage_class="safe"))
    message = await eventually(lambda: told(node_api, "data", "ProvisioningFailed"))
    assert "secret default/disk-data for the driver does not exist" in message
    secret = Secret(metadata={"name": "disk-data"}, data={"key": b"hidden"})
    await node_api.secrets.create(secret)
    await eventually(lambda: is_claim(node_api, "data", "Bound"))
    await node_api.persistentvolumeclaims.delete("data")
    await eventually(lambda: not driver.volumes)
    requests: list[Any] = [each for each in driver.calls if hasattr(each, "secrets")]
    # CSI's calls are idempotent, and the controller may repeat them.
    assert {type(each) for each in requests} == {csi.CreateVolumeRequest, csi.DeleteVolumeRequest}
    assert all(each.secrets == {"key": "hidden"} for each in requests)


async def test_a_clone_is_made_where_its_source_is(node_api: Api, add_node: AddNode) -> None:
    drivers = {name: MemoryDriver(name) for name in ("n1", "n2", "n3")}
    for name, driver in drivers.items():
        await add_node(name, driver)
    await node_api.storageclasses.create(storage_class("any"))
    await node_api.storageclasses.create(storage_class("delayed", delayed=True))
    await node_api.persistentvolumeclaims.create(claim("data", storage_class="any"))
    await eventually(lambda: is_claim(node_api, "data", "Bound"))
    source = {"kind": "PersistentVolumeClaim", "name": "data"}
    await node_api.persistentvolumeclaims.create(claim("small", storage_class="any", size="1Mi", dataSource=source))
    assert "request at least as much" in await eventually(lambda: told(node_api, "small", "ProvisioningFailed"))
    for number in range(3):
        await node_api.persistentvolumeclaims.create(
            claim(f"copy-{number}", storage_class="delayed", dataSource=source)
        )
    for number in range(3):
        name = f"copy-{number}"
        await eventually(lambda name=name: is_claim(node_api, name, "Bound"))
    (used,) = [driver for driver in drivers.values() if driver.volumes]
    assert len(used.volumes) == 4
    copies = [each for each in used.volumes.values() if each.HasField("content_source")]
    assert {each.content_source.volume.volume_id for each in copies} <= {*used.volumes}


async def test_the_driver_of_every_node_brings_the_default_class(node_api: Api) -> None:
    drivers = CSINode(metadata={"name": "n1"})
    drivers.spec.drivers.add(name="local.steersman", node_id="n1")
    await node_api.csinodes.create(drivers)

    async def classes() -> list[str]:
        return [each.metadata.name for each in await node_api.storageclasses.list()]

    assert await eventually(classes) == ["local"]
    made = await node_api.persistentvolumeclaims.create(claim("data"))
    assert made.spec.storage_class_name == "local"
    # A class that is not the default any more stays so.
    local = await node_api.storageclasses.get("local")
    local.metadata.annotations.clear()
    await node_api.storageclasses.update(local)
    drivers = CSINode(metadata={"name": "n2"}, spec=drivers.spec)
    await node_api.csinodes.create(drivers)
    await node_api.persistentvolumeclaims.create(claim("other"))
    await eventually(lambda: told(node_api, "other", "FailedBinding"))


async def test_a_driver_with_sidecars_is_left_to_them(node_api: Api, add_node: AddNode) -> None:
    driver = MemoryDriver()
    await add_node("n1", driver)
    await node_api.csinodes.modify("n1", lambda found: found.metadata.annotations.update({WITH_SIDECARS: DRIVER}))
    await node_api.storageclasses.create(storage_class("fast"))
    await node_api.persistentvolumeclaims.create(claim("data", storage_class="fast"))
    await eventually(lambda: told(node_api, "data", "ExternalProvisioning"))
    # A claim of a missing class is reported by the same controllers, which have then seen the first one.
    await node_api.persistentvolumeclaims.create(claim("later", storage_class="none"))
    await eventually(lambda: told(node_api, "later", "ProvisioningFailed"))
    assert not driver.volumes
    await node_api.csinodes.modify("n1", lambda found: found.metadata.annotations.clear())
    await eventually(lambda: is_claim(node_api, "data", "Bound"))
