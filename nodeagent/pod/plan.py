"""The next actions for a pod: `plan(desired, runtime, memory, now) -> Plan`.

The plan is computed from the current state after each change, so it does not depend on the history. It is the
nodeagent's counterpart of what Kubernetes calls computing pod actions, and keeps its rules:

- a pod needs one ready sandbox; if it fails, all containers restart in a new one, including init containers;
- init containers run one by one to completion; sidecars (restartPolicy Always) only need to have started;
- terminated containers restart according to the restart policy, with increasing delays (`pod.backoff`);
- a finished pod does not restart; its sandbox is stopped, and its containers are kept for their logs;
- a pod to be removed is stopped (sidecars last), then removed from the runtime, then from the apiserver.
"""

from __future__ import annotations

import enum
from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field
from datetime import datetime, timedelta

from steersman.core.v1.container_pb2 import Container, ResourceRequirements
from steersman.core.v1.pod_pb2 import Pod

from nodeagent.pod import phase, probe_state, resize
from nodeagent.pod.backoff import CrashBackoff
from nodeagent.pod.config import cri_labels
from nodeagent.pod.probe_state import ContainerHealth
from nodeagent.pod.resources import is_sidecar
from nodeagent.pod.restart_policy import restarts
from nodeagent.pod.state import ContainerPhase, ContainerRecord, PodRuntime, SandboxRecord

CRASH_LOOP = "CrashLoopBackOff"
PULL_FAILED = "ErrImagePull"
PULL_BACKOFF = "ImagePullBackOff"
PULL_FAILED_SHOWN_S = 2
DEFAULT_GRACE_S = 30
# Grace period of a pod whose object is unknown.
ORPHAN_GRACE_S = 2


class StopReason(enum.Enum):
    """The reason why a pod must stop."""

    DELETED = "deleted"
    """The pod is terminating; the agent deletes its object at the end."""
    GONE = "gone"
    """The pod's object was deleted."""
    ENDED = "ended"
    """The pod finished or was evicted; its object stays."""


@dataclass(frozen=True)
class Desired:
    """Desired state of a pod.

    Attributes:
        pod: the pod's object; None if only the runtime has the pod.
        going: reason to stop the pod; None if it should run.
        grace_s: grace period of the stop.
    """

    pod: Pod | None
    going: StopReason | None = None
    grace_s: int = DEFAULT_GRACE_S


@dataclass(frozen=True)
class WorkerState:
    """State that the worker keeps between plans.

    Attributes:
        backoffs: restart back-offs by container name.
        health: probe results of running containers by container ID.
        launching: True while a sandbox or container is being started.
        stopping: IDs of containers that are being stopped.
        problems: failures of the last start by container name.
        resized: resources that running containers got after their creation, by container ID.
        resize_problems: failures of the last resize by container ID.
    """

    backoffs: Mapping[str, CrashBackoff] = field(default_factory=dict)
    health: Mapping[str, ContainerHealth] = field(default_factory=dict)
    launching: bool = False
    stopping: frozenset[str] = frozenset()
    problems: Mapping[str, StartProblem] = field(default_factory=dict)
    resized: Mapping[str, ResourceRequirements] = field(default_factory=dict)
    resize_problems: Mapping[str, StartProblem] = field(default_factory=dict)

    def resources_of(self, record: ContainerRecord) -> ResourceRequirements | None:
        """Return the resources that a running container has; None if unknown."""
        return self.resized.get(record.id, record.resources)


@dataclass(frozen=True)
class StartProblem:
    """The failure of a container's start.

    Attributes:
        reason: reason for the status, such as "ErrImagePull" or "CreateContainerConfigError".
        message: message for people.
        since: time of the failure.
        retry_at: time of the next attempt.
    """

    reason: str
    message: str
    since: datetime
    retry_at: datetime


@dataclass(frozen=True)
class WaitingReason:
    """The reason of a waiting container, for the status."""

    reason: str
    message: str = ""


