"""Checks on out-of-tree plugins: exceptions and invalid return values become a `PluginError` with the plugin's name."""

from __future__ import annotations

from collections.abc import Callable
from contextlib import AbstractContextManager, nullcontext
from typing import Any, TypeVar

import numpy as np
from numpy.typing import NDArray
from typing_extensions import override

from scheduler.columns.cluster import Cluster
from scheduler.columns.rows import Rows
from scheduler.model.pod import Template
from scheduler.model.reasons import Codes
from scheduler.model.volumes import VolumePlan
from scheduler.plugins.plugin import SCORE_MAX, Plugin, Scores, size

Result = TypeVar("Result")
Limit = Callable[[], AbstractContextManager[object]]
"""Returns a context manager that ends one call with an exception when it exceeds its time limit."""

# Low enough that weighted sums of raw scores cannot overflow a 64-bit column.
RAW_MAX = 1 << 40


class PluginError(Exception):
    """A plugin failed.

    Attributes:
        plugin: its name.
        reason: the cause.
    """

    def __init__(self, plugin: str, reason: str) -> None:
        super().__init__(f"plugin {plugin}: {reason}")
        self.plugin = plugin
        self.reason = reason


DESCRIPTION_CHARACTERS_MAX = 200


class CheckedPlugin(Plugin):
    """Wraps a plugin; raises nothing but `PluginError` and returns only valid results."""

    def __init__(self, inner: Plugin, limit: Limit = nullcontext) -> None:
        """Wrap a plugin.

        Args:
            inner: the plugin.
            limit: creates the time limit of each call.
        """
        super().__init__(inner.reasons)
        self._inner = inner
        self._limit = limit
        self.name, self.reads = inner.name, inner.reads
        self.filters, self.scores, self.normalizes = inner.filters, inner.scores, inner.normalizes
        self.requeue_on = inner.requeue_on

    def _call(self, function: Callable[..., Result], *arguments: object) -> Result:
        try:
            with self._limit():
                return function(*arguments)
        except Exception as error:
            raise PluginError(self.name, f"{type(error).__name__}: {error}") from error

    def _numbers(self, what: str, answer: object, length: int, *, fractions: bool = False) -> NDArray[Any]:
        if not isinstance(answer, np.ndarray) or answer.dtype.kind not in ("biuf" if fractions else "biu"):
            raise PluginError(self.name, f"{what} returned {type(answer).__name__}, not an array of numbers")
        if answer.shape != (length,):
            raise PluginError(self.name, f"{what} returned {answer.shape} numbers for {length} nodes")
        if answer.dtype.kind == "f" and not np.isfinite(answer).all():
            raise PluginError(self.name, f"{what} returned a value that is not a finite number")
        return answer

    def _between(self, what: str, answer: NDArray[Any], low: int, high: int) -> None:
        if len(answer) and not (low <= answer.min() and answer.max() <= high):
            worst = answer.min() if answer.min() < low else answer.max()
            raise PluginError(self.name, f"{what} returned {worst}, which is not from {low} to {high}")

    @override
    def filter(self, pod: Template, cluster: Cluster, rows: Rows) -> Codes | None:
        answer = self._call(self._inner.filter, pod, cluster, rows)
        if answer is None:
            return None
        codes = self._numbers("filter", answer, size(rows))
        self._between("filter", codes, 0, self.reasons.highest)
        return codes.astype(np.int32)

    @override
    def score(self, pod: Template, cluster: Cluster, rows: Rows) -> Scores | None:
        answer = self._call(self._inner.score, pod, cluster, rows)
        if answer is None:
            return None
        scores = self._numbers("score", answer, size(rows), fractions=True)
        self._between("score", scores, *((-RAW_MAX, RAW_MAX) if self.normalizes else (0, SCORE_MAX)))
        return scores.astype(np.int64)

    @override
    def normalize(self, scores: Scores) -> Scores:
        if not self.normalizes:
            return scores
        answer = self._numbers("normalize", self._call(self._inner.normalize, scores), len(scores), fractions=True)
        self._between("normalize", answer, 0, SCORE_MAX)
        return answer.astype(np.int64)

    @override
    def describe(self, pod: Template, cluster: Cluster, row: int) -> str:
        return str(self._call(self._inner.describe, pod, cluster, row))[:DESCRIPTION_CHARACTERS_MAX]

    @override
    def prefilter_rows(self, pod: Template, cluster: Cluster) -> NDArray[np.intp] | None:
        answer = self._call(self._inner.prefilter_rows, pod, cluster)
        if answer is None:
            return None
        rows = self._numbers("prefilter_rows", answer, len(answer) if isinstance(answer, np.ndarray) else 0)
        self._between("prefilter_rows", rows, 0, cluster.height - 1)
        return np.unique(rows).astype(np.intp)

    @override
    def reserve(self, pod: Template, cluster: Cluster, row: int) -> VolumePlan | None:
        answer = self._call(self._inner.reserve, pod, cluster, row)
        if answer is not None and not isinstance(answer, VolumePlan):
            raise PluginError(self.name, f"reserve returned {type(answer).__name__}, not a VolumePlan")
        return answer

    @override
    def version(self, cluster: Cluster) -> int:
        answer = self._call(self._inner.version, cluster)
        if not isinstance(answer, int):
            raise PluginError(self.name, f"version returned {type(answer).__name__}, not a number")
        return answer
