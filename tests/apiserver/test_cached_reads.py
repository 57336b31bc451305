"""Reads from the watch cache are linearizable, also when the cache is behind."""

from __future__ import annotations

import asyncio
import random
from collections.abc import AsyncIterator
from typing import Any

import pytest
from steersman import errors, kinds
from steersman.client import Api
from steersman.clock import RealClock
from steersman.core.v1 import ConfigMap
from steersman.meta.v1 import ListRequest

from apiserver.config import ServiceRange
from apiserver.history.recorder import HistoryRecorder
from apiserver.registry.allocation import Allocator
from apiserver.registry.registry import Registry
from apiserver.registry.strategy import Strategy
from apiserver.registry.write_steps import RegistryDeps
from apiserver.storage.interface import Compacted, ProgressRequest, StorageBatch, Stored
from apiserver.storage.memory import MemoryStorage
from apiserver.watchcache import progress
from apiserver.watchcache.cache import WatchCache
from apiserver.watchcache.freshness import RevisionReader
from apiserver.watchcache.watcher import CacheEntry, WatchSelector
from tests.apiserver.objects import config_map
from tests.support.apiserver.server import Served
from tests.support.eventually import eventually

MAPS = "steersman.core.v1.ConfigMaps"


async def test_many_readers_see_every_write_at_once(api: Api, served: Served) -> None:
    await api.configmaps.create(config_map("a", turn="0"))
    store_reads = served.count_reads()
    for turn in range(1, 30):
        await api.configmaps.update(config_map("a", turn=str(turn)))
        seen = await asyncio.gather(*(api.configmaps.get("a") for _ in range(40)))
        assert {found.data["turn"] for found in seen} == {str(turn)}
    assert store_reads() < 29 * 40 / 2, "most were answered from the cache"
    await api.configmaps.delete("a")
    gone = await asyncio.gather(*(api.configmaps.get("a") for _ in range(40)), return_exceptions=True)
    assert {type(found) for found in gone} == {errors.NotFound}


async def test_a_list_sees_every_write_at_once(api: Api) -> None:
    for count in range(1, 60):
        await api.configmaps.create(config_map(f"c{count:02}", kind="even" if count % 2 == 0 else "odd"))
        assert len(await api.configmaps.list()) == count
    await api.configmaps.create(config_map("elsewhere", "kube-system"))
    names = [found.metadata.name for found in await api.configmaps.list(namespace="default")]
    assert names == sorted(names)
    assert len(names) == 59


async def test_a_state_as_new_as_a_revision_is_enough(api: Api) -> None:
    made = await api.configmaps.create(config_map("a"))
    client: Any = api.configmaps
    for version in ("0", made.metadata.resource_version):
        request = ListRequest(namespace="default", resource_version=version)
        page = await client._call("List", request, client.kind.list_message)
        assert [found.metadata.name for found in page.items] == ["a"]
    for version in ("new", "²"):
        with pytest.raises(errors.Invalid, match=f"'{version}' is not a revision"):
            await client._call("List", ListRequest(resource_version=version), client.kind.list_message)


class Lagging(MemoryStorage):
    """A storage whose watches can be blocked."""

    def __init__(self) -> None:
        super().__init__(progress_s=0.01)
        self.flows = asyncio.Event()
        self.flows.set()
        self.exact = True
        self.refuses = False

    async def reports_exact_progress(self) -> bool:
        return self.exact

    async def watch(
        self, prefix: str, *, revision: int, progress_request: ProgressRequest | None = None
    ) -> AsyncIterator[StorageBatch]:
        async for batch in super().watch(prefix, revision=revision, progress_request=progress_request):
            await self.flows.wait()
            if self.refuses:
                self.refuses = False
                raise Compacted(0)
            yield batch


@pytest.fixture
async def lagging() -> AsyncIterator[tuple[Lagging, WatchCache]]:
    storage = Lagging()

    def entry_of(stored: Stored) -> CacheEntry:
        obj = ConfigMap.FromString(stored.value)
        return CacheEntry(obj.metadata.namespace, obj.metadata.name, stored.value, stored.revision, {}, {})

    prefix = f"/registry/{kinds.of(ConfigMap).qualified_plural}/"
    cache = WatchCache(storage, prefix, entry_of=entry_of, freshness=RevisionReader(storage))
    running = asyncio.create_task(cache.run())
    await cache.ready()
    yield storage, cache
    running.cancel()
    await asyncio.gather(running, return_exceptions=True)


async def test_a_read_detects_that_the_cache_is_behind(
    lagging: tuple[Lagging, WatchCache], monkeypatch: pytest.MonkeyPatch
) -> None:
    storage, cache = lagging
    assert await cache.catch_up()
    storage.flows.clear()
    revision = await storage.create("/registry/configmaps/default/a", config_map("a").SerializeToString())
    monkeypatch.setattr(progress, "CATCH_UP_TIMEOUT_S", 0.05)
    assert not await cache.catch_up()
    storage.flows.set()
    monkeypatch.setattr(progress, "CATCH_UP_TIMEOUT_S", 10)
    await eventually(lambda: cache.revision >= revision)
    assert await cache.catch_up()
    assert cache.get("/registry/configmaps/default/a") is not None


async def test_a_cache_that_hangs_is_waited_for_once(lagging: tuple[Lagging, WatchCache]) -> None:
    storage, cache = lagging
    storage.flows.clear()
    revision = await storage.create("/registry/configmaps/default/a", config_map("a").SerializeToString())
    assert not await cache.catch_up()
    async with asyncio.timeout(progress.CATCH_UP_TIMEOUT_S * 3):
        for _ in range(10):
            assert not await cache.catch_up()
    storage.flows.set()
    await eventually(lambda: cache.revision >= revision)
    assert await cache.catch_up()