@dataclass(frozen=True)
class CreateSandbox:
    """Create the pod's volumes and a sandbox."""

    attempt: int


@dataclass(frozen=True)
class StartContainer:
    """Pull the image if necessary, then create and start the container. Replace one that never started.

    Attributes:
        name: name of the container.
        attempt: its restart count.
        after: exit time of the previous run, from which the restart delay counts; None for the first start.
    """

    name: str
    attempt: int
    after: datetime | None = None


@dataclass(frozen=True)
class StopContainer:
    """Run the preStop hook and stop the container, with SIGKILL after the grace period.

    Attributes:
        id: ID in the runtime.
        name: name of the container.
        grace_s: grace period, including the hook.
        why: reason for the event.
    """

    id: str
    name: str
    grace_s: int
    why: str


@dataclass(frozen=True)
class ResizeContainer:
    """Give a running container the resources in its spec."""

    id: str
    name: str


@dataclass(frozen=True)
class RemoveContainer:
    """Remove a dead container, with its log."""

    id: str
    name: str


@dataclass(frozen=True)
class StopSandbox:
    """Stop the sandbox and release its address."""

    id: str


@dataclass(frozen=True)
class RemoveSandbox:
    """Remove a stopped sandbox and its containers."""

    id: str


@dataclass(frozen=True)
class CleanUp:
    """Remove the volumes, cgroups and directories of the pod."""


@dataclass(frozen=True)
class DeleteObject:
    """Delete the pod object from the apiserver."""


Action = (
    CreateSandbox
    | StartContainer
    | StopContainer
    | ResizeContainer
    | RemoveContainer
    | StopSandbox
    | RemoveSandbox
    | CleanUp
    | DeleteObject
)


@dataclass(frozen=True)
class PodPlan:
    """Actions to take now.

    Attributes:
        actions: the actions in order. Starts run one by one, stops concurrently.
        wake_at: time of the next plan if there is no event before.
        waiting: reasons of waiting containers by name.
    """

    actions: tuple[Action, ...] = ()
    wake_at: datetime | None = None
    waiting: Mapping[str, WaitingReason] = field(default_factory=dict)


def grace_of(pod: Pod) -> int:
    """Return the termination grace period in seconds."""
    if pod.spec.HasField("termination_grace_period_seconds"):
        return pod.spec.termination_grace_period_seconds
    return DEFAULT_GRACE_S


def desired_of(pod: Pod, runtime: PodRuntime, now: datetime, *, evicted: bool = False) -> Desired:
    """Return the desired state of a pod: run, or stop with a reason."""
    if pod.metadata.HasField("deletion_timestamp"):
        grace_s = grace_of(pod)
        if pod.metadata.HasField("deletion_grace_period_seconds"):
            grace_s = pod.metadata.deletion_grace_period_seconds
        return Desired(pod, StopReason.DELETED, max(1, grace_s))
    if evicted or pod.status.phase in phase.TERMINAL or phase.phase_of(pod, runtime) in phase.TERMINAL:
        return Desired(pod, StopReason.ENDED, grace_of(pod))
    deadline = phase.active_deadline(pod)
    if deadline is not None and now >= deadline:
        return Desired(pod, StopReason.ENDED, grace_of(pod))
    return Desired(pod)


