"""Placement, preemption and eviction of pods, and the defaults and limits of a LimitRange."""

from __future__ import annotations

import json
from typing import Any

import pytest
from steersman import errors, until
from steersman.apps.v1 import ReplicaSet
from steersman.client import Api
from steersman.core.v1 import LimitRange, Node, Pod
from steersman.messages.codec import decode
from steersman.rules.conditions import condition
from steersman.scheduling.v1 import PriorityClass
from steersman.testing import ControlPlane

from tests.conformance.behaviour import behaviour

WAIT_S = 120
FAKE = "example.com/fake"
TAINT = b'{"spec":{"taints":[{"key":"example.com/evict","value":"now","effect":"NoExecute"}]}}'


def pod(name: str, *, requests: dict[str, str] | None = None, **spec: Any) -> Pod:
    sizes = {"requests": requests, "limits": requests} if requests else {}
    main = {"name": "main", "image": "web:1", "resources": sizes, "ports": spec.pop("ports", [])}
    metadata = {"name": name, "namespace": "default", "labels": {"app": name}}
    return decode(Pod, {"metadata": metadata, "spec": {"containers": [main], **spec}})


async def running(api: Api, name: str) -> Pod:
    found = await api.pods.wait(name, until.field("status.phase", "Running"), timeout_s=WAIT_S)
    assert found is not None
    return found


async def unschedulable(api: Api, name: str) -> str:
    """Wait until the scheduler has found no node for a pod; return why."""
    found = await api.pods.wait(name, until.condition("PodScheduled", "False"), timeout_s=WAIT_S)
    assert found is not None
    assert not found.spec.node_name
    said = condition(found, "PodScheduled")
    assert said is not None
    assert said.reason == "Unschedulable"
    return str(said.message)


@behaviour("should have at least two untainted nodes")
async def test_two_nodes_take_pods(plane: ControlPlane) -> None:
    nodes = await plane.api.nodes.list()
    assert len([node for node in nodes if not node.spec.taints and not node.spec.unschedulable]) >= 2
    # Nodes are tainted while they seem not to be ready.
    await plane.clock.sleep(120)
    for number in (1, 2):
        await plane.api.pods.create(pod(f"p{number}", requests={"cpu": "3"}))
        await running(plane.api, f"p{number}")


@behaviour("validates resource limits of pods that are allowed to run")
async def test_a_pod_waits_for_room(plane: ControlPlane) -> None:
    for number in (1, 2):
        await plane.api.pods.create(pod(f"fill-{number}", requests={"cpu": "2500m"}))
        await running(plane.api, f"fill-{number}")
    await plane.api.pods.create(pod("more", requests={"cpu": "2"}))
    assert "Insufficient cpu" in await unschedulable(plane.api, "more")
    await plane.clock.sleep(5)
    events = await plane.api.events.list(field_selector="involvedObject.name=more")
    assert ("Warning", "FailedScheduling") in {(each.type, each.reason) for each in events}
    await plane.api.pods.delete("fill-1")
    await running(plane.api, "more")


@behaviour("NodeSelector is respected if matching", "NodeSelector is respected if not matching")
async def test_a_pod_runs_only_on_a_node_with_its_labels(plane: ControlPlane) -> None:
    await plane.api.pods.create(pod("choosy", nodeSelector={"place": "here"}))
    assert "node affinity/selector" in await unschedulable(plane.api, "choosy")
    await plane.api.nodes.patch("n2", b'{"metadata":{"labels":{"place":"here"}}}')
    assert (await running(plane.api, "choosy")).spec.node_name == "n2"


@behaviour("conflict between pods with same hostPort and protocol but one using 0.0.0.0 hostIP", nodes=1)
async def test_a_port_of_all_addresses_conflicts_with_that_of_one(plane: ControlPlane) -> None:
    def with_port(name: str, ip: str, protocol: str = "TCP") -> Pod:
        return pod(name, ports=[{"containerPort": 80, "hostPort": 54322, "hostIP": ip, "protocol": protocol}])

    await plane.api.pods.create(with_port("all", "0.0.0.0"))
    await running(plane.api, "all")
    await plane.api.pods.create(with_port("one", "127.0.0.1"))
    assert "ports" in await unschedulable(plane.api, "one")
    await plane.api.pods.create(with_port("other-protocol", "127.0.0.1", "UDP"))
    await running(plane.api, "other-protocol")


