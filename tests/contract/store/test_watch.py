"""Watches: ordered, complete, without duplicates. The same on the store and on real etcd."""

from __future__ import annotations

import asyncio

import pytest
from etcd import rpc_pb2 as pb
from etcd.kv_pb2 import Event, KeyValue

from tests.store.client import Client, delete_op, put_op
from tests.support.eventually import eventually


@pytest.fixture(params=["memory", "pysyncobj", "etcd"])
def implementation(request: pytest.FixtureRequest) -> str:
    return request.param


@pytest.fixture
async def newer_etcd(implementation: str, client: Client) -> None:
    """For behaviour that is taken from the source of etcd 3.6, and that Debian's etcd 3.4 lacks."""
    version = tuple(int(part) for part in (await client.status()).version.split(".")[:2])
    if implementation == "etcd" and version < (3, 6):
        pytest.skip("needs etcd 3.6")


async def test_changes_arrive_in_order(client: Client) -> None:
    watch = await client.watch(b"a", b"b")
    await client.put(b"a1", b"1")
    await client.put(b"b1", b"not watched")
    await client.put(b"a2", b"2")
    await client.delete(b"a1")
    events = await watch.events(3)
    assert [(event.type, event.kv.key, event.kv.value) for event in events] == [
        (Event.PUT, b"a1", b"1"),
        (Event.PUT, b"a2", b"2"),
        (Event.DELETE, b"a1", b""),
    ]
    assert [event.kv.mod_revision for event in events] == sorted(event.kv.mod_revision for event in events)


async def test_a_watch_can_begin_in_the_past(client: Client) -> None:
    first = (await client.put(b"a", b"1")).header.revision
    await client.put(b"a", b"2")
    await client.delete(b"a")
    await client.put(b"a", b"3")
    watch = await client.watch(b"a", start_revision=first + 1, prev_kv=True)
    await client.put(b"a", b"4")
    events = await watch.events(4)
    assert [event.kv.value for event in events] == [b"2", b"", b"3", b"4"]
    assert [event.prev_kv.value for event in events] == [b"1", b"2", b"", b"3"]


async def test_a_watch_can_begin_in_the_future(client: Client) -> None:
    now = (await client.put(b"a", b"0")).header.revision
    watch = await client.watch(b"a", start_revision=now + 3)
    for number in range(4):
        await client.put(b"a", b"%d" % number)
    assert [event.kv.value for event in await watch.events(2)] == [b"2", b"3"]


async def test_all_of_a_revision_arrives_together(client: Client) -> None:
    watch = await client.watch(b"a", b"z")
    await client.txn([], [put_op(b"a"), put_op(b"b"), delete_op(b"c")])
    response = await watch.read()
    assert [event.kv.key for event in response.events] == [b"a", b"b"]
    assert len({event.kv.mod_revision for event in response.events}) == 1


async def test_filters(client: Client) -> None:
    watch = client.watch_stream()
    puts = (await watch.create(b"a", filters=[pb.WatchCreateRequest.NODELETE])).watch_id
    deletes = (await watch.create(b"a", filters=[pb.WatchCreateRequest.NOPUT])).watch_id
    await client.put(b"a", b"1")
    await client.delete(b"a")
    await client.put(b"a", b"2")
    await client.put(b"a", b"3")
    seen: dict[int, list[int]] = {puts: [], deletes: []}

    async def read() -> bool:
        response = await watch.read()
        seen[response.watch_id] += [event.type for event in response.events]
        return len(seen[puts]) == 3 and len(seen[deletes]) == 1

    await eventually(read)
    assert seen == {puts: [Event.PUT] * 3, deletes: [Event.DELETE]}


async def test_many_watches_share_a_stream(client: Client) -> None:
    watch = client.watch_stream()
    for number in range(50):
        assert (await watch.create(b"k%d/" % number, b"k%d0" % number)).watch_id == number
    for number in range(50):
        await client.put(b"k%d/x" % number)
    seen = set()
    while len(seen) < 50:
        response = await watch.read()
        assert [event.kv.key for event in response.events] == [b"k%d/x" % response.watch_id]
        seen.add(response.watch_id)


