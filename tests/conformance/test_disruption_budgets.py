"""PodDisruptionBudgets."""

from __future__ import annotations

import asyncio

import pytest
from steersman import errors
from steersman.client import Api
from steersman.messages.codec import decode
from steersman.policy.v1 import PodDisruptionBudget
from steersman.testing import ControlPlane

from tests.conformance.behaviour import behaviour
from tests.conformance.workloads import check_collection
from tests.support.conformance import replica_set


def budget(name: str = "b", least: int = 3) -> PodDisruptionBudget:
    made = PodDisruptionBudget(metadata={"name": name, "namespace": "default"})
    made.spec.selector.match_labels["app"] = "rs"
    made.spec.min_available.int_val = least
    return made


async def start_pods(api: Api, count: int = 3) -> None:
    await api.replicasets.create(replica_set(replicas=count))
    await api.replicasets.wait("rs", lambda found: found.status.ready_replicas == count, timeout_s=60)


@behaviour("create a PodDisruptionBudget")
async def test_a_budget_is_created_changed_and_deleted(plane: ControlPlane) -> None:
    client = plane.api.poddisruptionbudgets
    await client.create(budget(least=1))

    def change(found: PodDisruptionBudget) -> None:
        found.spec.min_available.int_val = 2

    assert (await client.modify("b", change)).spec.min_available.int_val == 2
    patched = await client.patch("b", b'{"spec":{"minAvailable":"50%"}}')
    assert patched.spec.min_available.str_val == "50%"
    await client.delete("b")
    with pytest.raises(errors.NotFound):
        await client.get("b")


@behaviour("list and delete a collection of PodDisruptionBudgets")
async def test_a_collection(plane: ControlPlane) -> None:
    await check_collection(plane.api.poddisruptionbudgets, budget)


@behaviour("observe PodDisruptionBudget status updated")
async def test_the_controller_writes_the_status(plane: ControlPlane) -> None:
    await plane.api.poddisruptionbudgets.create(budget(least=1))
    await start_pods(plane.api)
    await asyncio.sleep(30)
    status = (await plane.api.poddisruptionbudgets.get("b")).status
    assert (status.disruptions_allowed, status.current_healthy, status.expected_pods) == (2, 3, 3)


@behaviour("update/patch PodDisruptionBudget status")
async def test_the_status_is_written_by_clients(plane: ControlPlane) -> None:
    client = plane.api.poddisruptionbudgets
    await client.create(budget(least=1))
    await start_pods(plane.api)
    await asyncio.sleep(30)
    name = (await plane.api.pods.list())[0].metadata.name
    found = await client.get("b")
    disrupted = {"disruptedPods": {name: f"{plane.clock.now():%Y-%m-%dT%H:%M:%SZ}"}}
    found.status.MergeFrom(decode(PodDisruptionBudget, {"status": disrupted}).status)
    await client.update_status(found)
    await asyncio.sleep(10)
    status = (await client.get("b")).status
    assert (list(status.disrupted_pods), status.disruptions_allowed) == ([name], 1)
    await client.patch("b", b'{"status":{"disruptedPods":null}}', subresource="status")
    await asyncio.sleep(10)
    status = (await client.get("b")).status
    assert (list(status.disrupted_pods), status.disruptions_allowed) == ([], 2)


@behaviour("block an eviction until the PDB is updated to allow it")
async def test_an_eviction_waits_for_its_budget(plane: ControlPlane) -> None:
    await plane.api.poddisruptionbudgets.create(budget(least=3))
    await start_pods(plane.api)
    await asyncio.sleep(30)
    name = (await plane.api.pods.list())[0].metadata.name
    with pytest.raises(errors.Exhausted):
        await plane.api.pods.evict(name)
    await plane.api.poddisruptionbudgets.patch("b", b'{"spec":{"minAvailable":2}}')
    await asyncio.sleep(30)
    await plane.api.pods.evict(name)
    await asyncio.sleep(60)
    assert name not in {pod.metadata.name for pod in await plane.api.pods.list()}
    await plane.api.poddisruptionbudgets.patch("b", b'{"spec":{"minAvailable":null,"maxUnavailable":0}}')
    await asyncio.sleep(30)
    name = (await plane.api.pods.list())[0].metadata.name
    with pytest.raises(errors.Exhausted):
        await plane.api.pods.evict(name)
    await plane.api.poddisruptionbudgets.delete("b")
    await asyncio.sleep(1)
    await plane.api.pods.evict(name)
