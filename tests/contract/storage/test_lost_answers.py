"""Writes whose answer is lost: the store has carried them out, and the storage finds that out."""

from __future__ import annotations

import asyncio
import signal
from collections.abc import AsyncIterator, Awaitable, Callable
from pathlib import Path
from typing import Any

import grpc
import pytest

from apiserver import errors
from apiserver.storage.etcd import EtcdStorage, open_channels
from apiserver.storage.interface import CreateKey, KeyChanged, KeyExists
from tests.store.process import StoreProcess


class LossyChannel:
    """A channel that loses the answers of transactions while `losing` is set; `meanwhile` runs after each."""

    def __init__(self, channel: Any) -> None:
        self._channel = channel
        self.losing = 0
        self.meanwhile: Callable[[], Awaitable[object]] | None = None

    def __getattr__(self, name: str) -> Any:
        return getattr(self._channel, name)

    def unary_unary(self, path: str, **arguments: Any) -> Callable[..., Any]:
        method = self._channel.unary_unary(path, **arguments)

        async def call(request: Any, timeout: float) -> Any:
            answer = await method(request, timeout=timeout)
            if path.endswith(("/Txn", "/RunGroup")) and self.losing:
                self.losing -= 1
                if self.meanwhile:
                    await self.meanwhile()
                metadata = grpc.aio.Metadata()
                raise grpc.aio.AioRpcError(grpc.StatusCode.UNAVAILABLE, metadata, metadata, "the answer was lost")
            return answer

        return call


@pytest.fixture(params=["store", "etcd"])
async def lossy(request: pytest.FixtureRequest) -> AsyncIterator[tuple[EtcdStorage, LossyChannel]]:
    [channel] = open_channels([request.getfixturevalue(request.param)], authority=None, certificate=None, key=None)
    losing = LossyChannel(channel)
    yield EtcdStorage([losing]), losing  # type: ignore[list-item]
    await channel.close()


async def test_each_write_is_carried_out_once(lossy: tuple[EtcdStorage, LossyChannel], prefix: str) -> None:
    storage, channel = lossy
    key = f"{prefix}a"
    channel.losing = 2
    created = await storage.create(key, b"1", also_create=[CreateKey(f"{prefix}reserved", b"a")])
    found = await storage.get(key)
    assert found is not None and (found.value, found.revision) == (b"1", created)

    channel.losing = 1
    updated = await storage.update(key, b"2", revision=created)
    assert await storage.revision() == updated, "nothing else was written"

    channel.losing = 1
    await storage.delete(key, revision=updated)
    assert await storage.get(key) is None


async def test_writes_made_at_once_are_carried_out_once(lossy: tuple[EtcdStorage, LossyChannel], prefix: str) -> None:
    storage, channel = lossy
    before = await storage.revision()
    channel.losing = 1
    keys = [f"{prefix}{number}" for number in range(4)]
    revisions = await asyncio.gather(*(storage.create(key, b"1") for key in keys))
    assert sorted(revisions) == [before + 1 + index for index in range(4)]


async def test_another_writer_is_still_noticed(lossy: tuple[EtcdStorage, LossyChannel], prefix: str) -> None:
    storage, channel = lossy
    key = f"{prefix}a"
    created = await storage.create(key, b"theirs")
    channel.losing = 1
    with pytest.raises(KeyExists):
        await storage.create(key, b"ours")
    await storage.update(key, b"theirs again", revision=created)
    channel.losing = 1
    with pytest.raises(KeyChanged):
        await storage.update(key, b"ours", revision=created)


async def test_a_write_is_found_below_later_ones(lossy: tuple[EtcdStorage, LossyChannel], prefix: str) -> None:
    """The scheduler binds a new pod before the apiserver repeats its creation."""
    storage, channel = lossy
    key, written = f"{prefix}a", []

    async def others_write() -> None:
        for value in (b"theirs", b"theirs again"):
            found = await storage.get(key)
            assert found is not None
            written.append(found.revision)
            await storage.update(key, value, revision=found.revision)

    channel.meanwhile = others_write
    channel.losing = 1
    assert await storage.create(key, b"ours") == written[0]
    found = await storage.get(key)
    assert found is not None
    channel.losing = 1
    assert await storage.update(key, b"ours as well", revision=found.revision) == written[2]
    found = await storage.get(key)
    assert found is not None and found.value == b"theirs again"

    async def others_compact() -> None:
        await others_write()
        await storage.compact(await storage.revision())

    channel.meanwhile = others_compact
    channel.losing = 1
    with pytest.raises(errors.StorageUnavailable, match="may have been carried out"):
        await storage.update(key, b"ours at last", revision=found.revision)


async def test_a_repeated_deletion_spares_a_new_object(lossy: tuple[EtcdStorage, LossyChannel], prefix: str) -> None:
    storage, channel = lossy
    key = f"{prefix}a"
    created = await storage.create(key, b"old")
    channel.meanwhile = lambda: storage.create(key, b"new")
    channel.losing = 1
    await storage.delete(key, revision=created)
    found = await storage.get(key)
    assert found is not None and found.value == b"new"


@pytest.mark.slow
async def test_a_frozen_member_is_left(tmp_path: Path) -> None:
    frozen, healthy = StoreProcess(tmp_path / "frozen"), StoreProcess(tmp_path / "healthy")
    channels = open_channels(
        [f"http://{each.target}" for each in (frozen, healthy)], authority=None, certificate=None, key=None
    )
    try:
        storage = EtcdStorage(channels)
        frozen.start()
        await storage.create("/a", b"1")
        healthy.start()
        # With a storage of its own, so that no failed call moves it.
        watch = EtcdStorage(channels).watch("/", revision=0)
        assert (await anext(watch)).events[0].key == "/a"
        frozen.signal(signal.SIGSTOP)
        assert await storage.get("/a") is None, "the other store has no such key"
        with pytest.raises(errors.StorageUnavailable, match="silent"):
            while True:
                await anext(watch)
    finally:
        for channel in channels:
            await channel.close()
        frozen.kill()
        healthy.kill()


class LearnerChannel:
    """A channel to a member without a vote."""

    def unary_unary(self, _path: str, **_arguments: Any) -> Callable[..., Any]:
        async def call(_request: Any, timeout: float) -> Any:
            metadata, text = grpc.aio.Metadata(), "etcdserver: rpc not supported for learner"
            raise grpc.aio.AioRpcError(grpc.StatusCode.FAILED_PRECONDITION, metadata, metadata, text)

        return call

    stream_stream = unary_unary


async def test_a_learner_is_left_for_another_member(store: str, prefix: str) -> None:
    [channel] = open_channels([store], authority=None, certificate=None, key=None)
    storage = EtcdStorage([LearnerChannel(), channel])  # type: ignore[list-item]
    created = await storage.create(f"{prefix}a", b"1")
    assert await storage.revision() >= created
    await channel.close()


async def test_a_watch_leaves_a_member_that_fails_writes(store: str) -> None:
    channels = open_channels([store, store], authority=None, certificate=None, key=None)
    first = LossyChannel(channels[0])
    storage = EtcdStorage([first, channels[1]])
    try:
        batches = storage.watch("/leaves/", revision=await storage.create("/leaves/a", b"1") - 1)
        await anext(batches)
        first.losing = 1
        await storage.create("/leaves/b", b"1")
        with pytest.raises(errors.StorageUnavailable, match="left a member"):
            async with asyncio.timeout(10):
                async for _ in batches:
                    pass
    finally:
        for channel in channels:
            await channel.close()
