"""A change is matched only against the watchers that it may concern, and large groups get batches."""

import asyncio

from steersman.rules.selectors import of_map
from steersman.testing import run_virtual

from apiserver.watchcache.fanout import PROMPT_MAX, WatcherSet
from apiserver.watchcache.watcher import CacheEntry, CacheEvent, CacheWatcher, WatchOptions, WatchSelector


def test_watchers_of_other_names_namespaces_and_nodes_are_not_looked_at():
    def selectors(namespace, name, node):
        return [
            WatchSelector(namespace, name),
            WatchSelector("", name),
            WatchSelector(namespace, fields=of_map({"metadata.name": name})),
            WatchSelector(namespace),
            WatchSelector(fields=of_map({"spec.nodeName": node})),
        ]

    concerned = [CacheWatcher(each) for each in (*selectors("shop", "web", "n1"), WatchSelector())]
    others = [CacheWatcher(each) for each in (*selectors("blog", "db", "n2"), WatchSelector("blog", "web"))]
    watchers = WatcherSet(("spec.nodeName",))
    for each in (*concerned, *others):
        watchers.add(each)
    entry = CacheEntry("shop", "web", b"", 1, {}, {"spec.nodeName": "n1"})
    for event in (CacheEvent(1, None, entry), CacheEvent(2, entry, None)):
        assert {each for group in watchers.candidates(event) for each in group.watchers} == set(concerned)
    for each in (*concerned, *others):
        watchers.remove(each)
    assert not len(watchers)


def batches_of(count, changes, **options):
    """Return the time and the size of each batch of the last of `count` equal watchers, for 100 changes per second."""

    async def main():
        loop, watchers, batches = asyncio.get_running_loop(), WatcherSet(()), []
        for _ in range(count - 1):
            watchers.add(CacheWatcher(WatchSelector()))
        watchers.add(last := CacheWatcher(WatchSelector(), options=WatchOptions(**options)))
        began = loop.time()

        async def read():
            while sum(size for _, size in batches) < changes:
                batch = await last.next_batch()
                batches.append((round(loop.time() - began, 2), len(batch)))

        reading = asyncio.create_task(read())
        await asyncio.sleep(0)
        for revision in range(changes):
            event = CacheEvent(revision, None, CacheEntry("shop", "web", b"", revision, {}, {}))
            [group] = watchers.candidates(event)
            group.notify(event)
            await asyncio.sleep(0.01)
        await asyncio.wait_for(reading, 10)
        return batches

    return run_virtual(main())


def test_a_large_group_gets_the_first_change_at_once_and_the_rest_in_batches():
    assert batches_of(1000, 50) == [(0, 1), (1, 49)]


def test_a_small_group_and_an_urgent_watcher_get_each_change_at_once():
    at_once = [(number / 100, 1) for number in range(50)]
    assert batches_of(PROMPT_MAX, 50) == at_once
    assert batches_of(1000, 50, is_urgent=True) == at_once
