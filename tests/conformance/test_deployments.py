"""Deployments."""

from __future__ import annotations

import asyncio

from steersman.apps.v1 import Deployment, ReplicaSet
from steersman.client import DELETED, Api
from steersman.rules.conditions import has_condition, is_active
from steersman.testing import ControlPlane

from tests.conformance.behaviour import behaviour
from tests.conformance.history import recorded
from tests.conformance.workloads import active_pods, check_scale, check_status, expect_missing, image_of, set_image
from tests.support.conformance import replica_set
from tests.support.deployments import deployment

REVISION = "deployment.kubernetes.io/revision"


def is_complete(found: Deployment) -> bool:
    status = found.status
    return (
        status.observed_generation == found.metadata.generation
        and found.spec.replicas == status.replicas == status.updated_replicas == status.available_replicas
    )


async def start(api: Api, replicas: int = 3) -> None:
    await api.deployments.create(deployment("web", replicas))
    await api.deployments.wait("web", is_complete, timeout_s=60)


async def start_replica_set(api: Api, replicas: int, **annotations: str) -> ReplicaSet:
    """Run a ReplicaSet of an older image, for the Deployment to adopt."""
    made = replica_set("web", replicas)
    set_image("web:0")(made)
    made.metadata.labels["app"] = "web"
    made.spec.selector.match_labels["old"] = made.spec.template.metadata.labels["old"] = "yes"
    made.metadata.annotations.update(annotations)
    await api.replicasets.create(made)
    return await api.replicasets.wait("web", lambda found: found.status.ready_replicas == replicas, timeout_s=60)


def break_template(found: Deployment) -> None:
    """Make new pods stay pending. Fake nodes have every image."""
    found.spec.template.spec.containers[0].resources.requests["cpu"] = "1000"


@behaviour("working scale subresource (Deployment)")
async def test_the_scale(plane: ControlPlane) -> None:
    await start(plane.api, 1)
    await check_scale(plane.api.deployments, "web")


@behaviour("RecreateDeployment")
async def test_recreation_runs_no_two_versions_together(plane: ControlPlane) -> None:
    web = deployment("web", 3)
    web.spec.strategy.type = "Recreate"
    await plane.api.deployments.create(web)
    await plane.api.deployments.wait("web", is_complete, timeout_s=60)
    async with recorded(plane.api.pods) as history:
        await plane.api.deployments.modify("web", set_image("web:2"))
        await plane.api.deployments.wait("web", is_complete, timeout_s=60)
    assert all(len({pod.spec.containers[0].image for pod in pods}) <= 1 for pods in history.moments())
    assert {pod.spec.containers[0].image for pod in await active_pods(plane.api)} == {"web:2"}


@behaviour("RollingUpdateDeployment")
async def test_a_rolling_update_keeps_pods_available(plane: ControlPlane) -> None:
    await start_replica_set(plane.api, 3, **{REVISION: "3546343826724305832"})
    async with recorded(plane.api.pods) as history:
        await start(plane.api)
    moments = [[pod for pod in pods if is_active(pod)] for pods in history.moments()][2:]
    assert min(sum(has_condition(pod, "Ready") for pod in pods) for pods in moments) == 3
    assert max(map(len, moments)) == 4
    assert {pod.spec.containers[0].image for pod in moments[-1]} == {"web:1"}
    assert (await plane.api.deployments.get("web")).metadata.annotations[REVISION] == "3546343826724305833"
    old = await plane.api.replicasets.get("web")
    assert (old.spec.replicas, [owner.kind for owner in old.metadata.owner_references]) == (0, ["Deployment"])


@behaviour("deployment should delete old replica sets")
async def test_old_replica_sets_are_deleted(plane: ControlPlane) -> None:
    await start_replica_set(plane.api, 1)
    web = deployment("web", 1)
    web.spec.revision_history_limit = 0
    async with recorded(plane.api.pods) as history:
        await plane.api.deployments.create(web)
        await asyncio.sleep(60)
    assert [image_of(each) for each in await plane.api.replicasets.list()] == ["web:1"]
    assert len(history.names()) == 2, "the adopted ReplicaSet keeps its pod"


@behaviour("support proportional scaling")
async def test_scaling_during_a_rollout_is_proportional(plane: ControlPlane) -> None:
    web = deployment("web", 10)
    web.spec.strategy.type = "RollingUpdate"
    web.spec.strategy.rolling_update.max_surge.int_val = 3
    web.spec.strategy.rolling_update.max_unavailable.int_val = 2
    await plane.api.deployments.create(web)
    await plane.api.deployments.wait("web", is_complete, timeout_s=60)

    await plane.api.deployments.modify("web", break_template)
    await asyncio.sleep(60)
    assert await _sizes(plane.api) == [5, 8]
    await plane.api.deployments.scale("web", 30)
    await asyncio.sleep(60)
    assert await _sizes(plane.api) == [13, 20]


async def _sizes(api: Api) -> list[int]:
    return sorted(each.spec.replicas for each in await api.replicasets.list())


@behaviour("support rollover")
async def test_a_new_template_supersedes_a_running_rollout(plane: ControlPlane) -> None:
    async def sizes() -> dict[str, int]:
        return {image_of(each): each.spec.replicas for each in await plane.api.replicasets.list()}

    def mend(found: Deployment) -> None:
        found.spec.template.spec.containers[0].ClearField("resources")
        set_image("web:2")(found)

    await start_replica_set(plane.api, 1)
    web = deployment("web", 1)
    web.spec.min_ready_seconds = 10
    break_template(web)
    await plane.api.deployments.create(web)
    await asyncio.sleep(60)
    assert await sizes() == {"web:0": 1, "web:1": 1}
    await plane.api.deployments.modify("web", mend)
    await asyncio.sleep(5)
    assert await sizes() == {"web:0": 1, "web:1": 0, "web:2": 1}
    found = await plane.api.deployments.wait("web", is_complete, timeout_s=60)
    assert (await sizes(), found.metadata.annotations[REVISION]) == ({"web:0": 0, "web:1": 0, "web:2": 1}, "2")


@behaviour("run the lifecycle of a Deployment")
async def test_the_life_of_a_deployment(plane: ControlPlane) -> None:
    client = plane.api.deployments
    await start(plane.api, 1)
    patch = b'{"metadata":{"labels":{"patched":"yes"}},"spec":{"replicas":2}}'
    await client.patch("web", patch)
    await client.wait("web", is_complete, timeout_s=60)
    await client.modify("web", set_image("web:2"))
    await client.wait("web", is_complete, timeout_s=60)
    [found] = await client.list(label_selector="patched=yes")
    assert (found.spec.replicas, image_of(found)) == (2, "web:2")
    await check_status(client, "web")
    async with recorded(client) as history:
        await client.delete_collection(namespace="default", label_selector="patched=yes")
    assert history.names(DELETED) == ["web"]
    await expect_missing(client, "web")


@behaviour("validate Deployment Status endpoints")
async def test_the_status(plane: ControlPlane) -> None:
    await start(plane.api, 1)
    await check_status(plane.api.deployments, "web")
