"""One run of a cluster with faults. Start it inside the namespace of a test network's bridge:

    python -m tests.faults.store.run --seed 17 --network NAME --folder DIR

Clients write and read, watchers watch, and faults are drawn from the seed. At the end everything is repaired and
compared with what clients and watchers saw. The exit code is 0 if all guarantees held.
"""

from __future__ import annotations

import argparse
import asyncio
import contextlib
import functools
import random
import signal
import sys
import time
from pathlib import Path

from etcd import rpc_pb2 as pb

from tests.faults.store import preload
from tests.faults.store.faults import KINDS, Fault, draw
from tests.faults.store.network import MEMBERS, FaultyNetwork
from tests.faults.store.wall_clock import WallClock
from tests.faults.store.watch_log import WatchLog, Write
from tests.store.client import Client, Refused
from tests.store.cluster import TestCluster
from tests.store.linearizability import FOREVER, Operation, is_linearizable
from tests.support.eventually import eventually

ROUNDS = 3
# Half of the clients use one member each, the others a random member per call.
CLIENTS = 6
KEYS = 3
CALL_S = 1.0
# Duration of a round of faults: from hardly noticeable to long enough for elections.
LASTS_S = (0.1, 0.5, 1.5, 3.0)
# Responses between two rounds.
BETWEEN = 60
REPAIRED_WITHIN_S = 40.0


