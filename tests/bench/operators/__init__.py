"""A home lab's load through the addon kube-api, beside Kubernetes. With `PEER=` empty, Steersman runs alone.

150 large definitions, 20 operators with informers and leader election, and 500 objects that are applied again each
minute. The figures are sums over store, apiserver, scheduler, controllers and addon.
"""

from __future__ import annotations

import asyncio
import os
import sys
import tempfile
import time
from collections import Counter
from collections.abc import AsyncIterator, Iterable, Iterator
from contextlib import AsyncExitStack, asynccontextmanager
from pathlib import Path

from tests.bench.cluster.planes import Kubernetes, Plane, Steersman
from tests.bench.cluster.workloads import manifest
from tests.bench.figures import Figure, beside
from tests.bench.operators import manifests
from tests.bench.operators.clients import Client
from tests.bench.processes import cpu_s, pss_mb

APPLIERS = 4
# Kubernetes' controllers look for new kinds every 30 s.
SETTLE_S = 35
IDLE_S = 30


def run() -> list[Figure]:
    """Measures; takes about five minutes."""
    ours = asyncio.run(_measure(Steersman))
    if not os.environ.get("PEER", "kubernetes"):
        return ours
    return beside(ours, Kubernetes.name, asyncio.run(_measure(Kubernetes)))


async def _measure(side: type[Plane]) -> list[Figure]:
    async with AsyncExitStack() as stack:
        plane = side(Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="operators-"))))
        stack.push_async_callback(plane.close)
        port = plane.add_rest_api()
        await plane.start_all()
        # The controllers make it.
        await plane.send("get", manifest("ServiceAccount", "default", "default"))
        role = {"apiGroup": "rbac.authorization.k8s.io", "kind": "ClusterRole", "name": "cluster-admin"}
        subjects = [{"kind": "Group", "name": "system:serviceaccounts:default"}]
        await plane.send("create", manifest("ClusterRoleBinding", "operators", roleRef=role, subjects=subjects))
        clients = []
        for name in (f"operator{number}" for number in range(manifests.OPERATORS)):
            await plane.send("create", manifest("ServiceAccount", name, "default"))
            clients.append(Client(port, plane.folder / "ca.crt", name, await plane.token_of(name)))
            await stack.enter_async_context(clients[-1].session)
        return [figure async for figure in _steps(plane, clients)]


async def _steps(plane: Plane, clients: list[Client]) -> AsyncIterator[Figure]:
    def begin(step: str) -> tuple[float, Counter[str]]:
        print(f"  {plane.name}: {step}", file=sys.stderr, flush=True)
        return time.monotonic(), _cpu_s(plane)

    began_s, before = begin("install")
    await _apply(clients[0], (each.manifest() for each in manifests.definitions()))
    await _apply(clients[0], manifests.objects())
    yield Figure("install: definitions and objects", time.monotonic() - began_s, "s")
    yield Figure("install: CPU time", (_cpu_s(plane) - before).total(), "s")
    yield Figure("install: memory", _memory_mb(plane).total(), "MB")
    began_s, _ = begin("start")
    for name in plane.processes:
        plane.kill(name)
    await plane.start_all()
    async with _operators(clients):
        yield Figure("start: until all informers have synced", time.monotonic() - began_s, "s")
        await asyncio.sleep(SETTLE_S)
        versions = await _apply(clients[0], manifests.objects())
        sums = [*_sums("start: CPU time, with the first applies", _cpu_s(plane), "s")]
        _, before = begin("idle")
        await asyncio.sleep(IDLE_S)
        idle = Counter({name: used_s / IDLE_S for name, used_s in (_cpu_s(plane) - before).items()})
        began_s, before = begin("apply")
        again = await _apply(clients[0], manifests.objects())
        applying = _cpu_s(plane) - before
        minute_s = applying.total() + idle.total() * (60 - (time.monotonic() - began_s))
        sums += _sums("idle: CPU time", idle, "% of a core", scale=100)
        sums += _sums("apply: CPU time", applying, "s")
        sums += _sums("memory", _memory_mb(plane), "MB")
    for figure in sums:
        yield figure
    yield Figure("apply: objects that were written", len(again - versions), "", "0")
    yield Figure("CPU time with the applies of each minute", minute_s / 60 * 100, "% of a core", "ratio <= 0.7")


@asynccontextmanager
async def _operators(clients: list[Client]) -> AsyncIterator[None]:
    paths = [each.path for each in manifests.definitions()]
    async with asyncio.TaskGroup() as group:
        starts = (client.start_operator(paths[number :: len(clients)], group) for number, client in enumerate(clients))
        running = await asyncio.gather(*starts)
        yield
        for tasks in running:
            for task in tasks:
                task.cancel()


async def _apply(client: Client, objects: Iterable[dict]) -> set[str]:
    """Apply objects, and return their resource versions."""
    remaining = iter(objects)

    async def work() -> list[str]:
        return [(await client.apply(each))["metadata"]["resourceVersion"] for each in remaining]

    return set().union(*await asyncio.gather(*(work() for _ in range(APPLIERS))))


def _cpu_s(plane: Plane) -> Counter[str]:
    plane.check_processes()
    return Counter({name: cpu_s(process) for name, process in plane.processes.items()})


def _memory_mb(plane: Plane) -> Counter[str]:
    return Counter({name: pss_mb(process.pid) for name, process in plane.processes.items()})


def _sums(figure: str, values: Counter[str], unit: str, scale: int = 1) -> Iterator[Figure]:
    for name, value in {"all": values.total(), **values}.items():
        yield Figure(f"{figure}, {name}", value * scale, unit)
