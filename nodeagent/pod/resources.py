"""Requests and limits: QoS class and cgroup limits."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass
from decimal import Decimal

from steersman.core.v1.container_pb2 import Container
from steersman.core.v1.pod_pb2 import Pod, PodSpec
from steersman.rules import quota
from steersman.rules.pods import qos
from steersman.rules.pods.qos import BEST_EFFORT, BURSTABLE, GUARANTEED

from nodeagent.pod import quantity

__all__ = ["BEST_EFFORT", "BURSTABLE", "GUARANTEED"]

CPU_PERIOD_US = 100_000
CPU_QUOTA_MIN_US = 1_000
CPU_SHARES_MIN = 2
CPU_SHARES_MAX = 262_144
NODE_CRITICAL = "system-node-critical"


@dataclass(frozen=True)
class CgroupLimits:
    """Limits of one cgroup.

    Attributes:
        cpu_shares: relative weight of cgroup v1.
        cpu_quota_us: microseconds of CPU in each period; 0: unlimited.
        memory_bytes: 0: unlimited.
    """

    cpu_shares: int
    cpu_quota_us: int = 0
    memory_bytes: int = 0


def is_sidecar(container: Container) -> bool:
    """Return whether an init container is a sidecar, which keeps running."""
    return container.restart_policy == "Always"


def qos_class(pod: Pod) -> str:
    """Return the QoS class: Guaranteed, Burstable or BestEffort."""
    return qos.qos_class(pod.spec)


def cpu_shares(milli_cpu: int) -> int:
    """Convert millicores to CPU shares of cgroup v1."""
    return min(CPU_SHARES_MAX, max(CPU_SHARES_MIN, milli_cpu * 1024 // 1000))


def cpu_quota_us(milli_cpu: int) -> int:
    """Return the CPU quota in microseconds per period; 0 without a limit."""
    return max(CPU_QUOTA_MIN_US, milli_cpu * CPU_PERIOD_US // 1000) if milli_cpu else 0


def container_limits(container: Container, pod: Pod | None = None) -> CgroupLimits:
    """Return the limits of a container's cgroup. The CPU limit is the default of the CPU request.

    The limits in the `spec.resources` of its pod are the defaults: runtimes such as the JVM read only their own cgroup.
    """

    def limit(name: str) -> Decimal:
        own = quantity.of(container.resources.limits, name)
        return own or (quantity.of(pod.spec.resources.limits, name) if pod is not None else None) or Decimal(0)

    cpu_limit = quantity.milli(limit("cpu"))
    cpu_request = quantity.of(container.resources.requests, "cpu")
    shares_from = cpu_limit if cpu_request is None else quantity.milli(cpu_request)
    return CgroupLimits(cpu_shares(shares_from), cpu_quota_us(cpu_limit), quantity.whole(limit("memory")))


def _request(container: Container, name: str) -> Decimal:
    request = quantity.of(container.resources.requests, name)
    if request is None:
        request = quantity.of(container.resources.limits, name)
    return request or Decimal(0)


def pod_request(pod: Pod, name: str) -> Decimal:
    """Return the pod's request for a resource, overhead included."""
    return quota.pod_amounts(pod.spec, "requests").get(name, Decimal(0))


def _pod_limit(pod: Pod, name: str) -> Decimal:
    """Return the pod's limit of a resource; 0 if neither the pod nor every container has one."""
    every = (*pod.spec.init_containers, *pod.spec.containers)
    if name not in pod.spec.resources.limits and not all(quantity.of(each.resources.limits, name) for each in every):
        return Decimal(0)
    return quota.pod_amounts(pod.spec, "limits").get(name, Decimal(0))


def pod_limits(pod: Pod) -> CgroupLimits:
    """Return the limits of the pod's cgroup."""
    return CgroupLimits(
        cpu_shares(quantity.milli(pod_request(pod, "cpu"))),
        cpu_quota_us(quantity.milli(_pod_limit(pod, "cpu"))),
        quantity.whole(_pod_limit(pod, "memory")),
    )


def sandbox_limits(pod: Pod) -> tuple[CgroupLimits, CgroupLimits | None]:
    """Return the pod's resources without its overhead, and the overhead. Runtimes size virtual machines by them."""

    def limits(requests: Mapping[str, Decimal], maxima: Mapping[str, Decimal]) -> CgroupLimits:
        return CgroupLimits(
            cpu_shares(quantity.milli(requests.get("cpu", Decimal(0)))),
            cpu_quota_us(quantity.milli(maxima.get("cpu", Decimal(0)))),
            quantity.whole(maxima.get("memory", Decimal(0))),
        )

    bare = PodSpec()
    bare.CopyFrom(pod.spec)
    bare.ClearField("overhead")
    overhead = {name: quantity.of(pod.spec.overhead, name) or Decimal(0) for name in pod.spec.overhead}
    own = limits(quota.pod_amounts(bare, "requests"), quota.pod_amounts(bare, "limits"))
    return own, limits(overhead, overhead) if overhead else None


def oom_score_adj(pod: Pod, container: Container, node_memory_bytes: int) -> int:
    """Return the container's OOM score adjustment: -997 for guaranteed, 1000 for best effort."""
    qos = qos_class(pod)
    if pod.spec.priority_class_name == NODE_CRITICAL or qos == GUARANTEED:
        return -997
    if qos == BEST_EFFORT:
        return 1000
    requested = int(_request(container, "memory"))
    if is_sidecar(container):
        # The OOM killer must not take a sidecar before the containers that depend on it.
        requested = max(requested, min(int(_request(each, "memory")) for each in pod.spec.containers))
    if (of_pod := quantity.of(pod.spec.resources.requests, "memory")) is not None:
        # The containers share the part of the pod's request that none of them has asked for.
        every = (*pod.spec.init_containers, *pod.spec.containers)
        running = [*pod.spec.containers, *filter(is_sidecar, pod.spec.init_containers)]
        requested += max(0, int(of_pod - sum(_request(each, "memory") for each in running))) // len(every)
    score = 1000 - 1000 * requested // max(1, node_memory_bytes)
    return max(3, min(999, score))
