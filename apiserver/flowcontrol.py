"""API priority and fairness, as in Kubernetes.

Every request belongs to a priority level, and each level has its own seats. Within a level, requests queue per flow
(mostly per user), and free seats go to the flows in turn. So a flooding client waits behind its own requests. Requests
that would wait too long are rejected, with a hint when to retry.
"""

from __future__ import annotations

import asyncio
import contextlib
from collections import Counter, OrderedDict, deque
from collections.abc import AsyncIterator, Callable
from dataclasses import dataclass

import prometheus_client
from prometheus_client import CollectorRegistry, Gauge, Histogram

from apiserver import errors
from apiserver.authn.user import MASTERS, User
from apiserver.authz.attributes import Attributes

ACCOUNTS, SYSTEM_ACCOUNTS = "system:serviceaccounts", "system:serviceaccounts:kube-system"
CONTROL_PLANE = frozenset({"system:kube-controller-manager", "system:kube-scheduler"})
WAIT_MAX_S = 15.0
RETRY_S = 1.0
# A program that watches every kind starts all its watches at once.
QUEUED_WATCHES_MAX = 2_500


@dataclass(frozen=True)
class PriorityLevel:
    """A priority level.

    Attributes:
        name: Kubernetes' name of the level.
        share: share of all seats, relative to the other levels.
        queue_max: maximum number of queued requests of one flow.
    """

    name: str
    share: int
    queue_max: int = 128


EXEMPT = "exempt"
LEVELS = (
    PriorityLevel("node-high", 40, 256),
    PriorityLevel("leader-election", 10, 32),
    PriorityLevel("system", 30),
    PriorityLevel("workload-high", 40, 512),
    PriorityLevel("workload-low", 100),
    PriorityLevel("global-default", 40),
)


def is_control_plane(user: User) -> bool:
    """Return whether a user is the scheduler, the controllers or an administrator, of which there are only a few."""
    return user.name in CONTROL_PLANE or MASTERS in user.groups


def classify(user: User, attributes: Attributes) -> tuple[str, str]:
    """Return the priority level of a request, and its flow within the level."""
    if MASTERS in user.groups:
        return EXEMPT, ""
    if user.node is not None:
        is_heartbeat = attributes.resource in ("leases", "nodes")
        return ("node-high" if is_heartbeat else "system"), user.name
    if user.name in CONTROL_PLANE or SYSTEM_ACCOUNTS in user.groups:
        return ("leader-election" if attributes.resource == "leases" else "workload-high"), user.name
    if user.name == "system:kube-proxy":
        return "system", user.name
    if ACCOUNTS in user.groups:
        return "workload-low", user.name
    return "global-default", user.name


class FlowControlMetrics:
    """Metrics by priority level."""

    def __init__(self, registry: CollectorRegistry) -> None:
        names = ["priority_level"]
        self.seats = Gauge("apiserver_seats_in_use", "Seats that requests occupy", names, registry=registry)
        self.waiting = Gauge("apiserver_calls_waiting", "Requests that wait for a seat", names, registry=registry)
        self.rejected = prometheus_client.Counter(
            "apiserver_calls_refused", "Requests rejected by flow control", [*names, "reason"], registry=registry
        )
        self.wait_s = Histogram(
            "apiserver_wait_seconds", "Time that requests waited for a seat", names, registry=registry
        )


@dataclass
class _QueuedRequest:
    width: int
    admitted: asyncio.Future[None]


