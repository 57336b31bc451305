"""DaemonSets: placement, rolling updates with unavailable or surplus pods, rollbacks, and failed pods."""

from __future__ import annotations

import asyncio
from collections import Counter
from datetime import UTC, datetime, timedelta
from typing import Any

import pytest
from steersman import testing
from steersman.apps.v1 import ControllerRevision, DaemonSet
from steersman.client import Api
from steersman.clock import to_timestamp
from steersman.controller.manager import Manager
from steersman.core.v1 import Node, Pod, Taint
from steersman.testing import ControlPlane, run_virtual

from controllers.daemon_set import plan as planning
from controllers.daemon_set.controller import DaemonSetController
from controllers.daemon_set.placement import NodeMatcher, Placement, pod_for
from tests.support.controllers.daemon_sets import daemon_set, images, is_rolled_out
from tests.support.killed_process import run_with_kills

NOW = datetime(2026, 1, 31, 12, 0, tzinfo=UTC)


# --- plan -------------------------------------------------------------------------------------------------------------


def node(name: str, *taints: str) -> Node:
    made = Node(metadata={"name": name, "labels": {"kubernetes.io/hostname": name}})
    for taint in taints:
        key, _, effect = taint.partition(":")
        made.spec.taints.append(Taint(key=key, effect=effect))
    return made


def places(obj: DaemonSet, *nodes: Node) -> dict[str, Placement]:
    matcher = NodeMatcher(obj)
    return {each.metadata.name: matcher.place(each) for each in nodes}


def pods_on(shown: str) -> list[Pod]:
    """Return pods from a description such as "n1:old n2:new,unready n3:old,terminating"."""
    made = []
    for index, word in enumerate(shown.split()):
        name, _, states = word.partition(":")
        pod = pod_for(daemon_set(), name, {"controller-revision-hash": "old" if "old" in states else "new"})
        pod.metadata.name = pod.metadata.uid = f"{name}-{'old' if 'old' in states else 'new'}"
        pod.metadata.creation_timestamp.CopyFrom(to_timestamp(NOW - timedelta(minutes=10 - index)))
        if "waiting" not in states:
            pod.spec.node_name = name
        ready = pod.status.conditions.add(type="Ready", status="False" if "unready" in states else "True")
        ready.last_transition_time.CopyFrom(to_timestamp(NOW - timedelta(minutes=1)))
        pod.status.phase = "Failed" if "failed" in states else "Running"
        if "terminating" in states:
            pod.metadata.deletion_timestamp.seconds = 1
        made.append(pod)
    return made


@pytest.mark.parametrize(
    ("strategy", "pods", "created", "deleted"),
    [
        ({}, "", "n1 n2 n3", ""),
        ({}, "n1:new n2:new n3:new", "", ""),
        ({}, "n1:new n2:new,terminating", "n3", ""),
        ({"max_unavailable": 1}, "n1:old n2:old n3:old", "", "n1-old"),
        ({"max_unavailable": 2}, "n1:old n2:old n3:old", "", "n1-old n2-old"),
        ({"max_unavailable": 1}, "n1:new,unready n2:old n3:old", "", ""),
        ({"max_unavailable": 1}, "n1:old,terminating n2:old n3:old", "", ""),
        ({"max_unavailable": 1}, "n1:old,unready n2:old n3:old", "", "n1-old"),
        ({"max_surge": 1}, "n1:old n2:old n3:old", "n1", ""),
        ({"max_surge": 1}, "n1:old n1:new,unready n2:old n3:old", "", ""),
        ({"max_surge": 1}, "n1:old n1:new n2:old n3:old", "n2", "n1-old"),
        ({"max_surge": 1}, "n1:old,unready n2:old n3:old", "n1 n2", ""),
        ({"type": "OnDelete"}, "n1:old n2:old", "n3", ""),
        ({}, "n1:new n1:new n2:new n3:new", "", "n1-new"),
        ({}, "n1:new n2:new n3:new gone:new,waiting", "", "gone-new"),
    ],
)
def test_the_plan_of_a_daemon_set(strategy: dict[str, Any], pods: str, created: str, deleted: str) -> None:
    obj = daemon_set(**(strategy or {"max_unavailable": 1}))
    made = planning.plan(obj, places(obj, node("n1"), node("n2"), node("n3")), pods_on(pods), "new", NOW)
    assert (made.create, [pod.metadata.name for pod in made.delete]) == (created.split(), deleted.split())


