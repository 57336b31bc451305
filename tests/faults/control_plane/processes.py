"""Machines and processes on one virtual clock. Each process has an event loop of its own, which can stop or vanish.

The order of all callbacks follows from the program alone: there are no sockets, threads or signals.
"""

from __future__ import annotations

import asyncio
import heapq
import itertools
import traceback
from collections import deque
from collections.abc import Callable, Coroutine
from contextvars import Context, copy_context
from datetime import datetime, timedelta

from steersman.clock import use_clock
from steersman.testing.virtual_time import VIRTUAL_START


class Simulation:
    """The clock, and the queue of everything that is due."""

    def __init__(self) -> None:
        self.now = 0.0
        self.runnable: deque[Process] = deque()
        self.on_error: Callable[[str], None] = print
        self.network = None
        self._timers: list[tuple] = []
        self._sequence = itertools.count()

    def at(self, when: float, callback: Callable[..., object], *arguments: object) -> None:
        """Call a function outside of all processes, as kernels and cables work."""
        heapq.heappush(self._timers, (when, next(self._sequence), callback, arguments))

    def after(self, delay_s: float, callback: Callable[..., object], *arguments: object) -> None:
        self.at(self.now + delay_s, callback, *arguments)

    def run(self, task: asyncio.Future) -> None:
        """Run all processes until a task has ended, and raise its error."""
        while not task.done():
            while self.runnable:
                self.runnable.popleft().turn()
            self.now = max(self.now, self._timers[0][0])
            while self._timers and self._timers[0][0] <= self.now:
                _, _, callback, arguments = heapq.heappop(self._timers)
                callback(*arguments)
        task.result()


class Machine:
    """A machine with a supervisor, which starts its programs. It is also their `Clock`."""

    def __init__(self, simulation: Simulation, name: str, address: str) -> None:
        self.simulation, self.name, self.address = simulation, name, address
        self.is_on = False
        self.is_paused = False
        self.clock_offset_s = 0.0
        self.programs: dict[str, Callable[[], Coroutine]] = {}
        self.processes: dict[str, Process] = {}
        self.on_power_cut: Callable[[], None] = lambda: None
        self.on_resume: Callable[[], None] = lambda: None
        # Dead processes run no `finally` block, so their coroutines must not be freed.
        self._dead: list[Process] = []

    def __str__(self) -> str:
        return self.name

    @property
    def is_up(self) -> bool:
        return self.is_on and not self.is_paused

    def now(self) -> datetime:
        return VIRTUAL_START + timedelta(seconds=self.simulation.now + self.clock_offset_s)

    def monotonic(self) -> float:
        return self.simulation.now

    sleep = staticmethod(asyncio.sleep)

    def switch_on(self) -> None:
        self.is_on = True
        for program in self.programs:
            self.start(program)

    def cut_power(self) -> None:
        self.is_on = False
        for program in list(self.processes):
            self.kill(program)
        self.on_power_cut()

    def pause(self) -> None:
        self.is_paused = True

    def resume(self) -> None:
        self.is_paused = False
        self.on_resume()
        for process in self.processes.values():
            process.wake()

    def start(self, program: str) -> None:
        if self.is_on and program not in self.processes:
            process = self.processes[program] = Process(self, program)
            process.create_task(process.main(self.programs[program]))

    def kill(self, program: str) -> None:
        if process := self.processes.pop(program, None):
            self._dead.append(process)
            process.kill()


class _Task(asyncio.Task):
    """A task whose place in a set does not depend on its address in memory."""

    def __init__(self, coroutine: Coroutine, number: int, **options) -> None:
        self._number = number
        super().__init__(coroutine, **options)

    def __hash__(self) -> int:
        return self._number


class _Handle:
    """A callback of an event loop. It takes half the CPU time of asyncio's."""

    __slots__ = ("arguments", "callback", "context", "due_s")

    def __init__(self, callback, arguments: tuple, context: Context | None, due_s: float = 0.0) -> None:
        self.callback, self.arguments, self.due_s = callback, arguments, due_s
        self.context = copy_context() if context is None else context

    def cancel(self) -> None:
        self.callback = self.arguments = None

    def cancelled(self) -> bool:
        return self.callback is None

    def when(self) -> float:
        return self.due_s


