"""Volumes are attached to the nodes of their pods by a CSI driver."""

from __future__ import annotations

import csi
from google.protobuf.message import Message
from steersman import errors
from steersman.client import Api
from steersman.core.v1 import Node
from steersman.rules.nodes.heartbeats import FAILOVER, FENCED
from steersman.rules.volumes.csi_volumes import unique_name

from tests.apiserver.objects import pod
from tests.controllers.persistent_volume.objects import DRIVER, claim, storage_class
from tests.support.controllers.manager import AddNode
from tests.support.controllers.volumes import is_claim, told
from tests.support.eventually import eventually
from tests.support.memory_driver import MemoryDriver


async def prepare(api: Api, add_node: AddNode) -> MemoryDriver:
    """Create a bound claim `data`, and the nodes n1 and n2."""
    driver = MemoryDriver()
    for name in ("n1", "n2"):
        await add_node(name, driver)
    await api.storageclasses.create(storage_class("fast"))
    await api.persistentvolumeclaims.create(claim("data", storage_class="fast"))
    await eventually(lambda: is_claim(api, "data", "Bound"))
    return driver


async def run_pod(api: Api, name: str, node: str, *, fenced: bool = False) -> None:
    made = pod(name, node=node)
    made.spec.volumes.add(name="v").volume_source.persistent_volume_claim.claim_name = "data"
    if fenced:
        made.metadata.annotations[FAILOVER] = FENCED
    await api.pods.create(made)


async def report(api: Api, name: str, *, handle: str = "", ready: str = "True") -> None:
    """Report the status of a node, with a volume in use."""

    def change(node: Node) -> None:
        node.status.conditions[0].status = ready
        del node.status.volumes_in_use[:]
        if handle:
            node.status.volumes_in_use.append(unique_name(DRIVER, handle))

    await api.nodes.modify(name, change, status=True)


async def test_a_volume_follows_its_pod_and_is_never_on_two_nodes(node_api: Api, add_node: AddNode) -> None:
    driver = await prepare(node_api, add_node)
    (handle,) = driver.volumes
    await run_pod(node_api, "web", "n1")
    await eventually(lambda: driver.published.get(handle) == {"id-n1"})

    async def is_attached() -> bool:
        found = await node_api.volumeattachments.list()
        return [(each.spec.node_name, each.status.attached) for each in found] == [("n1", True)]

    await eventually(is_attached)
    (attachment,) = await node_api.volumeattachments.list()
    assert dict(attachment.status.attachment_metadata) == {"device": "/dev/disk"}
    await report(node_api, "n1", handle=handle)
    await node_api.pods.delete("web", grace_period_s=0)
    await run_pod(node_api, "next", "n2")
    assert "attached to node n1" in await eventually(lambda: told(node_api, "next", "FailedAttachVolume"))
    assert driver.published[handle] == {"id-n1"}
    await report(node_api, "n1")
    # The driver refuses a second node, so that a call too early would show as an error.
    await eventually(lambda: driver.published[handle] == {"id-n2"})
    assert driver.count(csi.ControllerPublishVolumeRequest) == 2


async def test_the_volume_of_a_fenced_pod_leaves_a_lost_node_at_once(node_api: Api, add_node: AddNode) -> None:
    driver = await prepare(node_api, add_node)
    (handle,) = driver.volumes
    await run_pod(node_api, "web", "n1", fenced=True)
    await eventually(lambda: driver.published.get(handle) == {"id-n1"})
    await report(node_api, "n1", handle=handle, ready="Unknown")
    await node_api.pods.delete("web", grace_period_s=0)
    await run_pod(node_api, "next", "n2", fenced=True)
    await eventually(lambda: driver.published[handle] == {"id-n2"})


async def test_a_driver_that_cannot_attach_says_so(node_api: Api, add_node: AddNode) -> None:
    driver = await prepare(node_api, add_node)
    is_broken = True

    def fail(request: Message) -> None:
        if is_broken and isinstance(request, csi.ControllerPublishVolumeRequest):
            raise errors.FailedPrecondition("the fabric is down")

    driver.fail = fail
    await run_pod(node_api, "web", "n1")

    async def problem() -> str:
        return "".join(each.status.attach_error.message for each in await node_api.volumeattachments.list())

    assert await eventually(problem) == "the fabric is down"
    is_broken = False
    (handle,) = driver.volumes
    await eventually(lambda: driver.published.get(handle) == {"id-n1"})
    await eventually(lambda: is_clean(node_api))


async def is_clean(api: Api) -> bool:
    return all(
        each.status.attached and not each.status.attach_error.message for each in await api.volumeattachments.list()
    )


async def test_a_volume_is_detached_before_it_is_deleted(node_api: Api, add_node: AddNode) -> None:
    driver = await prepare(node_api, add_node)
    (handle,) = driver.volumes
    await run_pod(node_api, "web", "n1")
    await eventually(lambda: driver.published.get(handle) == {"id-n1"})
    await node_api.persistentvolumeclaims.delete("data")
    await node_api.pods.delete("web", grace_period_s=0)
    await eventually(lambda: not driver.volumes)
    names = [type(each).__name__ for each in driver.calls]
    assert names.index("ControllerUnpublishVolumeRequest") < names.index("DeleteVolumeRequest")
    assert not await node_api.volumeattachments.list()
