"""The pods whose usage counts, and the requests that it is compared with."""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass
from datetime import datetime, timedelta
from fractions import Fraction
from typing import TYPE_CHECKING

from steersman import quantity
from steersman.clock import from_timestamp
from steersman.rules.conditions import condition
from steersman.rules.nodes.failover import is_replaceable

from controllers.horizontal_pod_autoscaler.metrics import MetricsError, Sample

if TYPE_CHECKING:
    from steersman.core.v1 import Pod
    from steersman.messages.types import Quantity


@dataclass(frozen=True)
class Readiness:
    """Times for which the CPU usage of new pods is not representative.

    Attributes:
        initialization_s: seconds after the start of a pod during which samples count only while it is ready.
        initial_delay_s: an unready pod was never ready if it has been so since these seconds after its start.
    """

    initialization_s: float = 300.0
    initial_delay_s: float = 30.0


@dataclass(frozen=True)
class CountedPods:
    """Names of the pods that count.

    Attributes:
        measured: pods with a usable sample.
        unready: pods that are not ready yet.
        missing: running pods without a sample.
    """

    measured: Sequence[str]
    unready: Sequence[str]
    missing: Sequence[str]


def group(
    pods: Iterable[Pod], samples: Mapping[str, Sample], readiness: Readiness, now: datetime, *, cpu: bool
) -> CountedPods:
    """Group the pods that are not failed, terminating or replaced; for metrics other than CPU usage all are ready."""
    measured: list[str] = []
    unready: list[str] = []
    missing: list[str] = []
    for pod in pods:
        name = pod.metadata.name
        if pod.metadata.HasField("deletion_timestamp") or pod.status.phase == "Failed" or is_replaceable(pod):
            continue
        if pod.status.phase in ("Pending", ""):
            unready.append(name)
        elif name not in samples:
            missing.append(name)
        elif cpu and _is_starting(pod, samples[name], readiness, now):
            unready.append(name)
        else:
            measured.append(name)
    return CountedPods(measured, unready, missing)


def _is_starting(pod: Pod, sample: Sample, readiness: Readiness, now: datetime) -> bool:
    ready = condition(pod, "Ready")
    if ready is None or not pod.status.HasField("start_time"):
        return True
    started, changed = from_timestamp(pod.status.start_time), from_timestamp(ready.last_transition_time)
    if started + timedelta(seconds=readiness.initialization_s) > now:
        return bool(ready.status == "False") or sample.time < changed + sample.window
    return bool(ready.status == "False") and started + timedelta(seconds=readiness.initial_delay_s) > changed


def request_of(pod: Pod, resource: str, container: str = "") -> Fraction:
    """Return the request of a pod or of one of its containers. Usage is measured as a percentage of it.

    Raises:
        MetricsError: a container does not exist or has no request.
    """
    spec = pod.spec
    # Pod-level resources take precedence over those of the containers.
    if not container and resource in spec.resources.requests:
        total = _amount(spec.resources.requests[resource])
        if total:
            return total
    running = [*spec.containers, *(each for each in spec.init_containers if each.restart_policy == "Always")]
    chosen = [each for each in running if not container or each.name == container]
    if not chosen:
        raise MetricsError(f"pod {pod.metadata.name} has no container {container}")
    total = Fraction(0)
    for each in chosen:
        requests = each.resources.requests
        amount = _amount(requests[resource]) if resource in requests else Fraction(0)
        if not amount:
            raise MetricsError(f"container {each.name} of pod {pod.metadata.name} has no request for {resource}")
        total += amount
    return total


def _amount(value: Quantity) -> Fraction:
    return Fraction(quantity.parse(value.value))