class Process(asyncio.AbstractEventLoop):
    """A process, and its event loop."""

    def __init__(self, machine: Machine, program: str) -> None:
        self.machine = machine
        self.name = f"{machine.name}/{program}"
        self.is_dead = False
        self.is_stopped = False
        # Open sockets, as keys.
        self.sockets: dict = {}
        self._simulation = machine.simulation
        self._ready: list[_Handle] = []
        self._input: list[_Handle] = []
        self._timers: list[_Handle] = []
        self._is_runnable = False
        self._tasks: set[asyncio.Task] = set()
        self._task_numbers = itertools.count()

    @property
    def is_up(self) -> bool:
        return not (self.is_dead or self.is_stopped or self.machine.is_paused)

    async def main(self, program: Callable[[], Coroutine]) -> None:
        use_clock(self.machine)
        try:
            await program()
        except Exception as error:
            self.call_exception_handler({"message": "exited", "exception": error})

    def stop(self) -> None:
        """Stand still, as after SIGSTOP. The kernel goes on receiving."""
        self.is_stopped = True

    def resume(self) -> None:
        self.is_stopped = False
        self.wake()

    def kill(self) -> None:
        self.is_dead = True
        for socket in list(self.sockets):
            socket.abort()

    def receive(self, callback: Callable[..., object], *arguments: object) -> None:
        """Queue the callback of a socket that has become readable."""
        self._input.append(_Handle(callback, arguments, None))
        self.wake()

    def wake(self) -> None:
        if not self._is_runnable:
            self._is_runnable = True
            self._simulation.runnable.append(self)

    def turn(self) -> None:
        """Run one iteration of the event loop, in asyncio's order."""
        self._is_runnable = False
        if not self.is_up:
            return
        handles = self._ready + self._input + self._timers
        self._ready, self._input, self._timers = [], [], []
        asyncio._set_running_loop(self)
        for handle in handles:
            if handle.callback is not None:
                try:
                    handle.context.run(handle.callback, *handle.arguments)
                except Exception as error:
                    self.call_exception_handler({"message": "exception in a callback", "exception": error})
        asyncio._set_running_loop(None)

    def _expire(self, handle: _Handle) -> None:
        if handle.callback is not None:
            self._timers.append(handle)
            self.wake()

    # -- the interface of an event loop ----------------------------------------------------------------------

    def time(self) -> float:
        return self._simulation.now

    def call_soon(self, callback, *arguments, context=None):
        handle = _Handle(callback, arguments, context)
        self._ready.append(handle)
        if not self._is_runnable:
            self.wake()
        return handle

    def call_later(self, delay, callback, *arguments, context=None):
        return self.call_at(self._simulation.now + delay, callback, *arguments, context=context)

    def call_at(self, when, callback, *arguments, context=None):
        handle = _Handle(callback, arguments, context, when)
        self._simulation.at(when, self._expire, handle)
        return handle

    def create_future(self):
        return asyncio.Future(loop=self)

    def create_task(self, coro, **options):
        task = _Task(coro, next(self._task_numbers), loop=self, **options)
        self._tasks.add(task)
        task.add_done_callback(self._tasks.discard)
        return task

    async def create_connection(self, make_protocol, host, port, *, ssl=None, server_hostname=None):
        return await self._simulation.network.connect(self, make_protocol, host, port, ssl)

    def get_debug(self) -> bool:
        return False

    def is_running(self) -> bool:
        return True

    def is_closed(self) -> bool:
        return False

    def call_exception_handler(self, context) -> None:
        error = context.get("exception")
        text = "".join(traceback.format_exception(error)) if error is not None else ""
        self._simulation.on_error(f"{self.name}: {context['message']}\n{text}")


def current() -> Process:
    """Return the process that runs."""
    return asyncio.get_running_loop()
