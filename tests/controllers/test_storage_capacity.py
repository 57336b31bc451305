"""The storage that drivers have left is published for the scheduler."""

from __future__ import annotations

from steersman.client import Api
from steersman.core.v1 import Node
from steersman.storage.v1 import CSIDriver

from tests.controllers.persistent_volume.objects import DRIVER, claim, storage_class
from tests.support.controllers.manager import AddNode
from tests.support.controllers.volumes import is_claim, told
from tests.support.eventually import eventually
from tests.support.memory_driver import TOPOLOGY, MemoryDriver


async def published(api: Api) -> dict[str, str]:
    """Return the published capacities by node."""
    found = await api.csistoragecapacities.list()
    return {each.node_topology.match_labels[TOPOLOGY]: each.capacity.value for each in found}


async def test_capacities_follow_the_volumes(node_api: Api, add_node: AddNode) -> None:
    drivers = {name: MemoryDriver(name) for name in ("n1", "n2")}
    about = CSIDriver(metadata={"name": DRIVER})
    about.spec.storage_capacity = True
    await node_api.csidrivers.create(about)
    await node_api.storageclasses.create(storage_class("local"))
    for name, driver in drivers.items():
        driver.capacity = 10 << 30
        await add_node(name, driver)

    async def are(expected: dict[str, str]) -> bool:
        return await published(node_api) == expected

    await eventually(lambda: are({"n1": "10Gi", "n2": "10Gi"}))
    await node_api.persistentvolumeclaims.create(claim("data", storage_class="local", size="4Gi"))
    await eventually(lambda: is_claim(node_api, "data", "Bound"))
    (used,) = [name for name, driver in drivers.items() if driver.volumes]
    (other,) = {*drivers} - {used}
    await eventually(lambda: are({used: "6Gi", other: "10Gi"}))
    await node_api.persistentvolumeclaims.delete("data")
    await eventually(lambda: are({"n1": "10Gi", "n2": "10Gi"}))
    await node_api.nodes.delete("n1")
    await eventually(lambda: are({"n2": "10Gi"}))
    await node_api.storageclasses.delete("local")
    await eventually(lambda: are({}))


async def test_capacities_are_published_when_the_node_is_ready(node_api: Api, add_node: AddNode) -> None:
    about = CSIDriver(metadata={"name": DRIVER})
    about.spec.storage_capacity = True
    await node_api.csidrivers.create(about)
    await add_node("n1", MemoryDriver("n1"))

    def set_ready(found: Node, status: str) -> None:
        found.status.conditions[0].status = status

    await node_api.nodes.modify("n1", lambda found: set_ready(found, "False"), status=True)
    await node_api.storageclasses.create(storage_class("local"))
    # The class is seen while the node is not ready: events of one kind of objects arrive in order.
    await node_api.persistentvolumeclaims.create(claim("data", storage_class="local"))
    assert await eventually(lambda: told(node_api, "data", "ExternalProvisioning"))
    assert await published(node_api) == {}
    await node_api.nodes.modify("n1", lambda found: set_ready(found, "True"), status=True)
    await eventually(lambda: published(node_api))


async def test_a_driver_that_does_not_ask_for_it_is_left_alone(node_api: Api, add_node: AddNode) -> None:
    await node_api.storageclasses.create(storage_class("local"))
    await add_node("n1", MemoryDriver("n1"))
    await node_api.persistentvolumeclaims.create(claim("data", storage_class="local"))
    await eventually(lambda: is_claim(node_api, "data", "Bound"))
    assert await published(node_api) == {}
