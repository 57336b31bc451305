"""The store compared with etcd: three members each with syncs, and the same client, in turns."""

from __future__ import annotations

import asyncio
import itertools
import operator
import statistics
import sys
import tempfile
import time
from collections.abc import Awaitable, Callable
from pathlib import Path
from typing import Any

import grpc
from etcd.rpc_pb2 import PutRequest, RangeRequest, WatchCreateRequest, WatchRequest
from grpcwire.client.channel import Channel, ChannelOptions

from tests.bench.clusters import Cluster, Member, side_by_side
from tests.bench.figures import Figure
from tests.bench.processes import wait_until_idle

ROUNDS = 3
ROUND_S = 3.0
# Puts and events have aims that are close to their ratios, and so need more turns.
SHORT_ROUNDS, SHORT_ROUND_S = 15, 1.0
# Ratio to etcd, by the number of clients.
PUT_AIMS = {1: 0.9, 16: 1.3, 64: 1.4, 256: 1.5}
CONNECTIONS = 8
VALUE = b"v" * 256
PACED_PER_S = 1000
WATCHERS, WATCH_STREAMS, WATCHED_PUTS = 1000, 10, 40
EVENTS = WATCHERS * WATCHED_PUTS
KEYS, KEY_BYTES = 100_000, 1000
KILLS = 20

PUT, RANGE, WATCH = "/etcdserverpb.KV/Put", "/etcdserverpb.KV/Range", "/etcdserverpb.Watch/Watch"


def run() -> list[Figure]:
    """Measures; takes about seven minutes."""
    figures: list[Figure] = []
    with (
        tempfile.TemporaryDirectory() as folder,
        side_by_side(Path(folder)) as (ours, theirs),
        asyncio.Runner() as runner,
    ):

        def compare(
            name: str, unit: str, aim: str, measure: Callable[[Cluster], float], *, rounds: int = ROUNDS
        ) -> None:
            _say(name)
            results: dict[str, list[float]] = {ours.kind: [], theirs.kind: []}
            for turn in range(rounds):
                for cluster in (theirs, ours) if turn % 2 else (ours, theirs):
                    results[cluster.kind].append(measure(cluster))
                    runner.run(wait_until_idle(cluster.processes))
            mine, peers = (statistics.median(results[cluster.kind]) for cluster in (ours, theirs))
            ratio = statistics.median(map(operator.truediv, results[ours.kind], results[theirs.kind]))
            figures.append(Figure(name, mine, unit, aim, theirs.kind, peers, ratio))

        def asynchronous(work: Callable[[Member], Awaitable[float]]) -> Callable[[Cluster], float]:
            return lambda cluster: runner.run(_of(work(cluster.leader())))

        compare("p99 of a put at 1,000 puts/s", "ms", "ratio <= 2", asynchronous(paced_p99_ms))
        for clients, aim in PUT_AIMS.items():
            measure = asynchronous(lambda at, n=clients: puts_per_s(at, n, SHORT_ROUND_S))
            compare(f"puts/s, {clients} clients", "/s", f"ratio >= {aim}", measure, rounds=SHORT_ROUNDS)
        compare("p99 of a put at 1,000 puts/s, right behind a burst", "ms", "", asynchronous(p99_after_burst_ms))
        for what, serializable in (("linearizable", False), ("serializable", True)):
            for clients in (1, 64):
                measure = asynchronous(lambda at, n=clients, s=serializable: gets_per_s(at, n, serializable=s))
                compare(f"{what} gets/s, {clients} clients", "/s", "ratio >= 0.7", measure)
        compare(
            "events/s to 1,000 watchers of one key",
            "/s",
            "ratio >= 1.2",
            asynchronous(events_per_s),
            rounds=SHORT_ROUNDS,
        )
        _say("time without a leader after kill -9 of it")
        silences = {cluster.kind: [runner.run(silence_s(cluster)) for _ in range(KILLS)] for cluster in (ours, theirs)}
        mine, peers = statistics.median(silences[ours.kind]), statistics.median(silences[theirs.kind])
        figures.append(
            Figure(
                "time without a leader after kill -9, median of 20", mine, "s", "<= 1.5", "etcd", peers, mine / peers
            )
        )
        figures.append(
            Figure(
                "the same, longest of 20",
                max(silences[ours.kind]),
                "s",
                "",
                "etcd",
                max(silences[theirs.kind]),
                max(silences[ours.kind]) / max(silences[theirs.kind]),
            )
        )
    figures.insert(-2, _memory())
    return figures


def _memory() -> Figure:
    name = "memory of the leader with 100,000 keys of 1 kB (PSS)"
    _say(name)
    # Use new clusters: earlier writes would affect the result, and the faster one has more of them.
    with tempfile.TemporaryDirectory() as folder, side_by_side(Path(folder)) as clusters, asyncio.Runner() as runner:
        for cluster in clusters:
            runner.run(_fill(cluster.leader()))
        mine, peers = (cluster.leader().memory_mb() for cluster in clusters)
    return Figure(name, mine, "MB", "ratio <= 1.5", "etcd", peers, mine / peers)


def _say(what: str) -> None:
    print(f"  {what}", file=sys.stderr, flush=True)


async def _of(work: Awaitable[float]) -> float:
    return await work


class _Calls:
    """One method over several connections of gRPC's own client."""

    def __init__(self, member: Member, method: str, connections: int) -> None:
        options = [("grpc.use_local_subchannel_pool", 1)]
        self._channels = [grpc.aio.insecure_channel(member.target, options=options) for _ in range(connections)]
        self.methods = [channel.unary_unary(method) for channel in self._channels]

    async def __aenter__(self) -> list[Any]:
        return self.methods

    async def __aexit__(self, *_exception: object) -> None:
        for channel in self._channels:
            await channel.close()