async def create_classes(api: Api, count: int) -> None:
    """Create the PriorityClasses p1, p2, ... with increasing values."""
    for number in range(1, count + 1):
        await api.priorityclasses.create(PriorityClass(metadata={"name": f"p{number}"}, value=number))


@behaviour("validates basic preemption works", "pod disruption condition is added to the preempted pod")
async def test_a_pod_takes_the_place_of_one_with_less_priority(plane: ControlPlane) -> None:
    await create_classes(plane.api, 3)
    low = pod("low", requests={"cpu": "3"}, priorityClassName="p1")
    low.metadata.finalizers.append("example.com/keep")
    await plane.api.pods.create(low)
    await running(plane.api, "low")
    await plane.api.pods.create(pod("medium", requests={"cpu": "3"}, priorityClassName="p2"))
    await running(plane.api, "medium")
    await plane.api.pods.create(pod("high", requests={"cpu": "3"}, priorityClassName="p3"))
    preempted = await plane.api.pods.wait("low", until.condition("DisruptionTarget"), timeout_s=WAIT_S)
    assert preempted is not None
    disrupted = condition(preempted, "DisruptionTarget")
    assert disrupted is not None
    assert disrupted.reason == "PreemptionByScheduler"
    await plane.api.pods.patch("low", b'{"metadata":{"finalizers":null}}')
    assert (await running(plane.api, "high")).spec.node_name == preempted.spec.node_name
    assert not (await plane.api.pods.get("medium")).metadata.HasField("deletion_timestamp")


@behaviour("lower priority pod preemption by critical pod", nodes=1)
async def test_a_critical_pod_takes_the_place_of_others(plane: ControlPlane) -> None:
    await plane.api.pods.create(pod("usual", requests={"cpu": "3"}))
    await running(plane.api, "usual")
    critical = pod("critical", requests={"cpu": "3"}, priorityClassName="system-cluster-critical")
    critical.metadata.namespace = "kube-system"
    await plane.api.pods.create(critical)
    await plane.api.pods.wait(
        "critical", until.field("status.phase", "Running"), namespace="kube-system", timeout_s=WAIT_S
    )
    assert await plane.api.pods.list(namespace="default") == []


@behaviour("runs ReplicaSets to verify preemption running path", nodes=0)
async def test_preemption_chooses_the_pods_with_the_least_priority(plane: ControlPlane) -> None:
    await plane.node("n1", **{FAKE: "1000"})
    await create_classes(plane.api, 4)
    for number, size in ((1, "200"), (2, "300"), (3, "450")):
        name = f"rs{number}"
        template = pod(name, requests={FAKE: size}, priorityClassName=f"p{number}")
        workload = ReplicaSet(metadata={"name": name, "namespace": "default"})
        workload.spec.replicas = 1
        workload.spec.selector.match_labels["app"] = name
        workload.spec.template.metadata.labels["app"] = name
        workload.spec.template.spec.CopyFrom(template.spec)
        await plane.api.replicasets.create(workload)
        await plane.api.replicasets.wait(name, until.field("status.readyReplicas", "1"), timeout_s=WAIT_S)
    before = {each.metadata.labels["app"]: each for each in await plane.api.pods.list(namespace="default")}
    await plane.api.pods.create(pod("top", requests={FAKE: "500"}, priorityClassName="p4"))
    await running(plane.api, "top")
    for number in (1, 2):
        await plane.api.replicasets.wait(f"rs{number}", until.field("status.readyReplicas", "0"), timeout_s=WAIT_S)
    after = {each.metadata.labels["app"]: each for each in await plane.api.pods.list(namespace="default")}
    assert {
        name: (each.metadata.uid == before[name].metadata.uid, each.status.phase)
        for name, each in after.items()
        if name in before
    } == {
        "rs1": (False, "Pending"),
        "rs2": (False, "Pending"),
        "rs3": (True, "Running"),
    }


