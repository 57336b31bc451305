"""Scheduling decisions per second for the workloads of Kubernetes' scheduler_perf, in one process without an apiserver.

A decision includes everything from the pod's event to the assumption of the pod: decoding the message, the queue, all
filters and scores for all nodes, and the change of the columns. Confirmations by the watch are measured separately. The
benchmark measures CPU time of the thread, so that other processes do not affect it.

    build/venv/bin/python -m tests.bench.scheduler [workload ...]
"""

from __future__ import annotations

import gc
import random
import resource
import statistics
import sys
import time
from collections.abc import Callable, Iterable, Iterator
from dataclasses import dataclass
from typing import Any

from steersman.core.v1 import Namespace, Node, PersistentVolume, PersistentVolumeClaim, Pod, Service
from steersman.storage.v1 import CSINode, StorageClass

from scheduler.core.results import Assignment, SchedulingFailure
from scheduler.core.scheduler import Scheduler
from scheduler.model.pod import GROUP_LABELS, MINIMUM_LABELS
from scheduler.model.reasons import Reasons
from scheduler.profiles import make_scheduler
from tests.bench.figures import Figure, table

ZONE, HOST = "topology.kubernetes.io/zone", "kubernetes.io/hostname"
PEER = "kube-scheduler, floor of its CI"
LOW, HIGH = 0, 10


def node(number: int, zones: int = 0) -> Node:
    """Return a node with 4 CPUs, 32 GiB of memory and 110 pods."""
    name = f"node-{number}"
    made = Node(metadata={"name": name, "labels": {HOST: name}})
    if zones:
        made.metadata.labels[ZONE] = f"zone{number % zones + 1}"
    for key, value in (("cpu", "4"), ("memory", "32Gi"), ("pods", "110")):
        made.status.allocatable[key] = value
    return made


def template(
    *, cpu: str = "100m", memory: str = "500Mi", labels: dict[str, str] | None = None, namespace: str = "sched-1"
) -> Pod:
    """Return a pod template."""
    made = Pod(metadata={"namespace": namespace, "labels": labels or {}})
    made.spec.scheduler_name = "default-scheduler"
    container = made.spec.containers.add(name="pause", image="registry.k8s.io/pause:3.10")
    container.resources.requests["cpu"] = cpu
    container.resources.requests["memory"] = memory
    return made


def made_from(source: Pod, count: int, prefix: str) -> Iterator[Pod]:
    """Yield copies of a pod with unique names and uids."""
    for number in range(count):
        pod = Pod()
        pod.CopyFrom(source)
        pod.metadata.name = f"{prefix}-{number}"
        pod.metadata.uid = f"{prefix}-{number}"
        yield pod


@dataclass(frozen=True)
class Workload:
    """One workload.

    Attributes:
        name: upstream name.
        floor: threshold of Kubernetes' CI in pods per second, if any.
        aim: target in decisions per second.
        make: returns a cluster with existing pods, and the pods to measure.
    """

    name: str
    floor: float | None
    aim: float
    make: Callable[[], tuple[Scheduler, Iterable[Pod]]]


def cluster(nodes: int, zones: int = 0) -> Scheduler:
    """Return a scheduler with empty nodes."""
    scheduler = make_scheduler(("default-scheduler",), Reasons(), random.Random(1))
    for number in range(nodes):
        scheduler.events.node_changed(None, node(number, zones), 0)
    return scheduler


def place(scheduler: Scheduler, pods: Iterable[Pod]) -> None:
    """Schedule pods without measurement."""
    for pod in pods:
        scheduler.events.pod_changed(None, pod, 0)
        if not isinstance(scheduler.schedule_one(0), Assignment):
            raise RuntimeError(f"{pod.metadata.name} found no place")


def basic() -> tuple[Scheduler, Iterable[Pod]]:
    scheduler = cluster(5000)
    place(scheduler, made_from(template(), 5000, "init"))
    return scheduler, made_from(template(), 50_000, "pod")


def with_term(kind: str, color: str, key: str, *, preferred: bool = False, **more: Any) -> Pod:
    pod = template(labels={"color": color, "name": "test"})
    affinity = getattr(pod.spec.affinity, kind)
    if preferred:
        weighted = affinity.preferred_during_scheduling_ignored_during_execution.add(weight=1)
        term = weighted.pod_affinity_term
    else:
        term = affinity.required_during_scheduling_ignored_during_execution.add()
    term.topology_key = key
    term.label_selector.match_labels["color"] = color
    if "namespace_selector" in more:
        term.namespace_selector.match_labels["team"] = more["namespace_selector"]
    else:
        term.namespaces.extend(["sched-1", "sched-0"])
    return pod


