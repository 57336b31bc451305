"""A controller: a reconcile function that is called with keys from a work queue.

    controller = Controller("deployment", reconcile, workers=4)
    pods.on_change(lambda old, new: controller.enqueue(owner_key(new or old)))
    await controller.run()

`reconcile(key)` reads the state from informers and changes it through the client. It gets only the key of the object,
never the event, so a lost or repeated event does no harm.
"""

from __future__ import annotations

import asyncio
import itertools
import math
from collections.abc import Awaitable, Callable, Hashable
from dataclasses import dataclass
from typing import Generic, TypeVar

from prometheus_client import CollectorRegistry, Counter, Histogram

from steersman import errors
from steersman._base.log import get_logger
from steersman.clock import Clock, current_clock
from steersman.controller.workqueue import WorkQueue

log = get_logger(__name__)

K = TypeVar("K", bound=Hashable)

KEYS_PER_PAUSE = 10


@dataclass(frozen=True)
class Result:
    """The result of a reconcile.

    Attributes:
        requeue_after_s: requeue the key after this many seconds; None: only after the next change.
    """

    requeue_after_s: float | None = None


class TerminalError(Exception):
    """Retrying cannot help until the object changes. The error is logged, and the key is not requeued."""


class ReconcileMetrics:
    """Counts of reconciles by controller and outcome, and their durations."""

    def __init__(self, registry: CollectorRegistry) -> None:
        self.reconciles = Counter(
            "steersman_reconciles", "Reconciles by outcome", ["controller", "outcome"], registry=registry
        )
        self.seconds = Histogram(
            "steersman_reconcile_seconds", "Duration of reconciles", ["controller"], registry=registry
        )


class Controller(Generic[K]):
    """Runs a reconcile function over a work queue: one key at a time, different keys in parallel."""

    def __init__(
        self,
        name: str,
        reconcile: Callable[[K], Awaitable[Result | None]],
        *,
        workers: int = 4,
        queue: WorkQueue[K] | None = None,
        clock: Clock | None = None,
        metrics: ReconcileMetrics | None = None,
    ) -> None:
        self.name = name
        self._reconcile = reconcile
        self._workers = workers
        self.queue: WorkQueue[K] = queue if queue is not None else WorkQueue()
        self._clock = clock or current_clock()
        self._metrics = metrics

    def enqueue(self, key: K) -> None:
        """Add a key to the work queue."""
        self.queue.add(key)

    async def run(self) -> None:
        """Run until cancelled."""
        async with asyncio.TaskGroup() as group:
            for _ in range(self._workers):
                group.create_task(self._work())

    async def _work(self) -> None:
        for number in itertools.count(1):
            if number % KEYS_PER_PAUSE == 0:
                # A reconcile that finds nothing to do never waits. Thousands would hold up the renewal of the lease.
                await asyncio.sleep(0)
            key = await self.queue.get()
            started = self._clock.monotonic()
            try:
                outcome = await self._once(key)
            except BaseException:
                # Requeue the interrupted key, because this process may become the leader again.
                self.queue.add(key)
                raise
            finally:
                self.queue.done(key)
            if self._metrics is not None:
                self._metrics.reconciles.labels(self.name, outcome).inc()
                self._metrics.seconds.labels(self.name).observe(self._clock.monotonic() - started)

    async def _once(self, key: K) -> str:
        """Reconcile a key once, and schedule a retry if needed. Return the outcome, a label of the metrics."""
        try:
            result = await self._reconcile(key)
            again_s = _again_s(result)
        except asyncio.CancelledError:
            task = asyncio.current_task()
            if task is not None and task.cancelling():
                raise
            # The reconciler awaited a cancelled task; the controller itself is not being cancelled.
            delay_s = self.queue.retry(key)
            log.warning(
                "reconcile interrupted, retrying", controller=self.name, key=str(key), retry_s=round(delay_s, 3)
            )
            return "error"
        except TerminalError as error:
            log.error("reconcile failed permanently", controller=self.name, key=str(key), error=str(error))
            self.queue.forget(key)
            return "terminal"
        except errors.Conflict as error:
            # Concurrent writers are normal. Retry with the current object.
            delay_s = self.queue.retry(key)
            log.debug(
                "reconcile conflict, retrying", controller=self.name, key=str(key), error=str(error), retry_s=delay_s
            )
            return "conflict"
        except errors.ApiError as error:
            if error.reason == errors.NAMESPACE_TERMINATING:
                # Every retry would fail. The deletion of the objects in the namespace enqueues their keys.
                log.debug("reconcile stopped", controller=self.name, key=str(key), error=error.message)
                self.queue.forget(key)
                return "terminal"
            delay_s = self.queue.retry(key)
            log.warning(
                "reconcile failed",
                controller=self.name,
                key=str(key),
                error=error.message,
                code=error.code.name,
                retry_s=round(delay_s, 3),
            )
            return "error"
        except Exception:
            delay_s = self.queue.retry(key)
            log.exception("reconcile failed", controller=self.name, key=str(key), retry_s=round(delay_s, 3))
            return "error"
        self.queue.forget(key)
        if again_s is not None:
            self.queue.add_after(key, again_s)
            return "requeue"
        return "success"


def _again_s(result: object) -> float | None:
    """Return the requeue delay of a result in seconds.

    Raises:
        TypeError: the reconciler returned another type.
    """
    if result is None:
        return None
    if not isinstance(result, Result):
        raise TypeError(f"a reconcile returns a Result or None, not {result!r}")
    seconds: object = result.requeue_after_s
    if seconds is None:
        return None
    if not isinstance(seconds, (int, float)) or math.isnan(seconds):
        raise TypeError(f"requeue_after_s is a number of seconds or None, not {seconds!r}")
    return seconds
