"""The scheduling loop: try pods while any may be tried, then sleep until an event or the next backoff."""

from __future__ import annotations

import asyncio
from collections.abc import Callable

import structlog
from steersman.clock import Clock

from scheduler.binding.binder import Binder
from scheduler.binding.extender_client import ExtenderClient
from scheduler.binding.failure_handler import FailureHandler
from scheduler.core.results import Assignment, AttemptResult, ExtenderQuery
from scheduler.core.scheduler import Scheduler
from scheduler.metrics import Metrics
from scheduler.plugins.checked_plugin import PluginError

log = structlog.get_logger(__name__)

# Yield to watches and bindings after this long.
TIME_SLICE_S = 0.002
HOUSEKEEPING_S = 1.0


class Wakeup:
    """Wakes the scheduling loop."""

    def __init__(self) -> None:
        self._event = asyncio.Event()

    def wake(self) -> None:
        """End the present or the next `wait`."""
        self._event.set()

    async def wait(self, clock: Clock, timeout_s: float) -> None:
        """Return after `wake` or after the timeout."""
        if not self._event.is_set():
            timer = asyncio.ensure_future(clock.sleep(timeout_s))
            event = asyncio.ensure_future(self._event.wait())
            try:
                await asyncio.wait((timer, event), return_when=asyncio.FIRST_COMPLETED)
            finally:
                timer.cancel()
                event.cancel()
        self._event.clear()


class SchedulingLoop:
    """Runs scheduling attempts and hands out their results."""

    def __init__(
        self,
        scheduler: Scheduler,
        binder: Binder,
        failures: FailureHandler,
        extenders: ExtenderClient,
        wakeup: Wakeup,
        clock: Clock,
        metrics: Metrics,
        *,
        is_leader: Callable[[], bool] = lambda: True,
    ) -> None:
        """Create a loop.

        Args:
            scheduler: makes the decisions.
            binder: binds pods that got a node.
            failures: handles pods that got none.
            extenders: queries extenders.
            wakeup: set whenever a pod may have become schedulable.
            clock: the clock.
            metrics: the scheduler's metrics.
            is_leader: whether this process may decide now; a standby follows all events but makes no decisions.
        """
        self._scheduler = scheduler
        self._binder = binder
        self._failures = failures
        self._extenders = extenders
        self._wakeup = wakeup
        self._clock = clock
        self._metrics = metrics
        self._scheduled = metrics.attempts.labels(result="scheduled")
        self._is_leader = is_leader
        self._last_housekeeping = 0.0

    async def run(self) -> None:
        """Run until cancelled."""
        while True:
            if self._is_leader():
                await self._schedule_pods()
            self._run_housekeeping()
            backoff_s = self._scheduler.state.queue.next_backoff_s(self._clock.monotonic())
            await self._wakeup.wait(
                self._clock, HOUSEKEEPING_S if backoff_s is None else min(backoff_s, HOUSEKEEPING_S)
            )

    async def _schedule_pods(self) -> None:
        """Try all pods that may be tried now."""
        clock, metrics = self._clock, self._metrics
        slice_start = clock.monotonic()
        while True:
            started = clock.monotonic()
            try:
                result = self._scheduler.schedule_one(started)
            except Exception as error:
                # A pod that triggers a bug or a plugin's error must not keep other pods from being scheduled.
                log.exception("scheduling attempt failed")
                metrics.attempts.labels(result="error").inc()
                reason = f"the decision failed: {error if isinstance(error, PluginError) else repr(error)}"
                for failure in self._scheduler.abort(clock.monotonic(), reason):
                    self._failures.handle(failure)
                continue
            if result is None:
                return
            metrics.decision.observe(clock.monotonic() - started)
            await self._handle(result)
            if clock.monotonic() - slice_start >= TIME_SLICE_S:
                await asyncio.sleep(0)
                slice_start = clock.monotonic()

    async def _handle(self, result: AttemptResult) -> None:
        if isinstance(result, Assignment):
            self._scheduled.inc()
            self._metrics.waited.observe(result.waited_s)
            log.debug("pod assigned", pod=str(result.pod), node=result.node)
            await self._binder.bind(result)
        elif isinstance(result, ExtenderQuery):
            self._extenders.start(result)
        else:
            self._metrics.attempts.labels(result="unschedulable").inc()
            metadata = result.pod.metadata
            log.info("pod unschedulable", pod=f"{metadata.namespace}/{metadata.name}", reason=result.message)
            self._failures.handle(result)

    def _run_housekeeping(self) -> None:
        """Report pods that were never tried and, once a second, check timeouts and update gauges."""
        scheduler, state = self._scheduler, self._scheduler.state
        while scheduler.events.failures:
            self._failures.handle(scheduler.events.failures.popleft())
        now = self._clock.monotonic()
        if now - self._last_housekeeping < HOUSEKEEPING_S:
            return
        self._last_housekeeping = now
        scheduler.run_housekeeping(now)
        for assumed in state.expired_assumptions(now):
            assumed.since = now
            self._binder.resolve(assumed)
        for name, count in state.queue.counts().items():
            self._metrics.pending.labels(queue=name).set(count)
        self._metrics.assumed.set(len(state.assumed))
        self._metrics.nodes.set(len(state.cluster.rows))
