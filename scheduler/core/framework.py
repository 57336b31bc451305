"""One scheduling decision: run a profile's filters and scores on all nodes and select the best one.

template cache -> filters that read the whole cluster -> weighted scores -> best row, ties broken at random
"""

from __future__ import annotations

from collections.abc import Callable, Mapping
from dataclasses import dataclass
from typing import TYPE_CHECKING

import numpy as np
from numpy.typing import NDArray

from scheduler.columns.cluster import Cluster
from scheduler.columns.pods import REQUIRED_AWAY
from scheduler.core.template_cache import TemplateCache, TemplateCaches, first_failures
from scheduler.model.extender import ExtenderSpec
from scheduler.model.pod import PodInfo, Template
from scheduler.model.reasons import FREE_ROW, PASS, Codes, Diagnosis, Reason, Reasons
from scheduler.model.volumes import VolumePlan
from scheduler.plugins import default_preemption
from scheduler.plugins.default_preemption import Preemption
from scheduler.plugins.node_resources_fit import NodeResourcesFit
from scheduler.plugins.plugin import (
    CLUSTER,
    NAMESPACE_CHANGED,
    NODE_CHANGED,
    POD_ADDED,
    POD_REMOVED,
    STORAGE_CHANGED,
    Plugin,
    Scores,
)
from scheduler.plugins.volumes.volume_binding import BIND_TIMEOUT_S, VolumeBinding

if TYPE_CHECKING:
    import random

FIT = NodeResourcesFit.name
# An extender may look at anything, so any event may help pods that it refused.
ALL_EVENTS = frozenset({POD_ADDED, POD_REMOVED, NODE_CHANGED, NAMESPACE_CHANGED, STORAGE_CHANGED})


@dataclass(frozen=True)
class Profile:
    """Plugins, preemption and extenders of one scheduler name.

    Attributes:
        name: the scheduler name, `spec.schedulerName` of the pods.
        plugins: plugins and the weights of their scores, in filter order.
        preemption: whether its pods may preempt others.
        extenders: external services that filter and score nodes.
    """

    name: str
    plugins: tuple[tuple[Plugin, int], ...]
    preemption: bool = True
    extenders: tuple[ExtenderSpec, ...] = ()


@dataclass(frozen=True)
class SelectedNode:
    """The node selected for a pod.

    Attributes:
        row: the node's row.
        node: the node's name.
        score: its weighted score, without parts that are equal for all nodes.
        feasible: number of feasible nodes.
    """

    row: int
    node: str
    score: int
    feasible: int


def tally(codes: Codes) -> dict[int, int]:
    """Return the number of rows by refusal code."""
    counts = np.bincount(codes - FREE_ROW)
    return {
        int(number) + FREE_ROW: int(counts[number]) for number in np.flatnonzero(counts) if number > PASS - FREE_ROW
    }


