"""Claims choose attributes of their volumes that can change while these are used."""

from __future__ import annotations

import csi
from google.protobuf.message import Message
from steersman import errors
from steersman.client import Api
from steersman.core.v1 import PersistentVolumeClaim
from steersman.storage.v1 import VolumeAttributesClass

from tests.controllers.persistent_volume.objects import DRIVER, claim, storage_class
from tests.support.controllers.manager import AddNode
from tests.support.controllers.volumes import is_claim, told
from tests.support.eventually import eventually
from tests.support.memory_driver import MemoryDriver


async def current(api: Api) -> str:
    return (await api.persistentvolumeclaims.get("data")).status.current_volume_attributes_class_name


async def choose(api: Api, name: str) -> None:
    def change(found: PersistentVolumeClaim) -> None:
        found.spec.volume_attributes_class_name = name

    await api.persistentvolumeclaims.modify("data", change)


async def test_a_volume_gets_the_attributes_of_its_class(node_api: Api, add_node: AddNode) -> None:
    driver = MemoryDriver()
    await add_node("n1", driver)
    await node_api.storageclasses.create(storage_class("fast"))
    for name, speed in (("silver", "100"), ("gold", "900")):
        made = VolumeAttributesClass(metadata={"name": name}, driver_name=DRIVER, parameters={"iops": speed})
        await node_api.volumeattributesclasses.create(made)
    await node_api.persistentvolumeclaims.create(
        claim("data", storage_class="fast", volumeAttributesClassName="silver")
    )
    await eventually(lambda: is_claim(node_api, "data", "Bound"))
    (handle,) = driver.volumes
    assert (await current(node_api), driver.attributes[handle]) == ("silver", {"iops": "100"})

    def fail(request: Message) -> None:
        if isinstance(request, csi.ControllerModifyVolumeRequest):
            raise errors.Invalid("that fast only on Mondays")

    driver.fail = fail
    await choose(node_api, "gold")
    assert "only on Mondays" in await eventually(lambda: told(node_api, "data", "VolumeModifyFailed"))
    assert await current(node_api) == "silver"
    driver.fail = lambda request: None

    async def is_gold() -> bool:
        return await current(node_api) == "gold"

    await eventually(is_gold, timeout_s=30)
    assert driver.attributes[handle] == {"iops": "900"}
    (volume,) = await node_api.persistentvolumes.list()
    assert volume.spec.volume_attributes_class_name == "gold"


async def test_a_class_that_does_not_exist_is_named(node_api: Api, add_node: AddNode) -> None:
    await add_node("n1", MemoryDriver())
    await node_api.storageclasses.create(storage_class("fast"))
    await node_api.persistentvolumeclaims.create(claim("data", storage_class="fast", volumeAttributesClassName="gold"))
    assert '"gold" does not exist' in await eventually(lambda: told(node_api, "data", "ProvisioningFailed"))
