"""A watch of the apiserver's storage on a member that falls behind. Runs inside a `FaultyNetwork`."""

from __future__ import annotations

import asyncio
import itertools
import sys
from contextlib import suppress
from pathlib import Path

from apiserver import errors
from apiserver.storage.etcd import EtcdStorage, open_channels
from tests.faults.store import preload
from tests.faults.store.network import FaultyNetwork
from tests.store.client import Refused
from tests.store.cluster import TestCluster

# More than TCP sends without acknowledgements, so that a member that sends nothing falls behind.
KEYS, VALUE_BYTES = 10, 500_000


async def renew(storage: EtcdStorage) -> None:
    """Write every three seconds, as an apiserver does for its lease."""
    for number in itertools.count():
        with suppress(errors.StorageUnavailable):
            await storage.create(f"/leases/{number}", b"")
        await asyncio.sleep(3)


async def follow(storage: EtcdStorage, revision: int, seen: asyncio.Queue[str]) -> None:
    """Watch again after each failure, as a watch cache does."""
    while True:
        with suppress(errors.StorageUnavailable):
            async for batch in storage.watch("/keys/", revision=revision):
                revision = batch.revision
                for event in batch.events:
                    seen.put_nowait(event.key)
        await asyncio.sleep(0.1)


async def run(folder: Path, network: FaultyNetwork, role: str, fault: str) -> None:
    cluster = TestCluster(folder, places=network.places)
    for name, process in cluster.members.items():
        process.environment = preload.slow_disk(folder / f"disk-{name}")
    cluster.start()
    leader = await cluster.leader()
    victim = leader if role == "leader" else next(name for name in cluster.members if name != leader)
    others = [name for name in cluster.members if name != victim]
    certificate, key = cluster.client_files
    urls = [f"https://{cluster.members[name].target}" for name in (victim, *others)]
    storage = EtcdStorage(
        open_channels(urls, authority=cluster.authority.certificate, certificate=certificate, key=key)
    )
    seen: asyncio.Queue[str] = asyncio.Queue()
    tasks = [asyncio.create_task(follow(storage, await storage.revision(), seen)), asyncio.create_task(renew(storage))]
    await storage.create("/keys/first", b"")
    assert await seen.get() == "/keys/first"
    if fault == "receives-nothing":
        network.lose((other, victim) for other in others)
    elif fault == "sends-nothing":
        network.lose((victim, other) for other in others)
    else:
        (folder / f"disk-{victim}" / preload.DELAY).write_text("4" if fault == "slow-disk" else "1000")
    began_s = asyncio.get_running_loop().time()
    for number in range(KEYS):
        written = f"/keys/{number}"
        while True:
            with suppress(Refused):
                await cluster.client(others[0]).put(written.encode(), bytes(VALUE_BYTES), timeout=2)
                break
        while await seen.get() != written:
            pass
    print(f"{role}, {fault}: saw {KEYS} writes within {asyncio.get_running_loop().time() - began_s:.1f} s")
    for task in tasks:
        task.cancel()
    await cluster.close()


if __name__ == "__main__":
    asyncio.run(run(Path(sys.argv[1]), FaultyNetwork(sys.argv[2]), *sys.argv[3:]))
