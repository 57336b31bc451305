"""Claims and volumes are bound by the running controllers."""

from __future__ import annotations

from steersman import errors
from steersman.client import Api
from steersman.rules.volumes.persistent_volumes import DATA_MISSING

from tests.controllers.persistent_volume.objects import claim, storage_class, volume
from tests.support.controllers.volumes import is_claim, phase_of_claim, told
from tests.support.eventually import eventually


async def phase_of_volume(api: Api, name: str) -> str:
    return (await api.persistentvolumes.get(name)).status.phase


async def is_volume(api: Api, name: str, phase: str) -> bool:
    return await phase_of_volume(api, name) == phase


async def test_a_claim_gets_a_volume_and_releases_it(running: Api) -> None:
    await running.persistentvolumeclaims.create(claim("data"))
    assert "no storage class" in await eventually(lambda: told(running, "data", "FailedBinding"))
    assert await phase_of_claim(running, "data") == "Pending"
    await running.persistentvolumes.create(volume("disk", size="2Gi"))
    await eventually(lambda: is_claim(running, "data", "Bound"))
    bound = await running.persistentvolumeclaims.get("data")
    assert (bound.spec.volume_name, bound.status.capacity["storage"].value) == ("disk", "2Gi")
    assert list(bound.status.access_modes) == ["ReadWriteOnce"]
    await eventually(lambda: is_volume(running, "disk", "Bound"))
    await running.persistentvolumeclaims.delete("data")
    await eventually(lambda: is_volume(running, "disk", "Released"))
    # The data of the first claim is still on the volume, so the next claim does not get it.
    await running.persistentvolumeclaims.create(claim("next"))
    await eventually(lambda: told(running, "next", "FailedBinding"))
    freed = await running.persistentvolumes.get("disk")
    freed.spec.ClearField("claim_ref")
    await running.persistentvolumes.update(freed)
    await eventually(lambda: is_claim(running, "next", "Bound"))


async def test_many_claims_get_a_volume_each(running: Api) -> None:
    names = [str(number) for number in range(20)]
    for name in names:
        await running.persistentvolumes.create(volume(f"disk-{name}"))
        await running.persistentvolumeclaims.create(claim(f"data-{name}"))

    async def are_bound() -> bool:
        return all([await is_claim(running, f"data-{name}", "Bound") for name in names])

    await eventually(are_bound)
    assert len({each.spec.volume_name for each in await running.persistentvolumeclaims.list()}) == len(names)
    volumes = {each.metadata.name: each for each in await running.persistentvolumes.list()}
    for each in await running.persistentvolumeclaims.list():
        assert volumes[each.spec.volume_name].spec.claim_ref.uid == each.metadata.uid


async def test_a_claim_gets_the_default_class_later(running: Api) -> None:
    await running.persistentvolumeclaims.create(claim("open"))
    await running.persistentvolumeclaims.create(claim("none", storage_class=""))
    await running.storageclasses.create(storage_class("standard", is_default=True, delayed=True))

    async def has_class() -> bool:
        return (await running.persistentvolumeclaims.get("open")).spec.storage_class_name == "standard"

    await eventually(has_class)
    await eventually(lambda: told(running, "open", "WaitForFirstConsumer"))
    assert not (await running.persistentvolumeclaims.get("none")).spec.storage_class_name


async def test_a_claim_whose_volume_is_deleted_is_lost(running: Api) -> None:
    await running.persistentvolumes.create(volume("disk"))
    await running.persistentvolumeclaims.create(claim("data"))
    await eventually(lambda: is_claim(running, "data", "Bound"))
    await running.persistentvolumes.delete("disk")
    protected = await running.persistentvolumes.get("disk")
    del protected.metadata.finalizers[:]
    await running.persistentvolumes.update(protected)
    await eventually(lambda: is_claim(running, "data", "Lost"))
    assert await eventually(lambda: told(running, "data", "ClaimLost"))


async def test_a_claim_is_lost_only_as_long_as_the_data_of_its_volume_is_missing(running: Api) -> None:
    await running.persistentvolumes.create(volume("disk"))
    await running.persistentvolumeclaims.create(claim("data"))
    await eventually(lambda: is_claim(running, "data", "Bound"))
    for node, phase in (("n1", "Lost"), (None, "Bound")):
        await running.persistentvolumes.patch("disk", {"metadata": {"annotations": {DATA_MISSING: node}}})
        await eventually(lambda phase=phase: is_claim(running, "data", phase))


async def test_a_volume_with_the_policy_recycle_is_kept_with_a_reason(running: Api) -> None:
    await running.persistentvolumes.create(volume("disk", persistentVolumeReclaimPolicy="Recycle"))
    await running.persistentvolumeclaims.create(claim("data"))
    await eventually(lambda: is_claim(running, "data", "Bound"))
    await running.persistentvolumeclaims.delete("data")
    await eventually(lambda: is_volume(running, "disk", "Failed"))
    assert "Recycle is not supported" in (await running.persistentvolumes.get("disk")).status.message


async def test_a_reserved_volume_waits_for_its_claim(running: Api) -> None:
    reserved = volume("mine", size="5Gi", claimRef={"namespace": "default", "name": "data"})
    await running.persistentvolumes.create(reserved)
    await eventually(lambda: is_volume(running, "mine", "Available"))
    await running.persistentvolumeclaims.create(claim("other"))
    await eventually(lambda: told(running, "other", "FailedBinding"))
    await running.persistentvolumeclaims.create(claim("data"))
    await eventually(lambda: is_claim(running, "data", "Bound"))
    assert (await running.persistentvolumeclaims.get("data")).spec.volume_name == "mine"
    await running.persistentvolumeclaims.delete("data")

    async def is_gone() -> bool:
        try:
            await running.persistentvolumeclaims.get("data")
        except errors.NotFound:
            return True
        return False

    await eventually(is_gone)
