"""Several processes that serve the same ports, and their parent, which starts and supervises them.

The parent forks while it has no threads, no event loop and no gRPC state, and never gets any. So it can fork again when
a worker has died, and the workers share the memory of what it has imported.
"""

from __future__ import annotations

import ctypes
import gc
import importlib
import os
import signal
import socket
import time
from collections.abc import Sequence
from dataclasses import dataclass, field

import structlog
from steersman._base.retry import Backoff
from steersman.server.flags import split_host_port
from steersman.server.grpc_server import BindError, SharedSockets

from apiserver import strategies
from apiserver.config import ApiserverSettings
from apiserver.worker_metrics import WorkerMetrics

log = structlog.get_logger(__name__)

# The parent receives them with sigtimedwait.
_SIGNALS = (signal.SIGTERM, signal.SIGINT, signal.SIGCHLD)
# From linux/prctl.h.
_PR_SET_PDEATHSIG = 1
# A worker that lived this long is started again at once. The delay grows for one that dies sooner.
STABLE_S = 10.0


@dataclass
class Worker:
    """This process, as one of several that serve the same ports.

    Attributes:
        number: number of the worker, from 0.
        sockets: the sockets of the gRPC server.
        metrics_socket: the socket of the metrics server; None: there is none.
        metrics: the metrics of all workers.
    """

    number: int
    sockets: SharedSockets
    metrics_socket: socket.socket | None
    metrics: WorkerMetrics
    _started: int | None = None

    def report_start(self) -> None:
        """Tell the parent that the configuration is valid, so that it starts the other workers."""
        if self._started is not None:
            os.write(self._started, b"1")
            os.close(self._started)
            self._started = None


@dataclass
class _Slot:
    """The place of a worker: its process, or when to start one."""

    pid: int = 0
    start_at_s: float = 0.0
    started_at_s: float = 0.0
    backoff: Backoff = field(default_factory=lambda: Backoff(base_s=0.2, limit_s=10.0))


def supervise(workers: int, settings: ApiserverSettings) -> Worker:
    """Start workers and return in each of them. In the parent, supervise them and never return.

    Raises:
        SystemExit: in the parent, when the workers have ended, or cannot start.
    """
    # Imported before the fork, so that the workers share them. Usually these are imported on first use.
    importlib.import_module("apiserver.storage.etcd")
    strategies.discover(settings.ranges.families)
    try:
        supervisor = _Supervisor(workers, settings.addresses, settings.metrics_address)
    except (BindError, ValueError) as error:
        raise SystemExit(f"error: {error}") from None
    return supervisor.run()


class _Supervisor:
    """The parent of the workers."""

    def __init__(self, workers: int, addresses: Sequence[str], metrics_address: str) -> None:
        """Bind the addresses.

        Args:
            workers: number of workers.
            addresses: addresses of the gRPC server, "host:port" or "unix:/path".
            metrics_address: "host:port" of the metrics server; empty: there is none.

        Raises:
            BindError: an address cannot be bound.
        """
        self._parent = os.getpid()
        self._slots = [_Slot() for _ in range(workers)]
        self._metrics = WorkerMetrics(workers)
        self._metrics_socket = _bind(metrics_address) if metrics_address else None
        self._sockets = SharedSockets(addresses, workers)
        self._is_stopping = False

    def run(self) -> Worker:
        """Start the workers and return in each of them. In the parent, supervise them and never return.

        Raises:
            SystemExit: in the parent, when all workers have ended after SIGTERM or SIGINT, or the first cannot start.
        """
        signal.pthread_sigmask(signal.SIG_BLOCK, _SIGNALS)
        # Objects that the garbage collector does not touch stay in memory that the processes share.
        gc.collect()
        gc.freeze()
        reading, writing = os.pipe()
        if not self._fork(0):
            os.close(reading)
            return self._worker(0, writing)
        os.close(writing)
        # A wrong configuration is reported once: by the first worker, before there are others.
        if not os.read(reading, 1):
            _, status = os.waitpid(self._slots[0].pid, 0)
            self._close()
            raise SystemExit(max(1, os.waitstatus_to_exitcode(status)))
        os.close(reading)
        while True:
            for number, slot in enumerate(self._slots):
                is_due = not slot.pid and slot.start_at_s <= time.monotonic()
                if is_due and not self._is_stopping and not self._fork(number):
                    return self._worker(number)
            self._handle_signal()
            if self._is_stopping and not any(slot.pid for slot in self._slots):
                raise SystemExit(0)

    def _fork(self, number: int) -> int:
        slot = self._slots[number]
        slot.started_at_s = time.monotonic()
        slot.pid = os.fork()
        return slot.pid

    def _worker(self, number: int, started: int | None = None) -> Worker:
        """Make this process a worker that dies with its parent."""
        ctypes.CDLL(None).prctl(_PR_SET_PDEATHSIG, signal.SIGKILL)
        if os.getppid() != self._parent:
            raise SystemExit(1)
        signal.pthread_sigmask(signal.SIG_UNBLOCK, _SIGNALS)
        structlog.contextvars.bind_contextvars(worker=number)
        self._sockets.enter(number)
        return Worker(number, self._sockets, self._metrics_socket, self._metrics, started)

    def _handle_signal(self) -> None:
        """Wait for a signal, or until a worker is to be started."""
        waiting = [slot.start_at_s for slot in self._slots if not slot.pid and not self._is_stopping]
        if waiting:
            received = signal.sigtimedwait(_SIGNALS, max(0.0, min(waiting) - time.monotonic()))
        else:
            received = signal.sigwaitinfo(_SIGNALS)
        if received is not None and received.si_signo != signal.SIGCHLD:
            self._stop()
        # One SIGCHLD can stand for several children.
        while any(slot.pid for slot in self._slots):
            pid, status = os.waitpid(-1, os.WNOHANG)
            if not pid:
                break
            for number, slot in enumerate(self._slots):
                if slot.pid == pid:
                    self._handle_death(number, slot, os.waitstatus_to_exitcode(status))

    def _stop(self) -> None:
        self._is_stopping = True
        # Otherwise clients could still connect, and would wait for an answer until the last worker has ended.
        self._close()
        for slot in self._slots:
            if slot.pid:
                os.kill(slot.pid, signal.SIGTERM)

    def _close(self) -> None:
        self._sockets.close()
        if self._metrics_socket is not None:
            self._metrics_socket.close()

    def _handle_death(self, number: int, slot: _Slot, code: int) -> None:
        pid, slot.pid = slot.pid, 0
        self._sockets.set_unavailable(number)
        if self._is_stopping:
            return
        now_s = time.monotonic()
        delay_s = 0.0
        if now_s - slot.started_at_s < STABLE_S:
            delay_s = slot.backoff.next_s()
        else:
            slot.backoff.reset()
        slot.start_at_s = now_s + delay_s
        cause = signal.Signals(-code).name if code < 0 else f"exit code {code}"
        log.error("worker died, restarting it", worker=number, pid=pid, cause=cause, delay_s=round(delay_s, 1))


def _bind(address: str) -> socket.socket:
    try:
        return socket.create_server(split_host_port(address), backlog=128)
    except OSError as error:
        raise BindError(address) from error
