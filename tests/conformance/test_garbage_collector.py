"""Deletion of dependents: in the background, in the foreground, and not at all."""

from __future__ import annotations

import asyncio

from steersman import until
from steersman.client import Api
from steersman.core.v1 import Pod
from steersman.meta.v1.object_meta_pb2 import OwnerReference
from steersman.testing import ControlPlane

from tests.conformance.behaviour import behaviour
from tests.support.conformance import replication_controller
from tests.support.deployments import deployment


async def start_pods(api: Api) -> None:
    await api.replicationcontrollers.create(replication_controller())
    await api.replicationcontrollers.wait("rc", lambda found: found.status.ready_replicas == 3, timeout_s=60)


@behaviour("delete pods created by rc when not orphaning")
async def test_pods_are_deleted_after_their_owner(plane: ControlPlane) -> None:
    await start_pods(plane.api)
    await plane.api.replicationcontrollers.delete("rc", propagation_policy="Background")
    await asyncio.sleep(60)
    assert await plane.api.pods.list() == []


@behaviour("orphan pods created by rc")
async def test_orphaned_pods_stay(plane: ControlPlane) -> None:
    await start_pods(plane.api)
    await plane.api.replicationcontrollers.delete("rc", propagation_policy="Orphan")
    await asyncio.sleep(60)
    pods = await plane.api.pods.list()
    assert (len(pods), await plane.api.replicationcontrollers.list()) == (3, [])
    assert not any(pod.metadata.owner_references for pod in pods)


@behaviour("keep the rc around until all its pods are deleted")
async def test_an_owner_outlives_its_pods_in_the_foreground(plane: ControlPlane) -> None:
    await start_pods(plane.api)
    held = (await plane.api.pods.list())[0]
    held.metadata.finalizers.append("example.com/hold")
    await plane.api.pods.update(held)
    deleted = await plane.api.replicationcontrollers.delete("rc", propagation_policy="Foreground")
    assert "foregroundDeletion" in deleted.metadata.finalizers
    await asyncio.sleep(60)
    assert [pod.metadata.name for pod in await plane.api.pods.list()] == [held.metadata.name]
    assert await plane.api.replicationcontrollers.get("rc")
    await plane.api.pods.modify(held.metadata.name, lambda pod: pod.metadata.ClearField("finalizers"))
    await plane.api.replicationcontrollers.wait("rc", until.deleted(), timeout_s=60)


@behaviour("delete RS created by deployment when not orphaning")
async def test_replica_sets_are_deleted_after_their_deployment(plane: ControlPlane) -> None:
    await plane.api.deployments.create(deployment("web", 2))
    await plane.api.deployments.wait("web", until.condition("Available"), timeout_s=60)
    await plane.api.deployments.delete("web", propagation_policy="Background")
    await asyncio.sleep(60)
    assert await plane.api.replicasets.list() == []
    assert await plane.api.pods.list() == []


@behaviour("orphan RS created by deployment")
async def test_orphaned_replica_sets_stay_with_their_pods(plane: ControlPlane) -> None:
    await plane.api.deployments.create(deployment("web", 2))
    await plane.api.deployments.wait("web", until.condition("Available"), timeout_s=60)
    await plane.api.deployments.delete("web", propagation_policy="Orphan")
    await asyncio.sleep(60)
    [replica_set] = await plane.api.replicasets.list()
    assert not replica_set.metadata.owner_references
    assert await plane.api.deployments.list() == []
    assert len(await plane.api.pods.list()) == 2


async def _pod(api: Api, name: str, *owners: Pod) -> Pod:
    pod = Pod(metadata={"name": name, "namespace": "default"})
    pod.spec.containers.add(name="main", image="web:1")
    pod.metadata.owner_references.extend(map(_owner, owners))
    return await api.pods.create(pod)


def _owner(pod: Pod) -> OwnerReference:
    named = {"name": pod.metadata.name, "uid": pod.metadata.uid}
    return OwnerReference(api_version="v1", kind="Pod", controller=True, block_owner_deletion=True, **named)


@behaviour("not be blocked by dependency circle")
async def test_a_circle_of_owners_is_deleted(plane: ControlPlane) -> None:
    first = await _pod(plane.api, "pod1")
    second = await _pod(plane.api, "pod2", first)
    third = await _pod(plane.api, "pod3", second)
    await plane.api.pods.modify("pod1", lambda pod: pod.metadata.owner_references.append(_owner(third)))
    await plane.api.pods.delete("pod1", propagation_policy="Foreground")
    await asyncio.sleep(60)
    assert await plane.api.pods.list() == []


@behaviour("not delete dependents that have both valid owner and owner ... waiting")
async def test_a_pod_with_a_second_owner_survives(plane: ControlPlane) -> None:
    kept = await plane.api.replicationcontrollers.create(replication_controller("kept", 0))
    await start_pods(plane.api)
    shared = (await plane.api.pods.list())[0].metadata.name
    other = OwnerReference(api_version="v1", kind="ReplicationController", name="kept", uid=kept.metadata.uid)
    await plane.api.pods.modify(shared, lambda pod: pod.metadata.owner_references.append(other))
    await plane.api.replicationcontrollers.delete("rc", propagation_policy="Foreground")
    await plane.api.replicationcontrollers.wait("rc", until.deleted(), timeout_s=60)
    await asyncio.sleep(60)
    [pod] = await plane.api.pods.list()
    assert (pod.metadata.name, [owner.name for owner in pod.metadata.owner_references]) == (shared, ["kept"])
