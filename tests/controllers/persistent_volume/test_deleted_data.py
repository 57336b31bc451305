"""A new claim gets the data of a deleted one, from the real driver."""

from __future__ import annotations

import pytest
from steersman.client import Api
from steersman.core.v1 import Namespace, PersistentVolume
from steersman.rules.volumes.local_volumes import ADOPT, KEEP_HOURS, PURGE
from steersman.rules.volumes.persistent_volumes import PROVISIONER, SELECTED_NODE, UNDO_OF

from controllers.persistent_volume import tenants
from tests.controllers.persistent_volume.objects import claim, volume
from tests.support.apiserver.past import restore_namespace
from tests.support.controllers.local_nodes import bound_volume, new_volume, staged
from tests.support.controllers.volumes import is_claim, told
from tests.support.eventually import eventually
from tests.support.local_volumes import Driver

pytestmark = pytest.mark.root


async def delete(api: Api, made: PersistentVolume) -> None:
    await api.persistentvolumeclaims.delete(made.spec.claim_ref.name)

    async def is_gone() -> bool:
        return all(each.metadata.name != made.metadata.name for each in await api.persistentvolumes.list())

    await eventually(is_gone)


async def undo(api: Api, deleted: PersistentVolume, name: str = "data", namespace: str = "default") -> None:
    """Create the claim again, with annotations that would otherwise get it an empty volume on n1."""
    wanted = claim(name, storage_class="local", size="20Mi")
    wanted.metadata.namespace = namespace
    wanted.metadata.annotations.update(
        {UNDO_OF: deleted.spec.claim_ref.uid, SELECTED_NODE: "n1", PROVISIONER: "local.steersman"}
    )
    await api.persistentvolumeclaims.create(wanted)


async def is_refused(api: Api, name: str) -> bool:
    events = [each for each in await api.events.list() if each.involved_object.name == name]
    return any(
        each.type == "Warning" and "is gone" in each.message and f"{UNDO_OF}-" in each.message for each in events
    )


async def test_only_a_claim_of_the_same_namespace_gets_the_data(local_api: Api, drivers: tuple[Driver, Driver]) -> None:
    api, first = local_api, await new_volume(local_api, "data", "n2")
    with staged(drivers[1], first) as folder:
        (folder / "file").write_text("precious")
    await delete(api, first)
    await api.namespaces.create(Namespace(metadata={"name": "other"}))
    await undo(api, first, "thief", "other")
    await eventually(lambda: is_refused(api, "thief"))
    await undo(api, first)
    second = await bound_volume(api, "data")
    assert second.spec.node_affinity == first.spec.node_affinity and second.metadata.name != first.metadata.name
    with staged(drivers[1], second) as folder:
        assert (folder / "file").read_text() == "precious"
    assert len(await api.persistentvolumes.list()) == 1


async def test_an_undo_waits_for_the_deletion_of_the_volume(local_api: Api, drivers: tuple[Driver, Driver]) -> None:
    api, first = local_api, await new_volume(local_api, "data", "n2")
    with staged(drivers[1], first) as folder:
        (folder / "file").write_text("precious")
        await api.persistentvolumeclaims.delete("data")
        await undo(api, first, "again")
        await eventually(lambda: told(api, "again", "WaitForDeletion"))
    with staged(drivers[1], await bound_volume(api, "again")) as folder:
        assert (folder / "file").read_text() == "precious"
    assert not await is_refused(api, "again")


async def test_an_undo_takes_a_retained_volume(local_api: Api) -> None:
    api, first = local_api, await new_volume(local_api, "data", "n2")
    await api.persistentvolumes.modify(
        first.metadata.name, lambda found: setattr(found.spec, "persistent_volume_reclaim_policy", "Retain")
    )
    await api.persistentvolumeclaims.delete("data")
    await undo(api, first, "again")
    assert (await bound_volume(api, "again")).metadata.uid == first.metadata.uid


async def test_a_claim_whose_data_was_purged_gets_no_other_volume_until_the_remedy(local_api: Api) -> None:
    api = local_api
    first, spared = await new_volume(api, "data", "n2"), await new_volume(api, "spared", "n2")
    await delete(api, first)
    await delete(api, spared)
    await api.nodes.modify("n2", lambda node: node.metadata.annotations.update({PURGE: "default/data"}))
    assert "purged 1 " in await eventually(lambda: told(api, "n2", "Purged"))
    await api.persistentvolumes.create(volume("free", storageClassName="local"))
    await undo(api, first)
    await eventually(lambda: is_refused(api, "data"))
    await undo(api, spared, "spared")
    await bound_volume(api, "spared")
    assert await is_claim(api, "data", "Pending")
    await api.persistentvolumeclaims.modify("data", lambda found: found.metadata.annotations.__delitem__(UNDO_OF))
    await bound_volume(api, "data")
    assert PURGE not in (await api.nodes.get("n2")).metadata.annotations


async def test_a_class_switches_keeping_off(local_api: Api) -> None:
    api = local_api
    await api.storageclasses.modify("local", lambda found: found.metadata.annotations.update({KEEP_HOURS: "0"}))
    first = await new_volume(api, "data", "n2")
    await delete(api, first)
    await undo(api, first)
    await eventually(lambda: is_refused(api, "data"))