def affinity() -> tuple[Scheduler, Iterable[Pod]]:
    scheduler = cluster(5000, zones=1)
    pod = with_term("pod_affinity", "blue", ZONE)
    place(scheduler, made_from(pod, 5000, "init"))
    return scheduler, made_from(pod, 5000, "pod")


def anti_affinity() -> tuple[Scheduler, Iterable[Pod]]:
    scheduler = cluster(5000)
    pod = with_term("pod_anti_affinity", "green", HOST)
    place(scheduler, made_from(pod, 1000, "init"))
    return scheduler, made_from(pod, 2000, "pod")


def preferred(kind: str, color: str) -> Callable[[], tuple[Scheduler, Iterable[Pod]]]:
    def make() -> tuple[Scheduler, Iterable[Pod]]:
        scheduler = cluster(5000)
        pod = with_term(kind, color, HOST, preferred=True)
        place(scheduler, made_from(pod, 5000, "init"))
        return scheduler, made_from(pod, 5000, "pod")

    return make


def by_namespace_labels() -> tuple[Scheduler, Iterable[Pod]]:
    scheduler = cluster(6000)
    for number in range(100):
        namespace = Namespace(metadata={"name": f"init-ns-{number}", "labels": {"team": "devops"}})
        scheduler.events.namespace_changed(None, namespace, 0)
    scheduler.events.namespace_changed(None, Namespace(metadata={"name": "sched-1", "labels": {"team": "devops"}}), 0)
    pod = with_term("pod_anti_affinity", "green", HOST, namespace_selector="devops")
    for number in range(100):
        pod.metadata.namespace = f"init-ns-{number}"
        place(scheduler, made_from(pod, 40, f"init-{number}"))
    pod.metadata.namespace = "sched-1"
    return scheduler, made_from(pod, 2000, "pod")


def node_affinity() -> tuple[Scheduler, Iterable[Pod]]:
    scheduler = cluster(5000, zones=1)
    pod = template()
    wish = pod.spec.affinity.node_affinity.required_during_scheduling_ignored_during_execution
    wish.node_selector_terms.add().match_expressions.add(key=ZONE, operator="In", values=["zone1", "zone2"])
    place(scheduler, made_from(pod, 5000, "init"))
    return scheduler, made_from(pod, 10_000, "pod")


def one_node_each() -> tuple[Scheduler, Iterable[Pod]]:
    scheduler = cluster(15_000)

    def pods() -> Iterator[Pod]:
        for number, pod in enumerate(made_from(template(), 30_000, "pod")):
            wish = pod.spec.affinity.node_affinity.required_during_scheduling_ignored_during_execution
            wish.node_selector_terms.add().match_fields.add(
                key="metadata.name", operator="In", values=[f"node-{number % 15_000}"]
            )
            yield pod

    return scheduler, pods()


def spreading(when: str) -> Callable[[], tuple[Scheduler, Iterable[Pod]]]:
    def make() -> tuple[Scheduler, Iterable[Pod]]:
        scheduler = cluster(5000, zones=3)
        place(scheduler, made_from(template(), 5000, "init"))
        pod = template(labels={"color": "blue"})
        constraint = pod.spec.topology_spread_constraints.add(max_skew=5, topology_key=ZONE, when_unsatisfiable=when)
        constraint.label_selector.match_labels["color"] = "blue"
        return scheduler, made_from(pod, 5000, "pod")

    return make


def default_spreading() -> tuple[Scheduler, Iterable[Pod]]:
    scheduler = cluster(5000, zones=3)
    service = Service(metadata={"name": "web", "namespace": "sched-1"}, spec={"selector": {"app": "scheduler-perf"}})
    scheduler.events.service_changed(None, service)
    pod = template(labels={"app": "scheduler-perf"})
    place(scheduler, made_from(pod, 5000, "init"))
    return scheduler, made_from(pod, 50_000, "pod")


def churn() -> tuple[Scheduler, Iterable[Pod]]:
    scheduler = cluster(5000)

    def pods() -> Iterator[Pod]:
        # Upstream recreates a node, a pod and a service each second; here every 500 pods.
        for number, pod in enumerate(made_from(template(), 10_000, "pod")):
            if number % 500 == 0:
                extra = node(5000 + number)
                scheduler.events.node_changed(None, extra, 0)
                scheduler.events.node_changed(extra, None, 0)
                big = next(made_from(template(cpu="10"), 1, f"churn-{number}"))
                scheduler.events.pod_changed(None, big, 0)
                scheduler.schedule_one(0)
                scheduler.events.pod_changed(big, None, 0)
            yield pod

    return scheduler, pods()


