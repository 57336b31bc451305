"""Claims grow through a CSI driver."""

from __future__ import annotations

import csi
import pytest
from google.protobuf.message import Message
from steersman import errors
from steersman.apps.v1 import StatefulSet
from steersman.client import Api
from steersman.core.v1 import PersistentVolumeClaim
from steersman.rules.conditions import condition

from tests.controllers.persistent_volume.objects import claim, storage_class
from tests.support.controllers.manager import AddNode
from tests.support.controllers.volumes import is_claim, told
from tests.support.eventually import eventually
from tests.support.memory_driver import MemoryDriver


async def prepare(api: Api, add_node: AddNode, *, size: str = "1Gi") -> MemoryDriver:
    """Create a bound claim `data`."""
    driver = MemoryDriver()
    await add_node("n1", driver)
    await api.storageclasses.create(storage_class("fast", allowVolumeExpansion=True))
    await api.persistentvolumeclaims.create(claim("data", storage_class="fast", size=size))
    await eventually(lambda: is_claim(api, "data", "Bound"))
    return driver


async def request(api: Api, size: str, name: str = "data") -> None:
    def change(found: PersistentVolumeClaim) -> None:
        found.spec.resources.requests["storage"] = size

    await api.persistentvolumeclaims.modify(name, change)


async def waits_for_node(api: Api, name: str = "data") -> bool:
    """Return whether the node has to enlarge the file system of a claim."""
    found = await api.persistentvolumeclaims.get(name)
    pending = condition(found, "FileSystemResizePending")
    return found.status.allocated_resource_statuses.get("storage") == "NodeResizePending" and pending is not None


async def enlarge_file_system(api: Api, name: str = "data") -> None:
    """Write the status as the node of the claim's pod does."""
    found = await api.persistentvolumeclaims.get(name)
    volume = await api.persistentvolumes.get(found.spec.volume_name)
    found.status.capacity["storage"] = volume.spec.capacity["storage"]
    await api.persistentvolumeclaims.update_status(found)


async def test_a_claim_grows_in_two_steps(node_api: Api, add_node: AddNode) -> None:
    driver = await prepare(node_api, add_node)
    await request(node_api, "3Gi")
    await eventually(lambda: waits_for_node(node_api))
    (made,) = driver.volumes.values()
    assert made.capacity_bytes == 3 << 30
    found = await node_api.persistentvolumeclaims.get("data")
    assert found.status.capacity["storage"].value == "1Gi", "until the file system has grown"
    assert (await node_api.persistentvolumes.get(found.spec.volume_name)).spec.capacity["storage"].value == "3Gi"
    await enlarge_file_system(node_api)

    async def is_clean() -> bool:
        status = (await node_api.persistentvolumeclaims.get("data")).status
        return not status.conditions and not status.allocated_resource_statuses

    await eventually(is_clean)
    assert driver.count(csi.ControllerExpandVolumeRequest) == 1


async def test_a_block_volume_grows_in_one_step(node_api: Api, add_node: AddNode) -> None:
    await prepare(node_api, add_node)
    await node_api.persistentvolumeclaims.create(claim("raw", storage_class="fast", volumeMode="Block"))
    await eventually(lambda: is_claim(node_api, "raw", "Bound"))
    await request(node_api, "2Gi", "raw")

    async def has_grown() -> bool:
        return (await node_api.persistentvolumeclaims.get("raw")).status.capacity["storage"].value == "2Gi"

    await eventually(has_grown)


async def test_a_size_that_the_driver_refuses_can_be_taken_back(node_api: Api, add_node: AddNode) -> None:
    driver = await prepare(node_api, add_node)

    def fail(sent: Message) -> None:
        if isinstance(sent, csi.ControllerExpandVolumeRequest) and sent.capacity_range.required_bytes > 5 << 30:
            raise errors.Invalid("at most 5 GiB")

    driver.fail = fail
    await request(node_api, "9Gi")
    assert "at most 5 GiB" in await eventually(lambda: told(node_api, "data", "VolumeResizeFailed"))

    async def is_infeasible() -> bool:
        status = (await node_api.persistentvolumeclaims.get("data")).status
        return status.allocated_resource_statuses.get("storage") == "ControllerResizeInfeasible"

    await eventually(is_infeasible)
    await request(node_api, "4Gi")
    await eventually(lambda: waits_for_node(node_api))


async def test_a_class_without_expansion_rejects_a_larger_claim(node_api: Api, add_node: AddNode) -> None:
    await prepare(node_api, add_node)
    fixed = await node_api.storageclasses.get("fast")
    fixed.allow_volume_expansion = False
    await node_api.storageclasses.update(fixed)
    with pytest.raises(errors.Forbidden, match="does not allow expansion"):
        await request(node_api, "2Gi")


async def test_the_claims_of_a_stateful_set_grow_with_its_template(node_api: Api, add_node: AddNode) -> None:
    driver = await prepare(node_api, add_node)
    wanted = StatefulSet(metadata={"name": "db"})
    wanted.spec.replicas, wanted.spec.service_name, wanted.spec.pod_management_policy = 2, "db", "Parallel"
    wanted.spec.selector.match_labels["app"] = wanted.spec.template.metadata.labels["app"] = "db"
    wanted.spec.template.spec.containers.add(name="db", image="db:1")
    wanted.spec.volume_claim_templates.append(claim("disk", storage_class="fast"))
    await node_api.statefulsets.create(wanted)
    names = ("disk-db-0", "disk-db-1")

    async def are_bound() -> bool:
        known = {each.metadata.name: each.status.phase for each in await node_api.persistentvolumeclaims.list()}
        return all(known.get(name) == "Bound" for name in names)

    await eventually(are_bound)

    def grow(found: StatefulSet) -> None:
        found.spec.volume_claim_templates[0].spec.resources.requests["storage"] = "2Gi"

    await node_api.statefulsets.modify("db", grow)
    for name in names:
        await eventually(lambda name=name: waits_for_node(node_api, name))
    assert sorted(each.capacity_bytes >> 30 for each in driver.volumes.values()) == [1, 2, 2]
