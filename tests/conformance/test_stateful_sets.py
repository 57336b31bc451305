"""StatefulSets."""

from __future__ import annotations

import asyncio

from steersman.client import DELETED, Api
from steersman.core.v1 import Pod
from steersman.rules.conditions import condition
from steersman.testing import ControlPlane

from tests.conformance.behaviour import behaviour
from tests.conformance.history import recorded
from tests.conformance.workloads import active_pods, check_collection, check_scale, check_status, set_image
from tests.support.controllers.stateful_sets import PARALLEL, images, is_rolled_out, rolling, stateful_set


async def set_ready(api: Api, name: str, *, ready: bool) -> None:
    """Act as the node: report a pod as ready or not."""

    def change(pod: Pod) -> None:
        found = condition(pod, "Ready")
        assert found is not None
        found.status = "True" if ready else "False"

    await api.pods.modify(name, change, status=True)


async def names(api: Api) -> list[str]:
    return sorted(pod.metadata.name for pod in await active_pods(api))


@behaviour("Burst scaling should run to completion even with unhealthy pods")
async def test_parallel_sets_scale_with_unready_pods(plane: ControlPlane) -> None:
    await plane.api.statefulsets.create(stateful_set(1, **PARALLEL))
    await plane.api.statefulsets.wait("db", is_rolled_out, timeout_s=60)
    await set_ready(plane.api, "db-0", ready=False)
    await plane.api.statefulsets.scale("db", 3)
    await asyncio.sleep(60)
    assert await names(plane.api) == ["db-0", "db-1", "db-2"]
    for name in ("db-1", "db-2"):
        await set_ready(plane.api, name, ready=False)
    await plane.api.statefulsets.scale("db", 0)
    await asyncio.sleep(60)
    assert await names(plane.api) == []


@behaviour("Scaling should happen in predictable order and halt")
async def test_ordered_sets_scale_one_by_one_and_halt(plane: ControlPlane) -> None:
    api = plane.api
    await api.statefulsets.create(stateful_set(1))
    await api.statefulsets.wait("db", is_rolled_out, timeout_s=60)
    await set_ready(api, "db-0", ready=False)
    await api.statefulsets.scale("db", 3)
    await asyncio.sleep(60)
    assert await names(api) == ["db-0"]
    async with recorded(api.pods) as history:
        await set_ready(api, "db-0", ready=True)
        await api.statefulsets.wait("db", is_rolled_out, timeout_s=60)
    assert history.names() == ["db-0", "db-1", "db-2"]
    assert all(sum(pod.status.phase != "Running" for pod in pods) <= 1 for pods in history.moments())
    for name in history.names():
        await set_ready(api, name, ready=False)
    await api.statefulsets.scale("db", 0)
    await asyncio.sleep(60)
    assert await names(api) == ["db-0", "db-1", "db-2"]
    async with recorded(api.pods) as history:
        for name in ("db-0", "db-1"):
            await set_ready(api, name, ready=True)
        await asyncio.sleep(60)
    assert history.names(DELETED) == ["db-2", "db-1", "db-0"]


@behaviour("Should recreate evicted statefulset")
async def test_an_evicted_pod_is_created_again(plane: ControlPlane) -> None:
    await plane.api.statefulsets.create(stateful_set(1))
    await plane.api.statefulsets.wait("db", is_rolled_out, timeout_s=60)
    before = await plane.api.pods.get("db-0")

    def fail(pod: Pod) -> None:
        pod.status.phase, pod.status.reason = "Failed", "Evicted"

    await plane.api.pods.modify("db-0", fail, status=True)
    await asyncio.sleep(60)
    after = await plane.api.pods.get("db-0")
    assert (after.status.phase, after.metadata.uid != before.metadata.uid) == ("Running", True)


@behaviour("working scale subresource (StatefulSet)")
async def test_the_scale(plane: ControlPlane) -> None:
    await plane.api.statefulsets.create(stateful_set(1))
    await check_scale(plane.api.statefulsets, "db")


@behaviour("list, patch and delete a collection of StatefulSets")
async def test_a_collection(plane: ControlPlane) -> None:
    def make(name: str) -> object:
        made = stateful_set(1)
        made.metadata.name = made.spec.service_name = name
        return made

    await plane.api.statefulsets.create(stateful_set(1))
    template = {"spec": {"containers": [{"name": "main", "image": "db:2"}]}}
    await plane.api.statefulsets.patch("db", {"spec": {"replicas": 2, "template": template}})
    await plane.api.statefulsets.wait("db", is_rolled_out, timeout_s=60)
    assert await images(plane.api) == {"db-0": "db:2", "db-1": "db:2"}
    await plane.api.statefulsets.delete("db")
    await check_collection(plane.api.statefulsets, make, count=2)


@behaviour("canary updates and phased rolling updates")
async def test_a_partition_is_kept_when_pods_die(plane: ControlPlane) -> None:
    api = plane.api
    await api.statefulsets.create(stateful_set(3, **rolling(partition=3)))
    await api.statefulsets.wait("db", is_rolled_out, timeout_s=60)
    await api.statefulsets.modify("db", set_image("db:2"))
    expected = dict.fromkeys(("db-0", "db-1", "db-2"), "db:1")
    for partition in (3, 2, 1, 0):
        patch = f'{{"spec":{{"updateStrategy":{{"rollingUpdate":{{"partition":{partition}}}}}}}}}'
        await api.statefulsets.patch("db", patch.encode())
        expected.update({name: "db:2" for name in expected if int(name[-1]) >= partition})
        await asyncio.sleep(60)
        assert await images(api) == expected
        for name in ("db-0", "db-2"):
            await api.pods.delete(name)
            await asyncio.sleep(60)
        assert await images(api) == expected


@behaviour("rolling updates and roll backs of template modifications")
async def test_an_update_and_its_rollback(plane: ControlPlane) -> None:
    api = plane.api
    await api.statefulsets.create(stateful_set(3, min_ready_seconds=5))
    first = await api.statefulsets.wait("db", is_rolled_out, timeout_s=60)
    assert first is not None
    for image in ("db:2", "db:1"):
        async with recorded(api.pods) as history:
            await api.statefulsets.modify("db", set_image(image))
            await asyncio.sleep(1)
            updating = (await api.statefulsets.get("db")).status
            assert updating.current_revision != updating.update_revision
            assert history.names(DELETED) == ["db-2"], "the next pod waits until this one is available"
            await api.statefulsets.wait("db", is_rolled_out, timeout_s=60)
        assert history.names(DELETED) == ["db-2", "db-1", "db-0"]
        hashes = {pod.metadata.labels["controller-revision-hash"] for pod in await api.pods.list()}
        assert hashes == {updating.update_revision}
        assert set((await images(api)).values()) == {image}
    assert (await api.statefulsets.get("db")).status.current_revision == first.status.current_revision
    assert len(await api.controllerrevisions.list()) == 2


@behaviour("validate Statefulset Status endpoints")
async def test_the_status(plane: ControlPlane) -> None:
    await plane.api.statefulsets.create(stateful_set(1))
    await check_status(plane.api.statefulsets, "db")