def plan(desired: Desired, runtime: PodRuntime, memory: WorkerState, now: datetime) -> PodPlan:
    """Return the next actions for the pod; the module's docstring has the rules."""
    if desired.going is not None or desired.pod is None:
        return _plan_going(desired, runtime, memory)
    pod = desired.pod
    sandbox = runtime.sandbox
    if sandbox is None or sandbox.host_network != pod.spec.host_network:
        return PodPlan() if memory.launching else _plan_sandbox(pod, runtime, memory, now)
    actions: list[Action] = list(_stop_failed_containers(pod, runtime, memory))
    actions += _resizes(pod, runtime, memory, now)
    starts = _Starts(pod, runtime, memory, now)
    starts.decide()
    if memory.launching:
        # Starts may take long because of image pulls. In the meantime, plan only urgent actions.
        return PodPlan(tuple(actions), waiting=starts.waiting)
    actions += _stops_of_strangers(pod, runtime, memory)
    actions += starts.actions
    actions += _garbage(pod, runtime)
    deadline = phase.active_deadline(pod)
    retries = [each.retry_at for each in memory.resize_problems.values()]
    wakes = [moment for moment in (*starts.wakes, *retries, deadline) if moment is not None]
    return PodPlan(tuple(actions), min(wakes, default=None), starts.waiting)


def _plan_sandbox(pod: Pod, runtime: PodRuntime, memory: WorkerState, now: datetime) -> PodPlan:
    """Stop containers in old sandboxes, then create a new sandbox."""
    if runtime.alive:
        why = "Pod sandbox changed, it will be killed and re-created."
        stops = _stop_running(runtime.alive, grace_of(pod), why, memory)
        return PodPlan(tuple(stops))
    ready = [each for each in runtime.sandboxes if each.ready]
    if ready:
        return PodPlan(tuple(StopSandbox(each.id) for each in ready))
    problem = memory.problems.get("")
    if problem is not None and problem.retry_at > now:
        return PodPlan(wake_at=problem.retry_at)
    attempt = runtime.sandboxes[0].attempt + 1 if runtime.sandboxes else 0
    return PodPlan((CreateSandbox(attempt),))


def _stop_running(containers: Iterable[ContainerRecord], grace_s: int, why: str, memory: WorkerState) -> list[Action]:
    return [StopContainer(each.id, each.name, grace_s, why) for each in containers if each.id not in memory.stopping]


def _stop_failed_containers(pod: Pod, runtime: PodRuntime, memory: WorkerState) -> tuple[Action, ...]:
    """Stop containers that failed a probe, have an outdated spec, or are in an unknown state."""
    actions: list[Action] = []
    for container in (*pod.spec.init_containers, *pod.spec.containers):
        record = runtime.latest(container.name)
        if record is None or not record.alive or record.id in memory.stopping:
            continue
        if record.life is ContainerPhase.UNKNOWN:
            why = f"Container {container.name} is in an unknown state, will be restarted"
            actions.append(StopContainer(record.id, record.name, grace_of(pod), why))
            continue
        health = memory.health.get(record.id)
        if record.spec_hash and record.spec_hash != cri_labels.container_hash(container):
            why = f"Container {container.name} definition changed, will be restarted"
            actions.append(StopContainer(record.id, record.name, grace_of(pod), why))
        elif health is not None and health.failed is not None:
            why = f"Container {container.name} failed {health.failed.value.lower()} probe, will be restarted"
            grace_s = probe_state.restart_grace_s(container, health.failed, grace_of(pod))
            actions.append(StopContainer(record.id, record.name, grace_s, why))
    return tuple(actions)


def _resizes(pod: Pod, runtime: PodRuntime, memory: WorkerState, now: datetime) -> list[Action]:
    """Resize running containers whose resources differ from the spec, or restart them if they ask for that."""
    actions: list[Action] = []
    for container in (*pod.spec.init_containers, *pod.spec.containers):
        record = runtime.latest(container.name)
        if record is None or record.life is not ContainerPhase.RUNNING or record.id in memory.stopping:
            continue
        present = memory.resources_of(record)
        names = resize.changed(container.resources, present) if present is not None else set()
        if not names:
            continue
        if resize.needs_restart(container, names):
            why = f"Container {container.name} resize requires restart"
            actions.append(StopContainer(record.id, record.name, grace_of(pod), why))
        elif record.id not in memory.resize_problems or memory.resize_problems[record.id].retry_at <= now:
            actions.append(ResizeContainer(record.id, record.name))
    return actions