def unschedulable() -> tuple[Scheduler, Iterable[Pod]]:
    scheduler = cluster(5000)
    place(scheduler, made_from(template(), 20_000, "init"))
    impossible = made_from(template(cpu="10", namespace="sched-2"), 1000, "large")

    def pods() -> Iterator[Pod]:
        for number, pod in enumerate(made_from(template(), 10_000, "pod")):
            if number % 10 == 0:
                # These stay unschedulable; each event has to skip them.
                scheduler.events.pod_changed(None, next(impossible), 0)
                scheduler.schedule_one(0)
            yield pod

    return scheduler, pods()


def preemption(nodes: int) -> Callable[[], tuple[Scheduler, Iterable[Pod]]]:
    def make() -> tuple[Scheduler, Iterable[Pod]]:
        scheduler = cluster(nodes)
        low = template(cpu="900m")
        low.spec.priority = LOW
        place(scheduler, made_from(low, 4 * nodes, "low"))
        high = template(cpu="3")
        high.spec.priority = HIGH
        return scheduler, made_from(high, nodes, "high")

    return make


def with_volumes(delayed: bool) -> Callable[[], tuple[Scheduler, Iterable[Pod]]]:
    """Pods with one claim each, either bound to a CSI volume or waiting for a local one."""

    def make() -> tuple[Scheduler, Iterable[Pod]]:
        scheduler = cluster(5000)
        for number in range(5000):
            drivers = CSINode(metadata={"name": f"node-{number}"})
            drivers.spec.drivers.add(name="disk.example.com", node_id=f"node-{number}").allocatable.count = 39
            scheduler.events.drivers_changed(None, drivers, 0)
        mode = "WaitForFirstConsumer" if delayed else "Immediate"
        scheduler.events.class_changed(None, StorageClass(metadata={"name": "disk"}, volume_binding_mode=mode), 0)

        def pods(count: int, prefix: str) -> Iterator[Pod]:
            for number, pod in enumerate(made_from(template(), count, prefix)):
                name = pod.metadata.name
                volume = PersistentVolume(metadata={"name": name})
                volume.spec.capacity["storage"] = "1Gi"
                volume.spec.access_modes.append("ReadWriteOnce")
                volume.spec.storage_class_name = "disk"
                volume.status.phase = "Available"
                claim = PersistentVolumeClaim(metadata={"name": name, "namespace": pod.metadata.namespace, "uid": name})
                claim.spec.storage_class_name = "disk"
                claim.spec.access_modes.append("ReadWriteOnce")
                claim.spec.resources.requests["storage"] = "1Gi"
                if delayed:
                    term = volume.spec.node_affinity.required.node_selector_terms.add()
                    term.match_expressions.add(key=HOST, operator="In", values=[f"node-{number}"])
                    volume.spec.persistent_volume_source.local.path = "/mnt"
                else:
                    volume.spec.persistent_volume_source.csi.driver = "disk.example.com"
                    volume.spec.persistent_volume_source.csi.volume_handle = name
                    claim.spec.volume_name = name
                    claim.metadata.annotations["pv.kubernetes.io/bind-completed"] = "yes"
                scheduler.events.volume_changed(None, volume, 0)
                scheduler.events.claim_changed(None, claim, 0)
                source = pod.spec.volumes.add(name="data").volume_source
                source.persistent_volume_claim.claim_name = name
                yield pod

        if delayed:
            # Create all volumes before the first pod.
            return scheduler, list(pods(1000, "pod"))
        place(scheduler, pods(5000, "init"))
        return scheduler, list(pods(5000, "pod"))

    return make


def pod_groups() -> tuple[Scheduler, Iterable[Pod]]:
    """Groups of ten pods, each scheduled when its last member arrives."""
    scheduler = cluster(5000)

    def pods() -> Iterator[Pod]:
        for group in range(1000):
            labels = {GROUP_LABELS[0]: f"group-{group}", MINIMUM_LABELS[0]: "10"}
            yield from made_from(template(labels=labels), 10, f"group-{group}")

    return scheduler, pods()


