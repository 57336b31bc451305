"""A node: how fast pods start and containers restart, and what the node agent needs for 110 idle pods."""

from __future__ import annotations

import asyncio
import os
import signal
import statistics
import subprocess
import time
from collections.abc import Callable
from pathlib import Path

from steersman.client import Api, connect
from steersman.core.v1 import Pod
from steersman.messages.codec import decode

from lab.certificates import admin_context
from lab.machines import process_tree
from tests.bench.figures import Figure
from tests.e2e.cluster import World, world

ALONE, AT_ONCE, RESTARTS, FULL = 40, 30, 20, 110
IDLE_S = 30
IMAGE = "steersman.local/busybox:1"
# The argument of `sleep` finds the process of a pod among all of this computer.
FIRST_SLEEP = 864_000_000


def run() -> list[Figure]:
    """Measures; needs root, takes about two minutes."""
    with world(nodes=1) as made:
        made.up("--nodes", "1")
        return asyncio.run(_measure(made))


async def _measure(made: World) -> list[Figure]:
    runtime = sorted(_run_container(made, number) for number in range(20))
    async with connect(admin_context(made.lab)) as api:
        # The first pod waits for what the services import and connect.
        await _start(api, made, 0)
        starts = sorted([await _start(api, made, number) for number in range(1, ALONE + 1)])
        restarts = sorted([await _restart(api, number) for number in range(1, RESTARTS + 1)])
        began = time.perf_counter()
        together = range(ALONE + 1, ALONE + 1 + AT_ONCE)
        await asyncio.gather(*(_start(api, made, number) for number in together))
        at_once = time.perf_counter() - began
        await asyncio.gather(*(_start(api, made, number) for number in range(ALONE + 1 + AT_ONCE, FULL)))
        cpu, memory = await _idle(made)
    median, peer = statistics.median(starts), statistics.median(runtime)
    return [
        Figure(
            "pod bound to Running, median",
            median,
            "s",
            "<= 0.25",
            "containerd alone, without a network",
            peer,
            median / peer,
        ),
        Figure("pod bound to Running, slowest of 40", starts[-1], "s", "<= 0.8"),
        Figure("30 pods at once, until all run", at_once, "s", "<= 6"),
        Figure("container killed to running again, median", statistics.median(restarts), "s", "<= 0.12"),
        Figure("container killed to running again, slowest of 20", restarts[-1], "s", "<= 0.5"),
        Figure("node agent with 110 idle pods, share of a core", cpu * 100, "%", "<= 2"),
        Figure("node agent with 110 idle pods, memory", memory / 1e6, "MB", "<= 100"),
    ]


def _run_container(made: World, number: int) -> float:
    """Return the seconds that containerd needs for a container without a pod."""
    node = made.lab.nodes[0]
    # The pipes of a container are in the node's own /run.
    ctr = process_tree.shell(node, ["ctr", "--address", str(node.containerd_socket), "--namespace", "k8s.io"])
    name = f"bench-{number}"
    began = time.perf_counter()
    subprocess.run([*ctr, "run", "--detach", IMAGE, name, "sleep", "1000"], check=True, capture_output=True)
    took = time.perf_counter() - began
    subprocess.run([*ctr, "tasks", "delete", "--force", name], check=True, capture_output=True)
    subprocess.run([*ctr, "containers", "delete", name], check=True, capture_output=True)
    return took


async def _start(api: Api, made: World, number: int) -> float:
    """Return the seconds from the creation of a bound pod to its phase Running."""
    container = {"name": "main", "image": IMAGE, "command": ["sleep", str(FIRST_SLEEP + number)]}
    spec = {"nodeName": made.lab.nodes[0].name, "terminationGracePeriodSeconds": 0, "containers": [container]}
    began = time.perf_counter()
    await api.pods.create(decode(Pod, {"metadata": {"name": f"p{number}", "namespace": "default"}, "spec": spec}))
    return await _until(api, f"p{number}", lambda pod: pod.status.phase == "Running", began)


async def _restart(api: Api, number: int) -> float:
    """Return the seconds from the death of a container to its next run."""
    command = f"sleep\0{FIRST_SLEEP + number}\0".encode()
    pid = next(int(each.parent.name) for each in Path("/proc").glob("[0-9]*/cmdline") if _read(each) == command)
    began = time.perf_counter()
    os.kill(pid, signal.SIGKILL)

    def runs_again(pod: Pod) -> bool:
        [status] = pod.status.container_statuses
        return status.restart_count == 1 and status.state.HasField("running")

    return await _until(api, f"p{number}", runs_again, began)


def _read(path: Path) -> bytes:
    try:
        return path.read_bytes()
    except OSError:
        return b""


async def _until(api: Api, name: str, holds: Callable[[Pod], bool], began: float) -> float:
    async for event in api.pods.watch(namespace="default", name=name):
        if event.object is not None and event.object.status.container_statuses and holds(event.object):
            break
    return time.perf_counter() - began


async def _idle(made: World) -> tuple[float, int]:
    """Return the cores and the bytes of memory that the node agent uses."""
    process = _agent(made)
    await asyncio.sleep(10)
    before = _cpu_s(process)
    await asyncio.sleep(IDLE_S)
    used = _cpu_s(process) - before
    # Its share: the services of a lab have memory in common.
    [share] = [
        line.split()[1] for line in (process / "smaps_rollup").read_text().splitlines() if line.startswith("Pss:")
    ]
    return used / IDLE_S, int(share) * 1024


def _agent(made: World) -> Path:
    """Return the folder in /proc of the node agent."""
    name = made.lab.nodes[0].name.encode()
    home = str(made.lab.nodes[0].home).encode()
    for path in Path("/proc").glob("[0-9]*/cmdline"):
        words = _read(path).split(b"\0")
        if b"nodeagent" in words and any(name in word for word in words) and any(home in word for word in words):
            return path.parent
    raise AssertionError("the node agent does not run")


def _cpu_s(process: Path) -> float:
    fields = (process / "stat").read_text().rpartition(")")[2].split()
    return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")