async def test_own_watch_numbers(client: Client) -> None:
    watch = client.watch_stream()
    assert (await watch.create(b"a", watch_id=7)).watch_id == 7
    refused = await watch.create(b"b", watch_id=7)
    assert (refused.watch_id, refused.created, refused.canceled) == (-1, True, True)
    assert "duplicate watch ID" in refused.cancel_reason


async def test_empty_interval_is_refused(client: Client) -> None:
    refused = await client.watch_stream().create(b"b", b"a")
    assert (refused.canceled, refused.cancel_reason) == (True, "mvcc: watcher range is empty")


async def test_cancel_ends_one_watch(client: Client) -> None:
    watch = client.watch_stream()
    first = (await watch.create(b"a")).watch_id
    second = (await watch.create(b"a")).watch_id
    await watch.send(cancel_request=pb.WatchCancelRequest(watch_id=first))
    canceled = await watch.read()
    assert (canceled.watch_id, canceled.canceled) == (first, True)
    await client.put(b"a", b"1")
    assert (await watch.read()).watch_id == second


async def test_compacted_history_ends_the_watch(client: Client) -> None:
    first = (await client.put(b"a", b"1")).header.revision
    for number in range(5):
        await client.put(b"a", b"%d" % number)
    await client.compact(first + 3, physical=True)
    watch = await client.watch(b"a", start_revision=first)
    canceled = await watch.read()
    assert (canceled.canceled, canceled.compact_revision) == (True, first + 3)
    watch = await client.watch(b"a", start_revision=first + 3)
    assert [event.kv.value for event in await watch.events(3)] == [b"2", b"3", b"4"]


@pytest.mark.usefixtures("newer_etcd")
async def test_a_watch_may_begin_at_a_compacted_deletion(client: Client) -> None:
    await client.put(b"a", b"1")
    deleted = (await client.delete(b"a")).header.revision
    await client.put(b"b", b"1")
    await client.compact(deleted, physical=True)
    watch = await client.watch(b"a", b"c", start_revision=deleted)
    assert [(event.type, event.kv.key) for event in await watch.events(2)] == [(Event.DELETE, b"a"), (Event.PUT, b"b")]


async def test_progress_on_request_names_the_newest_revision(client: Client) -> None:
    watch = await client.watch(b"a")
    revision = (await client.put(b"unrelated")).header.revision
    await watch.send(progress_request=pb.WatchProgressRequest())
    progress = await watch.read()
    assert (progress.watch_id, progress.header.revision, len(progress.events)) == (-1, revision, 0)


async def test_quiet_watches_hear_of_progress(client: Client) -> None:
    watch = await client.watch(b"a", progress_notify=True)
    revision = (await client.put(b"unrelated")).header.revision
    progress = await watch.read()
    while progress.header.revision < revision:
        progress = await watch.read()
    assert (progress.watch_id, len(progress.events)) == (0, 0)


async def test_fragments_add_up(client: Client) -> None:
    for number in range(3):
        await client.put(b"a%d" % number, b"x" * 900_000)
    watch = await client.watch(b"a", b"b", fragment=True, prev_kv=True)
    await client.delete(b"a", b"b")
    responses = [await watch.read()]
    while responses[-1].fragment:
        responses.append(await watch.read())
    assert len(responses) > 1
    assert [event.kv.key for response in responses for event in response.events] == [b"a0", b"a1", b"a2"]


async def test_a_slow_watcher_misses_nothing(client: Client) -> None:
    """More events are pending than a watcher may hold in memory, so it must catch up from the log."""
    watch = await client.watch(b"a")
    value = b"x" * 100_000
    for number in range(150):
        await client.put(b"a", b"%03d" % number + value)
    seen = [int(event.kv.value[:3]) for event in await watch.events(150)]
    assert seen == list(range(150))


