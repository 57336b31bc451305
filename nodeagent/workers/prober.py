"""Runs the probes of running containers and tracks their health."""

from __future__ import annotations

import asyncio
from collections import Counter
from collections.abc import AsyncIterator, Callable
from dataclasses import dataclass
from datetime import datetime

import structlog
from steersman.clock import Clock
from steersman.controller.event_recorder import EventRecorder
from steersman.core.v1.container_pb2 import Container
from steersman.core.v1.pod_pb2 import Pod
from steersman.core.v1.probe_pb2 import Probe

from nodeagent.pod import probe_state
from nodeagent.pod.probe_state import ContainerHealth, ProbeCounter, ProbeKind, ProbeTiming
from nodeagent.workers.probe_handlers import ProbeHandlers, ProbeResult, ProbeTarget

log = structlog.get_logger(__name__)

EARLY_S = 0.1


@dataclass(frozen=True)
class ProbeReport:
    """A running container with its pod.

    Attributes:
        pod: the pod.
        target: target of the probes.
        started_at: start time of the container, from which the initial delay counts.
    """

    pod: Pod
    target: ProbeTarget
    started_at: datetime


class Prober:
    """The probes of one pod's containers.

    Health is stored by container ID. `on_change` is called after each change, and wakes the pod's worker.
    """

    def __init__(
        self, handlers: ProbeHandlers, recorder: EventRecorder, clock: Clock, on_change: Callable[[], None]
    ) -> None:
        self._handlers = handlers
        self._recorder = recorder
        self._clock = clock
        self._on_change = on_change
        self._tasks: dict[str, list[asyncio.Task[None]]] = {}
        self._started: dict[str, asyncio.Event] = {}
        self.health: dict[str, ContainerHealth] = {}
        # By the name of the container, the kind of the probe, and its result.
        self.counts: Counter[tuple[str, str, str]] = Counter()

    def begin(self, probed: ProbeReport, known: ContainerHealth | None = None) -> None:
        """Start to probe a container. Idempotent by container ID.

        Args:
            probed: the container.
            known: its health from before this agent process, which applies until the first result.
        """
        container_id = probed.target.container_id
        if container_id in self.health:
            return
        container = probed.target.container
        health = known or probe_state.initial(container)
        self.health[container_id] = health
        started = self._started[container_id] = asyncio.Event()
        if health.started:
            started.set()
        self._tasks[container_id] = [
            asyncio.create_task(self._run(probed, purpose), name=f"{purpose.value} probe of {container.name}")
            for purpose in ProbeKind
            if probe_state.probe_of(container, purpose) is not None
            and not (purpose is ProbeKind.STARTUP and health.started)
        ]

    def end(self, container_id: str) -> None:
        """Stop probing a container and drop its health."""
        for task in self._tasks.pop(container_id, []):
            task.cancel()
        self._started.pop(container_id, None)
        self.health.pop(container_id, None)

    def pause(self, container_id: str) -> None:
        """Stop probing a terminating container; its health stays, but it is no longer ready."""
        for task in self._tasks.pop(container_id, []):
            task.cancel()

    def close(self) -> None:
        """Stop all probes."""
        for container_id in list(self.health):
            self.end(container_id)

    async def _run(self, probed: ProbeReport, purpose: ProbeKind) -> None:
        container_id = probed.target.container_id
        container: Container = probed.target.container
        probe = probe_state.probe_of(container, purpose)
        assert probe is not None
        cadence = ProbeTiming.of(probe)
        health = self.health[container_id]
        tally = ProbeCounter(verdict=health.ready if purpose is ProbeKind.READINESS else purpose is ProbeKind.LIVENESS)
        if purpose is not ProbeKind.STARTUP:
            await self._started[container_id].wait()
        age_s = (self._clock.now() - probed.started_at).total_seconds()
        if age_s < cadence.initial_delay_s:
            await self._clock.sleep(cadence.initial_delay_s - age_s)
        async for answer in self._answers(probed, purpose, probe, cadence):
            result = "successful" if answer.ok else "failed" if answer.is_conclusive else "unknown"
            self.counts[container.name, purpose.value, result] += 1
            if not answer.ok:
                self._recorder.event(
                    probed.pod,
                    "Warning",
                    "Unhealthy",
                    f"{purpose.value} probe failed: {answer.message}",
                    field_path=f"spec.containers{{{container.name}}}",
                )
            if not answer.is_conclusive:
                # An outage of the runtime or the agent must not restart containers, or take them out of their Services.
                continue
            tally = tally.after(answer.ok, cadence)
            failed = not tally.verdict and tally.run >= cadence.failure_threshold and not answer.ok
            if purpose is ProbeKind.READINESS or tally.verdict or failed:
                self._settle(container_id, purpose, tally.verdict)
            if purpose is not ProbeKind.READINESS and failed:
                return
            if purpose is ProbeKind.STARTUP and tally.verdict:
                return

    async def _answers(
        self, probed: ProbeReport, purpose: ProbeKind, probe: Probe, cadence: ProbeTiming
    ) -> AsyncIterator[ProbeResult]:
        """Run a probe once per period and yield each result.

        Programs rarely listen immediately after their start. To detect readiness early, the probe runs more often
        during the first period, and failures in that time are ignored.
        """
        first = True
        while True:
            yield await self._handlers.probe(probe.handler, probed.target, cadence.timeout_s)
            left_s = float(cadence.period_s)
            if first and purpose is not ProbeKind.LIVENESS and cadence.success_threshold == 1:
                delay_s = EARLY_S
                while delay_s < left_s and not self._has_passed(probed.target.container_id, purpose):
                    await self._clock.sleep(delay_s)
                    left_s -= delay_s
                    delay_s *= 2
                    answer = await self._handlers.probe(probe.handler, probed.target, cadence.timeout_s)
                    if answer.ok:
                        yield answer
            first = False
            await self._clock.sleep(left_s)

    def _has_passed(self, container_id: str, purpose: ProbeKind) -> bool:
        health = self.health.get(container_id)
        if health is None:
            return True
        return health.started if purpose is ProbeKind.STARTUP else health.ready

    def _settle(self, container_id: str, purpose: ProbeKind, passing: bool) -> None:
        before = self.health.get(container_id)
        if before is None:
            return
        after = before.with_verdict(purpose, passing)
        if after == before:
            return
        self.health[container_id] = after
        if after.started:
            self._started[container_id].set()
        log.info(
            "probe result changed",
            container=container_id[:12],
            probe=purpose.value,
            passing=passing,
            started=after.started,
            ready=after.ready,
        )
        self._on_change()