async def test_inexact_progress_reports_are_detected(lagging: tuple[Lagging, WatchCache]) -> None:
    storage, _ = lagging
    storage.exact = False
    assert not await RevisionReader(storage).is_exact()


async def test_the_cache_reports_values_that_cannot_be_decoded(lagging: tuple[Lagging, WatchCache]) -> None:
    storage, cache = lagging
    revision = await storage.create("/registry/configmaps/default/b", b"\xff\xff")
    await eventually(lambda: cache.has_undecodable)
    await storage.update("/registry/configmaps/default/b", config_map("b").SerializeToString(), revision=revision)
    await eventually(lambda: not cache.has_undecodable)


def registry_on(storage: Lagging) -> Registry:
    """Return a registry of config maps on a storage whose watches can be blocked."""
    around = RegistryDeps(
        storage=storage,
        clock=RealClock(),
        new_uid=str,
        new_suffix=str,
        allocator=Allocator(storage, ServiceRange(), random.Random(1)),
        freshness=RevisionReader(storage),
        history=HistoryRecorder(storage, RealClock(), 0),
    )
    return Registry(kinds.of(ConfigMap), Strategy(), around)


@pytest.mark.parametrize(("count", "is_remembered"), [(5, True), (1000, False)])
async def test_only_small_sets_of_labels_are_remembered(count: int, is_remembered: bool) -> None:
    registry = registry_on(Lagging())
    labels = {f"label-{number}": "value" for number in range(count)}
    stored = Stored("key", ConfigMap(metadata={"labels": labels}).SerializeToString(), 1)
    first, second = registry.entry(stored), registry.entry(stored)
    assert first.labels == labels
    assert (first.labels is second.labels) == is_remembered


async def test_a_cache_that_is_not_filled_has_no_state_however_old() -> None:
    storage = Lagging()
    await storage.create("/registry/configmaps/default/a", config_map("a").SerializeToString())
    registry = registry_on(storage)
    assert await registry.read_all(WatchSelector(), since=0) is None
    running = asyncio.create_task(registry.cache.run())
    await registry.cache.ready()
    found = await registry.read_all(WatchSelector(), since=0)
    assert found is not None
    assert [key for key, _ in found[0]] == ["/registry/configmaps/default/a"]
    running.cancel()
    await asyncio.gather(running, return_exceptions=True)


async def test_waiting_reads_bypass_the_cache_if_a_value_becomes_undecodable() -> None:
    storage = Lagging()
    revision = await storage.create("/registry/configmaps/default/a", config_map("a").SerializeToString())
    registry = registry_on(storage)
    running = asyncio.create_task(registry.cache.run())
    await registry.cache.ready()
    storage.flows.clear()
    revision = await storage.update("/registry/configmaps/default/a", b"\xff\xff", revision=revision)
    newest = asyncio.create_task(registry.read_all(WatchSelector(), since=None))
    old = asyncio.create_task(registry.read_all(WatchSelector(), since=revision))
    await eventually(lambda: registry.cache._progress.count_waiters() == 2)
    storage.flows.set()
    assert await newest is None
    assert await old is None
    assert await registry.read_all(WatchSelector(), since=0) is None
    running.cancel()
    await asyncio.gather(running, return_exceptions=True)


async def test_a_store_that_was_restored_is_read_itself_and_then_again(lagging: tuple[Lagging, WatchCache]) -> None:
    storage, cache = lagging
    key = "/registry/configmaps/default/a"
    backup = MemoryStorage()
    await backup.create(key, config_map("a", turn="kept").SerializeToString())
    revision = await storage.create(key, config_map("a", turn="kept").SerializeToString())
    for turn in range(5):
        revision = await storage.update(key, config_map("a", turn=str(turn)).SerializeToString(), revision=revision)
    await eventually(lambda: cache.revision == revision)
    storage._values, storage._history, storage._revision = backup._values, backup._history, backup._revision
    assert not await cache.catch_up()
    await eventually(lambda: cache.revision == backup._revision)
    assert await cache.catch_up()
    entry = cache.get(key)
    assert entry is not None
    assert ConfigMap.FromString(entry.data).data["turn"] == "kept"


async def test_the_cache_forgets_an_undecodable_value_after_its_deletion(
    lagging: tuple[Lagging, WatchCache],
) -> None:
    storage, cache = lagging
    revision = await storage.create("/registry/configmaps/default/b", b"\xff\xff")
    await eventually(lambda: cache.has_undecodable)
    storage.flows.clear()
    revision = await storage.delete("/registry/configmaps/default/b", revision=revision)
    # The deletion was compacted, so the cache has to list again.
    storage.refuses = True
    storage.flows.set()
    await eventually(lambda: cache.revision == revision)
    assert not cache.has_undecodable


async def test_questions_at_the_same_time_are_shared() -> None:
    class Counting(MemoryStorage):
        asked = 0

        async def revision(self) -> int:
            self.asked += 1
            await asyncio.sleep(0)
            return await super().revision()

    storage = Counting()
    freshness = RevisionReader(storage)
    first = await asyncio.gather(*(freshness.revision() for _ in range(100)))
    assert storage.asked <= 2
    written = await storage.create("/a", b"")
    assert written > max(first)
    assert await freshness.revision() >= written
