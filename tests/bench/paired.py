"""This work tree beside another one: both run at once, and take turns under the same load of less than a second.

    BASE=FOLDER [LOADS="creates gets"] ./dev bench paired

FOLDER is a work tree of this repository after `./dev setup`. A computer's speed drifts more than most
changes gain, so only ratios of neighbouring rounds count. The client needs Go.
"""

from __future__ import annotations

import asyncio
import os
import signal
import statistics
import subprocess
import sys
import tempfile
from collections.abc import Awaitable, Callable, Sequence
from contextlib import AsyncExitStack
from dataclasses import dataclass
from functools import partial
from itertools import count
from pathlib import Path
from time import perf_counter

from cryptography.hazmat.primitives.asymmetric import ec
from cryptography.hazmat.primitives.serialization import Encoding, NoEncryption, PrivateFormat
from steersman.core.v1 import ServiceAccount

from tests.bench.api import Clients, watching
from tests.bench.clusters import Cluster, running, store_command
from tests.bench.figures import Figure
from tests.bench.http2_load import NUMBER
from tests.bench.kubernetes import Steersman, load
from tests.bench.processes import cpu_s, wait_until_idle
from tests.bench.scheduler import template
from tests.bench.scheduler_end_to_end import BOUND, make_nodes
from tests.bench.store import EVENTS, events_per_s, puts_per_s
from tests.scheduler.control_plane import ControlPlane

ROUNDS = 16
CREATES, GETS, READ = 1_200, 6_000, 100
BINDINGS, BINDING_ROUNDS = 1_000, 12
PUT_ROUND_S = 0.6
BOOKMARK_BYTES_MAX = 100
LOADS = "creates unique_creates gets bindings puts events"

Done = tuple[int, float]
"""The number of requests, and the seconds that they took."""
Round = Callable[[], Awaitable[Done]]
"""Puts load on one of the trees."""


@dataclass(frozen=True)
class _Side:
    """One of the trees.

    Attributes:
        name: "this" or "base".
        processes: those whose CPU time counts.
        round: see `Round`.
        prepare: runs before each round, and does not count.
    """

    name: str
    processes: Sequence[subprocess.Popen[bytes]]
    round: Round
    prepare: Callable[[], Awaitable[None]] | None = None

    async def measure(self) -> tuple[float, float]:
        """Return the rate, and the CPU time for each request in milliseconds."""
        if self.prepare is not None:
            await self.prepare()
        before = sum(map(cpu_s, self.processes))
        requests, seconds = await self.round()
        await wait_until_idle(self.processes)
        return requests / seconds, (sum(map(cpu_s, self.processes)) - before) * 1000 / requests


async def _compare(name: str, sides: Sequence[_Side], rounds: int = ROUNDS) -> list[Figure]:
    """Return the rates and costs of this tree (the first side) and the base."""
    for side in sides:
        await side.measure()
    results: dict[str, list[tuple[float, float]]] = {side.name: [] for side in sides}
    for turn in range(rounds):
        for side in sides if turn % 2 else reversed(sides):
            results[side.name].append(await side.measure())
    figures = []
    for index, (what, unit) in enumerate(((name, "/s"), (f"CPU of the servers for each of these {name}", "ms"))):
        mine, base = ([each[index] for each in results[side.name]] for side in sides)
        ratios = [one / other for one, other in zip(mine, base, strict=True)]
        low, middle, high = statistics.quantiles(ratios, n=4)
        print(f"  {what}: {middle:.2f} [{low:.2f}-{high:.2f}]", file=sys.stderr, flush=True)
        figures.append(Figure(what, statistics.median(mine), unit, "", "base", statistics.median(base), ratio=middle))
    return figures


async def _planes(stack: AsyncExitStack, base: Path) -> list[ControlPlane]:
    """Run both control planes, which add tokens to pods."""
    planes = []
    for tree in (None, base):
        folder = Path(stack.enter_context(tempfile.TemporaryDirectory()))
        key = ec.generate_private_key(ec.SECP256R1())
        (folder / "sa.key").write_bytes(key.private_bytes(Encoding.PEM, PrivateFormat.PKCS8, NoEncryption()))
        plane = ControlPlane(folder, "--service-account-signing-key-file", str(folder / "sa.key"), tree=tree)
        planes.append(await stack.enter_async_context(plane))
        async with plane.connect() as api:
            await api.resource(ServiceAccount).create(
                ServiceAccount(metadata={"name": "default", "namespace": "default"})
            )
    return planes


