"""Pods of an unreachable node: replaced within seconds, and deleted only after 300 s."""

import asyncio
import json
from contextlib import asynccontextmanager
from datetime import timedelta

import pytest
from steersman import testing, until
from steersman.apps.v1 import Deployment
from steersman.clock import current_clock
from steersman.core.v1 import PersistentVolume, PersistentVolumeClaim, Pod, Service
from steersman.rules.conditions import condition, is_active, is_ready, is_terminating, set_condition
from steersman.rules.nodes import failover
from steersman.rules.nodes.heartbeats import FAILOVER, FENCED
from steersman.testing import run_virtual

from apiserver.admission.pods.default_toleration_seconds import DefaultTolerationSeconds


@asynccontextmanager
async def cluster(nodes=3):
    async with testing.control_plane(seed=1) as plane:
        yield plane.api, {f"n{index}": await plane.node(f"n{index}") for index in range(1, nodes + 1)}


async def deploy(api, replicas, change=lambda template: None):
    made = Deployment(metadata={"name": "web"})
    made.spec.replicas = replicas
    made.spec.selector.match_labels["app"] = made.spec.template.metadata.labels["app"] = "web"
    made.spec.template.spec.containers.add(name="main", image="web:1")
    change(made.spec.template)
    await api.deployments.create(made)
    await api.deployments.wait("web", lambda found: found.status.ready_replicas == replicas, timeout_s=60)
    await asyncio.sleep(5)
    return await placed(api)


async def placed(api, check=lambda pod: not is_terminating(pod)):
    """Return the nodes of pods by their names."""
    return {pod.metadata.name: pod.spec.node_name for pod in await api.pods.list() if check(pod)}


async def bare_pod(api, name, change=lambda pod: None):
    pod = Pod(metadata={"name": name})
    pod.spec.containers.add(name="main", image="web:1")
    pod.spec.node_name = "n1"
    change(pod)
    await api.pods.create(pod)
    await api.pods.wait(name, until.ready(), timeout_s=60)


def tolerate(spec, key, seconds):
    spec.tolerations.append(failover.default_toleration(key, seconds))


@pytest.mark.parametrize("gap_s", [15, 299])
def test_a_replacement_serves_during_a_gap_and_exactly_it_goes_afterwards(gap_s):
    async def main():
        async with cluster() as (api, nodes):
            before = await deploy(api, 5)
            service = Service(metadata={"name": "web"}, spec={"selector": {"app": "web"}, "ports": [{"port": 80}]})
            await api.services.create(service)
            await bare_pod(api, "bare")
            await nodes["n1"].stop()
            await asyncio.sleep(15)
            serving = await placed(api, is_ready)
            assert len(serving) == 5 and "n1" not in serving.values()
            [endpoints] = await api.endpointslices.list(label_selector="kubernetes.io/service-name=web")
            assert {each.target_ref.name for each in endpoints.endpoints if each.conditions.ready} == serving.keys()
            assert (await api.deployments.get("web")).status.replicas == 5
            await asyncio.sleep(gap_s - 15)
            await nodes["n1"].resume()
            await asyncio.sleep(5)
            assert await placed(api, is_ready) == await placed(api) == {**before, "bare": "n1"}
            await asyncio.sleep(310)
            assert await placed(api) == {**before, "bare": "n1"}

    run_virtual(main())


def test_after_a_long_gap_the_replacement_stays():
    async def main():
        async with cluster() as (api, nodes):
            await deploy(api, 3)
            await nodes["n1"].stop()
            await asyncio.sleep(20)
            serving = await placed(api, is_ready)
            await asyncio.sleep(295)
            assert await placed(api) == serving
            await nodes["n1"].resume()
            await asyncio.sleep(30)
            assert await placed(api, lambda pod: True) == serving

    run_virtual(main())


def test_the_pods_of_two_nodes_are_replaced_together():
    async def main():
        async with cluster(4) as (api, nodes):
            await deploy(api, 4)
            await asyncio.gather(nodes["n1"].stop(), nodes["n2"].stop())
            await asyncio.sleep(15)
            assert len(await placed(api, is_ready)) == 4

    run_virtual(main())


