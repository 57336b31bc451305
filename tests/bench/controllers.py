"""The controllers with the real apiserver and store as separate processes, and failover in a lab."""

from __future__ import annotations

import asyncio
import statistics
import subprocess
import tempfile
import time
from collections.abc import Awaitable, Callable
from pathlib import Path

from steersman.apps.v1 import Deployment
from steersman.client import Api
from steersman.clock import RealClock, to_timestamp
from steersman.core.v1 import Pod, Service

from tests.bench.figures import Figure
from tests.bench.processes import cpu_s
from tests.bench.scheduler_end_to_end import all_of
from tests.e2e.cluster import EXAMPLE, World, cut_power, is_ready, world
from tests.scheduler.control_plane import ControlPlane
from tests.support.deployments import deployment
from tests.support.eventually import eventually, eventually_sync

IDLE, LARGE, MANY, EACH, SERVICES = 500, 1000, 500, 10, 200
CHANGES, IDLE_S = 1000, 30
# Time for events and status updates that follow a measurement.
SETTLE_S = 10
POWER_CUTS = 10


def run() -> list[Figure]:
    """Measures; the last figure needs root. Takes about six minutes."""
    with asyncio.Runner() as runner:
        figures = runner.run(_control_plane())
    return [*figures, _failover()]


def _deployment(name: str, replicas: int) -> Deployment:
    made = deployment(name, replicas)
    made.metadata.labels["bench"] = made.spec.template.metadata.labels["bench"] = name.partition("-")[0]
    return made


async def _created(api: Api, group: str, count: int, begin: Callable[[], Awaitable[None]]) -> float:
    """Return the seconds from the start of `begin` until a watch has shown so many pods of a group."""
    watch = api.pods.watch(namespace="default", label_selector=f"bench={group}")
    async for event in watch:
        if event.initial_state_end:
            break
    began = time.perf_counter()
    beginning = asyncio.create_task(begin())
    seen: set[str] = set()
    async for event in watch:
        if event.object is not None:
            seen.add(event.object.metadata.uid)
        if len(seen) == count:
            break
    took = time.perf_counter() - began
    await watch.aclose()
    await beginning
    return took


async def _control_plane() -> list[Figure]:
    with tempfile.TemporaryDirectory() as name:
        folder = Path(name)
        async with ControlPlane(folder) as plane, plane.connect() as api:
            configuration = plane.identity("controllers", "system:kube-controller-manager")
            controllers = plane.start(
                *[
                    "controllers",
                    "--config",
                    str(configuration),
                    "--bind-address",
                    f"unix:{folder / 'controllers.sock'}",
                ],
                *["--metrics-address", "", *plane.tls("controllers")],
            )

            async def idle(number: int) -> None:
                await api.deployments.create(_deployment(f"idle-{number}", 1))

            await _created(api, "idle", IDLE, lambda: all_of(IDLE, idle))
            await asyncio.sleep(SETTLE_S)
            await api.deployments.create(_deployment("large", 0))

            async def scale() -> None:
                await api.deployments.scale("large", LARGE)

            large_s = await _created(api, "large", LARGE, scale)

            async def create(number: int) -> None:
                await api.deployments.create(_deployment(f"many-{number}", EACH))

            await asyncio.sleep(SETTLE_S)
            many_s = await _created(api, "many", MANY * EACH, lambda: all_of(MANY, create))
            await asyncio.sleep(2 * SETTLE_S)
            delays = await _endpoint_delays(api)
            share, memory_mb = await _idle(controllers)
    delays.sort()
    return [
        Figure(f"0 to {LARGE} pods of a Deployment, beside {IDLE} idle ones", large_s, "s", "<= 3"),
        Figure(f"{MANY} Deployments with {EACH} pods each, created at once", many_s, "s", "<= 15"),
        Figure("readiness of a pod to its EndpointSlice, median", statistics.median(delays) * 1000, "ms"),
        Figure("readiness of a pod to its EndpointSlice, p99", delays[int(len(delays) * 0.99)] * 1000, "ms", "<= 50"),
        Figure(
            f"CPU of the idle controllers with {IDLE + LARGE + MANY * EACH} pods", share * 100, "% of a core", "<= 3"
        ),
        Figure("memory of the controllers then (PSS)", memory_mb, "MB", "<= 250"),
    ]


