"""The plugin interface.

A plugin filters or scores all nodes in one call. `rows` selects the nodes: a slice from 0 for all rows, or an array of
row numbers. Results have one element for each selected row, in that order.
"""

from __future__ import annotations

from typing import cast

import numpy as np
from numpy.typing import NDArray
from steersman import deprecated

from scheduler.columns.cluster import Cluster
from scheduler.columns.rows import Rows
from scheduler.model.pod import Template
from scheduler.model.reasons import Codes, Reasons
from scheduler.model.volumes import VolumePlan

Scores = NDArray[np.int64]
SCORE_MAX = 100
FEW = 4
"""Up to this number, judging nodes one by one is faster than NumPy."""

NODE, PODS, CLUSTER = "node", "pods", "cluster"

# Events after which unschedulable pods are retried.
POD_ADDED, POD_REMOVED, NODE_CHANGED, NAMESPACE_CHANGED, STORAGE_CHANGED = (
    "pod added",
    "pod removed",
    "node changed",
    "namespace changed",
    "storage changed",
)


class Plugin:
    """Base of all plugins: passes all nodes and scores them equally.

    Attributes:
        name: name in profiles, messages and explanations.
        reads: input of the results for a node: the node itself (NODE), also the pods on it (PODS), or anything in the
            cluster (CLUSTER). Results of the first two kinds are cached until the row changes.
        filters: whether `filter` refuses nodes.
        scores: whether `score` ranks nodes.
        normalizes: whether `normalize` changes scores.
        requeue_on: for a plugin that reads the CLUSTER, the events after which a refused node may pass. For other
            plugins the scheduler runs the filter on the changed row instead.
    """

    name = ""
    reads = NODE
    filters = False
    scores = False
    normalizes = False
    requeue_on: frozenset[str] = frozenset({POD_ADDED, POD_REMOVED, NODE_CHANGED, NAMESPACE_CHANGED})

    def __init__(self, reasons: Reasons) -> None:
        self.reasons = reasons

    def filter(self, pod: Template, cluster: Cluster, rows: Rows) -> Codes | None:
        """Return the number of the reason to refuse each row, or 0; None if all rows pass."""
        return None

    def score(self, pod: Template, cluster: Cluster, rows: Rows) -> Scores | None:
        """Return a score for each row, higher is better, before `normalize`; None if all are equal.

        A plugin that reads the CLUSTER gets exactly the rows that passed all filters.
        """
        return None

    def normalize(self, scores: Scores) -> Scores:
        """Scale the scores of the rows that passed all filters to the range from 0 to `SCORE_MAX`."""
        return scores

    def describe(self, pod: Template, cluster: Cluster, row: int) -> str:
        """Return what the score of a feasible row is based on, for explanations; empty if there is nothing to add."""
        return ""

    def prefilter_rows(self, pod: Template, cluster: Cluster) -> NDArray[np.intp] | None:
        """Return the only rows that can pass if they are few and easily found, as PreFilter does; else None."""
        return None

    def reserve(self, pod: Template, cluster: Cluster, row: int) -> VolumePlan | None:
        """Return the volume bindings that a pod needs before it is bound to this row's node, or None."""
        return None

    def version(self, cluster: Cluster) -> int:
        """Return a number that changes whenever the cached results of all rows become invalid."""
        return 0


def size(rows: Rows) -> int:
    """Return the number of selected rows."""
    return int(rows.stop) if isinstance(rows, slice) else len(rows)


def few(rows: Rows) -> list[int] | None:
    """Return the rows if there are at most `FEW`, else None. Each decision changes one node."""
    return None if isinstance(rows, slice) or len(rows) > FEW else cast(list[int], rows.tolist())


def mark(rows: Rows, chosen: set[int]) -> NDArray[np.bool_]:
    """Return for each selected row whether it is one of the chosen."""
    result = np.zeros(size(rows), np.bool_)
    if isinstance(rows, slice):
        for row in chosen:
            if row < len(result):
                result[row] = True
    elif chosen:
        result[:] = np.isin(rows, list(chosen))
    return result


def default_normalize(scores: Scores, *, reverse: bool) -> Scores:
    """Scale scores in proportion to the highest; with `reverse`, the highest becomes the lowest."""
    highest = int(scores.max(initial=0))
    if highest == 0:
        return np.full_like(scores, SCORE_MAX) if reverse else scores
    scaled = scores * SCORE_MAX // highest
    return SCORE_MAX - scaled if reverse else scaled


deprecated.install(__name__)