def tolerating(name: str, seconds: int) -> Pod:
    toleration = {"key": "example.com/evict", "operator": "Exists", "effect": "NoExecute", "tolerationSeconds": seconds}
    return pod(name, nodeName="n1", tolerations=[toleration])


@behaviour("evicts pods with minTolerationSeconds")
async def test_each_pod_is_evicted_when_its_toleration_ends(plane: ControlPlane) -> None:
    for name, seconds in (("short", 5), ("long", 60)):
        await plane.api.pods.create(tolerating(name, seconds))
        await running(plane.api, name)
    await plane.api.nodes.patch("n1", TAINT)

    def has_time(node: Node | None) -> bool:
        # A controller notes since when the node has the taint.
        return node is not None and node.spec.taints[0].HasField("time_added")

    node = await plane.api.nodes.wait("n1", has_time, timeout_s=WAIT_S)
    assert node is not None
    for name, seconds in (("short", 5), ("long", 60)):
        assert not (await plane.api.pods.get(name)).metadata.HasField("deletion_timestamp")
        await plane.api.pods.wait(name, until.deleted(), timeout_s=WAIT_S)
        assert seconds <= plane.clock.now().timestamp() - node.spec.taints[0].time_added.seconds <= seconds + 5


@behaviour("removing taint cancels eviction")
async def test_a_pod_stays_if_the_taint_goes_in_time(plane: ControlPlane) -> None:
    for name, seconds in (("lucky", 60), ("late", 10)):
        await plane.api.pods.create(tolerating(name, seconds))
        await running(plane.api, name)
    await plane.api.nodes.patch("n1", TAINT)
    await plane.clock.sleep(30)

    def untaint(node: Node) -> None:
        del node.spec.taints[:]

    await plane.api.nodes.modify("n1", untaint)
    await plane.clock.sleep(300)
    assert {each.metadata.name: each.status.phase for each in await plane.api.pods.list()} == {"lucky": "Running"}


def sizes(cpu: str, memory: str) -> dict[str, str]:
    return {"cpu": cpu, "memory": memory}


@behaviour("LimitRange with defaults and ensure pod has those defaults applied")
async def test_a_limit_range_sets_defaults_and_limits(plane: ControlPlane) -> None:
    limit = {
        "type": "Container",
        "min": sizes("50m", "100Mi"),
        "max": sizes("500m", "500Mi"),
        "default": sizes("500m", "500Mi"),
        "defaultRequest": sizes("100m", "200Mi"),
    }
    limits = {"metadata": {"name": "limits", "namespace": "default"}, "spec": {"limits": [limit]}}
    await plane.api.limitranges.create(decode(LimitRange, limits))

    async def resources(name: str, given: dict[str, Any]) -> tuple[dict[str, str], dict[str, str]]:
        wanted = decode(
            Pod,
            {
                "metadata": {"name": name, "namespace": "default"},
                "spec": {"containers": [{"name": "main", "image": "web:1", "resources": given}]},
            },
        )
        found = (await plane.api.pods.create(wanted)).spec.containers[0].resources
        return {k: v.value for k, v in found.requests.items()}, {k: v.value for k, v in found.limits.items()}

    assert await resources("bare", {}) == (sizes("100m", "200Mi"), sizes("500m", "500Mi"))
    partial = {"requests": {"cpu": "150m"}, "limits": {"cpu": "300m"}}
    assert await resources("partial", partial) == (sizes("150m", "200Mi"), sizes("300m", "500Mi"))
    for given in (sizes("10m", "200Mi"), sizes("600m", "200Mi")):
        with pytest.raises(errors.Forbidden, match="cpu"):
            await resources("refused", {"requests": given, "limits": given})
    limit["min"] = sizes("10m", "100Mi")
    await plane.api.limitranges.patch("limits", json.dumps({"spec": {"limits": [limit]}}).encode())
    small = sizes("10m", "200Mi")
    assert await resources("small", {"requests": small, "limits": small}) == (small, small)
