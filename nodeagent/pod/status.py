"""The status of a pod, from the runtime, the plan's waiting reasons and the previous status."""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from datetime import datetime

from steersman.clock import to_timestamp
from steersman.core.v1.container_pb2 import Container
from steersman.core.v1.container_status_pb2 import (
    ContainerState,
    ContainerStateRunning,
    ContainerStateTerminated,
    ContainerStateWaiting,
    ContainerStatus,
)
from steersman.core.v1.pod_pb2 import HostIP, Pod, PodCondition, PodIP, PodStatus

from nodeagent.pod import phase
from nodeagent.pod.plan import WaitingReason, WorkerState
from nodeagent.pod.resize import changed
from nodeagent.pod.resources import is_sidecar, qos_class
from nodeagent.pod.state import ContainerPhase, ContainerRecord, PodRuntime

CREATING = "ContainerCreating"
INITIALIZING = "PodInitializing"
STATUS_UNKNOWN = "ContainerStatusUnknown"
EXIT_UNKNOWN = 137


@dataclass(frozen=True)
class Rejection:
    """The reason for which the agent rejected or evicted a pod.

    Attributes:
        reason: one CamelCase word.
        message: message for people.
        grace_s: grace period of its containers; None: the pod's own.
        disrupts: whether the pod ran, and ends for the sake of the node.
    """

    reason: str
    message: str
    grace_s: int | None = None
    disrupts: bool = False


@dataclass(frozen=True)
class StatusInputs:
    """Inputs of a pod's status besides the pod and the runtime.

    Attributes:
        host_ips: addresses of the node.
        memory: state of the pod's worker.
        waiting: reasons of waiting containers, from the plan.
        going: True if the pod is being stopped and will not restart.
        verdict: reason for which the agent rejected or evicted the pod, if it did.
        pending_resize: why a resize of the pod waits, if one does.
    """

    host_ips: Sequence[str] = ()
    memory: WorkerState = field(default_factory=WorkerState)
    waiting: Mapping[str, WaitingReason] = field(default_factory=dict)
    going: bool = False
    verdict: Rejection | None = None
    pending_resize: Rejection | None = None


def build_status(pod: Pod, runtime: PodRuntime, around: StatusInputs, now: datetime) -> PodStatus:
    """Return the new status. Conditions of other writers and unchanged fields are taken from `pod`."""
    before = pod.status
    status = PodStatus(
        qos_class=before.qos_class or qos_class(pod),
        nominated_node_name=before.nominated_node_name,
        observed_generation=pod.metadata.generation,
        # Keep conditions of other writers.
        resource_claim_statuses=before.resource_claim_statuses,
        node_allocatable_resource_claim_statuses=before.node_allocatable_resource_claim_statuses,
    )
    if before.HasField("extended_resource_claim_status"):
        status.extended_resource_claim_status.CopyFrom(before.extended_resource_claim_status)
    if before.HasField("start_time"):
        status.start_time.CopyFrom(before.start_time)
    else:
        status.start_time.CopyFrom(to_timestamp(now, whole_seconds=True))
    initialized = phase.init_complete(pod, runtime)
    status.init_container_statuses.extend(
        _container_status(pod, each, before.init_container_statuses, runtime, around, not initialized)
        for each in pod.spec.init_containers
    )
    status.container_statuses.extend(
        _container_status(pod, each, before.container_statuses, runtime, around, not initialized)
        for each in pod.spec.containers
    )
    for ephemeral in pod.spec.ephemeral_containers:
        container = Container()
        container.ParseFromString(ephemeral.ephemeral_container_common.SerializeToString())
        status.ephemeral_container_statuses.append(
            _container_status(pod, container, before.ephemeral_container_statuses, runtime, around, False)
        )
    _set_phase(status, pod, runtime, around)
    _set_addresses(status, pod, runtime, around)
    _set_conditions(status, pod, runtime, around, initialized, now)
    if around.verdict is not None and around.verdict.disrupts:
        _set_disruption(status, around.verdict.message, now)
    return status