async def volume_in_shop(api: Api, name: str) -> PersistentVolume:
    async def bound() -> str:
        found = await api.persistentvolumeclaims.get(name, namespace="shop")
        return found.spec.volume_name if found.status.phase == "Bound" else ""

    return await api.persistentvolumes.get(await eventually(bound, 30))


async def delete_shop(api: Api) -> Namespace:
    deleted = await api.namespaces.delete("shop")

    async def is_gone() -> bool:
        return all(each.metadata.name != "shop" for each in await api.namespaces.list())

    await eventually(is_gone, 30)
    return deleted


@pytest.mark.parametrize("policy", ["Delete", "Retain"])
async def test_a_restored_namespace_gets_the_data_and_the_next_tenant_does_not(
    local_api: Api, drivers: tuple[Driver, Driver], policy: str
) -> None:
    api = local_api
    await api.namespaces.create(Namespace(metadata={"name": "shop"}))
    wanted = claim("data", storage_class="local", size="20Mi")
    wanted.metadata.namespace = "shop"
    wanted.metadata.annotations[SELECTED_NODE] = "n2"
    await api.persistentvolumeclaims.create(wanted)
    last = await volume_in_shop(api, "data")
    await api.persistentvolumes.modify(
        last.metadata.name, lambda found: setattr(found.spec, "persistent_volume_reclaim_policy", policy)
    )
    with staged(drivers[1], last) as folder:
        (folder / "file").write_text("precious")
    deleted = await delete_shop(api)
    await api.namespaces.create(Namespace(metadata={"name": "shop"}))
    # Restored, so that only UIDs tell the tenants apart, and no time.
    await restore_namespace(api, await delete_shop(api))
    await undo(api, last, "next", "shop")
    await eventually(lambda: is_refused(api, "next"))
    await delete_shop(api)
    await restore_namespace(api, deleted)
    for _ in range(2):
        await restore_namespace(api, await delete_shop(api))
        await undo(api, last, "data", "shop")
        last = await volume_in_shop(api, "data")
    with staged(drivers[1], last) as folder:
        assert (folder / "file").read_text() == "precious"


@pytest.mark.parametrize(("created_s", "is_owner"), [(10, True), (30, False)])
def test_a_volume_that_an_earlier_release_retained_is_for_the_namespace_of_that_time(
    created_s: int, is_owner: bool
) -> None:
    released = PersistentVolume(status={"phase": "Released", "last_phase_transition_time": {"seconds": 20}})
    namespace = Namespace(metadata={"uid": "shop", "creation_timestamp": {"seconds": created_s}})
    assert tenants.owns(tenants.tenant_of(namespace), released) == is_owner


async def test_a_claim_from_before_its_deletion_gets_its_data_back(local_api, drivers):
    """The driver has seen a deletion that the objects have not, as after a restore of the store."""
    api, made = local_api, await new_volume(local_api, "data", "n2")
    with staged(drivers[1], made) as folder:
        (folder / "file").write_text("precious")
    handle = made.spec.persistent_volume_source.csi.volume_handle
    origin = {"namespace": "default", "name": "data", "uid": made.spec.claim_ref.uid}
    await api.persistentvolumes.wait(made.metadata.name, lambda found: found.status.phase == "Bound")
    drivers[1].call("DeletedVolumes", "Keep", volume_id=handle, origin=origin, keep_seconds=600)
    await api.csinodes.patch("n2", {"metadata": {"labels": {"restarted": "true"}}})
    await eventually(lambda: drivers[1].call("Controller", "ListVolumes").entries)
    with staged(drivers[1], made) as folder:
        assert (folder / "file").read_text() == "precious"


async def test_data_without_objects_becomes_a_volume_that_only_an_administrator_hands_out(local_api, drivers):
    api, lost, _ = local_api, await new_volume(local_api, "data", "n2"), await new_volume(local_api, "known", "n2")
    with staged(drivers[1], lost) as folder:
        (folder / "file").write_text("precious")
    await api.persistentvolumes.patch(lost.metadata.name, {"spec": {"persistentVolumeReclaimPolicy": "Retain"}})
    await api.persistentvolumes.delete(lost.metadata.name)
    await delete(api, lost)
    await api.nodes.patch("n2", {"metadata": {"annotations": {ADOPT: "true"}}})
    await api.nodes.wait("n2", lambda node: ADOPT not in node.metadata.annotations)
    [orphan] = [each for each in await api.persistentvolumes.list() if each.metadata.name.startswith("orphan-")]
    assert (orphan.spec.claim_ref.namespace, orphan.spec.claim_ref.name) == ("default", "data")
    await undo(api, orphan, "thief")
    await eventually(lambda: is_refused(api, "thief"))
    await api.persistentvolumes.patch(orphan.metadata.name, {"spec": {"claimRef": {"uid": None}}})
    await api.persistentvolumeclaims.create(claim("data", storage_class="local", size="20Mi"))
    with staged(drivers[1], await bound_volume(api, "data")) as folder:
        assert (folder / "file").read_text() == "precious"
