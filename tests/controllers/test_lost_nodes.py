"""Evictions from nodes after steps of the clock, and after an outage of the control plane."""

from __future__ import annotations

import asyncio
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from datetime import datetime, timedelta

import pytest
from steersman import testing, until
from steersman.clock import Clock
from steersman.controller.manager import Manager
from steersman.core.v1 import Node, Pod
from steersman.rules.nodes.failover import is_replaceable
from steersman.rules.nodes.heartbeats import AGENT_STOPPED, FAILOVER, FENCED
from steersman.testing import run_virtual

from controllers.bootstrap import NAME, ControllerSettings, control
from controllers.node.controller import NodeSettings as NodeSettings
from controllers.node.ipam import PodNetwork


class SteppingClock:
    """A clock that can be stepped, as by NTP."""

    def __init__(self, clock: Clock) -> None:
        self._clock = clock
        self.step = timedelta()

    def now(self) -> datetime:
        return self._clock.now() + self.step

    def monotonic(self) -> float:
        return self._clock.monotonic()

    async def sleep(self, seconds: float) -> None:
        await self._clock.sleep(seconds)


@asynccontextmanager
async def controlled(plane: testing.ControlPlane) -> AsyncIterator[SteppingClock]:
    """All controllers with their own clock."""
    clock = SteppingClock(plane.clock)
    manager = Manager(await plane.connect("system:kube-controller-manager"), NAME, clock=clock)
    control(manager, ControllerSettings(node=NodeSettings([PodNetwork("10.244.0.0/16")])))
    async with manager:
        yield clock


async def place(
    plane: testing.ControlPlane, name: str, node: str, *, patience_s: int = 0, is_fenced: bool = False
) -> None:
    pod = Pod(metadata={"name": name, "namespace": "default"})
    if is_fenced:
        pod.metadata.annotations[FAILOVER] = FENCED
    pod.spec.containers.add(name="main", image="web:1")
    pod.spec.node_name = node
    pod.spec.tolerations.add(
        key="node.kubernetes.io/unreachable", operator="Exists", effect="NoExecute", toleration_seconds=patience_s
    )
    await plane.api.pods.create(pod)
    await plane.api.pods.wait(name, until.condition("Ready"), timeout_s=60)


def is_unknown(node: Node) -> bool:
    return any(each.type == "Ready" and each.status == "Unknown" for each in node.status.conditions)


def is_evicting(node: Node) -> bool:
    return any(each.effect == "NoExecute" for each in node.spec.taints)


async def leaving(plane: testing.ControlPlane) -> list[str]:
    return [pod.metadata.name for pod in await plane.api.pods.list() if pod.metadata.HasField("deletion_timestamp")]


def test_a_step_of_the_clock_marks_no_node_lost() -> None:
    async def main() -> None:
        async with testing.control_plane("apiserver") as plane, controlled(plane) as clock:
            for name in ("n1", "n2"):
                await plane.node(name)
            await asyncio.sleep(60)
            for minutes in (10, -20, 60):
                clock.step += timedelta(minutes=minutes)
                for _ in range(60):
                    await asyncio.sleep(1)
                    assert not any(map(is_unknown, await plane.api.nodes.list()))

    run_virtual(main())


def test_a_step_of_the_clock_does_not_shorten_the_patience_of_pods() -> None:
    async def main() -> None:
        async with testing.control_plane("apiserver") as plane, controlled(plane) as clock:
            lost = await plane.node("n1")
            await plane.node("n2")
            await place(plane, "patient", "n1", patience_s=300)
            await lost.stop()
            await plane.api.nodes.wait("n1", is_evicting, timeout_s=120)
            began = plane.clock.monotonic()
            await asyncio.sleep(20)
            clock.step += timedelta(hours=1)
            await plane.api.pods.wait("patient", lambda pod: pod.metadata.HasField("deletion_timestamp"), timeout_s=900)
            assert 299 <= plane.clock.monotonic() - began < 310

    run_virtual(main())