def test_an_adopted_pod_without_a_node_is_left_to_the_scheduler() -> None:
    obj, pod = daemon_set(max_unavailable=1), Pod(metadata={"name": "bare", "labels": {"app": "agent"}})
    made = planning.plan(obj, places(obj, node("n1")), [pod], "new", NOW)
    assert (made.create, made.delete) == (["n1"], [])


def test_taints_keep_pods_away_or_evict_them() -> None:
    obj = daemon_set(max_unavailable=1)
    nodes = [
        node("cordoned", "node.kubernetes.io/unschedulable:NoSchedule"),
        node("lost", "node.kubernetes.io/unreachable:NoExecute"),
        node("reserved", "dedicated:NoSchedule"),
        node("cleared", "dedicated:NoExecute"),
    ]
    made = planning.plan(obj, places(obj, *nodes), [], "new", NOW)
    assert made.create == ["cordoned", "lost"]
    pods = pods_on("reserved:old cleared:new")
    made = planning.plan(obj, places(obj, *nodes), pods, "new", NOW)
    assert [pod.metadata.name for pod in made.delete] == ["cleared-new"]
    status = planning.status(obj, places(obj, *nodes), pods, "new", NOW)
    assert (status.desired_number_scheduled, status.number_misscheduled, status.number_unavailable) == (2, 2, 2)


# --- with an apiserver, the scheduler and fake nodes --------------------------------------------------------------


def setup(manager: Manager) -> None:
    DaemonSetController(manager)


async def change_image(api: Api, image: str) -> None:
    def change(found: DaemonSet) -> None:
        found.spec.template.spec.containers[0].image = image

    await api.daemonsets.modify("agent", change)
    await api.daemonsets.wait("agent", is_rolled_out, timeout_s=600)


def in_virtual_time(scenario: Any) -> None:
    async def main() -> None:
        async with testing.control_plane(seed=1) as plane:
            for name in ("n1", "n2", "n3"):
                await plane.node(name)
            await scenario(plane)

    run_virtual(main())


def test_pods_follow_the_labels_of_nodes() -> None:
    async def scenario(plane: ControlPlane) -> None:
        obj = daemon_set()
        obj.spec.template.spec.node_selector["colour"] = "green"
        await plane.api.daemonsets.create(obj)

        async def colour(name: str, value: str) -> dict[str, str]:
            await plane.api.nodes.modify(name, lambda found: found.metadata.labels.update({"colour": value}))
            await asyncio.sleep(60)
            return await images(plane.api)

        assert await colour("n1", "blue") == {}
        assert await colour("n1", "green") == {"n1": "agent:1"}
        assert await colour("n2", "green") == {"n1": "agent:1", "n2": "agent:1"}
        assert await colour("n1", "blue") == {"n2": "agent:1"}

    in_virtual_time(scenario)


def test_a_rollback_keeps_pods_that_have_the_template_already() -> None:
    async def scenario(plane: ControlPlane) -> None:
        api = plane.api
        await api.daemonsets.create(daemon_set())
        await api.daemonsets.wait("agent", is_rolled_out, timeout_s=600)
        before = {pod.metadata.uid for pod in await api.pods.list()}
        await asyncio.sleep(200)

        def change(found: DaemonSet) -> None:
            found.spec.min_ready_seconds = 100
            found.spec.template.spec.containers[0].image = "agent:2"

        await api.daemonsets.modify("agent", change)
        await asyncio.sleep(50)
        assert Counter((await images(api)).values()) == {"agent:1": 2, "agent:2": 1}
        await change_image(api, "agent:1")
        assert len({pod.metadata.uid for pod in await api.pods.list()} & before) == 2
        revisions = await api.controllerrevisions.list()
        assert sorted(each.revision for each in revisions) == [2, 3]

    in_virtual_time(scenario)