async def _requests(base: Path, loads: set[str]) -> list[Figure]:
    """Compare creates and gets."""
    async with AsyncExitStack() as stack:
        servers = [Steersman(plane) for plane in await _planes(stack, base)]
        pod = template(namespace="default")
        pod.metadata.name = f"read-{NUMBER}"
        for server in servers:
            await asyncio.to_thread(load, server, server.create(pod), READ)
        numbers = count()

        async def creates(server: Steersman, *, is_unique: bool = False) -> Done:
            new = template(namespace="default")
            new.metadata.name = f"pod-{next(numbers)}-{NUMBER}"
            if is_unique:
                # As in a StatefulSet. The apiserver has seen no equal spec, and checks each in full.
                new.spec.hostname = new.metadata.name
            return CREATES, await asyncio.to_thread(load, server, server.create(new), CREATES)

        async def gets(server: Steersman) -> Done:
            return GETS, await asyncio.to_thread(load, server, server.get(f"read-{NUMBER}"), GETS, numbers=READ)

        figures = []
        measures: dict[str, Callable[[Steersman], Awaitable[Done]]] = {
            "creates": creates,
            "unique_creates": partial(creates, is_unique=True),
            "gets": gets,
        }
        for name, measure in measures.items():
            if name in loads:
                sides = [
                    _Side(side, server.processes, partial(measure, server))
                    for side, server in zip(("this", "base"), servers, strict=True)
                ]
                figures += await _compare(name, sides)
        return figures


class _Bindings:
    """Rounds in which a scheduler binds pods that were created while it was stopped."""

    def __init__(self, plane: ControlPlane) -> None:
        self._plane = plane
        self._created = self._bound = 0
        self._complete = asyncio.Event()

    async def start(self, stack: AsyncExitStack) -> subprocess.Popen[bytes]:
        """Make the nodes, and start the scheduler and the watch that counts bound pods."""
        plane = self._plane
        api = await stack.enter_async_context(plane.connect())
        await make_nodes(api)
        configuration = plane.identity("scheduler", "system:kube-scheduler")
        self._scheduler = plane.start(
            *["scheduler", "--config", str(configuration), "--metrics-address", "", *plane.tls("scheduler")],
            *["--bind-address", f"unix:{plane.folder / 'scheduler.sock'}"],
        )
        clients = await stack.enter_async_context(Clients(plane))
        await stack.enter_async_context(watching(clients, "default", [BOUND], self._count))
        return self._scheduler

    def _count(self, message: bytes) -> None:
        """Count an event of the watch for bound pods. To parse it would cost a good part of a binding."""
        if len(message) > BOOKMARK_BYTES_MAX:
            self._bound += 1
            if self._bound == self._created:
                self._complete.set()

    async def create(self) -> None:
        """Create the pods of the next round."""
        self._scheduler.send_signal(signal.SIGSTOP)
        self._complete.clear()
        pod = template(namespace="default")
        pod.metadata.name = f"pod-{self._created}-{NUMBER}"
        self._created += BINDINGS
        server = Steersman(self._plane)
        await asyncio.to_thread(load, server, server.create(pod), BINDINGS)

    async def bind(self) -> Done:
        """Let the scheduler bind the pods."""
        self._scheduler.send_signal(signal.SIGCONT)
        begun = perf_counter()
        async with asyncio.timeout(60):
            await self._complete.wait()
        return BINDINGS, perf_counter() - begun


async def _scheduling(base: Path) -> list[Figure]:
    """Compare bindings with 5,000 nodes."""
    async with AsyncExitStack() as stack:
        sides = []
        for name, plane in zip(("this", "base"), await _planes(stack, base), strict=True):
            bindings = _Bindings(plane)
            scheduler = await bindings.start(stack)
            sides.append(_Side(name, (plane.store, plane.apiserver, scheduler), bindings.bind, bindings.create))
        return await _compare("pods bound", sides, BINDING_ROUNDS)


async def _stores(base: Path, loads: set[str]) -> list[Figure]:
    """Compare clusters of three stores."""
    figures = []
    with tempfile.TemporaryDirectory() as name:
        folder = Path(name)
        clusters = [
            Cluster("this", folder / "this", store_command()),
            Cluster("base", folder / "base", store_command(str(base / "build" / "venv" / "bin" / "python")), base),
        ]
        with running(*clusters):

            def sides(measure: Callable[[Cluster], Awaitable[Done]]) -> list[_Side]:
                return [
                    _Side(
                        cluster.kind,
                        cluster.processes,
                        lambda cluster=cluster: measure(cluster),
                    )
                    for cluster in clusters
                ]

            if "puts" in loads:
                for clients in (1, 16, 64, 256):

                    async def measure(cluster: Cluster, n: int = clients) -> Done:
                        return int(PUT_ROUND_S * await puts_per_s(cluster.leader(), n, PUT_ROUND_S)), PUT_ROUND_S

                    figures += await _compare(f"puts, {clients} clients", sides(measure))
            if "events" in loads:

                async def notify(cluster: Cluster) -> Done:
                    return EVENTS, EVENTS / await events_per_s(cluster.leader())

                figures += await _compare("events to 1,000 watchers", sides(notify))
    return figures


def run() -> list[Figure]:
    """Measures; takes about five minutes for all loads."""
    base = Path(os.environ.get("BASE", ""))
    if "BASE" not in os.environ or not (base / "build/venv/bin/python").exists():
        print("  skipped: set BASE to another work tree after its ./dev setup", file=sys.stderr)
        return []
    return asyncio.run(_run(base.absolute(), set(os.environ.get("LOADS", LOADS).split())))


async def _run(base: Path, loads: set[str]) -> list[Figure]:
    figures = await _requests(base, loads) if loads & {"creates", "unique_creates", "gets"} else []
    if "bindings" in loads:
        figures += await _scheduling(base)
    if loads & {"puts", "events"}:
        figures += await _stores(base, loads)
    return figures
