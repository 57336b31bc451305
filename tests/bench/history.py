"""What the history of `steer undo` costs: an apiserver with it and one without, in turns, under the same writes."""

from __future__ import annotations

import asyncio
import statistics
import tempfile
from collections.abc import Awaitable, Callable
from contextlib import AsyncExitStack
from pathlib import Path

from steersman.client import Api

from tests.apiserver.objects import config_map, deployment
from tests.bench.figures import Figure
from tests.scheduler.control_plane import ControlPlane

ROUNDS, OBJECTS, WRITERS = 9, 400, 16
# Longer than the recorder's delay, so that a round includes the writes of its history.
SETTLE_S = 0.3
Write = Callable[[Api, str], Awaitable[object]]

# Each round takes its objects through these writes. Creations are not recorded, and show the noise.
WRITES: dict[str, Write] = {
    "create of a ConfigMap of 1 kB": lambda api, name: api.configmaps.create(config_map(name, a="1" * 1000)),
    "update of a ConfigMap of 1 kB": lambda api, name: api.configmaps.update(config_map(name, a="2" * 1000)),
    "deletion of a ConfigMap of 1 kB": lambda api, name: api.configmaps.delete(name),
    "create of a Deployment": lambda api, name: api.deployments.create(deployment(name)),
    "update of a Deployment": lambda api, name: api.deployments.update(deployment(name, image="a:2")),
    "deletion of a Deployment": lambda api, name: api.deployments.delete(name),
}


def _cpu_s(plane: ControlPlane) -> float:
    """Return the CPU time of the apiserver's main thread, to the nanosecond."""
    return int(Path(f"/proc/{plane.apiserver.pid}/schedstat").read_text().split()[0]) / 1e9


async def _measure(plane: ControlPlane, api: Api, write: Write) -> float:
    """Return the microseconds of CPU time that one write costs the apiserver."""
    names = (f"o{number}" for number in range(OBJECTS))

    async def writer() -> None:
        for name in names:
            await write(api, name)

    before_s = _cpu_s(plane)
    await asyncio.gather(*(writer() for _ in range(WRITERS)))
    await asyncio.sleep(SETTLE_S)
    return (_cpu_s(plane) - before_s) / OBJECTS * 1e6


def run() -> list[Figure]:
    """Measures; takes about a minute."""
    return asyncio.run(_run())


async def _run() -> list[Figure]:
    costs: dict[str, tuple[list[float], list[float]]] = {name: ([], []) for name in WRITES}
    async with AsyncExitStack() as stack:
        sides = []
        # The small bound is reached early, so that most rounds include trimming.
        for side, size in enumerate((8, 0)):
            folder = Path(stack.enter_context(tempfile.TemporaryDirectory()))
            plane = await stack.enter_async_context(ControlPlane(folder, f"--history-size={size}"))
            sides.append((side, plane, await stack.enter_async_context(plane.connect())))
        for _ in range(ROUNDS):
            sides.reverse()
            for name, write in WRITES.items():
                for side, plane, api in sides:
                    costs[name][side].append(await _measure(plane, api, write))
    costs["write, all of these"] = (
        [statistics.mean(each) for each in zip(*(recorded for recorded, _ in costs.values()), strict=True)],
        [statistics.mean(each) for each in zip(*(plain for _, plain in costs.values()), strict=True)],
    )
    return [
        Figure(
            f"CPU time of the apiserver for each {name}",
            statistics.median(recorded),
            "µs",
            "ratio <= 1.05",
            "no history",
            statistics.median(plain),
            statistics.median(ours / theirs for ours, theirs in zip(recorded, plain, strict=True)),
        )
        for name, (recorded, plain) in costs.items()
    ]