def _set_phase(status: PodStatus, pod: Pod, runtime: PodRuntime, around: StatusInputs) -> None:
    before = pod.status
    if before.phase in phase.TERMINAL:
        # Finished phases are final.
        status.phase, status.reason, status.message = before.phase, before.reason, before.message
        return
    if around.verdict is not None:
        status.reason, status.message = around.verdict.reason, around.verdict.message
        status.phase = phase.RUNNING if runtime.alive else phase.FAILED
        return
    found = phase.phase_of(pod, runtime, going=around.going)
    if found in phase.TERMINAL and runtime.alive:
        # Sidecars are still terminating.
        found = phase.RUNNING
    status.phase = found


def _set_addresses(status: PodStatus, pod: Pod, runtime: PodRuntime, around: StatusInputs) -> None:
    if around.host_ips:
        status.host_ip = around.host_ips[0]
        status.host_ips.extend(HostIP(ip=ip) for ip in around.host_ips)
    sandbox = runtime.sandbox
    ips: Sequence[str] = ()
    if pod.spec.host_network:
        ips = around.host_ips
    elif sandbox is not None:
        ips = sandbox.ips
    elif status.phase not in phase.TERMINAL or around.going:
        # The last address stays visible while the pod ends.
        ips = [each.ip for each in pod.status.pod_ips]
    if ips:
        status.pod_ip = ips[0]
        status.pod_ips.extend(PodIP(ip=ip) for ip in ips)


def terminated(record: ContainerRecord) -> ContainerStateTerminated:
    """Return the state of a finished container."""
    state = ContainerStateTerminated(
        exit_code=record.exit_code,
        reason=record.reason or ("Completed" if record.exit_code == 0 else "Error"),
        message=record.message,
        container_id=_qualified(record.id),
    )
    if record.started_at is not None:
        state.started_at.CopyFrom(to_timestamp(record.started_at, whole_seconds=True))
    if record.finished_at is not None:
        state.finished_at.CopyFrom(to_timestamp(record.finished_at, whole_seconds=True))
    return state


def _qualified(container_id: str) -> str:
    return f"containerd://{container_id}"


def _container_status(
    pod: Pod,
    container: Container,
    before: Iterable[ContainerStatus],
    runtime: PodRuntime,
    around: StatusInputs,
    initializing: bool,
) -> ContainerStatus:
    name = container.name
    old = next((each for each in before if each.name == name), None)
    latest = runtime.latest(name)
    status = ContainerStatus(name=name, image=container.image, started=False)
    if latest is None:
        return _without_record(pod, status, old, around, initializing)
    previous = runtime.previous(name)
    if previous is not None and not previous.has_details:
        # Clients that see a restart read its cause in the last state, so both appear together.
        earlier = replace(runtime, containers=tuple(each for each in runtime.containers if each is not latest))
        return _container_status(pod, container, [old] if old is not None else [], earlier, around, initializing)
    status.image = latest.image or container.image
    status.image_id = latest.image_id
    status.container_id = _qualified(latest.id)
    status.restart_count = latest.attempt
    if container.lifecycle.stop_signal:
        status.stop_signal = container.lifecycle.stop_signal
    if previous is not None:
        status.last_state.terminated.CopyFrom(terminated(previous))
    elif old is not None and old.container_id == status.container_id and old.last_state.HasField("terminated"):
        status.last_state.CopyFrom(old.last_state)
    waits = around.waiting.get(name) or _problem(around, name)
    if latest.life is ContainerPhase.RUNNING:
        started_at = latest.started_at or latest.created_at
        status.state.running.CopyFrom(ContainerStateRunning(started_at=to_timestamp(started_at, whole_seconds=True)))
        health = around.memory.health.get(latest.id)
        status.started = health is not None and health.started
        present = around.memory.resources_of(latest)
        if present is not None:
            # The spec may have an equal amount in another notation.
            is_equal = not changed(container.resources, present)
            status.resources.CopyFrom(container.resources if is_equal else present)
            for resource, value in container.resources.requests.items():
                status.allocated_resources[resource] = value
        status.ready = health is not None and health.started and health.ready
    elif latest.life is ContainerPhase.EXITED:
        if waits is not None and not around.going:
            status.state.waiting.CopyFrom(ContainerStateWaiting(reason=waits.reason, message=waits.message))
            status.last_state.Clear()
            status.last_state.terminated.CopyFrom(terminated(latest))
        elif not latest.has_details:
            # Its next start is under way. Clients that see the end may rely on its message.
            status.state.waiting.reason = CREATING
        else:
            status.state.terminated.CopyFrom(terminated(latest))
            init_done = latest.exit_code == 0 and any(each.name == name for each in pod.spec.init_containers)
            status.ready = init_done and not is_sidecar(container)
    elif latest.life is ContainerPhase.CREATED:
        reason = waits or WaitingReason(INITIALIZING if initializing else CREATING)
        status.state.waiting.CopyFrom(ContainerStateWaiting(reason=reason.reason, message=reason.message))
    else:
        status.state.terminated.CopyFrom(
            ContainerStateTerminated(exit_code=EXIT_UNKNOWN, reason=STATUS_UNKNOWN, container_id=_qualified(latest.id))
        )
    return status