def _stops_of_strangers(pod: Pod, runtime: PodRuntime, memory: WorkerState) -> list[Action]:
    """Stop containers that are not in the pod's spec, and duplicates."""
    names = {each.name for each in (*pod.spec.init_containers, *pod.spec.containers, *ephemeral_containers(pod))}
    latest = {record.id for name in names if (record := runtime.latest(name)) is not None}
    strangers = [each for each in runtime.alive if each.id not in latest]
    return _stop_running(strangers, grace_of(pod), "Container is not part of the pod", memory)


def ephemeral_containers(pod: Pod) -> list[Container]:
    """Return the pod's ephemeral containers as regular ones."""
    result = []
    for each in pod.spec.ephemeral_containers:
        container = Container()
        container.ParseFromString(each.ephemeral_container_common.SerializeToString())
        result.append(container)
    return result


class _Starts:
    """Collects the containers to start now, and the reasons of the waiting ones."""

    def __init__(self, pod: Pod, runtime: PodRuntime, memory: WorkerState, now: datetime) -> None:
        self.pod = pod
        self.runtime = runtime
        self.memory = memory
        self.now = now
        self.actions: list[Action] = []
        self.waiting: dict[str, WaitingReason] = {}
        self.wakes: list[datetime] = []

    def decide(self) -> None:
        """Consider init containers in order, then the regular ones."""
        initialized = phase.initialized(self.pod, self.runtime)
        for container in self.pod.spec.init_containers:
            if is_sidecar(container):
                self._keep_running(container)
                if not initialized and not self._has_started(container):
                    return
            elif not initialized and not self._has_completed(container):
                return
        for container in self.pod.spec.containers:
            self._keep_running(container)
        for container in ephemeral_containers(self.pod):
            if self.runtime.latest(container.name) is None:
                self._start(container, None)

    def _has_started(self, container: Container) -> bool:
        record = self.runtime.latest_here(container.name)
        if record is None or record.life is not ContainerPhase.RUNNING:
            return False
        health = self.memory.health.get(record.id)
        return health is not None and health.started

    def _has_completed(self, container: Container) -> bool:
        """Return whether an init container has succeeded; start it if it must run."""
        record = self.runtime.latest_here(container.name)
        if record is None or record.life is ContainerPhase.CREATED:
            self._start(container, self.runtime.latest(container.name))
            return False
        if record.life is not ContainerPhase.EXITED:
            return False
        if record.exit_code == 0:
            return True
        if restarts(self.pod, container, record.exit_code, init=True):
            self._start(container, record)
        return False

    def _keep_running(self, container: Container) -> None:
        record = self.runtime.latest(container.name)
        ended = record is not None and record.life is ContainerPhase.EXITED
        if (
            record is None
            or record.life is ContainerPhase.CREATED
            or (ended and restarts(self.pod, container, record.exit_code))
        ):
            self._start(container, record)

    def _start(self, container: Container, last: ContainerRecord | None) -> None:
        name = container.name
        problem = self.memory.problems.get(name)
        if problem is not None and problem.retry_at > self.now:
            self._wait_for(name, problem)
            return
        if last is None:
            self.actions.append(StartContainer(name, _attempt_of_status(self.pod, name)))
            return
        if last.life is ContainerPhase.CREATED:
            # Created by an agent that was killed before the start. It is removed before the next attempt.
            self.actions.append(StartContainer(name, last.attempt))
            return
        finished_at = last.finished_at or last.created_at
        entry = self.memory.backoffs.get(name)
        if entry is not None and entry.hold_until(finished_at) > self.now:
            delay = timedelta(seconds=entry.delay_s)
            self.waiting[name] = WaitingReason(
                CRASH_LOOP,
                f"back-off {_duration(delay)} restarting failed container={name} "
                f"pod={self.pod.metadata.name}_{self.pod.metadata.namespace}({self.pod.metadata.uid})",
            )
            self.wakes.append(entry.hold_until(finished_at))
            return
        self.actions.append(StartContainer(name, last.attempt + 1, finished_at))

    def _wait_for(self, name: str, problem: StartProblem) -> None:
        reason, message = problem.reason, problem.message
        self.wakes.append(problem.retry_at)
        if reason == PULL_FAILED:
            # Show the failure first, then the back-off.
            backs_off_at = problem.since + timedelta(seconds=PULL_FAILED_SHOWN_S)
            if self.now >= backs_off_at:
                reason, message = PULL_BACKOFF, f"Back-off pulling image: {message}"
            else:
                self.wakes.append(backs_off_at)
        self.waiting[name] = WaitingReason(reason, message)


