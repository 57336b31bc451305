"""A change is matched only against the watchers that it may concern."""

from steersman.rules.selectors import of_map

from apiserver.watchcache.watcher import CacheEntry, CacheEvent, CacheWatcher, WatcherSet, WatchSelector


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
    assert watchers.candidates(CacheEvent(1, None, entry)) == set(concerned)
    assert watchers.candidates(CacheEvent(2, entry, None)) == set(concerned)
    for each in (*concerned, *others):
        watchers.remove(each)
    assert not len(watchers)
