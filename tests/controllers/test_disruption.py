"""PodDisruptionBudgets: their status, and evictions at exactly the allowed rate."""

from __future__ import annotations

import asyncio
from datetime import UTC, datetime, timedelta
from typing import Any

import pytest
from steersman import errors, testing, until
from steersman.apps.v1 import Deployment, ReplicaSet, StatefulSet
from steersman.client import Api
from steersman.clock import to_timestamp
from steersman.core.v1 import Pod, ReplicationController
from steersman.meta.v1 import IntOrString
from steersman.policy.v1 import PodDisruptionBudget
from steersman.testing import run_virtual

from controllers.disruption import plan
from tests.support.deployments import deployment

NOW = datetime(2026, 1, 31, 12, 0, tzinfo=UTC)


def budget(**spec: int | str) -> PodDisruptionBudget:
    made = PodDisruptionBudget(metadata={"name": "b", "namespace": "default", "generation": 3})
    made.spec.selector.match_labels["app"] = "web"
    for name, value in spec.items():
        amount = IntOrString(int_val=value) if isinstance(value, int) else IntOrString(type=1, str_val=value)
        getattr(made.spec, name).CopyFrom(amount)
    return made


def pods(ready: int, unready: int = 0) -> list[Pod]:
    made = []
    for index in range(ready + unready):
        pod = Pod(metadata={"name": f"p{index}", "labels": {"app": "web"}})
        pod.status.conditions.add(type="Ready", status="True" if index < ready else "False")
        made.append(pod)
    return made


# Budget, ready pods, others, scale: allowed, healthy, desired, expected.
COUNTS: list[tuple[dict[str, Any], int, int, int, tuple[int, int, int, int]]] = [
    ({"min_available": 2}, 3, 0, 9, (1, 3, 2, 3)),
    ({"min_available": 2}, 1, 2, 9, (0, 1, 2, 3)),
    ({"min_available": "50%"}, 5, 0, 5, (2, 5, 3, 5)),
    ({"min_available": "50%"}, 3, 0, 10, (0, 3, 5, 10)),
    ({"max_unavailable": 1}, 3, 0, 3, (1, 3, 2, 3)),
    ({"max_unavailable": 1}, 2, 1, 3, (0, 2, 2, 3)),
    ({"max_unavailable": "30%"}, 7, 0, 7, (3, 7, 4, 7)),
    ({"max_unavailable": 5}, 3, 0, 3, (3, 3, 0, 3)),
    ({"min_available": 0}, 0, 0, 0, (0, 0, 0, 0)),
    ({}, 3, 0, 3, (0, 3, 0, 0)),
]


@pytest.mark.parametrize(("spec", "ready", "unready", "scale", "wanted"), COUNTS)
def test_counts(spec: dict[str, Any], ready: int, unready: int, scale: int, wanted: tuple[int, int, int, int]) -> None:
    made, found = budget(**spec), pods(ready, unready)
    status = plan.status(made, found, scale, plan.disrupted(made, found, NOW), NOW)
    counted = status.disruptions_allowed, status.current_healthy, status.desired_healthy, status.expected_pods
    assert counted == wanted
    [condition] = status.conditions
    assert condition.status == ("True" if wanted[0] else "False")
    assert condition.reason == ("SufficientPods" if wanted[0] else "InsufficientPods")
    assert status.observed_generation == condition.observed_generation == 3


def test_granted_evictions_count_until_the_pod_goes_or_for_two_minutes() -> None:
    made, found = budget(min_available=1), pods(4)
    for name, seconds in (("p0", 10), ("p1", 121), ("p2", 10), ("gone", 10)):
        made.status.disrupted_pods[name] = to_timestamp(NOW - timedelta(seconds=seconds))
    found[2].metadata.deletion_timestamp.CopyFrom(to_timestamp(NOW))
    granted = plan.disrupted(made, found, NOW)
    assert (list(granted.expected), granted.overdue) == (["p0"], ["p1"])
    assert granted.next_timeout() == NOW + timedelta(seconds=110)
    status = plan.status(made, found, 0, granted, NOW)
    assert (status.current_healthy, status.disruptions_allowed) == (2, 1)
    assert list(status.disrupted_pods) == ["p0"]


def test_a_budget_without_a_selector_has_no_pods_and_an_empty_one_all() -> None:
    made, [pod] = PodDisruptionBudget(), pods(1)
    assert not plan.covers(made, pod.metadata.labels)
    made.spec.selector.SetInParent()
    assert plan.covers(made, pod.metadata.labels)


async def allowed(api: Api, number: int, **facts: int) -> PodDisruptionBudget:
    """Wait until the budget allows a number of evictions."""

    def reached(one: PodDisruptionBudget) -> bool:
        status = one.status
        seen = status.observed_generation == one.metadata.generation and status.disruptions_allowed == number
        return seen and all(getattr(status, name) == value for name, value in facts.items())

    return await api.poddisruptionbudgets.wait("b", reached, timeout_s=600)


