"""Deletion of claims and volumes that are in use."""

from __future__ import annotations

from steersman import errors
from steersman.client import Api
from steersman.storage.v1 import VolumeAttributesClass

from tests.apiserver.objects import pod
from tests.controllers.persistent_volume.objects import claim as bindable
from tests.controllers.persistent_volume.objects import volume
from tests.support.apiserver.objects import claim
from tests.support.eventually import eventually


async def test_a_claim_stays_until_no_pod_uses_it(running: Api) -> None:
    for name in ("used", "free"):
        made = await running.persistentvolumeclaims.create(claim(name))
        assert list(made.metadata.finalizers) == ["kubernetes.io/pvc-protection"]
    user = pod("user", node="n1")
    user.spec.volumes.add(name="v").volume_source.persistent_volume_claim.claim_name = "used"
    await running.pods.create(user)
    for name in ("used", "free"):
        await running.persistentvolumeclaims.delete(name)

    async def is_gone(name: str) -> bool:
        try:
            await running.persistentvolumeclaims.get(name)
        except errors.NotFound:
            return True
        return False

    await eventually(lambda: is_gone("free"))
    assert not await is_gone("used")
    await running.pods.delete("user", grace_period_s=0)
    await eventually(lambda: is_gone("used"))


async def test_a_volume_stays_while_a_claim_has_it(running: Api) -> None:
    await running.persistentvolumes.create(volume("disk"))
    await running.persistentvolumeclaims.create(bindable("data"))

    async def is_bound() -> bool:
        return (await running.persistentvolumes.get("disk")).status.phase == "Bound"

    await eventually(is_bound)
    await running.persistentvolumes.delete("disk")
    kept = await running.persistentvolumes.get("disk")
    assert list(kept.metadata.finalizers) == ["kubernetes.io/pv-protection"]
    await running.persistentvolumeclaims.delete("data")

    async def is_gone() -> bool:
        try:
            await running.persistentvolumes.get("disk")
        except errors.NotFound:
            return True
        return False

    await eventually(is_gone)


async def test_an_attributes_class_stays_while_a_claim_names_it(running: Api) -> None:
    classes = running.volumeattributesclasses
    user = claim("data")
    user.spec.volume_attributes_class_name = "used"
    await running.persistentvolumeclaims.create(user)
    for name in ("used", "free"):
        await classes.create(VolumeAttributesClass(metadata={"name": name}, driver_name="a", parameters={"a": "b"}))
        await classes.delete(name)
    await classes.wait("free", lambda found: found is None, timeout_s=30)
    await classes.get("used")
    await running.persistentvolumeclaims.delete("data")
    await classes.wait("used", lambda found: found is None, timeout_s=30)
