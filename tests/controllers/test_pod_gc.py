"""Garbage collection of failed pods, and the back-off for their replacements."""

from __future__ import annotations

import asyncio
from typing import Any

import pytest
from steersman import errors, testing, until
from steersman.client import Api
from steersman.core.v1 import Node, Pod, Taint
from steersman.testing import run_virtual

from controllers.pod_gc import plan
from tests.support.deployments import deployment


def pod(
    name: str, phase: str = "Running", *, node: str = "n1", age: int = 0, reason: str = "", going: bool = False
) -> Pod:
    made = Pod(metadata={"name": name}, spec={"node_name": node}, status={"phase": phase, "reason": reason})
    made.metadata.creation_timestamp.seconds = 1000 - age
    if going:
        made.metadata.deletion_timestamp.seconds = 1
    return made


def removed(pods: list[Pod], nodes: dict[str, Node], gone: set[str], terminated_max: int) -> list[str]:
    return [each.pod.metadata.name for each in plan.removals(pods, nodes, gone, terminated_max)]


def test_of_pods_that_ended_the_evicted_and_then_the_oldest_are_removed() -> None:
    pods = [
        pod("runs"),
        pod("young", "Succeeded", age=1),
        pod("old", "Failed", age=9),
        pod("evicted", "Failed", reason="Evicted"),
    ]
    assert removed(pods, {}, set(), 3) == []
    assert removed(pods, {}, set(), 1) == ["evicted", "old"]
    assert removed(pods, {}, set(), 0) == []


def test_pods_that_nobody_is_left_to_stop_are_removed() -> None:
    out = Node()
    out.spec.taints.append(Taint(key=plan.OUT_OF_SERVICE, effect="NoExecute"))
    pods = [
        pod("orphan", node="gone"),
        pod("nowhere", "Pending", node="", going=True),
        pod("waits", "Pending", node=""),
        pod("ends", node="well", going=True),
        pod("stuck", node="out", going=True),
        pod("stays", node="out"),
    ]
    assert removed(pods, {"well": Node(), "out": out}, {"gone"}, 0) == ["orphan", "nowhere", "stuck"]


def test_pods_stay_when_their_node_object_is_deleted_and_made_anew() -> None:
    async def main() -> None:
        async with testing.control_plane() as plane:
            await plane.node("n1")
            await plane.api.deployments.create(deployment("web", 2))
            await plane.api.deployments.wait("web", until.condition("Available"), timeout_s=60)
            before = {each.metadata.uid for each in await plane.api.pods.list()}
            node = await plane.api.nodes.get("n1")
            await plane.api.nodes.delete("n1")
            await asyncio.sleep(15)
            node.metadata.resource_version = node.metadata.uid = ""
            made = await plane.api.nodes.create(node)
            made.status.CopyFrom(node.status)
            await plane.api.nodes.update_status(made)
            await asyncio.sleep(120)
            assert {each.metadata.uid for each in await plane.api.pods.list()} == before
            await plane.api.nodes.delete("n1")
            await asyncio.sleep(120)
            assert not before & {each.metadata.uid for each in await plane.api.pods.list()}

    run_virtual(main())


async def refuse(api: Api) -> None:
    """Act as a node that rejects every pod."""
    async for event in api.pods.watch(namespace="default"):
        found: Any = event.object
        if found is not None and found.status.phase == "Pending" and not found.metadata.HasField("deletion_timestamp"):
            found.status.phase, found.status.reason = "Failed", "OutOfcpu"
            try:
                await api.pods.update_status(found)
            except errors.ApiError:
                continue


@pytest.mark.slow
def test_a_pod_that_its_node_refuses_is_not_replaced_without_end() -> None:
    async def main() -> None:
        async with testing.control_plane("controllers") as plane:
            refusing = asyncio.create_task(refuse(plane.api))
            await plane.api.deployments.create(deployment("web", 2))
            await asyncio.sleep(3600)
            refusing.cancel()
            failed = await plane.api.pods.list(namespace="default")
            # Rounds of two: nine while the delay doubles, and then one every five minutes.
            assert 30 <= len(failed) <= 50

    run_virtual(main())
