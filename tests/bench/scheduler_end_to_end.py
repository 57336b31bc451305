"""Pods bound per second with the real apiserver and store, all as separate processes."""

from __future__ import annotations

import asyncio
import tempfile
import time
from collections.abc import Awaitable, Callable
from pathlib import Path

from steersman.client import Api

from tests.bench.figures import Figure
from tests.bench.processes import cpu_s
from tests.bench.scheduler import PEER, made_from, node, template
from tests.scheduler.control_plane import ControlPlane

PEER_PER_S = 680
NODES, PODS, TOGETHER = 5000, 10_000, 64
# Watch bound pods only. A client that still reads the waiting ones sees the first binding late, and reports too much.
BOUND = "spec.nodeName!="


async def all_of(count: int, work: Callable[[int], Awaitable[None]]) -> None:
    """Do the work for 0 to count - 1 with limited concurrency."""
    numbers = iter(range(count))

    async def worker() -> None:
        for number in numbers:
            await work(number)

    await asyncio.gather(*(worker() for _ in range(TOGETHER)))


async def make_nodes(api: Api) -> None:
    """Register the nodes."""

    async def one(number: int) -> None:
        wanted = node(number)
        made = await api.nodes.create(wanted)
        if made.spec.taints:
            made.spec.ClearField("taints")
            made = await api.nodes.update(made)
        made.status.CopyFrom(wanted.status)
        await api.nodes.update_status(made)

    await all_of(NODES, one)


async def measured() -> tuple[float, dict[str, float]]:
    """Return the bindings per second, and the CPU time per binding of each process in milliseconds."""
    with tempfile.TemporaryDirectory() as name:
        folder = Path(name)
        async with ControlPlane(folder) as plane, plane.connect() as api:
            await make_nodes(api)
            pods = list(made_from(template(namespace="default"), PODS, "pod"))
            for pod in pods:
                pod.metadata.uid = ""

            async def create(number: int) -> None:
                await api.pods.create(pods[number])

            await all_of(PODS, create)
            configuration = plane.identity("scheduler", "system:kube-scheduler")
            processes = {"store": plane.store, "apiserver": plane.apiserver}
            before = {name: cpu_s(process) for name, process in processes.items()}
            processes["scheduler"] = plane.start(
                *["scheduler", "--config", str(configuration), "--bind-address", f"unix:{folder / 'scheduler.sock'}"],
                *["--metrics-address", "", *plane.tls("scheduler")],
            )
            first = last = 0.0
            bound: set[str] = set()
            async for event in api.pods.watch(namespace="default", field_selector=BOUND):
                if event.object is not None:
                    last = time.monotonic()
                    first = first or last
                    bound.add(event.object.metadata.name)
                    if len(bound) == PODS:
                        break
            used = {name: cpu_s(process) - before.get(name, 0) for name, process in processes.items()}
            return PODS / (last - first), {name: 1000 * seconds / PODS for name, seconds in used.items()}


def run() -> list[Figure]:
    """Measures; takes about half a minute."""
    rate, costs = asyncio.run(measured())
    name = f"pods bound through apiserver and store, {NODES} nodes, {PODS} pods"
    return [
        Figure(name, rate, "pods/s", ">= 1500", PEER, PEER_PER_S, rate / PEER_PER_S),
        *(Figure(f"CPU time of the {each} for a pod, start included", cost, "ms") for each, cost in costs.items()),
    ]
