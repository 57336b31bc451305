"""Filter results and scores of all nodes for the pods of one template, updated row by row.

Most plugins judge a node by the node itself and the pods on it. Such results stay valid until the row changes. Between
two decisions on pods of the same template only one or two rows change, so a decision costs little more than finding the
best score.
"""

from __future__ import annotations

from collections.abc import Sequence

import numpy as np
from numpy.typing import NDArray

from scheduler.columns.cluster import Cluster
from scheduler.columns.rows import Rows
from scheduler.model.pod import Template
from scheduler.model.reasons import FREE_ROW, PASS, Codes
from scheduler.plugins.plugin import CLUSTER, NODE, PODS, Plugin, Scores, size


class TemplateCache:
    """Results of the plugins that read nodes and the pods on them.

    Attributes:
        template: the pods' template.
        codes: the first reason to refuse each row, or PASS.
        feasible: whether a row passes.
        total: weighted scores of the plugins that do not normalize, by row.
        masked: `total` where feasible, -1 elsewhere.
        raw: scores of the plugins that normalize, by the plugin's position and by row; absent if all are equal.
        used: number of the last look-up.
    """

    def __init__(self, template: Template, plugins: Sequence[tuple[Plugin, int]]) -> None:
        self.template = template
        self.codes: Codes = np.zeros(0, np.int32)
        self.feasible: NDArray[np.bool_] = np.zeros(0, np.bool_)
        self.total: Scores = np.zeros(0, np.int64)
        self.masked: Scores = np.zeros(0, np.int64)
        self.raw: dict[int, Scores] = {}
        self.used = 0
        self._node_filters = [plugin for plugin, _ in plugins if plugin.filters and plugin.reads == NODE]
        self._pod_filters = [plugin for plugin, _ in plugins if plugin.filters and plugin.reads == PODS]
        cached = [
            (position, plugin, weight)
            for position, (plugin, weight) in enumerate(plugins)
            if plugin.scores and plugin.reads != CLUSTER
        ]
        self._normalizing = [(position, plugin) for position, plugin, _ in cached if plugin.normalizes]
        self._node_scores = [(p, w) for _, p, w in cached if p.reads == NODE and not p.normalizes]
        self._pod_scores = [(p, w) for _, p, w in cached if p.reads == PODS and not p.normalizes]
        self._versioned = [plugin for plugin, _ in plugins if type(plugin).version is not Plugin.version]
        self._node_codes: Codes = np.zeros(0, np.int32)
        self._node_total: Scores = np.zeros(0, np.int64)
        self._altered = self._touched = -1
        self._version: tuple[int, ...] = ()
        self._feasible_rows: NDArray[np.intp] | None = None

    @property
    def feasible_rows(self) -> NDArray[np.intp]:
        """The rows that pass. They are searched again only after one has begun or ceased to."""
        if self._feasible_rows is None:
            self._feasible_rows = np.flatnonzero(self.feasible)
            self._feasible_rows.flags.writeable = False
        return self._feasible_rows

    def refresh(self, cluster: Cluster) -> None:
        """Recompute the rows that changed since the last call."""
        height = cluster.height
        rows = cluster.rows
        version = tuple(plugin.version(cluster) for plugin in self._versioned)
        altered = rows.altered.since(self._altered) if self._altered >= 0 else None
        touched = rows.touched.since(self._touched) if self._touched >= 0 else None
        self._altered, self._touched = rows.altered.position, rows.touched.position
        everything = slice(0, height)
        if altered is None or touched is None or version != self._version or height != len(self.codes):
            self._version = version
            self._allocate(height)
            self._filter_nodes(cluster, everything)
            self._filter_pods(cluster, everything)
            return
        if altered:
            if len(altered) * 4 > height:
                self._filter_nodes(cluster, everything)
                self._filter_pods(cluster, everything)
                return
            self._filter_nodes(cluster, np.array(altered, np.intp))
        changed = touched if not altered else [*{*touched, *altered}]
        if changed:
            self._filter_pods(cluster, everything if len(changed) * 4 > height else np.array(changed, np.intp))

    def _allocate(self, height: int) -> None:
        self.codes = np.zeros(height, np.int32)
        self.feasible = np.zeros(height, np.bool_)
        self.total = np.zeros(height, np.int64)
        self.masked = np.zeros(height, np.int64)
        self.raw = {}
        self._feasible_rows = None
        self._node_codes = np.zeros(height, np.int32)
        self._node_total = np.zeros(height, np.int64)

    def _filter_nodes(self, cluster: Cluster, rows: Rows) -> None:
        """Run the plugins that read nodes alone."""
        codes = np.where(cluster.rows.valid[rows], PASS, FREE_ROW).astype(np.int32)
        self._node_codes[rows] = first_failures(codes, self._node_filters, self.template, cluster, rows)
        total = np.zeros(size(rows), np.int64)
        for plugin, weight in self._node_scores:
            scores = plugin.score(self.template, cluster, rows)
            if scores is not None:
                total += weight * scores
        self._node_total[rows] = total
        for position, plugin in self._normalizing:
            scores = plugin.score(self.template, cluster, rows)
            if scores is not None:
                column = self.raw.get(position)
                if column is None:
                    column = self.raw[position] = np.zeros(len(self.codes), np.int64)
                column[rows] = scores
            elif position in self.raw:
                self.raw[position][rows] = 0

    def _filter_pods(self, cluster: Cluster, rows: Rows) -> None:
        """Run the plugins that also read the pods on a node, and combine all results."""
        codes = first_failures(self._node_codes[rows].copy(), self._pod_filters, self.template, cluster, rows)
        total = self._node_total[rows].copy()
        for plugin, weight in self._pod_scores:
            scores = plugin.score(self.template, cluster, rows)
            if scores is not None:
                total += weight * scores
        feasible = codes == PASS
        self.codes[rows] = codes
        # As bytes, because NumPy's comparison takes several times as long for the usual single row.
        if feasible.tobytes() != self.feasible[rows].tobytes():
            self.feasible[rows] = feasible
            self._feasible_rows = None
        self.total[rows] = total
        self.masked[rows] = np.where(feasible, total, -1)


class TemplateCaches:
    """The caches of a profile's templates, at most `CACHES_MAX`. The least recently used ones are dropped."""

    CACHES_MAX = 256

    def __init__(self, plugins: Sequence[tuple[Plugin, int]], cluster: Cluster) -> None:
        self._plugins = plugins
        self._cluster = cluster
        self._caches: dict[Template, TemplateCache] = {}
        self._lookups = 0

    def get(self, template: Template) -> TemplateCache:
        """Return the refreshed cache of a template."""
        self._lookups += 1
        cache = self._caches.get(template)
        if cache is None:
            if len(self._caches) >= self.CACHES_MAX:
                for stale in sorted(self._caches.values(), key=lambda one: one.used)[: self.CACHES_MAX // 4]:
                    del self._caches[stale.template]
            cache = self._caches[template] = TemplateCache(template, self._plugins)
        cache.used = self._lookups
        try:
            cache.refresh(self._cluster)
        except BaseException:
            # A plugin failed halfway; part of the cache is stale.
            del self._caches[template]
            raise
        return cache


def first_failures(codes: Codes, plugins: Sequence[Plugin], template: Template, cluster: Cluster, rows: Rows) -> Codes:
    """Run filters in order and write the first refusal of each row that passed so far into `codes`; return them."""
    for plugin in plugins:
        refused = plugin.filter(template, cluster, rows)
        if refused is not None:
            np.copyto(codes, refused, where=codes == PASS)
    return codes
