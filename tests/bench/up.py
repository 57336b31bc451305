"""Start-up time of a cluster, memory of the control plane, and restart time of a killed container."""

from __future__ import annotations

import asyncio
import os
import signal
import statistics
import subprocess
import sys
import time
from collections.abc import Iterable
from pathlib import Path
from typing import Any

from steersman.client import connect

from host import privileges
from lab.certificates import admin_context
from lab.simulated import processes
from tests.bench.figures import Figure
from tests.e2e.cluster import EXAMPLE, STEER, World, processes_of_pod, world
from tests.support.simulated_cluster import simulated_world

STARTS = 5
KILLS = 20
CONTROL_PLANE = ("store", "apiserver", "scheduler", "controllers", "controllers.cloud", "lab.cloud")


def run() -> list[Figure]:
    """Measures; takes about three minutes. Without privileges, it measures only the simulated cluster."""
    if missing := privileges.find_missing():
        print(f"real nodes are not measured: this machine lacks {missing}", file=sys.stderr)
        return simulated()
    return [*_with_containers(), *simulated()]


def simulated() -> list[Figure]:
    """Measure `steer up --simulated`."""
    starts = []
    for _ in range(STARTS):
        with simulated_world() as made:
            starts.append(_start_simulated(made, 3))
    with simulated_world() as made:
        large_s = _start_simulated(made, 200)
        made.steer("create", "deployment", "many", "--image=any", "--replicas=1000")
        made.steer("rollout", "status", "deploy/many", "--timeout=10m")
        memory = _pss_mb(processes.find(made.lab))
    return [
        Figure("steer up --simulated, median of 5", statistics.median(starts), "s", "<= 3"),
        Figure("steer up --simulated --nodes 200", large_s, "s"),
        Figure("memory of 200 simulated nodes with 1,000 pods (PSS of all processes)", memory, "MB", "<= 500"),
    ]


def _start_simulated(made: World, nodes: int) -> float:
    began = time.perf_counter()
    made.up("--simulated", f"--nodes={nodes}")
    return time.perf_counter() - began


def _with_containers() -> list[Figure]:
    starts: list[float] = []
    applied: list[float] = []
    memory: list[float] = []
    restarts: list[float] = []
    with asyncio.Runner() as runner:
        for attempt in range(STARTS):
            with world() as made:
                starts.append(_start(made))
                made.steer("delete", "-f", str(EXAMPLE))
                applied.append(runner.run(_apply_to_running(made)))
                memory.append(_memory(made))
                if attempt == STARTS - 1:
                    restarts = runner.run(_restarts(made))
    return [
        Figure("steer up to the Service's answer, median of 5", statistics.median(starts), "s", "<= 10"),
        Figure(
            "control plane memory (PSS of its six services), median of 5", statistics.median(memory), "MB", "<= 300"
        ),
        Figure("apply to three pods Running, image present, median of 5", statistics.median(applied), "s", "<= 2"),
        Figure("container killed to running again, median of 20", statistics.median(restarts), "s", "<= 1"),
        Figure("container killed to running again, slowest of 20", max(restarts), "s"),
    ]


def _start(made: World) -> float:
    """Return the seconds from the start of `steer up --demo` to the first response of the Service."""
    began = time.perf_counter()
    command = [STEER, "up", "--name", made.name, "--demo", "--offline"]
    process = subprocess.Popen(
        command, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True, env=made.environment, cwd=made.folder
    )
    took = 0.0
    assert process.stdout is not None
    for line in process.stdout:
        if "Hello from" in line:
            took = time.perf_counter() - began
            break
    _, err = process.communicate()
    assert process.returncode == 0 and took, err
    return took


def _memory(made: World) -> float:
    """Return the memory of the control plane's services in MB (PSS)."""
    return _pss_mb(made.process_of(made.lab.control, service) for service in CONTROL_PLANE)


def _pss_mb(pids: Iterable[int]) -> float:
    total = 0
    for pid in pids:
        rollup = Path(f"/proc/{pid}/smaps_rollup").read_text()
        total += next(int(line.split()[1]) for line in rollup.splitlines() if line.startswith("Pss:"))
    return total / 1024


async def _apply_to_running(made: World) -> float:
    """Return the seconds from the start of `steer apply` to three running pods, as a watch shows them."""
    async with connect(admin_context(made.lab)) as api:
        # Pods of the deleted example may still run.
        earlier = {pod.metadata.uid for pod in await api.pods.list(namespace="default")}
        began = time.perf_counter()
        applying = await asyncio.create_subprocess_exec(
            STEER, "apply", "-f", EXAMPLE, env=made.environment, stdout=subprocess.DEVNULL
        )
        running: set[str] = set()
        async for event in api.pods.watch(namespace="default", label_selector="app=web"):
            pod = event.object
            if pod is not None and pod.status.phase == "Running" and pod.metadata.uid not in earlier:
                running.add(pod.metadata.uid)
            if len(running) == 3:
                break
        took = time.perf_counter() - began
        await applying.wait()
    return took


async def _restarts(made: World) -> list[float]:
    """Return the seconds from a container's kill to the status that shows its restart, once per pod."""
    async with connect(admin_context(made.lab)) as api:
        await api.deployments.scale("web", KILLS, namespace="default")
        async for event in api.deployments.watch(namespace="default", name="web"):
            if event.object is not None and event.object.status.available_replicas == KILLS:
                break
        took: list[float] = []
        for pod in await api.pods.list(namespace="default", label_selector="app=web"):
            took.append(await _restart(api, pod))
    return took


async def _restart(api: Any, pod: Any) -> float:
    watch = api.pods.watch(namespace="default", name=pod.metadata.name)
    async for event in watch:
        if event.initial_state_end:
            break
    [process] = processes_of_pod(pod.metadata.uid)
    began = time.perf_counter()
    os.kill(process, signal.SIGKILL)
    async for event in watch:
        if event.object is None:
            continue
        [status] = event.object.status.container_statuses
        if status.restart_count == 1 and status.state.HasField("running"):
            break
    took = time.perf_counter() - began
    await watch.aclose()
    return took