class _LevelQueue:
    """The seats and queues of one priority level."""

    def __init__(self, level: PriorityLevel, seats: int, metrics: FlowControlMetrics) -> None:
        self._level = level
        self._seats = seats
        self._metrics = metrics
        # Finding the child of a metric takes longer than counting.
        self._seats_gauge = metrics.seats.labels(level.name)
        self._waiting_gauge = metrics.waiting.labels(level.name)
        self._wait_histogram = metrics.wait_s.labels(level.name)
        self._used = 0
        # One flow cannot occupy all seats. Otherwise its slow requests would block the rest of the level.
        self._flow_seats = seats - seats // 4
        self._used_by: Counter[str] = Counter()
        # The next flow comes first. A flow that gets a seat moves to the end.
        self._flows: OrderedDict[str, deque[_QueuedRequest]] = OrderedDict()

    async def acquire(self, flow: str, width: int, monotonic: Callable[[], float], *, is_watch: bool) -> int:
        """Take seats, waiting if necessary; return their number.

        Raises:
            Overloaded: the flow's queue is full, or the wait took too long.
        """
        width = min(width, self._flow_seats)
        if not self._flows and self._used + width <= self._seats and not self._exceeds_share(flow, width):
            self._take(flow, width)
            return width
        queue = self._flows.setdefault(flow, deque())
        if len(queue) >= (QUEUED_WATCHES_MAX if is_watch else self._level.queue_max):
            self._metrics.rejected.labels(self._level.name, "queue-full").inc()
            raise errors.Overloaded(self._level.name, RETRY_S)
        request = _QueuedRequest(width, asyncio.get_running_loop().create_future())
        queue.append(request)
        # The flows ahead may wait only because they have reached their share.
        self._admit_next()
        self._waiting_gauge.inc()
        started = monotonic()
        try:
            async with asyncio.timeout(WAIT_MAX_S):
                await request.admitted
        except TimeoutError as error:
            self._abandon(flow, request)
            self._metrics.rejected.labels(self._level.name, "time-out").inc()
            raise errors.Overloaded(self._level.name, RETRY_S) from error
        except asyncio.CancelledError:
            self._abandon(flow, request)
            raise
        finally:
            self._waiting_gauge.dec()
            self._wait_histogram.observe(monotonic() - started)
        return width

    def _abandon(self, flow: str, request: _QueuedRequest) -> None:
        if request.admitted.done() and not request.admitted.cancelled():
            # It was admitted at the same moment: pass the seats on.
            self.release(flow, request.width)
            return
        queue = self._flows.get(flow)
        if queue is not None and request in queue:
            queue.remove(request)
            if not queue:
                del self._flows[flow]
        self._admit_next()

    def _exceeds_share(self, flow: str, width: int) -> bool:
        return self._used_by[flow] + width > self._flow_seats

    def _take(self, flow: str, width: int) -> None:
        self._used += width
        self._used_by[flow] += width
        self._seats_gauge.set(self._used)

    def release(self, flow: str, width: int) -> None:
        """Free seats, and admit the next requests."""
        self._used -= width
        self._used_by[flow] -= width
        if not self._used_by[flow]:
            del self._used_by[flow]
        self._seats_gauge.set(self._used)
        self._admit_next()

    def _admit_next(self) -> None:
        while (flow := self._next_flow()) is not None:
            queue = self._flows.pop(flow)
            request = queue.popleft()
            self._take(flow, request.width)
            request.admitted.set_result(None)
            if queue:
                self._flows[flow] = queue

    def _next_flow(self) -> str | None:
        """Return the first flow below its share, if there are enough seats for its next request."""
        found, abandoned = None, []
        for flow, queue in self._flows.items():
            while queue and queue[0].admitted.done():
                queue.popleft()
            if not queue:
                abandoned.append(flow)
            elif not self._exceeds_share(flow, queue[0].width):
                found = flow if self._used + queue[0].width <= self._seats else None
                break
        for flow in abandoned:
            del self._flows[flow]
        return found


class FlowController:
    """Distributes seats among the priority levels."""

    def __init__(self, seats: int, metrics: FlowControlMetrics, monotonic: Callable[[], float]) -> None:
        """Create a flow controller. Every level gets at least one seat.

        Args:
            seats: maximum number of concurrent requests of all levels except the exempt one.
            metrics: the metrics to update.
            monotonic: returns seconds from an arbitrary origin.
        """
        total = sum(level.share for level in LEVELS)
        self._levels = {
            level.name: _LevelQueue(level, max(1, seats * level.share // total), metrics) for level in LEVELS
        }
        self._monotonic = monotonic

    async def acquire(self, user: User, attributes: Attributes, width: int = 1) -> Callable[[], None]:
        """Wait for a seat, or for `width` seats if the request costs as much as several; return what releases them.

        Raises:
            Overloaded: the flow's queue is full, or the wait took too long.
        """
        name, flow = classify(user, attributes)
        if name == EXEMPT:
            return lambda: None
        level = self._levels[name]
        taken = await level.acquire(flow, max(1, width), self._monotonic, is_watch=attributes.verb == "watch")
        return lambda: level.release(flow, taken)

    @contextlib.asynccontextmanager
    async def seat(self, user: User, attributes: Attributes, width: int = 1) -> AsyncIterator[None]:
        """Hold seats while the block runs; see `acquire`."""
        release = await self.acquire(user, attributes, width)
        try:
            yield
        finally:
            release()