class Framework:
    """Runs the plugins of one profile."""

    def __init__(self, profile: Profile, cluster: Cluster, reasons: Reasons, source: random.Random) -> None:
        self.profile = profile
        self.cluster = cluster
        self.reasons = reasons
        self._source = source
        self._caches = TemplateCaches(profile.plugins, cluster)
        self.filters = [plugin for plugin, _ in profile.plugins if plugin.filters]
        self._order = {plugin.name: position for position, plugin in enumerate(self.filters)}
        self._cached_filters = [plugin for plugin in self.filters if plugin.reads != CLUSTER]
        self.cluster_filters = [plugin for plugin in self.filters if plugin.reads == CLUSTER]
        self.cluster_scores = [(p, w) for p, w in profile.plugins if p.scores and p.reads == CLUSTER]

        self.requeue_on: dict[str, frozenset[str]] = {
            **{plugin.name: plugin.requeue_on for plugin in self.cluster_filters},
            **dict.fromkeys((extender.name for extender in profile.extenders), ALL_EVENTS),
        }
        """Events that may turn a refusal into a pass, by plugin, for plugins that read more than the node."""
        self._last: Codes = np.zeros(0, np.int32)
        """The first refusal of each row in the last decision that found no node."""
        self._prefilters = [p for p in self.filters if type(p).prefilter_rows is not Plugin.prefilter_rows]

    def prefilter_rows(self, template: Template) -> NDArray[np.intp] | None:
        """Return the only rows that can pass, or None if any may."""
        found: NDArray[np.intp] | None = None
        for plugin in self._prefilters:
            rows = plugin.prefilter_rows(template, self.cluster)
            if rows is not None:
                found = rows if found is None else np.intersect1d(found, rows)
        return found

    def decide(self, pod: PodInfo, *, preferred: int | None = None) -> SelectedNode | Diagnosis:
        """Select a node for a pod, or return why none is feasible.

        Args:
            pod: the pod.
            preferred: a row to select whatever the scores if it is feasible, such as that of the nominated node.
        """
        template = pod.template
        rows = self.prefilter_rows(template)
        if rows is not None:
            return self._decide_among(template, rows)
        cache = self._caches.get(template.without_volumes)
        masked = cache.masked
        late: Codes | None = None
        for plugin in self.cluster_filters:
            refused = plugin.filter(template, self.cluster, slice(0, self.cluster.height))
            if refused is not None:
                late = refused if late is None else np.where(late == PASS, refused, late)
        if late is not None:
            masked = np.where(late == PASS, masked, -1)
        if preferred is not None and masked[preferred] >= 0:
            masked = np.full_like(masked, -1)
            masked[preferred] = 0
        selected = self._best(cache, masked, template)
        if selected is not None:
            return selected
        self._last = cache.codes if late is None else np.where(cache.codes == PASS, late, cache.codes)
        return self.diagnose(template, self._last)

    def rank(self, template: Template) -> dict[str, int]:
        """Return the feasible nodes for a pod of this template with their scores."""
        cluster = self.cluster
        codes = first_failures(self._free_rows(), self.filters, template, cluster, slice(0, cluster.height))
        passing = np.flatnonzero(codes == PASS)
        total = np.zeros(len(passing), np.int64)
        if len(passing):
            for _, scaled in self.scores(template, passing):
                total += scaled
        return {cluster.node_name(row): score for row, score in zip(passing.tolist(), total.tolist(), strict=True)}

    def extenders_for(self, template: Template) -> tuple[ExtenderSpec, ...]:
        """Return the extenders that are interested in pods of a template."""
        return tuple(one for one in self.profile.extenders if one.is_interested(template))

    def pick_best(self, scores: Mapping[str, int]) -> tuple[str, int]:
        """Return the node with the highest score, and the score. Ties are broken at random."""
        highest = max(scores.values())
        nodes = [node for node, score in scores.items() if score == highest]
        return nodes[0] if len(nodes) == 1 else nodes[self._source.randrange(len(nodes))], highest

    def passes_filters(self, template: Template, row: int, *, cluster_wide: bool = False) -> bool:
        """Return whether a node passes the filters that read only the node and its pods; or all, if `cluster_wide`."""
        if not self.cluster.rows.valid[row]:
            return False
        codes = np.zeros(1, np.int32)
        rows = np.array([row], np.intp)
        filters = self.filters if cluster_wide else self._cached_filters
        return int(first_failures(codes, filters, template, self.cluster, rows)[0]) == PASS

    def reserve(self, template: Template, row: int) -> VolumePlan | None:
        """Return the volume bindings that a pod needs before it is bound to a feasible row, or None."""
        for plugin in self.filters:
            plan = plugin.reserve(template, self.cluster, row)
            if plan is not None:
                return plan
        return None

    @property
    def volumes_timeout_s(self) -> int:
        """Maximum time between the selection of a node and the binding of the pod's volumes, seconds."""
        return next((p.timeout_s for p in self.filters if isinstance(p, VolumeBinding)), BIND_TIMEOUT_S)

    def _best(self, cache: TemplateCache, masked: Scores, template: Template) -> SelectedNode | None:
        rows = cache.feasible_rows if masked is cache.masked else np.flatnonzero(masked >= 0)
        if not len(rows):
            return None
        added: Scores | None = None
        for position, column in cache.raw.items():
            plugin, weight = self.profile.plugins[position]
            scaled = plugin.normalize(column[rows]) * weight
            added = scaled if added is None else added + scaled
        for plugin, weight in self.cluster_scores:
            scores = plugin.score(template, self.cluster, rows)
            if scores is not None:
                scaled = plugin.normalize(scores) * weight
                added = scaled if added is None else added + scaled
        if added is None:
            return self._pick(masked, None, len(rows))
        return self._pick(masked[rows] + added, rows, len(rows))

    def _pick(self, scores: Scores, rows: NDArray[np.intp] | None, feasible: int) -> SelectedNode | None:
        highest = int(scores[scores.argmax()])
        if highest < 0:
            return None
        (ties,) = (scores == highest).nonzero()
        position = int(ties[0] if len(ties) == 1 else ties[self._source.randrange(len(ties))])
        row = position if rows is None else int(rows[position])
        return SelectedNode(row, self.cluster.node_name(row), highest, feasible)

    def _decide_among(self, template: Template, rows: NDArray[np.intp]) -> SelectedNode | Diagnosis:
        """Decide among a few rows, without a cache."""
        codes = first_failures(np.zeros(len(rows), np.int32), self.filters, template, self.cluster, rows)
        passing = rows[codes == PASS]
        if not len(passing):
            complete = first_failures(
                self._free_rows(), self.filters, template, self.cluster, slice(0, self.cluster.height)
            )
            self._last = complete
            return self.diagnose(template, complete)
        if len(passing) == 1:
            row = int(passing[0])
            return SelectedNode(row, self.cluster.node_name(row), 0, 1)
        total = np.zeros(len(passing), np.int64)
        for _, scaled in self.scores(template, passing):
            total += scaled
        return self._pick(total, passing, len(passing)) or self.diagnose(template, codes)

    def _free_rows(self) -> Codes:
        valid = self.cluster.rows.valid[: self.cluster.height]
        return np.where(valid, PASS, FREE_ROW).astype(np.int32)

    def scores(self, template: Template, passing: NDArray[np.intp]) -> list[tuple[str, Scores]]:
        """Return the normalized and weighted scores of every plugin for feasible rows."""
        result = []
        for plugin, weight in self.profile.plugins:
            if plugin.scores:
                raw = plugin.score(template, self.cluster, passing)
                scores = plugin.normalize(np.zeros(len(passing), np.int64) if raw is None else raw)
                if raw is None and plugin.reads == CLUSTER:
                    scores = np.zeros(len(passing), np.int64)
                result.append((plugin.name, scores * weight))
        return result

    def preempt(self, template: Template, *, is_protected: Callable[[PodInfo], bool]) -> tuple[Preemption | None, str]:
        """Find victims for a pod after a decision that found no node.

        Args:
            template: the pod's template.
            is_protected: whether a pod may never be a victim.

        Returns:
            The preemption, or None and a note for the pod's message.
        """
        if not self.profile.preemption:
            return None, ""
        if not template.may_preempt:
            return None, default_preemption.NOT_ALLOWED
        cluster, codes = self.cluster, self._last
        resolvable = [code for code in tally(codes) if self.reasons[code].resolvable]
        rows = np.flatnonzero(np.isin(codes, resolvable)) if resolvable else np.zeros(0, np.intp)
        found: Preemption | None = None
        if len(rows):
            alone = {self.reasons[code].plugin for code in resolvable} <= {FIT} and not self.depends_on_others(template)
            found = default_preemption.plan(
                template,
                cluster,
                rows,
                passes=lambda row: self.passes_filters(template, row, cluster_wide=True),
                by_resources_alone=alone,
                is_protected=is_protected,
                first=self._source.randrange(len(rows)),
            )
        return found, "" if found else default_preemption.note(len(cluster.rows), len(rows))

    def may_be_resolved(self, row: int) -> bool:
        """Return whether the removal of pods may resolve the refusal of a row in the last decision without a node."""
        return self.reasons[int(self._last[row])].resolvable

    def depends_on_others(self, template: Template) -> bool:
        """Return whether filters other than resources depend on the pods of a node."""
        return bool(
            template.ports
            or template.volumes
            or template.affinity
            or template.anti_affinity
            or any(constraint.hard for constraint in template.spreads)
            or any(one.kind == REQUIRED_AWAY for one in self.cluster.pods.terms_matching(template))
        )

    def diagnosis(self, template: Template) -> Diagnosis:
        """Return why nodes refuse a pod of this template now; each is counted under its first reason."""
        everything = slice(0, self.cluster.height)
        return self.diagnose(
            template, first_failures(self._free_rows(), self.filters, template, self.cluster, everything)
        )

    def diagnose(self, template: Template, codes: Codes) -> Diagnosis:
        """Return node counts by reason from the codes of all rows."""
        present = tally(codes)
        reasons = {self.reasons[number]: count for number, count in present.items()}
        return Diagnosis(len(self.cluster.rows), reasons, self._nearest(codes, present))

    def _nearest(self, codes: Codes, present: dict[int, int]) -> tuple[str, Reason] | None:
        """Return the node that passed the most filters."""
        furthest = max(
            present,
            key=lambda code: (self._order.get(self.reasons[code].plugin, -1), self.reasons[code].resolvable),
            default=None,
        )
        if furthest is None:
            return None
        return self.cluster.node_name(int(np.argmax(codes == furthest))), self.reasons[furthest]
