"""NodeResourcesFit: a node must have the requested resources free; its utilization determines the score."""

from __future__ import annotations

import itertools
from dataclasses import dataclass

import numpy as np
from numpy.typing import NDArray
from typing_extensions import override

from scheduler.columns.cluster import Cluster
from scheduler.columns.resources import Resources
from scheduler.columns.rows import Rows
from scheduler.model.pod import Template
from scheduler.model.reasons import Codes, Reason, Reasons
from scheduler.model.resource_requests import CPU, EPHEMERAL, MEMORY, is_scored_by_default
from scheduler.plugins.plugin import PODS, SCORE_MAX, Plugin, Scores, few, size

LEAST, MOST, RATIO = "LeastAllocated", "MostAllocated", "RequestedToCapacityRatio"

TOO_MANY_PODS = "Too many pods"
HUGE = int(np.iinfo(np.int64).max) // (2 * SCORE_MAX)
"""Amounts above this are scaled down before they are multiplied."""


@dataclass(frozen=True)
class ScoringStrategy:
    """A scoring strategy.

    Attributes:
        kind: LEAST, MOST or RATIO.
        weights: (resource, weight).
        shape: for RATIO: (utilization in percent, score from 0 to 10), by increasing utilization.
    """

    kind: str = LEAST
    weights: tuple[tuple[str, int], ...] = ((CPU, 1), (MEMORY, 1))
    shape: tuple[tuple[int, int], ...] = ((0, 0), (100, 10))