WORKLOADS = (
    Workload("SchedulingBasic 5000 nodes, 50000 pods", 810, 8000, basic),
    Workload("PodAffinity 5000", 35, 1000, affinity),
    Workload("PodAntiAffinity 2000", 60, 2000, anti_affinity),
    Workload("PreferredPodAffinity 5000", 90, 1000, preferred("pod_affinity", "red")),
    Workload("PreferredPodAntiAffinity 5000", 90, 1000, preferred("pod_anti_affinity", "yellow")),
    Workload("PodAntiAffinity by namespace labels 2000", 24, 500, by_namespace_labels),
    Workload("NodeAffinity 10000", 220, 4000, node_affinity),
    Workload("TopologySpreading 5000", 460, 4000, spreading("DoNotSchedule")),
    Workload("PreferredTopologySpreading 5000", 340, 4000, spreading("ScheduleAnyway")),
    Workload("DefaultTopologySpreading 50000", 160, 4000, default_spreading),
    Workload("MixedChurn 10000", 710, 4000, churn),
    Workload("Unschedulable 10000, 20000 there, 1000 that wait", 600, 4000, unschedulable),
    Workload("CSIPVs 5000, a bound volume each", 100, 1000, with_volumes(delayed=False)),
    Workload("1000 claims that wait, as many local volumes", None, 100, with_volumes(delayed=True)),
    Workload("groups of 10, 10000 pods", None, 4000, pod_groups),
    Workload("one node each, 15000 nodes, 30000 pods", 1100, 5000, one_node_each),
    Workload("Preemption 1000 nodes, 1000 pods", None, 500, preemption(1000)),
    Workload("Preemption 5000 nodes, 5000 pods", None, 500, preemption(5000)),
)


def deciding(scheduler: Scheduler, pods: Iterable[Pod]) -> list[float]:
    """Return the seconds of each decision. A preemptor needs two: its victims are deleted in between."""
    taken = []
    for pod in pods:
        started = time.thread_time()
        scheduler.events.pod_changed(None, pod, 0)
        attempt = scheduler.schedule_one(0)
        spent = time.thread_time() - started
        if isinstance(attempt, SchedulingFailure) and attempt.preemption is not None:
            for victim in attempt.preemption.victims:
                bound = Pod()
                bound.CopyFrom(victim.message)
                scheduler.events.pod_changed(bound, None, 0)
            started = time.thread_time()
            attempt = scheduler.schedule_one(0)
            spent += time.thread_time() - started
        if isinstance(attempt, SchedulingFailure) and pod.metadata.labels.get(GROUP_LABELS[0]):
            # The group is incomplete; its last member gets all pods scheduled.
            taken.append(spent)
            continue
        if not isinstance(attempt, Assignment):
            raise RuntimeError(f"{pod.metadata.name} found no place: {attempt}")
        while attempt is not None and pod.metadata.labels.get(GROUP_LABELS[0]):
            attempt = scheduler.schedule_one(0)
        taken.append(spent)
    return taken


def measured(workload: Workload) -> list[Figure]:
    """Run one workload and return its figures."""
    scheduler, pods = workload.make()
    gc.collect()
    gc.freeze()
    taken = deciding(scheduler, pods)
    gc.unfreeze()
    rate = len(taken) / sum(taken)
    ranked = sorted(taken)
    ratio = rate / workload.floor if workload.floor else None
    return [
        Figure(
            workload.name,
            rate,
            "decisions/s",
            f">= {workload.aim}",
            PEER if workload.floor else "",
            workload.floor,
            ratio,
        ),
        Figure(f"{workload.name}: p50", statistics.median(ranked) * 1e6, "us"),
        Figure(f"{workload.name}: p99", ranked[int(len(ranked) * 0.99)] * 1e6, "us"),
    ]


def events() -> list[Figure]:
    """Measure the cost of one event on 5,000 full nodes, and the memory of 150,000 pods."""
    scheduler = cluster(5000)
    pods = list(made_from(template(cpu="10m", memory="10Mi"), 150_000, "pod"))
    for pod in pods:
        scheduler.events.pod_changed(None, pod, 0)
        scheduler.schedule_one(0)
    confirmed = []
    for pod in pods[:20_000]:
        pod.spec.node_name = scheduler.state.assumed[pod.metadata.uid].node
        started = time.thread_time()
        scheduler.events.pod_changed(None, pod, 0)
        confirmed.append(time.thread_time() - started)
    changed = []
    for number in range(2000):
        cordoned = node(number)
        cordoned.spec.unschedulable = True
        started = time.thread_time()
        scheduler.events.node_changed(None, cordoned, 0)
        changed.append(time.thread_time() - started)
    memory_bytes = resource.getrusage(resource.RUSAGE_SELF).ru_maxrss * 1024
    return [
        Figure("pod event", statistics.mean(confirmed) * 1e6, "us", "<= 100"),
        Figure("node event", statistics.mean(changed) * 1e6, "us", "<= 100"),
        Figure("memory with 5000 nodes, 150000 pods", memory_bytes / 1e6, "MB", "<= 1500"),
    ]


def run(chosen: Iterable[str] = ()) -> list[Figure]:
    """Return all figures, or those of workloads with these prefixes."""
    wanted = tuple(chosen)
    figures: list[Figure] = []
    for workload in WORKLOADS:
        if not wanted or workload.name.startswith(wanted):
            figures += measured(workload)
    if not wanted or "events" in wanted:
        figures += events()
    return figures


if __name__ == "__main__":
    print(table(run(sys.argv[1:])))