def _duration(delay: timedelta) -> str:
    seconds = int(delay.total_seconds())
    minutes, rest = divmod(seconds, 60)
    return f"{minutes}m{rest}s" if minutes else f"{rest}s"


def _attempt_of_status(pod: Pod, name: str) -> int:
    """Return the next restart count of a container without a record in the runtime, from the pod's status."""
    for status in (*pod.status.init_container_statuses, *pod.status.container_statuses):
        if status.name == name and status.container_id:
            return status.restart_count + 1
    return 0


def _garbage(pod: Pod, runtime: PodRuntime) -> list[Action]:
    """Remove dead containers except the two newest of each name, and old sandboxes without containers."""
    actions: list[Action] = []
    kept_sandboxes = {runtime.sandboxes[0].id} if runtime.sandboxes else set()
    seen: dict[str, int] = {}
    for record in runtime.containers:
        rank = seen[record.name] = seen.get(record.name, -1) + 1
        if rank >= 2 and not record.alive:
            actions.append(RemoveContainer(record.id, record.name))
        else:
            kept_sandboxes.add(record.sandbox_id)
    actions += [RemoveSandbox(each.id) for each in runtime.sandboxes[1:] if each.id not in kept_sandboxes]
    return actions


def _plan_going(desired: Desired, runtime: PodRuntime, memory: WorkerState) -> PodPlan:
    """Plan the end of a pod: stop containers, then sandboxes; remove everything unless the object stays."""
    pod = desired.pod
    if memory.launching:
        return PodPlan()
    if runtime.alive:
        sidecars = {each.name for each in pod.spec.init_containers if is_sidecar(each)} if pod is not None else set()
        main = [each for each in runtime.alive if each.name not in sidecars]
        if not main and pod is not None:
            # Stop sidecars one by one in reverse order.
            order = [each.name for each in pod.spec.init_containers]
            main = sorted(runtime.alive, key=lambda each: order.index(each.name))[-1:]
        return PodPlan(tuple(_stop_running(main, _grace(desired, main), "Stopping container", memory)))
    ready = [each for each in runtime.sandboxes if each.ready]
    if ready:
        return PodPlan(tuple(StopSandbox(each.id) for each in ready))
    if desired.going is StopReason.ENDED:
        return PodPlan()
    known = {each.id for each in runtime.sandboxes}
    # A sandbox takes its containers along, but not those that an agent left in the middle of their start.
    alone = [each for each in runtime.containers if each.sandbox_id not in known or each.life is ContainerPhase.CREATED]
    actions: list[Action] = [RemoveContainer(each.id, each.name) for each in alone]
    actions += [RemoveSandbox(each.id) for each in _oldest_first(runtime.sandboxes)]
    actions.append(CleanUp())
    if desired.going is StopReason.DELETED:
        actions.append(DeleteObject())
    return PodPlan(tuple(actions))


def _oldest_first(sandboxes: tuple[SandboxRecord, ...]) -> Iterable[SandboxRecord]:
    return reversed(sandboxes)


def _grace(desired: Desired, containers: Iterable[ContainerRecord]) -> int:
    if desired.pod is not None:
        return desired.grace_s
    return min([ORPHAN_GRACE_S, *(each.grace_s for each in containers)])
