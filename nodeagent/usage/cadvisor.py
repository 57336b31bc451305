"""Metrics of containers, pods and the node under the names of cAdvisor, which dashboards and alerts expect."""

from __future__ import annotations

import os
import time
from collections.abc import Callable, Iterable, Iterator
from dataclasses import dataclass
from pathlib import Path

from prometheus_client import CollectorRegistry, Metric, generate_latest
from prometheus_client.core import CounterMetricFamily, GaugeMetricFamily
from prometheus_client.registry import Collector
from typing_extensions import override

from nodeagent.node.capacity import memory_info
from nodeagent.usage import cgroup, network
from nodeagent.usage.cgroup import CgroupUsage

PATH = "/metrics/cadvisor"
LABELS = ("id", "name", "image", "container", "pod", "namespace")
NANOSECONDS = 1_000_000_000

_COUNTERS: dict[str, tuple[str, Callable[[CgroupUsage], float]]] = {
    "container_cpu_usage_seconds": ("CPU time.", lambda use: use.cpu_ns / NANOSECONDS),
    "container_cpu_cfs_periods": ("Periods in which the CPU limit applied.", lambda use: use.periods),
    "container_cpu_cfs_throttled_periods": ("Periods that reached the CPU limit.", lambda use: use.throttled_periods),
    "container_cpu_cfs_throttled_seconds": (
        "Time for which the CPU limit stopped processes.",
        lambda use: use.throttled_ns / NANOSECONDS,
    ),
}
_GAUGES: dict[str, tuple[str, Callable[[CgroupUsage], float]]] = {
    "container_memory_usage_bytes": ("Memory, with the page cache.", lambda use: use.memory_bytes),
    "container_memory_working_set_bytes": (
        "Memory that the kernel cannot easily reclaim.",
        lambda use: use.working_set_bytes,
    ),
    "container_memory_rss": ("Anonymous memory.", lambda use: use.rss_bytes),
    "container_memory_cache": ("Page cache.", lambda use: use.cache_bytes),
    "container_processes": ("Processes and threads.", lambda use: use.processes),
}
_DIRECTIONS = ("receive", "transmit")
_TRAFFIC = {
    "bytes": "bytes",
    "packets": "packets",
    "errors": "errors",
    "packets_dropped": "dropped",
}


@dataclass(frozen=True)
class Measured:
    """A cgroup to measure: a container, a pod (without `container`), or the node (without `pod`).

    Attributes:
        cgroup: its path.
        name: ID of the container.
        image: its image.
        container: its name in the pod.
        pod: name of the pod.
        pod_uid: UID of the pod.
        namespace: namespace of the pod.
        started_at: start time in seconds since 1970; 0 if unknown.
        memory_limit_bytes: memory limit; 0: none.
        disk_bytes: size of its writable layer; for the node, what is used of its disk.
        disk_limit_bytes: size of the node's disk.
        network_cgroup: for a pod with a network of its own, a cgroup with a process in it.
        claims: for a pod, the name of each volume with a claim, and the claim's.
    """

    cgroup: str
    name: str = ""
    image: str = ""
    container: str = ""
    pod: str = ""
    pod_uid: str = ""
    namespace: str = ""
    started_at: float = 0.0
    memory_limit_bytes: int = 0
    disk_bytes: int = 0
    disk_limit_bytes: int = 0
    network_cgroup: str = ""
    claims: tuple[tuple[str, str], ...] = ()

    @property
    def labels(self) -> tuple[str, ...]:
        """Return the values of `LABELS`."""
        # Queries for a node ask for the root, also if it shares its machine with others.
        return (self.cgroup if self.pod else "/", self.name, self.image, self.container, self.pod, self.namespace)


class CAdvisorMetrics(Collector):
    """Reads the kernel's counters at each request."""

    def __init__(self, mount: Path, cgroups: Callable[[], Iterable[Measured]]) -> None:
        """Create it; `cgroups` returns what is measured, and is called in the thread of the request."""
        self._mount = mount
        self._cgroups = cgroups
        self.registry = CollectorRegistry()
        self.registry.register(self)

    def page(self) -> str:
        """Return the metrics in the text format of Prometheus."""
        return generate_latest(self.registry).decode()

    def describe(self) -> Iterable[Metric]:
        """Return nothing, so that the registration does not collect."""
        return []

    def read(self) -> list[tuple[Measured, CgroupUsage]]:
        """Return the usage of each cgroup."""
        uses: list[tuple[Measured, CgroupUsage]] = []
        for each in self._cgroups():
            try:
                uses.append((each, cgroup.read(self._mount, each.cgroup)))
            except (OSError, KeyError, ValueError):
                # It has just ended.
                continue
        return uses

    def traffic_of(self, owner: Measured) -> dict[str, tuple[network.Traffic, network.Traffic]]:
        """Return received and sent traffic by device; empty for a container, or a pod in the node's network."""
        if not owner.pod:
            # Traffic of pods passes a device of the node as well, and counts for them.
            return {name: both for name, both in network.of_process(os.getpid()).items() if not name.startswith("veth")}
        pid = cgroup.first_process(self._mount, owner.network_cgroup) if owner.network_cgroup else None
        return dict(network.of_process(pid)) if pid else {}

    @override
    def collect(self) -> Iterator[Metric]:
        uses = self.read()
        for name, (text, value) in _COUNTERS.items():
            counter = CounterMetricFamily(name, text, labels=LABELS)
            for each, use in uses:
                counter.add_metric(each.labels, value(use))
            yield counter
        for name, (text, value) in _GAUGES.items():
            yield _gauge(name, text, ((each, value(use)) for each, use in uses))
        containers = [each for each, _ in uses if each.container]
        now = time.time()
        yield _gauge("container_last_seen", "Time of this measurement.", ((each, now) for each in containers))
        yield _gauge("container_start_time_seconds", "Start time.", ((each, each.started_at) for each in containers))
        nodes = [each for each, _ in uses if not each.pod]
        yield _gauge(
            "container_fs_usage_bytes",
            "Writable layer, or the disk of the node.",
            ((each, each.disk_bytes) for each in (*nodes, *containers)),
        )
        yield _gauge("container_fs_limit_bytes", "Size of the disk.", ((each, each.disk_limit_bytes) for each in nodes))
        yield _gauge(
            "container_spec_memory_limit_bytes",
            "Memory limit.",
            ((each, each.memory_limit_bytes) for each in containers),
        )
        yield from self._traffic([each for each, _ in uses])
        yield GaugeMetricFamily("machine_cpu_cores", "CPUs of the machine.", len(os.sched_getaffinity(0)))
        yield GaugeMetricFamily("machine_memory_bytes", "Memory of the machine.", memory_info()["MemTotal"])

    def _traffic(self, owners: list[Measured]) -> Iterator[Metric]:
        found = [(each, name, both) for each in owners for name, both in self.traffic_of(each).items()]
        for way, direction in enumerate(_DIRECTIONS):
            for suffix, attribute in _TRAFFIC.items():
                text = f"Cumulative {suffix.replace('_', ' ')} of the network."
                counter = CounterMetricFamily(
                    f"container_network_{direction}_{suffix}", text, labels=(*LABELS, "interface")
                )
                for each, name, both in found:
                    counter.add_metric((*each.labels, name), getattr(both[way], attribute))
                yield counter


def _gauge(name: str, text: str, values: Iterable[tuple[Measured, float]]) -> GaugeMetricFamily:
    gauge = GaugeMetricFamily(name, text, labels=LABELS)
    for each, value in values:
        gauge.add_metric(each.labels, value)
    return gauge