class NodeResourcesFit(Plugin):
    """Compares requests with the allocatable resources that are not requested yet, whatever the actual usage.

    The filter ignores extended resources in `ignored` and in `ignored_groups` ("example.com" for "example.com/dongle").
    """

    name = "NodeResourcesFit"
    reads = PODS
    filters = True
    scores = True

    def __init__(
        self,
        reasons: Reasons,
        *,
        strategy: ScoringStrategy | None = None,
        ignored: frozenset[str] = frozenset(),
        ignored_groups: frozenset[str] = frozenset(),
    ) -> None:
        super().__init__(reasons)
        self._strategy = strategy or ScoringStrategy()
        self._ignored = ignored
        self._ignored_groups = ignored_groups

    @override
    def filter(self, pod: Template, cluster: Cluster, rows: Rows) -> Codes | None:
        """Refuse nodes with insufficient resources, with one reason that names all of them."""
        resources = cluster.resources
        changed = few(rows)
        if changed is not None and all(self._fits(pod, resources, row) for row in changed):
            return None
        full = resources.pods[rows] >= resources.pods_max[rows]
        insufficient = [(TOO_MANY_PODS, full)] if full.any() else []
        unresolvable: NDArray[np.bool_] | None = None
        for resource, amount in self._requested(pod):
            number = resources.index.get(resource)
            if number is None:
                # No node has ever had this resource. Pods may request any name, so a request adds no column.
                nowhere = np.ones(size(rows), np.bool_)
                insufficient.append((f"Insufficient {resource}", nowhere))
                unresolvable = nowhere
                continue
            has = resources.allocatable[number, rows]
            short = resources.requested[number, rows] > has - amount
            if short.any():
                insufficient.append((f"Insufficient {resource}", short))
                # The node's total is too small, so preemption cannot help.
                never = has < amount
                unresolvable = never if unresolvable is None else unresolvable | never
        if not insufficient:
            return None
        if len(insufficient) == 1 and unresolvable is None:
            return np.multiply(insufficient[0][1], self._number((insufficient[0][0],), True), dtype=np.int32)
        return self._codes(insufficient, unresolvable if unresolvable is not None else np.zeros(size(rows), np.bool_))

    def _fits(self, pod: Template, resources: Resources, row: int) -> bool:
        """Return whether one node has the requested resources."""
        if resources.pods.item(row) >= resources.pods_max.item(row):
            return False
        index, requested, allocatable = resources.index, resources.requested, resources.allocatable
        return all(
            resource in index
            and requested.item(index[resource], row) + amount <= allocatable.item(index[resource], row)
            for resource, amount in self._requested(pod)
        )

    def _requested(self, pod: Template) -> list[tuple[str, int]]:
        """Return the requests that are not ignored, in the order in which messages name them."""
        order = {CPU: 0, MEMORY: 1, EPHEMERAL: 2}
        requested = [
            (resource, amount)
            for resource, amount in pod.request.amounts
            if "/" not in resource
            or (resource not in self._ignored and resource.split("/", 1)[0] not in self._ignored_groups)
        ]
        return sorted(requested, key=lambda entry: (order.get(entry[0], 3), entry[0]))

    def _codes(self, insufficient: list[tuple[str, NDArray[np.bool_]]], unresolvable: NDArray[np.bool_]) -> Codes:
        """Return one code per combination of insufficient resources, so that each node is counted once."""
        combination = unresolvable.astype(np.int64)
        for bit, (_, short) in enumerate(insufficient[:60], start=1):
            combination |= short.astype(np.int64) << bit
        codes = np.zeros(len(combination), np.int32)
        for value in np.unique(combination).tolist():
            texts = tuple(text for bit, (text, _) in enumerate(insufficient[:60], start=1) if value >> bit & 1)
            if texts:
                codes[combination == value] = self._number(texts, not value & 1)
        return codes

    def _number(self, texts: tuple[str, ...], resolvable: bool) -> int:
        code = "TOO_MANY_PODS" if texts == (TOO_MANY_PODS,) else "INSUFFICIENT_RESOURCES"
        return self.reasons.number(Reason(self.name, code, " and ".join(texts), resolvable))

    @override
    def score(self, pod: Template, cluster: Cluster, rows: Rows) -> Scores | None:
        """Score by the strategy: free resources are good (LEAST), bad (MOST), or rated by a curve (RATIO)."""
        if self._strategy.kind == LEAST and (changed := few(rows)) is not None:
            return np.array([self._least(pod, cluster, row) for row in changed], np.int64)
        total = np.zeros(size(rows), np.int64)
        weights = np.zeros(size(rows), np.int64)
        for resource, weight in self._strategy.weights:
            requested, has = utilization(pod, cluster, rows, resource, assumed=True)
            if requested is None:
                continue
            there = has > 0
            rated = self._rate(requested, has, there)
            if self._strategy.kind == RATIO:
                counted = (rated > 0) & there
                total += np.where(counted, rated * weight, 0)
                weights += np.where(counted, weight, 0)
            else:
                total += rated * weight
                weights += there * weight
        if self._strategy.kind == RATIO:
            # Round half up, as kube-scheduler does.
            return np.where(weights > 0, (2 * total + weights) // np.maximum(2 * weights, 1), 0)
        scores: NDArray[np.int64] = total // np.maximum(weights, 1)
        return scores

    def _least(self, pod: Template, cluster: Cluster, row: int) -> int:
        """Score one node by its free resources."""
        total = weights = 0
        for resource, weight in self._strategy.weights:
            requested, has = utilization(pod, cluster, row, resource, assumed=True)
            if requested is not None and has > 0:
                free, whole = max(0, int(has) - int(requested)), int(has)
                if whole > HUGE:
                    free, whole = free >> 8, whole >> 8
                weights += weight
                total += weight * (free * SCORE_MAX // whole)
        return total // max(weights, 1)

    def _rate(self, requested: Scores, has: Scores, there: NDArray[np.bool_]) -> Scores:
        divisor = np.maximum(has, 1)
        if self._strategy.kind == LEAST:
            return np.where(there & (requested <= has), percent(has - requested, divisor), 0)
        if self._strategy.kind == MOST:
            return np.where(there, percent(np.minimum(requested, has), divisor), 0)
        used = np.where(there & (requested <= has), percent(requested, divisor), 100)
        return curve(self._strategy.shape, used)


def percent(part: Scores, whole: Scores) -> Scores:
    """Return whole percents, rounded down; large numbers of bytes do not overflow."""
    huge = whole > HUGE
    if huge.any():
        part, whole = np.where(huge, part >> 8, part), np.where(huge, whole >> 8, whole)
    return part * SCORE_MAX // whole


def curve(shape: tuple[tuple[int, int], ...], used: Scores) -> Scores:
    """Return the score at each utilization, interpolated linearly between the points of the shape."""
    factor = SCORE_MAX // 10
    result = np.full_like(used, shape[-1][1] * factor)
    for (x0, y0), (x1, y1) in reversed(list(itertools.pairwise(shape))):
        rise, run = (y1 - y0) * factor, x1 - x0
        # Divide towards zero for both directions of slope, as Go does.
        moved = (used - x0) * abs(rise) // run
        result = np.where(used <= x1, y0 * factor + (moved if rise >= 0 else -moved), result)
    return np.where(used <= shape[0][0], shape[0][1] * factor, result)


def utilization(
    pod: Template, cluster: Cluster, rows: Rows | int, resource: str, *, assumed: bool
) -> tuple[Scores | None, Scores]:
    """Return the requests including the pod's, and the allocatable amounts; None if the resource affects no score.

    Args:
        pod: the pod.
        cluster: the cluster.
        rows: the nodes.
        resource: the resource.
        assumed: count containers without cpu or memory requests with a default.
    """
    resources = cluster.resources
    number = resources.index.get(resource)
    if number is None:
        return None, np.zeros(0, np.int64)
    has = resources.allocatable[number, rows]
    amount = pod.request.amount(resource)
    if not amount and not is_scored_by_default(resource):
        return None, has
    if assumed and resource == CPU:
        return resources.assumed[0, rows] + pod.request.assumed_cpu, has
    if assumed and resource == MEMORY:
        return resources.assumed[1, rows] + pod.request.assumed_memory, has
    return resources.requested[number, rows] + amount, has
