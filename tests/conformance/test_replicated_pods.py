"""ReplicaSets and ReplicationControllers."""

from __future__ import annotations

import asyncio

from steersman.apps.v1 import ReplicaSet
from steersman.core.v1 import ReplicationController, ResourceQuota
from steersman.rules.conditions import condition
from steersman.testing import ControlPlane

from tests.conformance.behaviour import behaviour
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

CONDITION = {"type": "StatusUpdate", "status": "True", "reason": "E2E"}


@behaviour("Replace and Patch tests")
async def test_a_replica_set_is_scaled_by_update_and_changed_by_patch(plane: ControlPlane) -> None:
    client = plane.api.replicasets
    await client.create(replica_set())

    def scale(found: ReplicaSet) -> None:
        found.spec.replicas = 3

    await client.modify("rs", scale)
    await client.wait("rs", lambda found: found.status.ready_replicas == 3, timeout_s=60)
    patch = (
        b'{"metadata":{"labels":{"patched":"yes"}},"spec":{"template":{"spec":{"terminationGracePeriodSeconds":0}}}}'
    )
    patched = await client.patch("rs", patch)
    assert patched.metadata.labels["patched"] == "yes"
    assert patched.spec.template.spec.termination_grace_period_seconds == 0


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
    await check_status(plane.api.replicasets, "rs", CONDITION)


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
    await client.create(replication_controller(replicas=1))
    await client.wait("rc", lambda found: found.status.ready_replicas == 1, timeout_s=60)
    await client.patch("rc", b'{"metadata":{"labels":{"patched":"yes"}}}')
    await client.modify("rc", set_image("web:2"))
    await check_status(client, "rc", CONDITION)
    found: ReplicationController = await client.get("rc")
    assert (found.metadata.labels["patched"], image_of(found)) == ("yes", "web:2")
    [listed] = await client.list(label_selector="patched=yes")
    assert listed.metadata.uid == found.metadata.uid
    await client.delete("rc")
    await asyncio.sleep(60)
    await expect_missing(client, "rc")
