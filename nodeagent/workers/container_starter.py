"""Starts the sandbox and containers of one pod in sequence, in a separate task, since image pulls take long.

It records failures with the time of the next attempt, for the plan.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Sequence
from datetime import timedelta

import structlog
from steersman.core.v1.pod_pb2 import Pod

from nodeagent.cri.runtime import PodIdentity
from nodeagent.errors import ContainerStartError, ImageError, RuntimeFailedError, VolumeError
from nodeagent.pod import backoff
from nodeagent.pod.backoff import CrashBackoff
from nodeagent.pod.config.errors import PodConfigError
from nodeagent.pod.plan import PULL_FAILED, Action, CreateSandbox, StartContainer, StartProblem, ephemeral_containers
from nodeagent.pod.state import ContainerPhase, PodRuntime
from nodeagent.workers.dependencies import WorkerDependencies

log = structlog.get_logger(__name__)

CONFIG_ERROR = "CreateContainerConfigError"
CREATE_ERROR = "CreateContainerError"
CONFIG_RETRY_S = 5.0
RUNTIME_RETRY_S = 1.0
# The runtime still processes a call of a previous agent process.
BUSY_RETRY_S = 0.3
SANDBOX_RETRY_S = 2.0
SANDBOX_RETRY_MAX_S = 30.0
# Delay after an unexpected error.
UNEXPECTED_RETRY_S = 10.0
# The sandbox has no name among the containers' names.
SANDBOX = ""


class ContainerStarter:
    """Running starts, and the failures of earlier ones.

    Attributes:
        backoffs: restart back-offs by container name.
        problems: failures of the last start by container name (empty for the sandbox).
        starting: names of containers that are being started, including those with running postStart hooks.
    """

    def __init__(
        self,
        identity: PodIdentity,
        tools: WorkerDependencies,
        look: Callable[[], PodRuntime],
        on_change: Callable[[], None],
    ) -> None:
        """Create a starter.

        Args:
            identity: identity of the pod.
            tools: dependencies of all workers.
            look: returns the last known state of the pod in the runtime.
            on_change: called after each successful or failed start.
        """
        self._identity = identity
        self._tools = tools
        self._look = look
        self._on_change = on_change
        self._task: asyncio.Task[None] | None = None
        self._closed = False
        self._retries: dict[str, CrashBackoff] = {}
        self.backoffs: dict[str, CrashBackoff] = {}
        self.problems: dict[str, StartProblem] = {}
        self.starting: set[str] = set()
        self._log = log.bind(pod=f"{identity.namespace}/{identity.name}")

    @property
    def busy(self) -> bool:
        """True while a start is in progress."""
        return self._task is not None

    async def finish(self) -> None:
        """Accept no more starts; return when the current one has succeeded or failed."""
        self._closed = True
        if self._task is not None:
            await asyncio.wait({self._task})

    def begin(self, pod: Pod, actions: Sequence[Action]) -> None:
        """Start the sandbox and containers in the actions, if any."""
        starts = [each for each in actions if isinstance(each, (CreateSandbox, StartContainer))]
        if not starts or self._closed or self._task is not None or not self._tools.may_start(pod):
            return
        self.starting = {each.name for each in starts if isinstance(each, StartContainer)}
        self._task = asyncio.create_task(self._run(pod, starts), name=f"launch {self._identity.name}")
        self._task.add_done_callback(self._done)

    def _done(self, task: asyncio.Task[None]) -> None:
        if self._task is task:
            self._task = None
            self.starting = set()
        self._on_change()

    async def abandon(self) -> None:
        """Cancel running starts; return when nothing more of the pod is being created."""
        task = self._task
        if task is None:
            return
        task.cancel()
        await asyncio.wait({task})
        self._task = None
        self.starting = set()

    def reconsider(self) -> None:
        """Retry failed starts immediately, because an object that the pod refers to has changed."""
        curable = (CONFIG_ERROR, PULL_FAILED)
        for name in [name for name, each in self.problems.items() if name == SANDBOX or each.reason in curable]:
            del self.problems[name]

    def close(self) -> None:
        """Cancel running starts without waiting."""
        if self._task is not None:
            self._task.cancel()

    async def _run(self, pod: Pod, starts: Sequence[CreateSandbox | StartContainer]) -> None:
        """Execute starts in order; continue after a container's failure, but not after a sandbox's."""
        for action in starts:
            name = action.name if isinstance(action, StartContainer) else SANDBOX
            with self._tools.metrics.execute_s.labels(type(action).__name__).time():
                try:
                    if isinstance(action, StartContainer):
                        await self._start_container(pod, action)
                    elif not await self._create_sandbox(pod, action):
                        return
                except Exception as error:
                    self._log.exception("container start failed", container=name)
                    self._note(name, CREATE_ERROR, f"{type(error).__name__}: {error}", UNEXPECTED_RETRY_S)
            self.starting.discard(name)
            self._on_change()

    def _note(self, name: str, reason: str, message: str, retry_s: float) -> None:
        now = self._tools.clock.now()
        self.problems[name] = StartProblem(reason, message, now, now + timedelta(seconds=retry_s))

    def _raise_retry(self, name: str, base_s: float) -> float:
        """Return the increased delay before the next attempt, in seconds."""
        entry = backoff.next_backoff(self._retries.get(name), self._tools.clock.now(), None, base_s=base_s)
        self._retries[name] = entry
        return entry.delay_s

    async def _create_sandbox(self, pod: Pod, action: CreateSandbox) -> bool:
        try:
            await self._tools.executor.create_sandbox(pod, action.attempt)
        except (PodConfigError, VolumeError) as error:
            self._sandbox_failed(pod, "FailedMount", f"MountVolume.SetUp failed: {error}")
        except RuntimeFailedError as error:
            if error.still_busy:
                self._note(SANDBOX, "Busy", error.message, BUSY_RETRY_S)
            else:
                self._sandbox_failed(pod, "FailedCreatePodSandBox", f"Failed to create pod sandbox: {error.message}")
        else:
            self.problems.pop(SANDBOX, None)
            self._retries.pop(SANDBOX, None)
            return True
        return False

    def _sandbox_failed(self, pod: Pod, reason: str, message: str) -> None:
        self._note(SANDBOX, reason, message, min(self._raise_retry(SANDBOX, SANDBOX_RETRY_S), SANDBOX_RETRY_MAX_S))
        self._log.warning("cannot create sandbox", reason=reason, error=message)
        self._tools.recorder.event(pod, "Warning", reason, message)

    async def _start_container(self, pod: Pod, action: StartContainer) -> None:
        every = (*pod.spec.init_containers, *pod.spec.containers, *ephemeral_containers(pod))
        container = next((each for each in every if each.name == action.name), None)
        sandbox = self._look().sandbox
        if container is None or sandbox is None:
            return
        executor = self._tools.executor
        if action.after is not None:
            entry = self.backoffs.get(action.name)
            self.backoffs[action.name] = backoff.next_backoff(entry, self._tools.clock.now(), action.after)
            self._tools.metrics.restarts.inc()
        self.problems.pop(action.name, None)
        try:
            if not await self._remove_unstarted(action.name):
                return
            await executor.start_container(
                pod, container, action.attempt, sandbox, target_id=self._target_of(pod, action.name)
            )
        except ImageError as error:
            self._note(action.name, error.reason, error.message, self._raise_retry(action.name, backoff.BASE_S))
        except (PodConfigError, VolumeError) as error:
            self._note(action.name, CONFIG_ERROR, str(error), CONFIG_RETRY_S)
        except ContainerStartError as error:
            # A created container has exited and backs off like any other; a failed creation is retried later.
            retry_s = CONFIG_RETRY_S if error.reason == CREATE_ERROR else 0.0
            self._note(action.name, error.reason, error.message, BUSY_RETRY_S if error.still_busy else retry_s)
        except RuntimeFailedError as error:
            self._note(action.name, CREATE_ERROR, error.message, RUNTIME_RETRY_S)
        else:
            self._retries.pop(action.name, None)

    async def _remove_unstarted(self, name: str) -> bool:
        """Remove a container that was created but not started because the agent was killed.

        Returns:
            False if the runtime has completed that start after all. It would remove a running container too.
        """
        runtime = self._look()
        for record in runtime.attempts(name):
            if record.life is not ContainerPhase.CREATED:
                continue
            current = await self._tools.runtime.observe(self._identity.uid)
            if any(each.id == record.id and each.life is not ContainerPhase.CREATED for each in current.containers):
                return False
            await self._tools.executor.remove_container(self._identity, runtime, record.id)
        return True

    def _target_of(self, pod: Pod, name: str) -> str:
        """Return the id of an ephemeral container's running target; "" if there is none."""
        for each in pod.spec.ephemeral_containers:
            if each.ephemeral_container_common.name == name and each.target_container_name:
                record = self._look().latest(each.target_container_name)
                return record.id if record is not None and record.life is ContainerPhase.RUNNING else ""
        return ""
