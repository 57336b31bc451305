"""An undo brings back the claims that its objects need, or holds those objects back."""

import asyncio

import pytest
import yaml
from steersman import testing

from tests.support.saved_objects import CLAIM, TILLS, apply, control_plane, manifest, owner, undo, volume, workload

TEMPLATES = f"volumeClaimTemplates: [{{metadata: {{name: data}}, spec: {{{CLAIM}}}}}]"
OWNED = f"{TEMPLATES}, persistentVolumeClaimRetentionPolicy: {{whenDeleted: Delete, whenScaled: Delete}}"
STORE = ("tills.example.com", "shop", "store")


async def settle():
    """Let virtual time pass, which it does only when all controllers are idle."""
    await asyncio.sleep(15)


async def delete_store(api):
    await settle()
    await api.resource("tills").delete("store", namespace="shop")
    await settle()


async def owned_through_a_stateful_set(plane, store):
    await apply(plane.api, workload("StatefulSet", "db", OWNED, ownerReferences=owner(store)))
    await delete_store(plane.api)
    return STORE


async def owned_through_two_resources(plane, store):
    return await owned_through_a_stateful_set(
        plane, await apply(plane.api, manifest("Till", "part", ownerReferences=owner(store)))
    )


async def deleted_by_hand_afterwards(plane, store):
    await apply(plane.api, workload("StatefulSet", "db", TEMPLATES, ownerReferences=owner(store)))
    await delete_store(plane.api)
    await plane.api.persistentvolumeclaims.delete("data-db-0", namespace="shop")
    return STORE


async def deleted_by_an_operator_without_owners(plane, _store):
    await apply(plane.api, manifest("PersistentVolumeClaim", "data-db-0", f"spec: {{{CLAIM}}}"))
    await delete_store(plane.api)
    operator = await plane.connect("system:serviceaccount:default:operator", "system:masters")
    await operator.persistentvolumeclaims.delete("data-db-0", namespace="shop")
    return STORE


async def scaled_down(plane, _store):
    await apply(plane.api, workload("StatefulSet", "db", OWNED))
    await settle()
    await plane.api.statefulsets.scale("db", 0, namespace="shop")
    return "statefulsets.apps", "shop", "db"


async def mounted_by_a_deployment(plane, _store):
    claim = await apply(plane.api, manifest("PersistentVolumeClaim", "data-db-0", f"spec: {{{CLAIM}}}"))
    mount = "volumes: [{name: a, persistentVolumeClaim: {claimName: data-db-0}}]"
    deployment = await apply(plane.api, workload("Deployment", "db", pod=mount))
    await settle()
    await plane.api.persistentvolumeclaims.delete(claim)
    await plane.api.deployments.delete(deployment)
    return "deployments.apps", "shop", "db"


@pytest.mark.parametrize(
    "accident",
    [
        owned_through_a_stateful_set,
        owned_through_two_resources,
        deleted_by_hand_afterwards,
        deleted_by_an_operator_without_owners,
        scaled_down,
        mounted_by_a_deployment,
    ],
)
def test_an_object_comes_back_only_after_its_claim(accident):
    async def main():
        async with control_plane() as plane:
            api = plane.api
            for each in (manifest("Namespace", "shop"), yaml.safe_load(TILLS), volume("data-db-0")):
                await apply(api, each)
            place = await accident(plane, await apply(api, manifest("Till", "store")))
            await settle()
            quota = await apply(api, manifest("ResourceQuota", "none", "spec: {hard: {persistentvolumeclaims: '0'}}"))
            assert (
                "could start without the data of the claim data-db-0"
                in (await undo(api, *place))[f"{place[0]}/{place[2]}"]
            )
            await api.resourcequotas.delete(quota)
            assert await undo(api, *place) == {}
            await settle()
            assert (await api.persistentvolumeclaims.get("data-db-0", namespace="shop")).spec.volume_name == "data-db-0"

    testing.run_virtual(main())


@pytest.mark.parametrize("adopts", [True, False])
def test_an_operator_finds_its_claim_without_an_owner_at_first(adopts):
    async def main():
        async with control_plane() as plane:
            api = plane.api
            for each in (manifest("Namespace", "shop"), yaml.safe_load(TILLS), volume("data")):
                await apply(api, each)
            store = await apply(api, manifest("Till", "store", "status: {sum: 1}"))
            await apply(
                api, manifest("PersistentVolumeClaim", "data", f"spec: {{{CLAIM}}}", ownerReferences=owner(store))
            )
            await delete_store(api)
            undoing = asyncio.create_task(undo(api, *STORE))
            await settle()
            store = await api.resource("tills").get("store", namespace="shop")
            claim = await api.persistentvolumeclaims.get("data", namespace="shop")
            assert not claim.metadata.owner_references
            if adopts:
                claim.metadata.owner_references.add(
                    api_version="example.com/v1", kind="Till", name="store", uid=store.metadata.uid
                )
                await api.persistentvolumeclaims.update(claim)
            await settle()
            assert undoing.done() == adopts
            assert await undoing == {}
            claim = await api.persistentvolumeclaims.get("data", namespace="shop")
            assert [each.uid for each in claim.metadata.owner_references] == [store.metadata.uid]

    testing.run_virtual(main())


def test_a_snapshot_that_cannot_come_back_is_a_difference():
    async def main():
        async with control_plane() as plane:
            await apply(plane.api, manifest("Namespace", "shop"))
            await apply(
                plane.api, manifest("VolumeSnapshot", "monday", "spec: {source: {persistentVolumeClaimName: a}}")
            )
            await plane.api.namespaces.delete("shop")
            await settle()
            assert list(await undo(plane.api, "namespaces", "", "shop")) == [
                "volumesnapshots.snapshot.storage.k8s.io/monday"
            ]

    testing.run_virtual(main())


def test_a_claim_of_an_earlier_namespace_is_a_conflict_with_a_remedy():
    async def main():
        async with control_plane() as plane:
            for each in (manifest("Namespace", "shop"), volume("data-db-0"), workload("StatefulSet", "db", TEMPLATES)):
                await apply(plane.api, each)
            await settle()
            await plane.api.namespaces.delete("shop")
            await settle()
            await apply(plane.api, manifest("Namespace", "shop"))
            problems = await undo(plane.api, "namespaces", "", "shop")
            assert "steer annotate namespaces/shop" in problems["persistentvolumeclaims/data-db-0"]
            assert await plane.api.statefulsets.list() == []

    testing.run_virtual(main())
