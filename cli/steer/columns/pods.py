"""Table columns of pods, which summarise the states of their containers as kubectl does."""

from __future__ import annotations

from datetime import datetime
from typing import TYPE_CHECKING

from steersman.rules.conditions import FINISHED, has_condition, is_ready

from steer.columns.cells import AGE, NAME, Column, age

if TYPE_CHECKING:
    from steersman.core.v1 import ContainerStatus, Pod


def _sidecars(pod: Pod) -> set[str]:
    return {each.name for each in pod.spec.init_containers if each.restart_policy == "Always"}


def _initialized_count(pod: Pod) -> int:
    """Return the number of init containers before the first that has neither succeeded nor started as a sidecar."""
    sidecars = _sidecars(pod)
    for index, status in enumerate(pod.status.init_container_statuses):
        if not _has_succeeded(status) and not (status.name in sidecars and status.started):
            return index
    return len(pod.status.init_container_statuses)


def _is_initializing(pod: Pod) -> bool:
    return _initialized_count(pod) < len(pod.status.init_container_statuses) and not has_condition(pod, "Initialized")


def _has_succeeded(status: ContainerStatus) -> bool:
    return status.state.HasField("terminated") and status.state.terminated.exit_code == 0


def _is_serving(status: ContainerStatus) -> bool:
    return status.ready and status.state.HasField("running")


def _reason(status: ContainerStatus) -> str:
    """Return why a container does not run; empty if it runs, or gives no reason."""
    if not status.state.HasField("terminated"):
        return status.state.waiting.reason
    ended = status.state.terminated
    return ended.reason or (f"Signal:{ended.signal}" if ended.signal else f"ExitCode:{ended.exit_code}")


def pod_status(pod: Pod) -> str:
    """Return the status of a pod in one word."""
    if pod.metadata.HasField("deletion_timestamp") and pod.status.phase not in FINISHED:
        return "Terminating"
    if pod.spec.scheduling_gates:
        return "SchedulingGated"
    word = pod.status.reason or pod.status.phase or "Unknown"
    done = _initialized_count(pod)
    if done < len(pod.status.init_container_statuses):
        reason = _reason(pod.status.init_container_statuses[done])
        word = f"Init:{done}/{len(pod.spec.init_containers)}" if reason in ("", "PodInitializing") else f"Init:{reason}"
    if _is_initializing(pod):
        return word
    statuses = pod.status.container_statuses
    word = next(filter(None, map(_reason, statuses)), word)
    if word == "Completed" and any(map(_is_serving, statuses)):
        return "Running" if is_ready(pod) else "NotReady"
    return word


def _ready(pod: Pod, _now: datetime) -> str:
    started = pod.status.init_container_statuses[: _initialized_count(pod)]
    count = sum(each.ready and not _has_succeeded(each) for each in started)
    if not _is_initializing(pod):
        count += sum(map(_is_serving, pod.status.container_statuses))
    return f"{count}/{len(pod.spec.containers) + len(_sidecars(pod))}"


def _restarts(pod: Pod, now: datetime) -> str:
    counted = pod.status.init_container_statuses[: _initialized_count(pod) + 1]
    if not _is_initializing(pod):
        counted = [*(each for each in counted if each.name in _sidecars(pod)), *pod.status.container_statuses]
    count = sum(each.restart_count for each in counted)
    ended = [each.last_state.terminated.finished_at for each in counted if each.last_state.HasField("terminated")]
    if not count or not ended:
        return str(count)
    return f"{count} ({age(max(ended, key=lambda time: time.seconds), now)} ago)"


def _readiness_gates(pod: Pod, _now: datetime) -> str:
    true = {each.type for each in pod.status.conditions if each.status == "True"}
    gates = pod.spec.readiness_gates
    return f"{sum(gate.condition_type in true for gate in gates)}/{len(gates)}" if gates else "<none>"


POD = [
    NAME,
    Column("READY", _ready),
    Column("STATUS", lambda pod, _: pod_status(pod)),
    Column("RESTARTS", _restarts),
    AGE,
    Column("IP", lambda pod, _: pod.status.pod_ip or "<none>", wide=True),
    Column("NODE", lambda pod, _: pod.spec.node_name or "<none>", wide=True),
    Column("NOMINATED NODE", lambda pod, _: pod.status.nominated_node_name or "<none>", wide=True),
    Column("READINESS GATES", _readiness_gates, wide=True),
]