@pytest.mark.parametrize("is_agent_stopped", [False, True])
def test_a_fenced_pod_is_removed_only_if_its_agent_can_have_stopped_it(is_agent_stopped: bool) -> None:
    async def main() -> None:
        async with testing.control_plane("apiserver") as plane, controlled(plane):
            node = await plane.node("n1")
            await plane.node("n2")
            await place(plane, "db", "n1", patience_s=300, is_fenced=True)

            def report(found: Node) -> None:
                ready = next(each for each in found.status.conditions if each.type == "Ready")
                ready.status, ready.reason = "False", AGENT_STOPPED

            if is_agent_stopped:
                await plane.api.nodes.modify("n1", report, status=True)
            await node.stop()
            await plane.api.pods.delete("db")
            await asyncio.sleep(60)
            assert await leaving(plane) == (["db"] if is_agent_stopped else [])

    run_virtual(main())


def test_when_all_nodes_are_lost_at_once_no_pod_is_evicted_until_one_is_back() -> None:
    async def main() -> None:
        async with testing.control_plane("apiserver") as plane, controlled(plane):
            nodes = []
            for index in range(2):
                nodes.append(await plane.node(f"n{index}"))
                await place(plane, f"p{index}", f"n{index}")
                # Their Leases are renewed at different times.
                await asyncio.sleep(9)
            await asyncio.sleep(30)
            for node in nodes:
                await node.stop()
            for _ in range(600):
                await asyncio.sleep(1)
                assert await leaving(plane) == []
            assert all(map(is_unknown, await plane.api.nodes.list()))
            await plane.node("new")
            await plane.api.pods.wait("p0", lambda pod: pod.metadata.HasField("deletion_timestamp"), timeout_s=900)

    run_virtual(main())


def test_nodes_that_are_lost_together_give_up_their_pods_one_after_the_other() -> None:
    async def main() -> None:
        async with testing.control_plane("apiserver") as plane, controlled(plane):
            await plane.node("well")
            lost = [await plane.node(f"n{index}") for index in range(2)]
            for index in range(2):
                await place(plane, f"p{index}", f"n{index}")
            for node in lost:
                await node.stop()
            times = []
            while len(times) < 2:
                await asyncio.sleep(0.5)
                while len(await leaving(plane)) > len(times):
                    times.append(plane.clock.monotonic())
            assert times[0] < 11 and 9 <= times[1] - times[0] < 16

    run_virtual(main())


@pytest.mark.parametrize("pause_s", [15, 60, 3600])
def test_a_pause_of_the_control_plane_costs_no_node_its_pods(pause_s: int) -> None:
    async def main() -> None:
        async with testing.control_plane("apiserver") as plane, controlled(plane):
            for index in range(3):
                await plane.node(f"n{index}")
                await place(plane, f"p{index}", f"n{index}")
            for phase in range(6):
                await asyncio.sleep(30.3 + phase)
                # No callback runs meanwhile, and all timers are overdue afterwards.
                asyncio.get_running_loop().pass_time(pause_s)
                await asyncio.sleep(20)
                assert await leaving(plane) == []
            assert not [event for event in await plane.api.events.list() if event.reason == "NodeNotReady"]

    run_virtual(main())


def test_nodes_get_their_grace_period_when_the_first_of_all_lost_ones_returns() -> None:
    async def main() -> None:
        async with testing.control_plane("apiserver") as plane, controlled(plane):
            first, second = await plane.node("n1"), await plane.node("n2")
            await place(plane, "p", "n2")
            await first.stop()
            await second.stop()
            await asyncio.sleep(60)
            await first.resume()
            await asyncio.sleep(6)
            assert not is_evicting(await plane.api.nodes.get("n2"))
            assert not is_replaceable(await plane.api.pods.get("p"))
            await plane.api.nodes.wait("n2", is_evicting, timeout_s=60)

    run_virtual(main())
