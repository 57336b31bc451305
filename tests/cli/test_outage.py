"""Commands that wait for an object outlast a restart of the apiserver."""

import asyncio
from concurrent.futures import ThreadPoolExecutor

import pytest
from steer.terminal import attach
from steersman.client import ResourceClient

from lab.commands import demo
from tests.support.cli.cluster import Cluster
from tests.support.eventually import eventually_sync


@pytest.fixture
def cluster(tmp_path):
    made = Cluster(tmp_path)
    made.start()
    yield made
    made.stop()


@pytest.fixture
def across_outage(cluster, monkeypatch):
    """Return a function that restarts the apiserver while `wait` watches, and then calls `finish`."""
    watch = ResourceClient.watch
    # For each watch, whether the client knows the current state.
    watches = []

    async def observed(client, **selection):
        watches.append(bool(selection.get("resource_version")))
        async for event in watch(client, **selection):
            watches[-1] |= event.initial_state_end
            yield event

    monkeypatch.setattr(ResourceClient, "watch", observed)

    def run(wait, finish):
        with ThreadPoolExecutor() as pool:
            waiting = pool.submit(wait)
            eventually_sync(lambda: any(watches) or waiting.done(), 60)
            with cluster.outage():
                before = len(watches)
                eventually_sync(lambda: len(watches) > before or waiting.done(), 60)
            cluster.do(finish)
            return waiting.result()

    return run


async def roll_out(api):
    web = await api.deployments.get("web")
    web.status.observed_generation = web.metadata.generation
    for field in ("replicas", "updated_replicas", "ready_replicas", "available_replicas"):
        setattr(web.status, field, web.spec.replicas)
    await api.deployments.update_status(web)


@pytest.mark.parametrize("command", ["rollout status deploy/web", "scale deploy/web --replicas=2"])
def test_a_command_waits_for_a_deployment(cluster, across_outage, command):
    cluster.steer("apply", "-f", str(demo.MANIFEST))
    done = across_outage(lambda: cluster.run(*command.split(), "--timeout=60s"), roll_out)
    assert done.code == 0, done


def test_the_demo_waits_for_its_pods(cluster, across_outage):
    context = cluster.context("admin", "system:masters")
    assert across_outage(lambda: asyncio.run(demo.apply(context)), roll_out).service.endswith(":80")


@pytest.mark.parametrize("wait", [attach.wait_started, attach.exit_code])
def test_an_attached_command_waits_for_its_container(cluster, across_outage, namespace, wait):
    cluster.steer("run", "job", "--image=a:1", "--restart=Never", "-n", namespace)

    async def end(api):
        pod = await api.pods.get("job", namespace=namespace)
        pod.status.container_statuses.add(name="job").state.terminated.exit_code = 3
        await api.pods.update_status(pod)

    assert across_outage(lambda: cluster.do(lambda api: wait(api, namespace, "job", "job", 60)), end)
