"""The kubelet's metrics of resources, which metrics-server reads, of probes, and of running pods."""

from __future__ import annotations

import time
from collections.abc import Callable, Iterable, Iterator, Sequence

from prometheus_client import CollectorRegistry, Metric
from prometheus_client.core import CounterMetricFamily, GaugeMetricFamily
from prometheus_client.registry import Collector
from typing_extensions import override

from nodeagent.usage.cadvisor import Measured
from nodeagent.usage.cgroup import CgroupUsage
from nodeagent.usage.rates import NANOSECONDS
from nodeagent.workers.pod_worker import PodWorker

_LABELS = {"node": (), "pod": ("namespace", "pod"), "container": ("namespace", "pod", "container")}


class FunctionCollector(Collector):
    """Calls a function for its metrics, in the thread of each request."""

    def __init__(self, metrics: Callable[[], Iterable[Metric]]) -> None:
        self._metrics = metrics

    @override
    def collect(self) -> Iterable[Metric]:
        return self._metrics()


def registry_of(metrics: Callable[[], Iterable[Metric]]) -> CollectorRegistry:
    """Return a registry with the metrics of one function."""
    registry = CollectorRegistry()
    registry.register(FunctionCollector(metrics))
    return registry


def resources(uses: Sequence[tuple[Measured, CgroupUsage]]) -> Iterator[Metric]:
    """Return the metrics of /metrics/resource. metrics-server drops samples without a timestamp."""
    now = time.time()
    # A deleted pod may still run beside its successor of the same name.
    oldest_first = sorted(uses, key=lambda pair: pair[0].started_at)
    newest = {(each.namespace, each.pod, each.container): (each, use) for each, use in oldest_first}
    started = GaugeMetricFamily("container_start_time_seconds", "Start time.", labels=_LABELS["container"])
    for level, labels in _LABELS.items():
        cpu = CounterMetricFamily(f"{level}_cpu_usage_seconds", "CPU time.", labels=labels)
        memory = GaugeMetricFamily(f"{level}_memory_working_set_bytes", "Working set.", labels=labels)
        for names, (each, use) in newest.items():
            values = [value for value in names if value]
            if len(values) == len(labels):
                cpu.add_metric(values, use.cpu_ns / NANOSECONDS, timestamp=now)
                memory.add_metric(values, use.working_set_bytes, timestamp=now)
                if each.container:
                    started.add_metric(values, each.started_at)
        yield cpu
        yield memory
    yield started


def probes(workers: Iterable[PodWorker]) -> Iterator[Metric]:
    """Return the metrics of /metrics/probes."""
    labels = ("namespace", "pod", "pod_uid", "container", "probe_type", "result")
    total = CounterMetricFamily("prober_probe", "Probes by their result.", labels=labels)
    for worker in workers:
        pod = worker.identity
        for values, count in dict(worker.probe_counts).items():
            total.add_metric((pod.namespace, pod.name, pod.uid, *values), count)
    yield total


def running(node_name: str, workers: Iterable[PodWorker]) -> Iterator[Metric]:
    """Return the metrics by which dashboards find a node and count its pods."""
    name = GaugeMetricFamily("kubelet_node_name", "Always 1.", labels=["node"])
    name.add_metric([node_name], 1)
    yield name
    counts = [len(worker.runtime.alive) for worker in workers]
    yield GaugeMetricFamily("kubelet_running_pods", "Pods with a running container.", sum(map(bool, counts)))
    containers = GaugeMetricFamily("kubelet_running_containers", "Containers.", labels=["container_state"])
    containers.add_metric(["running"], sum(counts))
    yield containers
