"""Namespaces and their deletion."""

from __future__ import annotations

import asyncio

from steersman import until
from steersman.client import Api
from steersman.core.v1 import ConfigMap, Namespace, Pod, Service
from steersman.testing import ControlPlane

from tests.conformance.behaviour import behaviour
from tests.support.conformance import pod

FINALIZER = "example.com/hold"


async def create(api: Api, name: str = "doomed") -> Namespace:
    made = await api.namespaces.create(Namespace(metadata={"name": name}))
    await api.serviceaccounts.wait("default", lambda found: found is not None, namespace=name, timeout_s=60)
    return made


@behaviour("apply a finalizer to a Namespace")
async def test_a_finalizer(plane: ControlPlane) -> None:
    client = plane.api.namespaces
    await create(plane.api)
    for finalizers in (["kubernetes", FINALIZER], ["kubernetes"]):
        found = await client.get("doomed")
        found.spec.finalizers[:] = finalizers
        assert (await client.finalize(found)).spec.finalizers == finalizers
        assert (await client.get("doomed")).spec.finalizers == finalizers


@behaviour("apply an update to a Namespace")
async def test_an_update(plane: ControlPlane) -> None:
    await create(plane.api)
    await plane.api.namespaces.modify("doomed", lambda found: found.metadata.labels.update({"updated": "yes"}))
    assert (await plane.api.namespaces.get("doomed")).metadata.labels["updated"] == "yes"


@behaviour("should patch a Namespace")
async def test_a_patch(plane: ControlPlane) -> None:
    await create(plane.api)
    await plane.api.namespaces.patch("doomed", b'{"metadata":{"labels":{"patched":"yes"}}}')
    assert (await plane.api.namespaces.get("doomed")).metadata.labels["patched"] == "yes"


@behaviour("apply changes to a namespace status")
async def test_the_status(plane: ControlPlane) -> None:
    await create(plane.api)
    patch = b'{"status":{"conditions":[{"type":"StatusPatch","status":"True","reason":"E2E"}]}}'
    patched = await plane.api.namespaces.patch("doomed", patch, subresource="status")
    assert {each.type for each in patched.status.conditions} >= {"StatusPatch"}

    def change(found: Namespace) -> None:
        found.status.conditions.add(type="StatusUpdate", status="True", reason="E2E")

    updated = await plane.api.namespaces.modify("doomed", change, status=True)
    assert {each.type for each in updated.status.conditions} >= {"StatusPatch", "StatusUpdate"}
    assert updated.status.phase == "Active"


async def check_deletion(api: Api, kind: type[Pod] | type[Service], obj: Pod | Service) -> None:
    """Delete a namespace; its objects go with it, and are not in a new namespace of the same name."""
    await create(api)
    await api.resource(kind).create(obj)
    await asyncio.sleep(10)
    await api.namespaces.delete("doomed")
    await api.namespaces.wait("doomed", until.deleted(), timeout_s=120)
    await create(api)
    assert await api.resource(kind).list(namespace="doomed") == []


@behaviour("all pods are removed when a namespace is deleted")
async def test_pods_are_deleted_with_their_namespace(plane: ControlPlane) -> None:
    await check_deletion(plane.api, Pod, pod())


@behaviour("all services are removed when a namespace is deleted")
async def test_services_are_deleted_with_their_namespace(plane: ControlPlane) -> None:
    service = Service(metadata={"name": "s", "namespace": "doomed"})
    service.spec.ports.add(port=80)
    await check_deletion(plane.api, Service, service)


@behaviour("OrderedNamespaceDeletion ... delete pod first")
async def test_pods_are_deleted_before_other_objects(plane: ControlPlane) -> None:
    await create(plane.api)
    held = pod()
    held.metadata.finalizers.append(FINALIZER)
    await plane.api.pods.create(held)
    await plane.api.configmaps.create(ConfigMap(metadata={"name": "c", "namespace": "doomed"}))
    await plane.api.namespaces.delete("doomed")
    await asyncio.sleep(60)
    assert (await plane.api.pods.get("p", namespace="doomed")).metadata.HasField("deletion_timestamp")
    assert not (await plane.api.configmaps.get("c", namespace="doomed")).metadata.HasField("deletion_timestamp")
    await plane.api.pods.modify("p", lambda found: found.metadata.ClearField("finalizers"), namespace="doomed")
    await plane.api.namespaces.wait("doomed", until.deleted(), timeout_s=120)
    assert await plane.api.configmaps.list(namespace="doomed") == []
