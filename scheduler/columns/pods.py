"""The pods on each node, counted for pod affinity and topology spread.

Pods with the same namespace and labels form an equivalence class. A selector ("pods with app=web") is matched against
classes, not pods, and has one column: the number of selected pods by row. Each class knows its columns, so a pod that
is added or removed updates a handful of numbers.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field

import numpy as np
from numpy.typing import NDArray

from scheduler.columns.rows import INITIAL_CAPACITY, grown
from scheduler.columns.selector_index import IndexKey, SelectorIndex, keys_of
from scheduler.model.affinity_terms import AllSelectors, PodSelector, Term
from scheduler.model.pod import PodInfo, Template

Counts = NDArray[np.int32]
PodMatcher = PodSelector | AllSelectors
NO_LABELS: Mapping[str, str] = {}

REQUIRED_NEAR, REQUIRED_AWAY, PREFERRED = "required affinity", "required anti-affinity", "preferred"


@dataclass(eq=False)
class PodCount:
    """Number of selected pods.

    Attributes:
        pod_selector: selects the pods.
        by_row: number by row.
        keys: its keys in the index.
        total: number on all rows.
        used: number of the look-up that last used the column.
    """

    pod_selector: PodMatcher
    by_row: Counts
    keys: list[IndexKey]
    total: int = 0
    used: int = 0


@dataclass(eq=False)
class TermCount:
    """Number of pods that have an affinity term.

    Attributes:
        kind: REQUIRED_NEAR, REQUIRED_AWAY or PREFERRED.
        weight: weight of a preferred term, negative for anti-affinity.
        term: the term.
        by_row: number of pods by row.
        keys: its keys in the index.
        total: number on all rows.
    """

    kind: str
    weight: int
    term: Term
    by_row: Counts
    keys: list[IndexKey]
    total: int = 0


@dataclass(eq=False)
class EquivalenceClass:
    """Pods with the same namespace and labels.

    Attributes:
        namespace: the pods' namespace.
        labels: the pods' labels.
        terminating: whether the pods are being deleted.
        rows: number of pods by row.
        counts: the columns that count these pods.
    """

    namespace: str
    labels: Mapping[str, str]
    terminating: bool
    rows: dict[int, int] = field(default_factory=dict)
    counts: list[PodCount] = field(default_factory=list)


@dataclass(slots=True)
class PlacedPod:
    """A pod on a row.

    Attributes:
        info: the pod.
        row: the row of its node.
        pod_class: its equivalence class.
    """

    info: PodInfo
    row: int
    pod_class: EquivalenceClass


class Pods:
    """All pods that have a node, assumed pods included."""

    COUNTS_MAX = 4096
    """Maximum number of `PodCount` columns; the least recently used ones are dropped."""

    def __init__(self) -> None:
        self.placed: dict[str, PlacedPod] = {}
        """By uid."""
        self.on_row: dict[int, dict[str, PodInfo]] = {}
        """By row and uid."""
        self.term_counts: dict[tuple[str, int, Term], TermCount] = {}
        """Affinity terms of the pods, by kind, weight and term."""
        self.version = 0
        """Increases with every pod that is added or removed."""
        self.terms_version = 0
        """Increases when a term is added or removed."""
        self._namespaces: dict[str, Mapping[str, str]] = {}
        self._classes: dict[tuple[str, frozenset[tuple[str, str]], bool], EquivalenceClass] = {}
        self._counts: dict[PodMatcher, PodCount] = {}
        self._class_index = SelectorIndex[EquivalenceClass]()
        self._count_index = SelectorIndex[PodCount]()
        self._term_index = SelectorIndex[TermCount]()
        self._matching: dict[Template, tuple[int, list[TermCount]]] = {}
        self._capacity = INITIAL_CAPACITY
        self._lookups = 0

    def grow(self, capacity: int) -> None:
        """Extend all columns to this number of rows."""
        self._capacity = capacity
        for count in self._counts.values():
            count.by_row = grown(count.by_row, capacity)
        for term_count in self.term_counts.values():
            term_count.by_row = grown(term_count.by_row, capacity)

    def namespace_labels(self, namespace: str) -> Mapping[str, str]:
        """Return the labels of a namespace; no labels if it is not known."""
        return self._namespaces.get(namespace, NO_LABELS)

    def known_namespace(self, namespace: str) -> Mapping[str, str] | None:
        """Return the labels of a namespace, or None if it is not known."""
        return self._namespaces.get(namespace)

    def set_namespace(self, namespace: str, labels: Mapping[str, str] | None) -> bool:
        """Set a namespace's labels, or remove it (None). Return whether they changed."""
        if self._namespaces.get(namespace) == labels:
            return False
        if labels is None:
            del self._namespaces[namespace]
        else:
            self._namespaces[namespace] = dict(labels)
        # Namespace selectors may select other pods now. Drop such columns; they are rebuilt when needed.
        for pod_selector in [pod_selector for pod_selector in self._counts if pod_selector.by_namespace_labels]:
            self._drop(pod_selector)
        self._matching.clear()
        self.version += 1
        return True

    def count(self, pod_selector: PodMatcher) -> PodCount:
        """Return the column of a selector; the first call builds it from the equivalence classes."""
        self._lookups += 1
        count = self._counts.get(pod_selector)
        if count is None:
            if len(self._counts) >= self.COUNTS_MAX:
                for stale in sorted(self._counts.values(), key=lambda one: one.used)[: self.COUNTS_MAX // 4]:
                    self._drop(stale.pod_selector)
            keys = self._class_index.narrowest(pod_selector)
            count = self._counts[pod_selector] = PodCount(pod_selector, np.zeros(self._capacity, np.int32), keys)
            self._count_index.add(count, keys)
            for pod_class in self._class_index.find(keys):
                if self._selects(pod_selector, pod_class):
                    pod_class.counts.append(count)
                    for row, number in pod_class.rows.items():
                        count.by_row[row] += number
                        count.total += number
        count.used = self._lookups
        return count

    def _drop(self, pod_selector: PodMatcher) -> None:
        count = self._counts.pop(pod_selector)
        self._count_index.remove(count, count.keys)
        for pod_class in self._class_index.find(count.keys):
            if count in pod_class.counts:
                pod_class.counts.remove(count)

    def _selects(self, pod_selector: PodMatcher, pod_class: EquivalenceClass) -> bool:
        if pod_class.terminating and not pod_selector.terminating:
            return False
        return pod_selector.matches(pod_class.namespace, self.namespace_labels(pod_class.namespace), pod_class.labels)

    def terms_matching(self, template: Template) -> list[TermCount]:
        """Return the terms of assigned pods that select a pod of this template."""
        template = template.without_volumes
        known = self._matching.get(template)
        if known is None or known[0] != self.terms_version:
            namespace_labels = self.namespace_labels(template.namespace)
            matching = [
                term_count
                for term_count in self._term_index.find(keys_of(template.namespace, template.labels))
                if term_count.term.pod_selector.matches(template.namespace, namespace_labels, template.labels)
            ]
            if len(self._matching) > 4096:
                self._matching.clear()
            known = self._matching[template] = (self.terms_version, matching)
        return known[1]

    def add(self, info: PodInfo, row: int) -> None:
        """Add a pod to a row."""
        template = info.template
        key = (info.namespace, frozenset(template.labels.items()), info.terminating)
        pod_class = self._classes.get(key)
        if pod_class is None:
            pod_class = self._classes[key] = EquivalenceClass(info.namespace, template.labels, info.terminating)
            keys = keys_of(info.namespace, template.labels)
            self._class_index.add(pod_class, keys)
            pod_class.counts = [
                count for count in self._count_index.find(keys) if self._selects(count.pod_selector, pod_class)
            ]
        self.placed[info.uid] = PlacedPod(info, row, pod_class)
        self.on_row.setdefault(row, {})[info.uid] = info
        pod_class.rows[row] = pod_class.rows.get(row, 0) + 1
        for count in pod_class.counts:
            count.by_row[row] += 1
            count.total += 1
        for kind, weight, term in terms_of(template):
            term_count = self.term_counts.get((kind, weight, term))
            if term_count is None:
                keys = self._class_index.narrowest(term.pod_selector)
                term_count = TermCount(kind, weight, term, np.zeros(self._capacity, np.int32), keys)
                self._term_index.add(term_count, keys)
                self.term_counts[kind, weight, term] = term_count
                self.terms_version += 1
            term_count.by_row[row] += 1
            term_count.total += 1
        self.version += 1

    def remove(self, uid: str) -> PlacedPod:
        """Remove a pod."""
        placed = self.placed.pop(uid)
        row, pod_class = placed.row, placed.pod_class
        here = self.on_row[row]
        del here[uid]
        if not here:
            del self.on_row[row]
        pod_class.rows[row] -= 1
        if not pod_class.rows[row]:
            del pod_class.rows[row]
            if not pod_class.rows:
                info = placed.info
                del self._classes[pod_class.namespace, frozenset(pod_class.labels.items()), info.terminating]
                self._class_index.remove(pod_class, keys_of(pod_class.namespace, pod_class.labels))
        for count in pod_class.counts:
            count.by_row[row] -= 1
            count.total -= 1
        for kind, weight, term in terms_of(placed.info.template):
            term_count = self.term_counts[kind, weight, term]
            term_count.by_row[row] -= 1
            term_count.total -= 1
            if not term_count.total:
                del self.term_counts[kind, weight, term]
                self._term_index.remove(term_count, term_count.keys)
                self.terms_version += 1
        self.version += 1
        return placed


def terms_of(template: Template) -> Iterator[tuple[str, int, Term]]:
    """Yield the affinity terms of a template's pods: kind, weight, term."""
    for term in template.affinity:
        yield REQUIRED_NEAR, 0, term
    for term in template.anti_affinity:
        yield REQUIRED_AWAY, 0, term
    for weight, term in template.preferred:
        yield PREFERRED, weight, term