async def test_watchers_that_come_and_go_see_every_revision_once(client: Client) -> None:
    async def write() -> None:
        for number in range(300):
            await client.put(b"a%d" % (number % 7), b"%d" % number)

    async def follow(start: int) -> list[int]:
        seen: list[int] = []
        following = start
        while len(seen) < 300:
            watch = await client.watch(b"a", b"b", start_revision=following)
            for _ in range(3):
                response = await watch.read()
                seen += [event.kv.mod_revision for event in response.events]
                following = seen[-1] + 1
                if len(seen) >= 300:
                    break
            watch.cancel()
        return seen

    start = (await client.range(b"a")).header.revision + 1
    results = await asyncio.gather(follow(start), follow(start), write())
    assert results[0] == results[1] == list(range(start, start + 300))


async def test_events_have_all_fields(client: Client) -> None:
    lease = (await client.grant(60)).ID
    live = await client.watch(b"a", prev_kv=True)
    first = (await client.put(b"a", b"1", lease=lease)).header.revision
    await client.put(b"a", b"2")
    await client.delete(b"a")
    one = KeyValue(key=b"a", value=b"1", create_revision=first, mod_revision=first, version=1, lease=lease)
    two = KeyValue(key=b"a", value=b"2", create_revision=first, mod_revision=first + 1, version=2)
    deletion = Event(type=Event.DELETE, kv=KeyValue(key=b"a", mod_revision=first + 2), prev_kv=two)
    for watch in (live, await client.watch(b"a", prev_kv=True, start_revision=first)):
        assert await watch.events(3) == [Event(kv=one), Event(kv=two, prev_kv=one), deletion]


async def test_a_previous_value_that_is_compacted_is_left_out(client: Client) -> None:
    await client.put(b"a", b"1")
    second = (await client.put(b"a", b"2")).header.revision
    await client.compact(second, physical=True)
    [event] = await (await client.watch(b"a", start_revision=second, prev_kv=True)).events(1)
    assert (event.kv.value, event.HasField("prev_kv")) == (b"2", False)


@pytest.mark.parametrize(
    ("key", "range_end", "seen"),
    [
        (b"", b"", [b"\0"]),
        (b"", b"\0", [b"\0", b"a", b"b", b"\xff"]),
        (b"", b"b", [b"\0", b"a"]),
        (b"b", b"\0", [b"b", b"\xff"]),
        (b"a", b"a\0", [b"a"]),
        (b"a", b"a", None),
    ],
)
async def test_ranges(client: Client, key: bytes, range_end: bytes, seen: list[bytes] | None) -> None:
    watch = client.watch_stream()
    created = await watch.create(key, range_end)
    assert (created.created, created.canceled, created.watch_id) == (True, seen is None, 0 if seen else -1)
    if seen:
        await client.txn([], [put_op(each) for each in (b"\0", b"a", b"b", b"\xff")])
        assert [event.kv.key for event in (await watch.read()).events] == seen


async def test_a_transaction_keeps_its_order_and_its_response_in_history_too(client: Client) -> None:
    await client.put(b"m")
    live = await client.watch(b"a", b"z")
    revision = (await client.txn([], [put_op(b"x"), delete_op(b"m"), put_op(b"c")])).header.revision
    for watch in (live, await client.watch(b"a", b"z", start_revision=revision)):
        response = await watch.read()
        assert [event.kv.key for event in response.events] == [b"x", b"m", b"c"]
        assert response.header.revision == revision


async def test_filters_apply_to_history_and_unknown_ones_are_ignored(client: Client) -> None:
    first = (await client.put(b"a")).header.revision
    await client.delete(b"a")
    watch = await client.watch(b"a", start_revision=first, filters=[pb.WatchCreateRequest.NOPUT, 7])
    assert [event.type for event in (await watch.read()).events] == [Event.DELETE]


async def test_numbers_skip_those_of_the_client_and_are_not_used_again(client: Client) -> None:
    watch = client.watch_stream()
    assert (await watch.create(b"a", watch_id=1)).watch_id == 1
    assert [(await watch.create(b"a")).watch_id for _ in range(2)] == [0, 2]
    # Neither an unknown watch nor an empty request gets a response.
    await watch.send(cancel_request=pb.WatchCancelRequest(watch_id=99))
    await watch.send()
    await watch.send(cancel_request=pb.WatchCancelRequest(watch_id=0))
    assert (await watch.read()).watch_id == 0
    assert (await watch.create(b"a")).watch_id == 3
    assert (await watch.create(b"b", b"a", watch_id=1)).cancel_reason == "mvcc: watcher range is empty"