def test_no_replacement_starts_while_all_nodes_are_unreachable():
    async def main():
        async with cluster() as (api, nodes):
            before = await deploy(api, 3)
            await asyncio.gather(*(node.stop() for node in nodes.values()))
            await asyncio.sleep(100)
            assert await placed(api) == before

    run_virtual(main())


def test_the_first_pod_stays_when_its_replacement_was_replaced_too():
    async def main():
        async with cluster() as (api, nodes):
            before = await deploy(api, 1)
            lost = []
            for _ in range(2):
                [node] = (await placed(api, is_ready)).values()
                lost.append(nodes[node])
                await nodes[node].stop()
                await asyncio.sleep(20)
            assert len(await placed(api)) == 3
            for node in reversed(lost):
                await node.resume()
                await asyncio.sleep(5)
                assert list((await placed(api, is_ready)).values()) == [node.name]
            assert await placed(api) == before

    run_virtual(main())


@pytest.mark.parametrize("recovers", [True, False])
def test_a_replacement_serves_until_the_returned_pod_is_ready(recovers):
    async def main():
        async with cluster() as (api, nodes):
            [(name, node)] = (before := await deploy(api, 1)).items()

            async def report(value):
                def change(pod):
                    set_condition(pod.status, "Ready", value, "Probe", "", current_clock().now())

                await api.pods.modify(name, change, status=True)

            await nodes[node].stop()
            await asyncio.sleep(20)
            replacement = await placed(api, is_ready)
            await report("False")
            await nodes[node].resume()
            await asyncio.sleep(200)
            assert await placed(api) == before | replacement
            if recovers:
                await report("True")
            await asyncio.sleep(110)
            assert await placed(api) == (before if recovers else replacement)

    run_virtual(main())


@pytest.mark.parametrize(
    ("mode", "is_replaced"),
    [
        ("ReadWriteOnce", False),
        ("ReadWriteOncePod", False),
        ("ReadWriteOnce ReadOnlyMany", False),
        ("ReadOnlyMany", True),
        ("ReadWriteMany", True),
    ],
)
def test_a_pod_with_a_claim_is_replaced_only_if_both_can_use_it(mode, is_replaced):
    def mount(template):
        template.spec.volumes.add(name="data").volume_source.persistent_volume_claim.claim_name = "data"

    async def main():
        async with cluster() as (api, nodes):
            volume = PersistentVolume(metadata={"name": "data"}, spec={"access_modes": mode.split()})
            volume.spec.capacity["storage"] = "1Gi"
            volume.spec.persistent_volume_source.host_path.path = "/data"
            claim = PersistentVolumeClaim(metadata={"name": "data"}, spec={"access_modes": mode.split()})
            claim.spec.resources.requests["storage"] = "1Gi"
            await api.persistentvolumes.create(volume)
            await api.persistentvolumeclaims.create(claim)
            [(name, node)] = (await deploy(api, 1, mount)).items()
            await nodes[node].stop()
            await asyncio.sleep(200)
            assert len(await placed(api)) == 1 + is_replaced
            reason = condition(await api.pods.get(name), failover.NODE_UNREACHABLE).reason
            assert reason == (failover.REPLACEABLE if is_replaced else failover.VOLUME_IN_USE)
            await asyncio.sleep(200)
            assert len(await placed(api, is_ready)) == (mode != "ReadWriteOncePod")

    run_virtual(main())


async def set_strategy(api, strategy):
    patch = {"spec": {"strategy": {"rollingUpdate": None, **strategy}}}
    await api.deployments.patch("web", json.dumps(patch).encode())


@pytest.mark.parametrize(
    "strategy",
    [{"type": "Recreate"}, *({"rollingUpdate": {"maxSurge": each, "maxUnavailable": 1}} for each in (0, "0%"))],
)
def test_a_strategy_without_surge_has_no_early_replacement_whenever_it_is_set(strategy):
    async def main():
        async with cluster() as (api, nodes):
            [(name, node)] = (before := await deploy(api, 1)).items()
            await set_strategy(api, strategy)
            await nodes[node].stop()
            await asyncio.sleep(100)
            assert await placed(api) == before
            assert "deployment web" in condition(await api.pods.get(name), failover.NODE_UNREACHABLE).message
            await set_strategy(api, {"type": "RollingUpdate"})
            await asyncio.sleep(20)
            assert len(await placed(api)) == 2
            await set_strategy(api, strategy)
            await asyncio.sleep(20)
            assert await placed(api) == before
            await asyncio.sleep(200)
            assert len(await placed(api, is_ready)) == 1

    run_virtual(main())