async def _endpoint_delays(api: Api) -> list[float]:
    """Return the seconds from a change of a pod's readiness to the event of its EndpointSlice."""

    async def make(number: int) -> None:
        service = Service(metadata={"name": f"s{number}", "namespace": "default"})
        service.spec.selector["app"] = f"many-{number}"
        service.spec.ports.add(port=80)
        await api.services.create(service)

    await all_of(SERVICES, make)

    async def have_slices() -> bool:
        return len(await api.endpointslices.list(namespace="default")) == SERVICES

    await eventually(have_slices, 60)
    [pod, *_] = await api.pods.list(namespace="default", label_selector="app=many-0")
    watch = api.endpointslices.watch(namespace="default", label_selector="kubernetes.io/service-name=s0")
    delays = []
    for number in range(CHANGES):
        pod = await api.pods.get(pod.metadata.name, namespace="default")
        is_ready_now = number % 2 == 0
        _set_ready(pod, ready=is_ready_now)
        began = time.perf_counter()
        await api.pods.update_status(pod)
        async for event in watch:
            if event.object is not None and any(
                each.target_ref.uid == pod.metadata.uid and each.conditions.ready == is_ready_now
                for each in event.object.endpoints
            ):
                break
        delays.append(time.perf_counter() - began)
    await watch.aclose()
    return delays


def _set_ready(pod: Pod, *, ready: bool) -> None:
    pod.status.phase, pod.status.pod_ip = "Running", "10.1.2.3"
    kept = [each for each in pod.status.conditions if each.type != "Ready"]
    del pod.status.conditions[:]
    pod.status.conditions.extend(kept)
    condition = pod.status.conditions.add(type="Ready", status="True" if ready else "False")
    condition.last_transition_time.CopyFrom(to_timestamp(RealClock().now(), whole_seconds=True))


async def _idle(process: subprocess.Popen[bytes]) -> tuple[float, float]:
    """Return the CPU share of an idle process, and its memory in MB."""
    await asyncio.sleep(SETTLE_S)
    before, began = cpu_s(process), time.perf_counter()
    await asyncio.sleep(IDLE_S)
    share = (cpu_s(process) - before) / (time.perf_counter() - began)
    rollup = Path(f"/proc/{process.pid}/smaps_rollup").read_text().splitlines()
    return share, next(int(line.split()[1]) for line in rollup if line.startswith("Pss:")) / 1024


def _failover() -> Figure:
    """Measure from a node's power cut to its pods ready elsewhere."""
    took = []
    with world(nodes=3) as made:
        made.up("--nodes", "3")
        made.steer("apply", "-f", str(EXAMPLE))
        for attempt in range(POWER_CUTS):
            eventually_sync(lambda: len(_ready_nodes(made)) >= 2 and _is_complete(made), 120)
            machine = made.lab.nodes[attempt % 3]
            if machine.name not in _ready_nodes(made):
                machine = next(node for node in made.lab.nodes if node.name in _ready_nodes(made))
            cut_power(made, machine)
            began = time.perf_counter()
            eventually_sync(lambda lost=machine.name: lost not in _ready_nodes(made) and _is_complete(made), 120)
            took.append(time.perf_counter() - began)
            made.restore_power(machine)
            eventually_sync(lambda: _are_nodes_ready(made), 120)
    return Figure(
        f"power cut of a node to its pods ready elsewhere, median of {POWER_CUTS}",
        statistics.median(took),
        "s",
        "<= 15",
    )


def _ready_nodes(made: World) -> set[str]:
    return {pod["spec"]["nodeName"] for pod in made.pods()}


def _is_complete(made: World) -> bool:
    return len(made.pods()) == 3


def _are_nodes_ready(made: World) -> bool:
    return all(is_ready(node) for node in made.items("nodes"))