async def evict(api: Api, name: str) -> int:
    """Evict a pod like `steer drain`; return the number of refusals."""
    refusals = 0
    while True:
        try:
            await api.pods.evict(name)
            return refusals
        except errors.Exhausted:
            refusals += 1
            await asyncio.sleep(1)


def test_a_drained_node_gives_up_its_pods_one_after_the_other() -> None:
    async def main() -> None:
        async with testing.control_plane(seed=1) as plane:
            api = plane.api
            await plane.node("n1")
            await api.deployments.create(deployment("web", 4))
            await api.deployments.wait("web", until.condition("Available"), timeout_s=60)
            await plane.node("n2")
            await api.poddisruptionbudgets.create(budget(max_unavailable=1))
            await allowed(api, 1, expected_pods=4, current_healthy=4, desired_healthy=3)
            await api.nodes.modify("n1", lambda node: setattr(node.spec, "unschedulable", True))
            lowest = 4

            def count(old: Any, new: Any) -> None:
                nonlocal lowest
                lowest = min(lowest, new.status.available_replicas)

            names = [pod.metadata.name for pod in await api.pods.list(namespace="default")]
            watching = asyncio.create_task(_follow(api, count))
            refusals = await asyncio.gather(*(evict(api, name) for name in names))
            watching.cancel()
            assert sum(refusals) > 0
            assert lowest >= 3
            await allowed(api, 1, current_healthy=4)
            found = await api.pods.list(namespace="default")
            assert {pod.spec.node_name for pod in found if not pod.metadata.HasField("deletion_timestamp")} == {"n2"}

    run_virtual(main())


async def _follow(api: Api, count: Any) -> None:
    async for event in api.deployments.watch(namespace="default"):
        if event.object is not None:
            count(None, event.object)


def test_pods_whose_controller_has_no_scale_are_not_evicted() -> None:
    async def main() -> None:
        async with testing.control_plane("controllers") as plane:
            api = plane.api
            pod = pods(1)[0]
            pod.metadata.namespace = "default"
            pod.spec.containers.add(name="a", image="a")
            pod.metadata.owner_references.add(api_version="v1", kind="Node", name="n", uid="u", controller=True)
            await api.pods.create(pod)
            await api.poddisruptionbudgets.create(budget(max_unavailable=1))
            made = await allowed(api, 0)
            [condition] = made.status.conditions
            assert (condition.status, condition.reason) == ("False", "SyncFailed")
            assert "Node n" in condition.message

    run_virtual(main())


def test_a_pod_that_was_not_deleted_after_all_is_no_target_any_more() -> None:
    async def main() -> None:
        async with testing.control_plane("controllers") as plane:
            pod = pods(1)[0]
            pod.metadata.namespace = "default"
            pod.spec.containers.add(name="a", image="a")
            made = await plane.api.pods.create(pod)
            target = made.status.conditions.add(
                type=plan.DISRUPTION_TARGET, status="True", reason="EvictionByEvictionAPI"
            )
            target.last_transition_time.CopyFrom(to_timestamp(plane.clock.now()))
            await plane.api.pods.update_status(made)
            began = plane.clock.monotonic()
            await plane.api.pods.wait("p0", until.condition(plan.DISRUPTION_TARGET, "False"), timeout_s=600)
            assert plane.clock.monotonic() - began >= 119

    run_virtual(main())


@pytest.mark.parametrize("kind", [Deployment, ReplicaSet, StatefulSet, ReplicationController])
def test_the_scale_of_every_workload_counts_even_while_its_pods_are_missing(kind: type[Any]) -> None:
    async def main() -> None:
        async with testing.control_plane(seed=1) as plane:
            api = plane.api
            await plane.node("n1", pods="4")
            web = kind(metadata={"name": "web", "namespace": "default"}, spec={"replicas": 4})
            web.spec.template.CopyFrom(deployment("web", 4).spec.template)
            if kind is ReplicationController:
                web.spec.selector["app"] = "web"
            else:
                web.spec.selector.match_labels["app"] = "web"
            await api.resource(kind).create(web)
            await api.poddisruptionbudgets.create(budget(min_available="50%"))
            await allowed(api, 2, expected_pods=4, current_healthy=4, desired_healthy=2)
            # The node has no room for more pods.
            await api.resource(kind).scale("web", 8)
            await allowed(api, 0, expected_pods=8, current_healthy=4, desired_healthy=4)

    run_virtual(main())


def test_a_pod_of_two_budgets_has_an_event() -> None:
    async def main() -> None:
        async with testing.control_plane("controllers") as plane:
            for name in ("b", "c"):
                made = budget(min_available=1)
                made.metadata.name = name
                await plane.api.poddisruptionbudgets.create(made)
                await plane.api.poddisruptionbudgets.wait(name, lambda found: found.status.observed_generation > 0)
            pod = pods(1)[0]
            pod.metadata.namespace = "default"
            pod.spec.containers.add(name="a", image="a")
            await plane.api.pods.create(pod)
            await asyncio.sleep(10)
            [event] = await plane.api.events.list(namespace="default", field_selector="involvedObject.kind=Pod")
            assert event.reason == "MultiplePodDisruptionBudgets"
            assert event.message.endswith("b, c")

    run_virtual(main())
