"""No action runs twice when it finishes between the runtime's answer about a pod and the plan that uses the answer."""

from __future__ import annotations

import asyncio

import pytest

from nodeagent.pod.state import ContainerPhase
from tests.nodeagent.cluster import Cluster
from tests.support.nodeagent.manifests import manifest

pytestmark = pytest.mark.root

ONCE = manifest("once", more="restartPolicy: Never")


def finish_during_an_observation(cluster: Cluster, method: str) -> list[tuple]:
    """Hold a method of the runtime until the pod was observed, and that observation until the call has ended.

    Returns the arguments of the calls.
    """
    runtime = cluster.agent.runtime
    act, observe = getattr(runtime, method), runtime.observe
    calls = []
    observed, handled = asyncio.Event(), asyncio.Event()

    async def act_after_an_observation(*arguments, **keywords):
        calls.append(arguments)
        worker = cluster.agent.pods.find("default", "once")
        worker.wake()
        await observed.wait()
        try:
            return await act(*arguments, **keywords)
        finally:
            running = asyncio.create_task(worker_has_finished(worker))
            running.add_done_callback(lambda _: handled.set())

    async def worker_has_finished(worker) -> None:
        await cluster.until(lambda: not worker._launcher.busy and not worker._stops.under_way(None))

    async def observe_late(uid):
        is_held = bool(calls) and not observed.is_set()
        seen = await observe(uid)
        if is_held:
            observed.set()
            await handled.wait()
        return seen

    setattr(runtime, method, act_after_an_observation)
    runtime.observe = observe_late
    return calls


@pytest.mark.parametrize("method", ["create_sandbox", "create_container", "start_container"])
async def test_a_pod_starts_once(cluster: Cluster, method: str) -> None:
    calls = finish_during_an_observation(cluster, method)
    await cluster.apply(ONCE)
    await cluster.ready("once")
    await cluster.stop()
    assert len(calls) == 1


async def test_a_container_is_stopped_once(cluster: Cluster) -> None:
    await cluster.apply(ONCE)
    await cluster.ready("once")
    calls = finish_during_an_observation(cluster, "stop_container")
    # The event of the exit would correct the observation, if it came in time.
    cluster.agent.pods.find("default", "once").ended = lambda *_: None
    await cluster.api.pods.delete("once", grace_period_s=1)
    await cluster.gone("once")
    assert len(calls) == 1


async def test_a_start_of_a_killed_agent_that_the_runtime_completes_late_is_kept(cluster: Cluster) -> None:
    created = asyncio.get_running_loop().create_future()

    async def never_answer(container_id: str) -> None:
        created.set_result(container_id)
        await asyncio.Event().wait()

    cluster.agent.runtime.start_container = never_answer
    await cluster.apply(ONCE)
    await cluster.until(created.done)
    await cluster.kill()
    runtime = cluster.start_without_waiting().runtime
    observe = runtime.observe

    async def observe_and_complete_the_start(uid):
        seen = await observe(uid)
        if [each.life for each in seen.containers if each.id == created.result()] == [ContainerPhase.CREATED]:
            await runtime.start_container(created.result())
        return seen

    runtime.observe = observe_and_complete_the_start
    pod = await cluster.ready("once")
    assert pod.status.container_statuses[0].container_id == f"containerd://{created.result()}"
