"""Deployments."""

from __future__ import annotations

import asyncio
from collections import Counter

from steersman import until
from steersman.apps.v1 import Deployment
from steersman.client import Api
from steersman.testing import ControlPlane

from tests.conformance.behaviour import behaviour
from tests.conformance.workloads import active_pods, check_scale, check_status, expect_missing, image_of, set_image
from tests.support.deployments import deployment

AVAILABLE = until.condition("Available")


def is_complete(found: Deployment) -> bool:
    status = found.status
    return (
        status.observed_generation == found.metadata.generation
        and found.spec.replicas == status.replicas == status.updated_replicas == status.available_replicas
    )


async def start(api: Api, replicas: int = 3) -> None:
    await api.deployments.create(deployment("web", replicas))
    await api.deployments.wait("web", is_complete, timeout_s=60)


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
    versions = asyncio.create_task(_versions_together(plane.api))
    await plane.api.deployments.modify("web", set_image("web:2"))
    await plane.api.deployments.wait("web", is_complete, timeout_s=60)
    versions.cancel()
    assert {pod.spec.containers[0].image for pod in await active_pods(plane.api)} == {"web:2"}


async def _versions_together(api: Api) -> None:
    running: dict[str, str] = {}
    async for event in api.pods.watch(namespace="default"):
        pod = event.object
        if pod is not None:
            running[pod.metadata.name] = pod.spec.containers[0].image
            if event.type == 3:
                del running[pod.metadata.name]
            assert len(set(running.values())) <= 1, running


@behaviour("RollingUpdateDeployment")
async def test_a_rolling_update_keeps_pods_available(plane: ControlPlane) -> None:
    await start(plane.api)
    await plane.api.deployments.modify("web", set_image("web:2"))
    least = 3
    while not is_complete(found := await plane.api.deployments.get("web")):
        least = min(least, found.status.available_replicas)
        await asyncio.sleep(0.001)
    assert least >= 2
    assert {pod.spec.containers[0].image for pod in await active_pods(plane.api)} == {"web:2"}


@behaviour("deployment should delete old replica sets")
async def test_old_replica_sets_are_deleted(plane: ControlPlane) -> None:
    web = deployment("web", 1)
    web.spec.revision_history_limit = 0
    await plane.api.deployments.create(web)
    for version in (2, 3):
        await plane.api.deployments.modify("web", set_image(f"web:{version}"))
        await plane.api.deployments.wait("web", is_complete, timeout_s=60)
    await asyncio.sleep(10)
    assert [image_of(each) for each in await plane.api.replicasets.list()] == ["web:3"]


@behaviour("support proportional scaling")
async def test_scaling_during_a_rollout_is_proportional(plane: ControlPlane) -> None:
    web = deployment("web", 10)
    web.spec.strategy.type = "RollingUpdate"
    web.spec.strategy.rolling_update.max_surge.int_val = 3
    web.spec.strategy.rolling_update.max_unavailable.int_val = 2
    await plane.api.deployments.create(web)
    await plane.api.deployments.wait("web", is_complete, timeout_s=60)

    def break_template(found: Deployment) -> None:
        found.spec.template.spec.containers[0].resources.requests["cpu"] = "1000"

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
    await start(plane.api)
    for version in (2, 3, 4):
        await plane.api.deployments.modify("web", set_image(f"web:{version}"))
        await asyncio.sleep(0.01)
    await plane.api.deployments.wait("web", is_complete, timeout_s=60)
    sizes = Counter({image_of(each): each.spec.replicas for each in await plane.api.replicasets.list()})
    assert +sizes == Counter({"web:4": 3})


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
    await client.delete_collection(namespace="default", label_selector="patched=yes")
    await asyncio.sleep(60)
    await expect_missing(client, "web")


@behaviour("validate Deployment Status endpoints")
async def test_the_status(plane: ControlPlane) -> None:
    await start(plane.api, 1)
    await check_status(plane.api.deployments, "web", {"type": "StatusUpdate", "status": "True", "reason": "E2E"})