async def _rate(
    member: Member, method: str, clients: int, request: Callable[[int, int], bytes], round_s: float = ROUND_S
) -> float:
    """Return the calls per second of clients that each wait for a response before the next call."""
    async with _Calls(member, method, min(clients, CONNECTIONS)) as methods:
        await asyncio.gather(*(call(request(0, 0)) for call in methods))
        begun = time.perf_counter()
        end = begun + round_s
        done = 0

        async def client(number: int) -> None:
            nonlocal done
            call = methods[number % len(methods)]
            for turn in itertools.count():
                await call(request(number, turn))
                done += 1
                if time.perf_counter() > end:
                    return

        await asyncio.gather(*(client(number) for number in range(clients)))
        return done / (time.perf_counter() - begun)


async def puts_per_s(member: Member, clients: int, round_s: float = ROUND_S) -> float:
    """Return puts of 256 B per second; each client overwrites a thousand keys."""
    return await _rate(
        member,
        PUT,
        clients,
        lambda client, turn: PutRequest(key=b"p/%d/%d" % (client, turn % 1000), value=VALUE).SerializeToString(),
        round_s,
    )


async def gets_per_s(member: Member, clients: int, *, serializable: bool) -> float:
    """Return gets per second of the keys that the puts wrote."""
    return await _rate(
        member,
        RANGE,
        clients,
        lambda client, turn: RangeRequest(
            key=b"p/%d/%d" % (client % 16, turn % 100), serializable=serializable
        ).SerializeToString(),
    )


async def paced_p99_ms(member: Member) -> float:
    """Return the p99 latency of puts at a fixed rate, which does not slow down when responses are late."""
    async with _Calls(member, PUT, CONNECTIONS) as methods:
        await asyncio.gather(*(call(PutRequest(key=b"paced").SerializeToString()) for call in methods))
        took: list[float] = []

        async def one(number: int, due: float) -> None:
            request = PutRequest(key=b"paced/%d" % (number % 1000), value=VALUE)
            await methods[number % len(methods)](request.SerializeToString())
            # Counted from when it was due: a put that had to wait for its turn was slow for its caller.
            took.append(time.perf_counter() - due)

        begun = time.perf_counter()
        calls = []
        for number in range(int(PACED_PER_S * ROUND_S)):
            due = begun + number / PACED_PER_S
            await asyncio.sleep(max(0.0, due - time.perf_counter()))
            calls.append(asyncio.ensure_future(one(number, due)))
        await asyncio.gather(*calls)
        return statistics.quantiles(took, n=100)[98] * 1000


async def p99_after_burst_ms(member: Member) -> float:
    """Return the same while a snapshot of the data of a burst may be in progress."""
    await puts_per_s(member, max(PUT_AIMS))
    return await paced_p99_ms(member)


async def events_per_s(member: Member) -> float:
    """Return events per second to watchers of one key, written again when all have received the last event."""
    channels = [Channel(member.target, ChannelOptions()) for _ in range(WATCH_STREAMS)]
    try:
        waiting = 0
        complete = asyncio.Event()

        async def follow(call: Any, ready: asyncio.Event) -> None:
            nonlocal waiting
            created = 0
            while created < WATCHERS // WATCH_STREAMS:
                await call.read()
                created += 1
            ready.set()
            while True:
                # One message for each watcher and put: nothing is written while one is on its way.
                await call.read()
                waiting -= 1
                if not waiting:
                    complete.set()

        create = WatchRequest(create_request=WatchCreateRequest(key=b"watched")).SerializeToString()
        followers, readies = [], []
        for channel in channels:
            call = channel.stream_stream(WATCH)()
            for _ in range(WATCHERS // WATCH_STREAMS):
                await call.write(create)
            readies.append(asyncio.Event())
            followers.append(asyncio.create_task(follow(call, readies[-1])))
        for ready in readies:
            await ready.wait()
        put = channels[0].unary_unary(PUT)
        begun = time.perf_counter()
        for _ in range(WATCHED_PUTS):
            waiting = WATCHERS
            complete.clear()
            await put(PutRequest(key=b"watched", value=VALUE).SerializeToString())
            await complete.wait()
        took = time.perf_counter() - begun
        for follower in followers:
            follower.cancel()
        await asyncio.gather(*followers, return_exceptions=True)
        return EVENTS / took
    finally:
        for channel in channels:
            await channel.close()


async def _fill(member: Member) -> None:
    async with _Calls(member, PUT, CONNECTIONS) as methods:
        numbers = iter(range(KEYS))

        async def client(call: Any) -> None:
            for number in numbers:
                await call(PutRequest(key=b"m/%06d" % number, value=b"x" * KEY_BYTES).SerializeToString())

        await asyncio.gather(*(client(methods[n % len(methods)]) for n in range(64)))


async def silence_s(cluster: Cluster) -> float:
    """Return the seconds from the leader's kill to the next acknowledged put; restart the member afterwards."""
    leader = cluster.leader()
    others = [member for member in cluster.members.values() if member is not leader]
    channels = [Channel(member.target, ChannelOptions()) for member in others]
    try:
        request = PutRequest(key=b"after", value=VALUE).SerializeToString()
        puts = [channel.unary_unary(PUT) for channel in channels]
        for put in puts:
            await put(request)
        begun = time.perf_counter()
        leader.kill()
        for put in itertools.cycle(puts):
            try:
                await put(request, timeout=0.1)
                break
            except grpc.aio.AioRpcError:
                await asyncio.sleep(0.005)
        took = time.perf_counter() - begun
    finally:
        for channel in channels:
            await channel.close()
    cluster.start(leader.name)
    cluster.leader()
    return took
