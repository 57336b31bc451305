"""A pod that is deleted at any moment of its start leaves nothing on the node."""

from __future__ import annotations

import asyncio
import threading

import pytest

from tests.nodeagent.cluster import Cluster
from tests.support.nodeagent.manifests import manifest

pytestmark = pytest.mark.root

MOMENTS = 12


@pytest.mark.parametrize("method", ["create_sandbox", "create_container", "start_container"])
async def test_a_pod_that_is_deleted_during_a_call_of_the_runtime_leaves_no_shim(cluster: Cluster, method: str) -> None:
    runtime, loop = cluster.agent.runtime, asyncio.get_running_loop()
    act, begun = getattr(runtime, method), asyncio.Event()
    log = cluster.machine.base / "containerd.log"
    known = log.stat().st_size
    durations = []

    async def act_and_tell(*arguments, **keywords):
        begun.set()
        began = loop.time()
        answer = await act(*arguments, **keywords)
        durations.append(loop.time() - began)
        return answer

    setattr(runtime, method, act_and_tell)
    await cluster.apply(manifest("measured"))
    await cluster.ready("measured")
    await cluster.api.pods.delete("measured", grace_period_s=0)
    for moment in range(MOMENTS):
        begun.clear()
        await cluster.apply(manifest(f"brief-{moment}"))
        await begun.wait()
        # The moment of the deletion, and no condition.
        await asyncio.sleep(durations[0] * moment / MOMENTS)
        await cluster.api.pods.delete(f"brief-{moment}", grace_period_s=0)
    await cluster.until(lambda: not cluster.containers() and not cluster.machine.pod_processes(), 30)
    # A shim leaks only at some moments, and only after a cancelled call.
    cancelled = [line for line in log.read_bytes()[known:].splitlines() if b"context canceled" in line]
    assert not cancelled


async def test_a_pod_that_is_deleted_while_its_volumes_are_written_leaves_no_folder(cluster: Cluster) -> None:
    executor = cluster.agent.pods._tools.executor
    prepare, clean_up = executor.volumes.prepare, executor.clean_up
    begun, removed, ended = threading.Event(), threading.Event(), threading.Event()

    def prepare_late(*arguments):
        begun.set()
        # Ends early only if the agent does not wait for this thread.
        removed.wait(1)
        try:
            return prepare(*arguments)
        finally:
            ended.set()

    async def clean_up_and_tell(identity):
        await clean_up(identity)
        removed.set()

    executor.volumes.prepare, executor.clean_up = prepare_late, clean_up_and_tell
    await cluster.apply(manifest("brief", more="volumes: [{name: scratch, emptyDir: {}}]"))
    uid = (await cluster.pod("brief")).metadata.uid
    await cluster.until(begun.is_set)
    await cluster.api.pods.delete("brief", grace_period_s=0)
    await cluster.until(lambda: removed.is_set() and ended.is_set())
    assert not list(cluster.config.root.rglob(f"*{uid}*"))
