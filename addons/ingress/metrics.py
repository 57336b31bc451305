"""Metrics of requests, with the labels of ingress-nginx."""

from __future__ import annotations

import json
from collections.abc import Callable, Iterable

from prometheus_client import Metric
from prometheus_client.core import CounterMetricFamily
from prometheus_client.registry import Collector
from typing_extensions import override

from addons.ingress.engine import EngineError

_LABELS = ["namespace", "ingress", "service"]


class RequestMetrics(Collector):
    """Reads the counters of nginx when they are collected.

    Attributes:
        labels: returns "namespace ingress service" of all routes. Those without requests are 0, so that autoscalers
            know that there are none.
    """

    def __init__(self, read: Callable[[], bytes]) -> None:
        """`read` returns a JSON object: "namespace ingress service status" or "... seconds" -> number."""
        self._read = read
        self.labels: Callable[[], Iterable[str]] = lambda: ()
        self._known_routes: set[str] = set()
        self._at_removal: dict[str, float] = {}

    def describe(self) -> Iterable[Metric]:
        """Return the metrics without values. Registries call this, so that they need not collect on registration."""
        return self._families()

    @staticmethod
    def _families() -> tuple[CounterMetricFamily, CounterMetricFamily]:
        name = "nginx_ingress_controller"
        return (
            CounterMetricFamily(f"{name}_requests", "Answered requests.", labels=[*_LABELS, "status"]),
            CounterMetricFamily(f"{name}_request_seconds", "Time that requests took, seconds.", labels=_LABELS),
        )

    def _without_removed(self, counters: dict[str, float], routes: set[str]) -> dict[str, float]:
        """Subtract the counts of removed routes. nginx keeps them, and the next tenant of a name would see them."""
        owners = {key: key.rpartition(" ")[0] for key in counters}
        removed = self._known_routes - routes
        self._known_routes = routes | removed.intersection(owners.values())
        # Counters go back when nginx restarts.
        earlier = {key: value for key, value in self._at_removal.items() if value <= counters.get(key, -1)}
        earlier |= {key: value for key, value in counters.items() if owners[key] in removed}
        self._at_removal = earlier
        return {key: value - earlier.get(key, 0) for key, value in counters.items() if owners[key] not in removed}

    @override
    def collect(self) -> Iterable[Metric]:
        requests, seconds = self._families()
        try:
            counters = json.loads(self._read())
        except (EngineError, ValueError):
            return [requests, seconds]
        routes = set(self.labels())
        counters = self._without_removed(counters, routes)
        for route in routes:
            if f"{route} seconds" not in counters:
                counters |= {f"{route} 200": 0, f"{route} seconds": 0}
        for key, value in counters.items():
            *labels, last = key.split(" ")
            if last == "seconds":
                seconds.add_metric(labels, value)
            else:
                requests.add_metric([*labels, last], value)
        return [requests, seconds]
