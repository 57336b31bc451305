"""DaemonSets and ControllerRevisions."""

from __future__ import annotations

import asyncio

from steersman.apps.v1 import ControllerRevision, DaemonSet
from steersman.core.v1 import Pod
from steersman.rules.conditions import has_condition, is_active
from steersman.testing import ControlPlane

from addons.kube_api.encoding.revisions import in_go_form
from controllers.daemon_set.placement import node_of
from tests.conformance.behaviour import behaviour
from tests.conformance.history import recorded
from tests.conformance.workloads import active_pods, check_collection, check_status, set_image
from tests.support.controllers.daemon_sets import daemon_set, images, is_rolled_out

HASH = "controller-revision-hash"


@behaviour("manage the lifecycle of a ControllerRevision")
async def test_the_life_of_a_controller_revision(plane: ControlPlane) -> None:
    client = plane.api.controllerrevisions

    async def numbers() -> list[int]:
        return sorted(each.revision for each in await client.list(label_selector="app=agent"))

    await plane.api.daemonsets.create(daemon_set())
    owner = await plane.api.daemonsets.wait("agent", is_rolled_out, timeout_s=60)
    [first] = await client.list(label_selector="app=agent")
    assert [each.uid for each in first.metadata.owner_references] == [owner.metadata.uid]
    patched = await client.patch(first.metadata.name, b'{"metadata":{"labels":{"patched":"yes"}}}')
    assert patched.metadata.labels["patched"] == "yes"
    second = ControllerRevision(metadata={"name": "second", "namespace": "default"}, data=first.data, revision=2)
    second.metadata.labels.update({**first.metadata.labels, HASH: "second"})
    second.metadata.owner_references.extend(first.metadata.owner_references)
    await client.create(second)
    assert await numbers() == [1, 2]
    await client.delete(first.metadata.name)
    await asyncio.sleep(10)
    assert await numbers() == [2]
    await client.modify("second", lambda found: found.metadata.labels.update(updated="yes"))
    await plane.api.daemonsets.modify("agent", set_image("agent:2"))
    await plane.api.daemonsets.wait("agent", is_rolled_out, timeout_s=60)
    assert await numbers() == [2, 3]
    await client.delete_collection(namespace="default", label_selector="updated=yes")
    assert await numbers() == [3]


@behaviour("list and delete a collection of DaemonSets")
async def test_a_collection(plane: ControlPlane) -> None:
    def make(name: str) -> DaemonSet:
        made = daemon_set()
        made.metadata.name = name
        return made

    await check_collection(plane.api.daemonsets, make)


@behaviour("retry creating failed daemon pods")
async def test_a_failed_pod_is_replaced(plane: ControlPlane) -> None:
    await plane.api.daemonsets.create(daemon_set())
    await plane.api.daemonsets.wait("agent", is_rolled_out, timeout_s=60)
    failed = (await active_pods(plane.api))[0]

    def fail(pod: Pod) -> None:
        pod.status.phase = "Failed"

    await plane.api.pods.modify(failed.metadata.name, fail, status=True)
    await asyncio.sleep(60)
    pods = await active_pods(plane.api)
    assert {node_of(pod) for pod in pods} == {"n1", "n2"}
    assert failed.metadata.uid not in {pod.metadata.uid for pod in await plane.api.pods.list()}


@behaviour("rollback without unnecessary restarts", nodes=3)
async def test_a_rollback_leaves_right_pods_alone(plane: ControlPlane) -> None:
    await plane.api.daemonsets.create(daemon_set())
    await plane.api.daemonsets.wait("agent", is_rolled_out, timeout_s=60)
    before = {pod.metadata.uid for pod in await active_pods(plane.api)}

    def break_template(found: DaemonSet) -> None:
        found.spec.template.spec.containers[0].resources.requests["cpu"] = "1000"

    await plane.api.daemonsets.modify("agent", break_template)
    await asyncio.sleep(60)

    def mend(found: DaemonSet) -> None:
        del found.spec.template.spec.containers[0].resources.requests["cpu"]

    await plane.api.daemonsets.modify("agent", mend)
    await plane.api.daemonsets.wait("agent", is_rolled_out, timeout_s=60)
    assert len({pod.metadata.uid for pod in await active_pods(plane.api)} & before) == 2


@behaviour("run and stop complex daemon")
async def test_pods_follow_node_labels(plane: ControlPlane) -> None:
    obj = daemon_set()
    obj.spec.template.spec.node_selector["colour"] = "green"
    await plane.api.daemonsets.create(obj)
    for colour, nodes in (("blue", set()), ("green", {"n1"}), ("grey", set())):
        await plane.api.nodes.modify("n1", lambda node, value=colour: node.metadata.labels.update({"colour": value}))
        await asyncio.sleep(60)
        assert set(await images(plane.api)) == nodes
    await plane.api.daemonsets.patch("agent", {"spec": {"template": {"spec": {"nodeSelector": {"colour": "grey"}}}}})
    found = await plane.api.daemonsets.wait("agent", is_rolled_out, timeout_s=60)
    assert (set(await images(plane.api)), found.status.number_ready) == ({"n1"}, 1)


@behaviour("run and stop simple daemon")
async def test_every_node_has_one_pod(plane: ControlPlane) -> None:
    await plane.api.daemonsets.create(daemon_set())
    await plane.api.daemonsets.wait("agent", is_rolled_out, timeout_s=60)
    assert set(await images(plane.api)) == {"n1", "n2"}
    deleted = (await active_pods(plane.api))[0]
    await plane.api.pods.delete(deleted.metadata.name)
    await asyncio.sleep(60)
    assert set(await images(plane.api)) == {"n1", "n2"}
    assert deleted.metadata.uid not in {pod.metadata.uid for pod in await plane.api.pods.list()}


@behaviour("update pod when spec was updated ... RollingUpdate")
async def test_a_rolling_update(plane: ControlPlane) -> None:
    await plane.api.daemonsets.create(daemon_set())
    await plane.api.daemonsets.wait("agent", is_rolled_out, timeout_s=60)
    async with recorded(plane.api.pods) as history:
        await plane.api.daemonsets.modify("agent", set_image("agent:2"))
        await plane.api.daemonsets.wait("agent", is_rolled_out, timeout_s=60)
    assert await images(plane.api) == {"n1": "agent:2", "n2": "agent:2"}
    assert min(sum(is_active(pod) and has_condition(pod, "Ready") for pod in pods) for pods in history.moments()) == 1
    revisions = {each.revision: each.metadata.labels[HASH] for each in await plane.api.controllerrevisions.list()}
    assert sorted(revisions) == [1, 2]
    assert {pod.metadata.labels[HASH] for pod in await active_pods(plane.api)} == {revisions[2]}
    # Go clients find the current revision by comparing these bytes with their own JSON.
    [current] = [each for each in await plane.api.controllerrevisions.list() if each.revision == 2]
    assert b'"resources":{},"terminationMessagePath"' in in_go_form(current.SerializeToString())


@behaviour("verify changes to a daemon set status")
async def test_the_status(plane: ControlPlane) -> None:
    await plane.api.daemonsets.create(daemon_set())
    await check_status(plane.api.daemonsets, "agent")