async def test_a_number_may_be_negative(client: Client) -> None:
    watch = await client.watch(b"a", watch_id=-5)
    await client.put(b"a")
    assert (await watch.read()).watch_id == -5


async def test_a_compacted_watch_keeps_its_number_until_it_is_cancelled(client: Client) -> None:
    first = (await client.put(b"a")).header.revision
    await client.compact((await client.put(b"a")).header.revision, physical=True)
    watch = await client.watch(b"a", start_revision=first, watch_id=7)
    ended = await watch.read()
    assert (ended.watch_id, ended.canceled, ended.cancel_reason) == (7, True, "")
    assert (await watch.create(b"a", watch_id=7)).canceled
    await watch.send(cancel_request=pb.WatchCancelRequest(watch_id=7))
    assert (await watch.read()).canceled
    assert not (await watch.create(b"a", watch_id=7)).canceled


async def test_a_watch_outlives_the_requests_of_its_client(client: Client) -> None:
    watch = await client.watch(b"a")
    await watch.call.done_writing()
    for value in (b"1", b"2"):
        await client.put(b"a", value)
        assert (await watch.events(1))[0].kv.value == value


async def test_requests_beyond_the_backlog_of_responses_are_all_answered(client: Client) -> None:
    watch = client.watch_stream()
    for _ in range(300):
        await watch.send(create_request=pb.WatchCreateRequest(key=b"a"))
    assert [(await watch.read()).watch_id for _ in range(300)] == list(range(300))


async def test_leases_that_expire_together_have_a_revision_each(client: Client) -> None:
    leases = [granted.ID for granted in await asyncio.gather(client.grant(3), client.grant(3))]
    keys = {b"a1": leases[0], b"a2": leases[0], b"b1": leases[1]}
    written = await client.txn([], [put_op(key, lease=lease) for key, lease in keys.items()])
    events = await (await client.watch(b"a", b"z", start_revision=written.header.revision + 1)).events(3)
    revisions = {event.kv.key: event.kv.mod_revision for event in events if event.type == Event.DELETE}
    assert revisions[b"a1"] == revisions[b"a2"] != revisions[b"b1"]


@pytest.mark.usefixtures("newer_etcd")
async def test_a_negative_start_revision_is_refused(client: Client) -> None:
    refused = await client.watch_stream().create(b"a", start_revision=-1)
    assert (refused.watch_id, refused.created, refused.canceled) == (-1, True, True)


@pytest.mark.usefixtures("newer_etcd")
async def test_progress_never_overtakes_history(client: Client) -> None:
    first = (await client.put(b"a")).header.revision
    for _ in range(5):
        await client.put(b"a", b"x" * 600_000)
    watch = client.watch_stream()
    await watch.send(create_request=pb.WatchCreateRequest(key=b"a", start_revision=first))
    await watch.send(progress_request=pb.WatchProgressRequest())
    count = 0
    while count < 6:
        response = await watch.read()
        assert response.watch_id == 0
        count += len(response.events)


@pytest.mark.usefixtures("newer_etcd")
async def test_a_watch_in_the_future_hears_of_no_progress_before_its_start(client: Client) -> None:
    now = (await client.put(b"other")).header.revision
    watch = await client.watch(b"a", start_revision=now + 3, progress_notify=True)
    await watch.send(progress_request=pb.WatchProgressRequest())
    # A watch of the present shows that an interval has passed.
    present = (await watch.create(b"b", progress_notify=True)).watch_id
    assert [present, (await watch.read()).watch_id] == [1, 1]
    for _ in range(3):
        await client.put(b"other")
    while (response := await watch.read()).watch_id == present:
        pass
    assert response.header.revision >= now + 2
