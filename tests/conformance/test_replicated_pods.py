"""ReplicaSets and ReplicationControllers."""

from __future__ import annotations

import asyncio

from steersman.apps.v1 import ReplicaSet
from steersman.client import ADDED, DELETED
from steersman.core.v1 import ReplicationController, ResourceQuota
from steersman.rules.conditions import condition
from steersman.testing import ControlPlane

from tests.conformance.behaviour import behaviour
from tests.conformance.history import recorded
from tests.conformance.workloads import (
    active_pods,
    check_adoption,
    check_collection,
    check_scale,
    check_status,
    expect_missing,
    image_of,
    set_image,
)
from tests.support.conformance import replica_set, replication_controller


@behaviour("Replace and Patch tests")
async def test_a_replica_set_is_scaled_by_update_and_changed_by_patch(plane: ControlPlane) -> None:
    client = plane.api.replicasets
    await client.create(replica_set())

    def scale(found: ReplicaSet) -> None:
        found.spec.replicas = 3

    await client.modify("rs", scale)
    await client.wait("rs", lambda found: found.status.ready_replicas == 3, timeout_s=60)
    template = {"spec": {"terminationGracePeriodSeconds": 0, "containers": [{"name": "main", "image": "web:2"}]}}
    await client.patch(
        "rs", {"metadata": {"labels": {"patched": "yes"}}, "spec": {"replicas": 4, "template": template}}
    )
    found = await client.wait("rs", lambda found: found.status.available_replicas == 4, timeout_s=60)
    assert found.metadata.labels["patched"] == "yes"
    specs = [pod.spec for pod in await active_pods(plane.api)]
    assert [each.termination_grace_period_seconds for each in specs if each.containers[0].image == "web:2"] == [0]


@behaviour("Replicaset should have a working scale subresource")
async def test_the_scale_of_a_replica_set(plane: ControlPlane) -> None:
    await plane.api.replicasets.create(replica_set())
    await check_scale(plane.api.replicasets, "rs")


@behaviour("adopt matching pods on creation and release no longer matching pods")
async def test_a_replica_set_adopts_and_releases(plane: ControlPlane) -> None:
    wanted = replica_set()
    await check_adoption(plane.api, wanted, lambda: plane.api.replicasets.create(wanted))
    assert len(await active_pods(plane.api, "app=rs")) == 1


@behaviour("list and delete a collection of ReplicaSets")
async def test_a_collection_of_replica_sets(plane: ControlPlane) -> None:
    await check_collection(plane.api.replicasets, replica_set)


@behaviour("validate Replicaset Status endpoints")
async def test_the_status_of_a_replica_set(plane: ControlPlane) -> None:
    await plane.api.replicasets.create(replica_set())
    await check_status(plane.api.replicasets, "rs")


@behaviour("adopt matching pods on creation (RC)")
async def test_a_replication_controller_adopts(plane: ControlPlane) -> None:
    wanted = replication_controller(replicas=1)
    await check_adoption(plane.api, wanted, lambda: plane.api.replicationcontrollers.create(wanted))


@behaviour("release no longer matching pods (RC)")
async def test_a_replication_controller_releases(plane: ControlPlane) -> None:
    await plane.api.replicationcontrollers.create(replication_controller(replicas=1))
    await asyncio.sleep(30)
    [pod] = await active_pods(plane.api)
    await plane.api.pods.modify(pod.metadata.name, lambda found: found.metadata.labels.update({"app": "other"}))
    await asyncio.sleep(30)
    assert not (await plane.api.pods.get(pod.metadata.name)).metadata.owner_references
    assert len(await active_pods(plane.api, "app=rc")) == 1


@behaviour("get and update a ReplicationController scale")
async def test_the_scale_of_a_replication_controller(plane: ControlPlane) -> None:
    await plane.api.replicationcontrollers.create(replication_controller(replicas=1))
    await check_scale(plane.api.replicationcontrollers, "rc")


@behaviour("surface a failure condition on ... exceeded quota")
async def test_a_quota_makes_a_replication_controller_report_its_failure(plane: ControlPlane) -> None:
    quota = ResourceQuota(metadata={"name": "few", "namespace": "default"})
    quota.spec.hard["pods"] = "2"
    await plane.api.resourcequotas.create(quota)
    await plane.api.resourcequotas.wait("few", lambda found: "pods" in found.status.hard, timeout_s=60)
    client = plane.api.replicationcontrollers
    await client.create(replication_controller(replicas=3))
    failed = await client.wait("rc", lambda found: condition(found, "ReplicaFailure") is not None, timeout_s=60)
    assert failed is not None
    assert "exceeds quota" in failed.status.conditions[0].message
    await client.scale("rc", 2)
    await client.wait("rc", lambda found: condition(found, "ReplicaFailure") is None, timeout_s=60)


@behaviour("test the lifecycle of a ReplicationController")
async def test_the_life_of_a_replication_controller(plane: ControlPlane) -> None:
    client = plane.api.replicationcontrollers
    async with recorded(client) as history:
        await client.create(replication_controller(replicas=1))
        await check_scale(client, "rc")
    assert history.names(ADDED) == ["rc"]
    await client.patch("rc", b'{"metadata":{"labels":{"patched":"yes"}}}')
    await client.modify("rc", set_image("web:2"))
    await check_status(client, "rc")
    found: ReplicationController = await client.get("rc")
    assert (found.metadata.labels["patched"], image_of(found)) == ("yes", "web:2")
    [listed] = await client.list(label_selector="patched=yes")
    assert listed.metadata.uid == found.metadata.uid
    async with recorded(client) as history:
        await client.delete_collection(namespace="default", label_selector="patched=yes")
        await asyncio.sleep(60)
    assert history.names(DELETED) == ["rc"]
    await expect_missing(client, "rc")