class FaultRun:
    """A cluster with its clients, its watchers and its faults."""

    def __init__(self, folder: Path, network: FaultyNetwork, seed: int) -> None:
        self._chance = random.Random(seed)
        self._network = network
        environment = preload.environment(folder)
        # Keep few entries after a snapshot, so that a member that missed some needs the snapshot.
        self._cluster = TestCluster(folder, MEMBERS, ("--snapshot-catchup-entries", "5"), network.places)
        for process in self._cluster.members.values():
            process.environment |= environment
        self._clocks = {name: WallClock(process) for name, process in self._cluster.members.items()}
        self._history: list[Operation] = []
        self._answered = 0
        self._acknowledged: dict[int, Write] = {}
        self._over = False
        self._born = time.monotonic()

    def _age(self) -> float:
        return time.monotonic() - self._born

    # -- clients -------------------------------------------------------------------------------------------------

    async def _client(self, number: int, seed: float) -> None:
        chance = random.Random(f"{seed} {number}")
        step = 0
        members = MEMBERS if number >= len(MEMBERS) else MEMBERS[number]
        while not self._over:
            step += 1
            client = self._cluster.client(chance.choice(members))
            key = f"k{chance.randrange(KEYS)}"
            if chance.random() < 0.5:
                answered = await self._write(client, key, f"{number}-{step}")
            else:
                answered = await self._read(client, key)
            self._answered += answered
            await asyncio.sleep(chance.random() * (0.02 if answered else 0.2))

    async def _write(self, client: Client, key: str, value: str) -> bool:
        begun, ended = time.monotonic(), FOREVER
        with contextlib.suppress(Refused):
            response = await client.put(key.encode(), value.encode(), timeout=CALL_S, wait_for_server=False)
            ended = time.monotonic()
            write = Write(response.header.revision, key.encode(), value.encode())
            assert self._acknowledged.setdefault(write.revision, write) == write, "one revision for two writes"
        self._history.append(Operation(key, True, value, begun, ended))
        return ended != FOREVER

    async def _read(self, client: Client, key: str) -> bool:
        begun = time.monotonic()
        with contextlib.suppress(Refused):
            request = pb.RangeRequest(key=key.encode())
            response = await client.call("KV", "Range", request, CALL_S, wait_for_server=False)
            found = response.kvs[0].value.decode() if response.kvs else None
            self._history.append(Operation(key, False, found, begun, time.monotonic()))
            return True
        return False

    # -- faults ---------------------------------------------------------------------------------------------------

    async def _leader(self) -> str:
        """Return the leader as far as members report one, else a random member."""
        newest = (-1, "")
        for name, process in self._cluster.members.items():
            if process.is_up:
                with contextlib.suppress(Refused):
                    client = self._cluster.client(name)
                    status = await client.call("Maintenance", "Status", pb.StatusRequest(), 0.5, wait_for_server=False)
                    if status.leader == status.header.member_id:
                        newest = max(newest, (status.raftTerm, name))
        return newest[1] or self._chance.choice(MEMBERS)

    async def _round(self) -> None:
        """Inject one or several faults for a while."""
        count = self._chance.choice([1, 1, 1, 2, 2, 3])
        kinds = self._chance.sample(KINDS, count)
        lasts = self._chance.choice(LASTS_S)
        if self._chance.random() < 0.25:
            # Alone, and until the connections are closed whose buffers still hold what the member misses.
            kinds, lasts = ["one falls behind"], 3.0
        leader = await self._leader()
        faults = [draw(self._chance, kind, leader) for kind in kinds]
        print(f"  {self._age():.1f} s: for {lasts:g} s {'; '.join(map(str, faults))} (leader {leader})", flush=True)
        ways = {way for fault in faults for way in fault.lost}
        share = max(fault.share for fault in faults)
        if ways or share:
            await asyncio.to_thread(self._network.lose, ways, share)
        for fault in faults:
            await self._begin(fault)
        await asyncio.sleep(lasts)
        for name in sorted({name for fault in faults for name in fault.snapshots}):
            await self._take_snapshot(name)
        await self._repair()

    async def _take_snapshot(self, name: str) -> None:
        with contextlib.suppress(Refused):
            client = self._cluster.client(name)
            await client.call("Maintenance", "Defragment", pb.DefragmentRequest(), CALL_S, wait_for_server=False)

    async def _begin(self, fault: Fault) -> None:
        members = self._cluster.members
        for name in fault.victims:
            if members[name].is_up:
                members[name].signal(fault.signal)
        for name, seconds in fault.clocks.items():
            self._clocks[name].set(seconds)

    async def _repair(self) -> None:
        await asyncio.to_thread(self._network.lose, ())
        for name, process in self._cluster.members.items():
            if process.is_up:
                # A process that is being killed may look alive for a moment longer, frozen or not.
                process.signal(signal.SIGCONT)
            if not process.is_up:
                self._cluster.start(name)

    async def _settle(self) -> None:
        """Wait until every member runs, accepts writes and answers reads."""
        await self._repair()

        async def restarted() -> bool:
            await self._repair()
            return all(process.is_up for process in self._cluster.members.values())

        await eventually(restarted)
        for name in MEMBERS:
            await eventually(functools.partial(self._serves, name), REPAIRED_WITHIN_S)

    async def _serves(self, name: str) -> bool:
        try:
            await self._cluster.client(name).put(b"end", name.encode(), timeout=CALL_S)
        except Refused:
            return False
        return True

    # -- guarantees -----------------------------------------------------------------------------------------------

    async def _check(self, watch_logs: list[WatchLog]) -> None:
        last = (await self._cluster.client("a").range(b"k")).header.revision
        await eventually(lambda: all(watch_log.last >= last for watch_log in watch_logs), REPAIRED_WITHIN_S)
        # A write whose caller has given up may still be committed after `last`.
        final = watch_logs[0].writes[: last - 1]
        assert [write.revision for write in final] == list(range(2, last + 1))
        for watch_log in watch_logs[1:]:
            assert watch_log.writes[: last - 1] == final, "two watchers received different events"
        for name in MEMBERS:
            watch = await self._cluster.client(name).watch(b"", b"\0", start_revision=1)
            events = await watch.events(last - 1)
            watch.cancel()
            log = [Write(event.kv.mod_revision, event.kv.key, event.kv.value) for event in events]
            assert log[: last - 1] == final, f"the log of {name} differs from the events that watchers received"
        lost = [write for write in self._acknowledged.values() if final[write.revision - 2] != write]
        assert not lost, f"acknowledged writes are lost: {lost}"
        hashes = set()
        for name in MEMBERS:
            request = pb.HashKVRequest(revision=last)
            hashes.add((await self._cluster.client(name).call("Maintenance", "HashKV", request)).hash)
        assert len(hashes) == 1, "members hold different keys"
        assert is_linearizable(self._history), "what clients saw cannot have happened"

    async def run(self) -> None:
        """Run it. Raises AssertionError if a guarantee was broken."""
        background: list[asyncio.Task[None]] = []
        try:
            self._cluster.start()
            await self._cluster.leader()
            of_clients, of_watch_logs = self._chance.random(), random.Random(self._chance.random())
            clients = [asyncio.create_task(self._client(number, of_clients)) for number in range(CLIENTS)]
            watch_logs = [WatchLog(lambda name=name: self._cluster.client(name), 60.0) for name in MEMBERS]
            watch_logs.append(WatchLog(lambda: self._cluster.client(of_watch_logs.choice(MEMBERS)), 0.7))
            background = [*clients, *(asyncio.create_task(watch_log.record()) for watch_log in watch_logs)]
            run = asyncio.create_task(self._live(clients, watch_logs))
            done, _ = await asyncio.wait({run, *background[CLIENTS:]}, return_when=asyncio.FIRST_COMPLETED)
            background.append(run)
            for task in done:
                task.result()
        finally:
            for task in background:
                task.cancel()
            await asyncio.gather(*background, return_exceptions=True)
            await self._cluster.close()
        unanswered = sum(operation.ended == FOREVER for operation in self._history)
        installed = sum(
            process.output().count("installed snapshot from leader") for process in self._cluster.members.values()
        )
        print(
            f"  {self._age():.1f} s: kept; {len(self._history)} operations, {unanswered} without an answer, "
            f"{len(self._acknowledged)} acknowledged writes, last revision {watch_logs[0].last}, "
            f"{installed} caught up by snapshot"
        )

    async def _live(self, clients: list[asyncio.Task[None]], watch_logs: list[WatchLog]) -> None:
        for _ in range(ROUNDS):
            seen = self._answered
            await eventually(lambda seen=seen: self._answered >= seen + BETWEEN, REPAIRED_WITHIN_S)
            await self._round()
        await self._settle()
        self._over = True
        await asyncio.gather(*clients)
        await self._check(watch_logs)


def main() -> None:
    parser = argparse.ArgumentParser()
    parser.add_argument("--seed", type=int, required=True)
    parser.add_argument("--network", required=True)
    parser.add_argument("--folder", type=Path, required=True)
    arguments = parser.parse_args()
    print(f"seed {arguments.seed}", flush=True)
    try:
        asyncio.run(FaultRun(arguments.folder, FaultyNetwork(arguments.network), arguments.seed).run())
    except AssertionError as error:
        print(f"seed {arguments.seed}: {error}", flush=True)
        raise
    sys.stdout.flush()


if __name__ == "__main__":
    main()