def _problem(around: StatusInputs, name: str) -> WaitingReason | None:
    problem = around.memory.problems.get(name)
    return WaitingReason(problem.reason, problem.message) if problem is not None else None


def _without_record(
    pod: Pod, status: ContainerStatus, old: ContainerStatus | None, around: StatusInputs, initializing: bool
) -> ContainerStatus:
    """Return the status of a container without a record in the runtime."""
    if old is not None and old.state.HasField("terminated"):
        status.CopyFrom(old)
        status.ready = False
        return status
    if old is not None and old.state.HasField("running"):
        # The container ran, but the runtime has no record of it: the exit code is unknown.
        status.restart_count = old.restart_count
        status.container_id = old.container_id
        status.image_id = old.image_id
        lost = ContainerState()
        lost.terminated.exit_code = EXIT_UNKNOWN
        lost.terminated.reason = STATUS_UNKNOWN
        lost.terminated.message = "The container could not be located when the pod was terminated"
        lost.terminated.container_id = old.container_id
        if around.going or pod.status.phase in phase.TERMINAL:
            status.state.CopyFrom(lost)
            return status
        status.last_state.CopyFrom(lost)
    elif old is not None:
        status.restart_count = old.restart_count
        status.last_state.CopyFrom(old.last_state)
        if not old.HasField("last_state"):
            status.ClearField("last_state")
    waits = around.waiting.get(status.name) or _problem(around, status.name)
    waits = waits or WaitingReason(INITIALIZING if initializing and pod.spec.init_containers else CREATING)
    status.state.waiting.CopyFrom(ContainerStateWaiting(reason=waits.reason, message=waits.message))
    return status


def _resize_conditions(pod: Pod, runtime: PodRuntime, around: StatusInputs) -> dict[str, tuple[str, str, str]]:
    """Return the conditions of a resize that waits, or has not reached all containers."""
    found: dict[str, tuple[str, str, str]] = {}
    if around.pending_resize is not None:
        found[RESIZE_PENDING] = ("True", around.pending_resize.reason, around.pending_resize.message)
    for container in (*pod.spec.init_containers, *pod.spec.containers):
        record = runtime.latest(container.name)
        present = around.memory.resources_of(record) if record is not None and record.alive else None
        if record is not None and present is not None and changed(container.resources, present):
            problem = around.memory.resize_problems.get(record.id)
            found[RESIZE_IN_PROGRESS] = ("True", problem.reason, problem.message) if problem else ("True", "", "")
    return found


