"""The only member of a cluster drops applied entries from memory, and loses nothing by it."""

from __future__ import annotations

from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from pathlib import Path

import pytest
from etcd.log_pb2 import MembershipChange
from etcd.rpc_pb2 import Member, PutRequest

from store.bootstrap import Store, open_store
from store.config import StoreConfig
from store.raft import proposer as kinds
from store.raft.log import snapshotter, wal
from tests.store.process import free_port
from tests.support.eventually import eventually

VALUE = b"v" * snapshotter.SINGLE_MEMBER_BYTES


def peer_url() -> str:
    return f"http://127.0.0.1:{free_port()}"


@asynccontextmanager
async def member(folder: Path, name: str, peers: dict[str, str]) -> AsyncIterator[Store]:
    store = await open_store(
        StoreConfig(
            name=name,
            data_dir=folder / name,
            client_urls=("http://127.0.0.1:0",),
            advertise_client_urls=("http://127.0.0.1:2379",),
            peer_urls=(peers[name],),
            advertise_peer_urls=(peers[name],),
            initial_cluster={each: (url,) for each, url in peers.items()},
            initial_state="new" if len(peers) == 1 else "existing",
            insecure=True,
            serve_peers=True,
        )
    )
    try:
        await store.start()
        yield store
    finally:
        await store.stop()


async def write_and_release(store: Store, numbers: range) -> None:
    for number in numbers:
        await store.proposer.propose(kinds.PUT, PutRequest(key=b"%d" % number, value=VALUE).SerializeToString())
    store.snapshots.release_applied()


def count_keys(store: Store) -> int:
    return len(store.replica.state_machine.keyspace.live)


@pytest.mark.parametrize("has_older_snapshot", [False, True])
async def test_a_new_member_gets_the_released_entries_in_a_snapshot(tmp_path: Path, has_older_snapshot: bool) -> None:
    peers = {"a": peer_url(), "b": peer_url()}
    async with member(tmp_path, "a", {"a": peers["a"]}) as first:
        await write_and_release(first, range(5))
        if has_older_snapshot:
            await first.snapshots.take()
        await write_and_release(first, range(5, 10))
        learner = Member(ID=7, peerURLs=[peers["b"]], isLearner=True)
        await first.proposer.change_members(MembershipChange(kind=MembershipChange.ADD_LEARNER, member=learner))
        async with member(tmp_path, "b", peers) as second:
            await eventually(lambda: count_keys(second) == 10, 20)
            assert second.snapshots.index > 10


async def test_released_entries_after_a_snapshot_stay_on_the_disk(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(wal, "SEGMENT_BYTES", 1)
    peers = {"a": peer_url()}
    async with member(tmp_path, "a", peers) as store:
        await write_and_release(store, range(5))
        await store.snapshots.take()
        await write_and_release(store, range(5, 15))
        store.snapshots.compact_log()
    async with member(tmp_path, "a", peers) as store:
        await store.proposer.barrier()
        assert count_keys(store) == 15


async def test_released_entries_count_towards_the_next_snapshot(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(snapshotter, "LOG_BYTES", 8 * len(VALUE))
    async with member(tmp_path, "a", {"a": peer_url()}) as store:
        await write_and_release(store, range(10))
        await eventually(lambda: store.snapshots.index)
