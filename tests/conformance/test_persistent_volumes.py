"""PersistentVolumes and their claims."""

from __future__ import annotations

from typing import Any

from steersman.core.v1 import PersistentVolume, PersistentVolumeClaim
from steersman.testing import ControlPlane

from tests.conformance.behaviour import behaviour

CLASS = "conformance"


def claim(name: str = "data") -> PersistentVolumeClaim:
    made = PersistentVolumeClaim(metadata={"name": name, "namespace": "default", "labels": {"test": "yes"}})
    made.spec.access_modes.append("ReadWriteOnce")
    made.spec.resources.requests["storage"] = "1Gi"
    made.spec.storage_class_name = CLASS
    return made


def volume(name: str = "disk") -> PersistentVolume:
    made = PersistentVolume(metadata={"name": name, "labels": {"test": "yes"}})
    made.spec.access_modes.append("ReadWriteOnce")
    made.spec.capacity["storage"] = "1Gi"
    made.spec.storage_class_name = CLASS
    made.spec.persistent_volume_source.host_path.path = "/tmp/data"
    return made


def is_in(phase: str) -> Any:
    return lambda found: found is not None and found.status.phase == phase


@behaviour("lifecycle of a PV and a PVC")
async def test_a_volume_and_a_claim_are_bound_and_deleted(plane: ControlPlane) -> None:
    api = plane.api
    await api.persistentvolumes.create(volume())
    await api.persistentvolumeclaims.create(claim())
    assert [each.metadata.name for each in await api.persistentvolumes.list(label_selector="test=yes")] == ["disk"]
    await api.persistentvolumes.wait("disk", is_in("Bound"), timeout_s=60)
    bound = await api.persistentvolumeclaims.wait("data", is_in("Bound"), timeout_s=60)
    assert bound is not None
    assert bound.spec.volume_name == "disk"
    patch = b'{"metadata":{"labels":{"patched":"yes"}}}'
    assert (await api.persistentvolumes.patch("disk", patch)).metadata.labels["patched"] == "yes"
    assert (await api.persistentvolumeclaims.patch("data", patch)).metadata.labels["patched"] == "yes"
    await api.persistentvolumeclaims.delete("data")
    await api.persistentvolumeclaims.wait("data", lambda found: found is None, timeout_s=60)
    await api.persistentvolumes.delete("disk")
    await api.persistentvolumes.wait("disk", lambda found: found is None, timeout_s=60)

    await api.persistentvolumes.create(volume("next"))
    await api.persistentvolumeclaims.create(claim("more"))
    await api.persistentvolumeclaims.wait("more", is_in("Bound"), timeout_s=60)
    for client, name in ((api.persistentvolumes, "next"), (api.persistentvolumeclaims, "more")):
        await client.modify(name, lambda found: found.metadata.labels.update(updated="yes"))
        assert (await client.get(name)).metadata.labels["updated"] == "yes"
    await api.persistentvolumeclaims.delete_collection(namespace="default", label_selector="test=yes")
    await api.persistentvolumeclaims.wait("more", lambda found: found is None, timeout_s=60)
    await api.persistentvolumes.delete_collection(label_selector="test=yes")
    await api.persistentvolumes.wait("next", lambda found: found is None, timeout_s=60)


@behaviour("apply changes to a pv/pvc status")
async def test_the_status_is_patched_and_updated(plane: ControlPlane) -> None:
    api = plane.api
    await api.persistentvolumes.create(volume())
    await api.persistentvolumeclaims.create(claim())
    await api.persistentvolumes.wait("disk", is_in("Bound"), timeout_s=60)
    await api.persistentvolumeclaims.wait("data", is_in("Bound"), timeout_s=60)

    patch = b'{"status":{"conditions":[{"type":"StatusPatched","status":"True","reason":"E2E"}]}}'
    patched = await api.persistentvolumeclaims.patch("data", patch, subresource="status")
    assert [each.type for each in patched.status.conditions] == ["StatusPatched"]

    def update(found: PersistentVolumeClaim) -> None:
        found.status.conditions.add(type="StatusUpdated", status="True")

    await api.persistentvolumeclaims.modify("data", update, status=True)
    on_volume = b'{"status":{"message":"StatusPatched","reason":"E2E"}}'
    assert (await api.persistentvolumes.patch("disk", on_volume, subresource="status")).status.reason == "E2E"

    def tell(found: PersistentVolume) -> None:
        found.status.message = "StatusUpdated"

    await api.persistentvolumes.modify("disk", tell, status=True)
    await plane.clock.sleep(60)
    found = await api.persistentvolumeclaims.get("data")
    assert [each.type for each in found.status.conditions] == ["StatusPatched", "StatusUpdated"]
    assert (await api.persistentvolumes.get("disk")).status.message == "StatusUpdated"
