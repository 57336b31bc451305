"""An index that finds the pods that a selector may select, and the selectors that may select a pod.

A pod is filed under all its `keys_of`, a selector under one of its `alternatives_of`. They share a key if the
selector matches, and then exactly one:

    pod {app: web, tier: 1} in shop       (shop, app, web), (shop, tier, 1), (shop,), ()
    "app in (web, db)" in shop            (shop, app, web), (shop, app, db)
    "app notin (db)" in shop              (shop,)
    "app=web" in namespaces with a label  ()
"""

from __future__ import annotations

from collections.abc import Hashable, Iterable, Iterator, Mapping
from typing import Generic, TypeVar

from steersman.rules.selectors import IN

from scheduler.model.affinity_terms import AllSelectors, PodSelector

T = TypeVar("T", bound=Hashable)
IndexKey = tuple[str, ...]


def keys_of(namespace: str, labels: Mapping[str, str]) -> list[IndexKey]:
    """Return the keys of a pod."""
    return [(), (namespace,), *((namespace, key, value) for key, value in labels.items())]


def alternatives_of(pod_selector: PodSelector | AllSelectors) -> Iterator[list[IndexKey]]:
    """Yield at least one list of keys, the widest last. Every selected pod has one key of each list."""
    for each in pod_selector.selectors if isinstance(pod_selector, AllSelectors) else (pod_selector,):
        if each.namespace_selector is None:
            for requirement in each.selector.requirements:
                # With several namespaces and several values, the keys would be their product.
                if requirement.operator == IN and min(len(each.namespaces), len(requirement.values)) <= 1:
                    yield [(name, requirement.key, value) for name in each.namespaces for value in requirement.values]
            yield [(name,) for name in each.namespaces]
    yield [()]


class SelectorIndex(Generic[T]):
    """Items by key, in the order in which they were added."""

    def __init__(self) -> None:
        self._items: dict[IndexKey, dict[T, None]] = {}

    def add(self, item: T, keys: Iterable[IndexKey]) -> None:
        """File an item under keys."""
        for key in keys:
            self._items.setdefault(key, {})[item] = None

    def remove(self, item: T, keys: Iterable[IndexKey]) -> None:
        """Remove an item from the keys with which it was added."""
        for key in keys:
            del self._items[key][item]
            if not self._items[key]:
                del self._items[key]

    def find(self, keys: Iterable[IndexKey]) -> list[T]:
        """Return the items under any of the keys."""
        return [item for key in keys for item in self._items.get(key, ())]

    def narrowest(self, pod_selector: PodSelector | AllSelectors) -> list[IndexKey]:
        """Return the keys of a selector under which this index of pods has the fewest items."""
        return min(alternatives_of(pod_selector), key=lambda keys: sum(len(self._items.get(key, ())) for key in keys))