def test_revisions_are_numbered_and_limited() -> None:
    async def scenario(plane: ControlPlane) -> None:
        obj = daemon_set()
        obj.spec.revision_history_limit = 1
        await plane.api.daemonsets.create(obj)
        for image in ("agent:2", "agent:3", "agent:4"):
            await change_image(plane.api, image)
        assert await images(plane.api) == dict.fromkeys(("n1", "n2", "n3"), "agent:4")
        await asyncio.sleep(60)
        assert sorted(each.revision for each in await plane.api.controllerrevisions.list()) == [3, 4]

    in_virtual_time(scenario)


def test_the_revision_of_another_program_replaces_no_pods() -> None:
    async def scenario(plane: ControlPlane) -> None:
        api = plane.api
        await api.daemonsets.create(daemon_set())
        await api.daemonsets.wait("agent", is_rolled_out, timeout_s=600)
        before = {pod.metadata.uid for pod in await api.pods.list()}
        [revision] = await api.controllerrevisions.list()
        # As the controller of Kubernetes writes it.
        await api.controllerrevisions.update(revision)
        await asyncio.sleep(600)
        assert {pod.metadata.uid for pod in await api.pods.list()} == before

    in_virtual_time(scenario)


def test_a_revision_with_the_largest_number_stops_no_rollout() -> None:
    async def scenario(plane: ControlPlane) -> None:
        last = ControllerRevision(metadata={"name": "last", "namespace": "default"}, revision=2**63 - 1)
        last.metadata.labels["app"] = "agent"
        last.data.raw = b"{}"
        await plane.api.controllerrevisions.create(last)
        await plane.api.daemonsets.create(daemon_set())
        for image in ("agent:2", "agent:1"):
            await change_image(plane.api, image)
            assert set((await images(plane.api)).values()) == {image}

    in_virtual_time(scenario)


def test_a_failed_pod_is_replaced_less_often_each_time() -> None:
    async def scenario(plane: ControlPlane) -> None:
        await plane.api.daemonsets.create(daemon_set())
        await plane.api.daemonsets.wait("agent", is_rolled_out, timeout_s=600)
        replaced = 0
        for _ in range(600):
            await asyncio.sleep(1)
            for pod in await plane.api.pods.list(field_selector="spec.nodeName=n1"):
                if pod.status.phase == "Running" and not pod.metadata.HasField("deletion_timestamp"):
                    replaced += 1
                    pod.status.phase = "Failed"
                    await plane.api.pods.update_status(pod)
        # 1 + 2 + 4 + ... seconds between them.
        assert 7 <= replaced <= 10
        assert set(await images(plane.api)) == {"n1", "n2", "n3"}

    in_virtual_time(scenario)


def test_an_update_survives_a_kill_after_any_write(kill_every: int) -> None:
    async def scenario(api: Api, namespace: str) -> Counter[str]:
        obj = daemon_set()
        obj.metadata.namespace = namespace
        await api.daemonsets.create(obj)
        await api.daemonsets.wait("agent", is_rolled_out, namespace=namespace, timeout_s=60)

        def change(found: DaemonSet) -> None:
            found.spec.template.spec.containers[0].image = "agent:2"

        await api.daemonsets.modify("agent", change, namespace=namespace)
        await api.daemonsets.wait("agent", is_rolled_out, namespace=namespace, timeout_s=60)
        await asyncio.sleep(10)
        return Counter((await images(api, namespace)).values())

    assert run_with_kills(setup, scenario, every=kill_every, nodes=("n1", "n2")) == Counter({"agent:2": 2})