def test_recreate_waits_for_an_unreachable_pod_and_not_for_a_failed_one():
    def change(deployment):
        deployment.spec.template.spec.containers[0].image = "web:2"

    async def main():
        async with cluster() as (api, nodes):
            [failed] = await deploy(api, 1)
            await set_strategy(api, {"type": "Recreate"})
            await api.pods.modify(failed, lambda pod: setattr(pod.status, "phase", "Failed"), status=True)
            await asyncio.sleep(20)
            [node] = (await placed(api, is_active)).values()
            await nodes[node].stop()
            await asyncio.sleep(20)
            await api.deployments.modify("web", change)
            await asyncio.sleep(100)
            assert not await placed(api, is_active)
            await nodes[node].resume()
            await asyncio.sleep(60)
            assert len(await placed(api, is_active)) == 1

    run_virtual(main())


def test_a_template_with_a_toleration_is_replaced_at_its_end():
    async def main():
        async with cluster() as (api, nodes):
            before = await deploy(api, 1, lambda template: tolerate(template.spec, failover.UNREACHABLE, 60))
            await nodes[next(iter(before.values()))].stop()
            await asyncio.sleep(60)
            assert await placed(api) == before
            await asyncio.sleep(20)
            after = await placed(api)
            assert len(after) == 1 and after != before

    run_virtual(main())


def test_a_rollout_completes_without_the_unreachable_pod():
    def change(deployment):
        deployment.spec.template.spec.containers[0].image = "web:2"

    async def main():
        async with cluster() as (api, nodes):
            before = await deploy(api, 3)
            await nodes["n1"].stop()
            await asyncio.sleep(20)
            await api.deployments.modify("web", change)
            await asyncio.sleep(30)
            after = await placed(api)
            assert len(after) == 3 and not after.keys() & before.keys()

    run_virtual(main())


def test_only_pods_that_ask_for_it_are_evicted_early(monkeypatch):
    def both(pod):
        tolerate(pod.spec, failover.NOT_READY, 300)
        tolerate(pod.spec, failover.UNREACHABLE, 0)

    def shorten(pod):
        pod.spec.tolerations[-1].toleration_seconds = 0

    async def as_released(self, write):
        """Leave the pod as it is: it has the tolerations that a release has added."""

    async def main():
        async with cluster() as (api, nodes):
            with monkeypatch.context() as patch:
                patch.setattr(DefaultTolerationSeconds, "admit", as_released)
                await bare_pod(api, "released", both)
            await api.pods.modify("released", lambda pod: pod.metadata.labels.update(touched="yes"))
            await bare_pod(api, "default")
            await bare_pod(api, "own", lambda pod: tolerate(pod.spec, failover.UNREACHABLE, 0))
            await bare_pod(api, "own-both", both)
            await api.pods.modify("own-both", lambda pod: pod.metadata.ClearField("annotations"))
            await bare_pod(api, "changed")
            await api.pods.modify("changed", shorten)
            await bare_pod(api, "fenced", lambda pod: pod.metadata.annotations.update({FAILOVER: FENCED}))
            await nodes["n1"].stop()
            await asyncio.sleep(15)
            assert (await placed(api)).keys() == {"released", "default"}
            await asyncio.sleep(285)
            assert (await placed(api)).keys() == {"released", "default"}
            await asyncio.sleep(15)
            assert await placed(api) == {}

    run_virtual(main())


def test_a_taint_from_a_wrong_clock_does_not_shorten_the_wait():
    def backdate(node):
        for taint in node.spec.taints:
            taint.time_added.FromDatetime(taint.time_added.ToDatetime() - timedelta(hours=1))

    async def main():
        async with cluster() as (api, nodes):
            await bare_pod(api, "bare")
            await nodes["n1"].stop()
            await asyncio.sleep(20)
            await api.nodes.modify("n1", backdate)
            await asyncio.sleep(200)
            assert await placed(api) == {"bare": "n1"}

    run_virtual(main())
