"""Ctrl-C: exits at once while a command starts, and cancels the request once there is one.

Python's own handler raises KeyboardInterrupt between any two instructions. Within an import that leaves the import lock
held, and the next thread that imports a module, as name resolution does, waits for it for ever.
"""

from __future__ import annotations

import os
import signal
import sys
import threading
from collections.abc import Coroutine, Iterator
from contextlib import contextmanager, suppress
from typing import Any, TypeVar

INTERRUPTED = 130
# Time for cleanup after the first interrupt. It also ends a blocking read of standard input.
GRACE_S = 2
T = TypeVar("T")


def exit_on_interrupt() -> None:
    """Exit at the first interrupt, without cleanup."""
    signal.signal(signal.SIGINT, lambda _signal, _frame: _exit())


def raise_on_interrupt() -> None:
    """Raise KeyboardInterrupt, for commands that clean up after themselves."""
    signal.signal(signal.SIGINT, signal.default_int_handler)


@contextmanager
def ignore_interrupts() -> Iterator[None]:
    """Leave Ctrl-C to a program that has the terminal, such as an editor."""
    if threading.current_thread() is not threading.main_thread():
        # Signals are handled by the main thread.
        yield
        return
    # A handler that does nothing: unlike SIG_IGN, the program does not inherit it.
    previous = signal.signal(signal.SIGINT, lambda _signal, _frame: None)
    try:
        yield
    finally:
        signal.signal(signal.SIGINT, previous)


def run(work: Coroutine[Any, Any, T]) -> T:
    """Run a coroutine. An interrupt cancels it and exits after its cleanup; a second one exits at once."""
    # Imported here: completion and --help do without.
    import asyncio

    if threading.current_thread() is not threading.main_thread():
        return asyncio.run(work)
    interrupted = False

    async def main() -> T:
        loop, task = asyncio.get_running_loop(), asyncio.current_task()
        assert task is not None

        def cancel(_signal: int, _frame: object) -> None:
            nonlocal interrupted
            if interrupted:
                _exit()
            interrupted = True
            _exit_after(GRACE_S)
            loop.call_soon_threadsafe(task.cancel)

        previous = signal.signal(signal.SIGINT, cancel)
        try:
            return await work
        finally:
            if interrupted:
                # asyncio.run would wait for threads that read standard input or resolve a name.
                _exit()
            signal.signal(signal.SIGINT, previous)

    return asyncio.run(main())


def _exit_after(delay_s: int) -> None:
    if hasattr(signal, "SIGALRM"):
        signal.signal(signal.SIGALRM, lambda _signal, _frame: _exit())
        signal.alarm(delay_s)
    else:
        threading.Timer(delay_s, _exit).start()


def _exit() -> None:
    for stream in (sys.stdout, sys.stderr):
        # A handler may run within a write to the same stream.
        with suppress(Exception):
            stream.flush()
    os._exit(INTERRUPTED)
