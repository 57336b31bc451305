"""Custom resources beside a built-in kind of the same size, and what many definitions cost an apiserver.

Client and apiserver run in this process, with a storage in memory, so their times add up. Time is that of the
processor, except for the wait for a new kind.
"""

from __future__ import annotations

import asyncio
import os
import random
import tempfile
import time
from collections.abc import Awaitable, Callable
from pathlib import Path
from typing import Any

from steersman import connect
from steersman.apiextensions.v1 import CustomResourceDefinition
from steersman.client import Api, ResourceClient
from steersman.clock import RealClock
from steersman.coordination.v1 import Lease
from steersman.messages import codec
from steersman.server import logs
from steersman.testing.environment import Environment

from apiserver.bootstrap import Apiserver
from apiserver.config import ApiserverSettings
from apiserver.storage.memory import MemoryStorage
from component_base.node_channels import node_channels
from tests.apiserver.custom_resources.definitions import create, definition, version
from tests.bench.figures import Figure

OBJECTS, ROUNDS = 1000, 3
DEFINITIONS, FIELDS = 200, 300
# The fields of a Lease.
SPEC = {
    "type": "object",
    "properties": {
        "holderIdentity": {"type": "string"},
        "leaseDurationSeconds": {"type": "integer", "format": "int32", "minimum": 1},
        "leaseTransitions": {"type": "integer", "format": "int32"},
        "strategy": {"type": "string"},
    },
}
DATA = {"holderIdentity": "a", "leaseDurationSeconds": 15, "leaseTransitions": 3}


def run() -> list[Figure]:
    """Measures; takes half a minute."""
    logs.default()
    with tempfile.TemporaryDirectory() as folder:
        return asyncio.run(_measure(Path(folder)))


async def _measure(folder: Path) -> list[Figure]:
    storage = MemoryStorage()
    apiserver, api = await _serve(folder / "first", storage)
    try:
        began = time.perf_counter()
        tabs = await create(api, definition(version(spec=SPEC)))
        await tabs.create(_object(tabs, "first"))
        accepted_ms = (time.perf_counter() - began) * 1000
        figures = [Figure("definition applied to first object accepted", accepted_ms, "ms", "<= 1000")]
        leases = api.resource(Lease)
        for verb, measure in (("created", _create), ("listed", _list)):
            custom, built_in = await measure(tabs), await measure(leases)
            ratio = custom / built_in
            name = f"custom objects {verb}"
            figures.append(Figure(name, custom, "/s", ">= 0.8 of the peer", f"Leases {verb}", built_in, ratio))
        fields = {f"field{number}": {"type": "string", "maxLength": 100} for number in range(FIELDS)}
        for number in range(DEFINITIONS):
            wanted = definition(version(spec={"type": "object", "properties": fields}), kind=f"Many{number}")
            await api.resource(CustomResourceDefinition).create(wanted)
    finally:
        await api.close()
        await apiserver.stop(grace_s=0)
    return figures + await _start(folder, storage)


async def _start(folder: Path, storage: MemoryStorage) -> list[Figure]:
    """Start an apiserver that finds the definitions in the store."""
    before_mb, began = _memory_mb(), time.perf_counter()
    apiserver, api = await _serve(folder / "second", storage)
    took_s, memory_mb = time.perf_counter() - began, _memory_mb() - before_mb
    await api.close()
    await apiserver.stop(grace_s=0)
    what = f"with {DEFINITIONS} definitions of {FIELDS} fields"
    return [
        Figure(f"start of an apiserver {what}", took_s, "s", "<= 2"),
        Figure(f"memory of another apiserver {what}", memory_mb, "MB", "<= 60"),
    ]


async def _serve(folder: Path, storage: MemoryStorage) -> tuple[Apiserver, Api]:
    folder.mkdir()
    place = Environment.create(folder, RealClock(), random.Random(1))
    tls = place.identity("apiserver", "kube-apiserver", "system:masters")
    apiserver = Apiserver(
        ApiserverSettings(addresses=[place.address], tls=tls), storage, node_channel=node_channels(tls)
    )
    await apiserver.start()
    await apiserver.ready()
    return apiserver, connect(place.context("admin", "system:masters"))


def _object(client: ResourceClient[Any], name: str) -> Any:
    return codec.decode(client.kind.message, {"metadata": {"name": name, "namespace": "default"}, "spec": DATA})


async def _best(work: Callable[[int], Awaitable[None]]) -> float:
    """Return how many objects a second of the processor handles, in the best round."""
    best = float("inf")
    for number in range(ROUNDS):
        began = time.process_time()
        await work(number)
        best = min(best, time.process_time() - began)
    return OBJECTS / best


async def _create(client: ResourceClient[Any]) -> float:
    async def work(number: int) -> None:
        for index in range(OBJECTS):
            await client.create(_object(client, f"o{number}-{index}"))

    return await _best(work)


async def _list(client: ResourceClient[Any]) -> float:
    async def work(_: int) -> None:
        found = await client.list(namespace="default")
        assert len(found) >= OBJECTS

    return await _best(work)


def _memory_mb() -> float:
    pages = int(Path("/proc/self/statm").read_text().split()[1])
    return pages * os.sysconf("SC_PAGE_SIZE") / 1e6