def _set_conditions(
    status: PodStatus, pod: Pod, runtime: PodRuntime, around: StatusInputs, initialized: bool, now: datetime
) -> None:
    ended = status.phase in phase.TERMINAL
    unready = [each.name for each in status.container_statuses if not each.ready]
    unready += [
        each.name
        for each, spec in zip(status.init_container_statuses, pod.spec.init_containers, strict=True)
        if is_sidecar(spec) and not each.ready
    ]
    if ended:
        containers = ("False", "PodCompleted" if status.phase == phase.SUCCEEDED else "PodFailed", "")
    elif unready:
        containers = ("False", "ContainersNotReady", f"containers with unready status: [{' '.join(unready)}]")
    else:
        containers = ("True", "", "")
    gates = [
        gate.condition_type
        for gate in pod.spec.readiness_gates
        if not any(each.type == gate.condition_type and each.status == "True" for each in pod.status.conditions)
    ]
    ready = containers
    if containers[0] == "True" and gates:
        ready = ("False", "ReadinessGatesNotReady", f"corresponding condition of pod readiness gates {gates} not true")
    if initialized or status.phase == phase.SUCCEEDED:
        init = ("True", "PodCompleted" if status.phase == phase.SUCCEEDED else "", "")
    else:
        missing = [
            each.name
            for each in status.init_container_statuses
            if not each.ready and not (each.started and each.state.HasField("running"))
        ]
        init = ("False", "ContainersNotInitialized", f"containers with incomplete status: [{' '.join(missing)}]")
    has_sandbox = runtime.sandbox is not None
    ours = {
        **_resize_conditions(pod, runtime, around),
        "PodReadyToStartContainers": ("True" if has_sandbox else "False", "", ""),
        "Initialized": init,
        "Ready": ready,
        "ContainersReady": containers,
    }
    before = {each.type: each for each in pod.status.conditions}
    for kind, (value, reason, message) in ours.items():
        condition = PodCondition(
            type=kind, status=value, reason=reason, message=message, observed_generation=pod.metadata.generation
        )
        old = before.get(kind)
        if old is not None and old.status == value and old.HasField("last_transition_time"):
            condition.last_transition_time.CopyFrom(old.last_transition_time)
        else:
            condition.last_transition_time.CopyFrom(to_timestamp(now, whole_seconds=True))
        status.conditions.append(condition)
    status.conditions.extend(each for each in pod.status.conditions if each.type not in OURS)
    if "PodScheduled" not in before:
        scheduled = PodCondition(type="PodScheduled", status="True", observed_generation=pod.metadata.generation)
        scheduled.last_transition_time.CopyFrom(to_timestamp(now, whole_seconds=True))
        status.conditions.append(scheduled)


def _set_disruption(status: PodStatus, message: str, now: datetime) -> None:
    """Say that the node ended the pod, so that a Job's failure policy can ignore the failure."""
    if any(each.type == DISRUPTION and each.reason == BY_NODE for each in status.conditions):
        return
    kept = [each for each in status.conditions if each.type != DISRUPTION]
    del status.conditions[:]
    condition = PodCondition(type=DISRUPTION, status="True", reason=BY_NODE, message=message)
    condition.last_transition_time.CopyFrom(to_timestamp(now, whole_seconds=True))
    status.conditions.extend([*kept, condition])


DISRUPTION, BY_NODE = "DisruptionTarget", "TerminationByKubelet"
RESIZE_PENDING, RESIZE_IN_PROGRESS = "PodResizePending", "PodResizeInProgress"
OURS = (
    "PodReadyToStartContainers",
    "Initialized",
    "Ready",
    "ContainersReady",
    RESIZE_PENDING,
    RESIZE_IN_PROGRESS,
)


def rebase(status: PodStatus, fresh: PodStatus) -> PodStatus:
    """Return the status with the other writers' conditions from `fresh`."""
    result = PodStatus()
    result.CopyFrom(status)
    kept = [each for each in status.conditions if each.type in OURS or each.reason == BY_NODE]
    types = {*OURS, *(each.type for each in kept)}
    others = [each for each in fresh.conditions if each.type not in types]
    if not any(each.type == "PodScheduled" for each in others):
        others += [each for each in status.conditions if each.type == "PodScheduled"]
    del result.conditions[:]
    result.conditions.extend([*kept, *others])
    return result


def equal_status(one: PodStatus, other: PodStatus) -> bool:
    """Return whether two statuses are equal apart from the order of conditions."""
    left, right = PodStatus(), PodStatus()
    left.CopyFrom(one)
    right.CopyFrom(other)
    for each in (left, right):
        ordered = sorted(each.conditions, key=lambda condition: condition.type)
        kept = [PodCondition.FromString(condition.SerializeToString()) for condition in ordered]
        del each.conditions[:]
        each.conditions.extend(kept)
    return left == right
