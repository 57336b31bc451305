"""The control plane in a test's process, in real and in virtual time."""

from __future__ import annotations

import asyncio
import time
from datetime import UTC, datetime

import pytest
from steersman import errors, testing, until
from steersman.core.v1 import ConfigMap, Pod
from steersman.testing import VirtualLoop, environment, run_virtual

from tests.support.deployments import deployment
from tests.support.eventually import eventually


async def roll_out(plane: testing.ControlPlane) -> None:
    for name in ("n1", "n2"):
        await plane.node(name)
    await plane.api.deployments.create(deployment("web", 4))
    await plane.api.deployments.wait("web", until.condition("Available"), timeout_s=60)
    pods = await plane.api.pods.list(namespace="default")
    assert sorted(pod.spec.node_name for pod in pods) == ["n1", "n1", "n2", "n2"]
    assert len({pod.status.pod_ip for pod in pods}) == 4


async def test_a_deployment_becomes_available_in_real_time() -> None:
    async with testing.control_plane() as plane:
        await roll_out(plane)


def test_the_pods_of_a_lost_node_are_replaced_within_seconds() -> None:
    async def main() -> float:
        async with testing.control_plane(seed=1) as plane:
            loop = asyncio.get_running_loop()
            lost = await plane.node("lost")
            await plane.node("other")
            await plane.api.deployments.create(deployment("web", 3))
            await plane.api.deployments.wait("web", until.condition("Available"), timeout_s=60)
            silent_at = loop.time()
            await lost.stop()
            unknown = until.condition("Ready", "Unknown")
            await plane.api.nodes.wait("lost", unknown, timeout_s=600)
            noticed_s = loop.time() - silent_at

            await plane.api.deployments.wait("web", lambda web: web.status.available_replicas < 3, timeout_s=60)
            await plane.api.deployments.wait("web", lambda web: web.status.available_replicas == 3, timeout_s=3600)
            assert loop.time() - silent_at < 12
            return noticed_s

    assert 9 <= run_virtual(main()) <= 11


def test_virtual_time_starts_at_the_given_time() -> None:
    start = datetime(2030, 1, 1, tzinfo=UTC)

    async def main() -> datetime:
        async with testing.control_plane("apiserver", start=start) as plane:
            await asyncio.sleep(3600)
            made = await plane.api.configmaps.create(ConfigMap(metadata={"name": "late", "namespace": "default"}))
            return made.metadata.creation_timestamp.ToDatetime(tzinfo=UTC)

    made_at = run_virtual(main())
    assert 3600 <= (made_at - start).total_seconds() < 3610


def test_the_same_seed_gives_the_same_names() -> None:
    async def main() -> list[str]:
        async with testing.control_plane("apiserver", seed=42) as plane:
            made = [
                await plane.api.configmaps.create(ConfigMap(metadata={"generate_name": "x-", "namespace": "default"}))
                for _ in range(5)
            ]
            return [one.metadata.uid + one.metadata.name for one in made]

    assert run_virtual(main()) == run_virtual(main())


async def test_users_have_the_permissions_of_their_roles() -> None:
    async with testing.control_plane("apiserver") as plane:
        nobody = await plane.connect("somebody")
        with pytest.raises(errors.Forbidden, match="somebody"):
            await nobody.configmaps.list(namespace="default")


async def test_a_fake_node_confirms_the_deletion_of_pods() -> None:
    async with testing.control_plane("apiserver") as plane:
        await plane.node("n1")
        pod = Pod(metadata={"name": "web", "namespace": "default"})
        pod.spec.node_name = "n1"
        pod.spec.containers.add(name="main", image="web:1")
        await plane.api.pods.create(pod)
        running = await plane.api.pods.wait("web", until.condition("Ready"), timeout_s=30)
        assert running is not None
        assert running.status.container_statuses[0].ready
        await plane.api.pods.delete("web")
        await plane.api.pods.wait("web", until.deleted(), timeout_s=30)


@pytest.mark.slow
async def test_a_control_plane_cancelled_during_its_start_leaves_no_tasks() -> None:
    async def begin() -> None:
        async with testing.control_plane() as plane:
            for name in ("n1", "n2"):
                await plane.node(name)

    steps, ended = 1, False
    while not ended:
        beginning = asyncio.create_task(begin())
        for _ in range(steps):
            await asyncio.sleep(0)
        ended = beginning.done()
        beginning.cancel()
        await asyncio.wait({beginning})
        # Tasks that are closing may need one more step.
        await eventually(lambda: asyncio.all_tasks() == {asyncio.current_task()})
        steps += 20


def test_two_nodes_of_one_name_are_one_too_many() -> None:
    async def main() -> None:
        async with testing.control_plane("apiserver") as plane:
            first = await plane.node("n1")
            with pytest.raises(errors.AlreadyExists, match="n1"):
                await plane.node("n1")
            await first.stop()
            with pytest.raises(errors.AlreadyExists, match="n1"):
                await plane.node("n1")

    run_virtual(main())


@pytest.mark.filterwarnings("error::RuntimeWarning")
def test_virtual_time_stops_while_a_thread_works() -> None:
    async def main() -> float:
        loop = asyncio.get_running_loop()
        timer = asyncio.create_task(asyncio.sleep(1000))
        began = loop.time()
        await asyncio.to_thread(time.sleep, 0.05)
        passed = loop.time() - began
        timer.cancel()
        return passed

    assert run_virtual(main()) == 0


def test_timers_run_in_order_and_at_once() -> None:
    async def main() -> list[tuple[str, float]]:
        loop = asyncio.get_running_loop()
        assert isinstance(loop, VirtualLoop)
        done: list[tuple[str, float]] = []

        async def after(seconds: float, name: str) -> None:
            await asyncio.sleep(seconds)
            done.append((name, loop.time()))

        await asyncio.gather(after(86400, "day"), after(1, "second"), after(3600, "hour"))
        return done

    assert run_virtual(main()) == [("second", 1), ("hour", 3600), ("day", 86400)]


def test_a_service_that_is_not_installed_is_named() -> None:
    with pytest.raises(environment.MissingServiceError, match="'dns'"):
        environment.service("dns")
