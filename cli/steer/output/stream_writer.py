"""Writes the output of a stream without blocking the event loop.

The reader of a pipe may pause for any time, as a pager does. Meanwhile the connection must answer pings.
"""

from __future__ import annotations

import asyncio
import os
import select
import stat
import sys
import threading
from concurrent.futures import Future
from functools import cache
from queue import SimpleQueue
from typing import TextIO

_Write = tuple[int, bytes, "Future[None]"]


async def write_bytes(data: bytes, stream: TextIO | None = None) -> None:
    """Write to standard output or another standard stream, and return when the reader has room for it.

    Raises:
        BrokenPipeError: the reader has ended.
    """
    stream = stream or sys.stdout
    if not data:
        return
    descriptor = _blocking_descriptor(stream)
    stream.flush()
    if descriptor is None:
        stream.buffer.write(data)
        stream.buffer.flush()
        return
    done: Future[None] = Future()
    _writes().put((descriptor, data, done))
    await asyncio.wrap_future(done)


async def write_text(text: str) -> None:
    """Write text to standard output like `write_bytes`. Characters that its encoding lacks are escaped."""
    await write_bytes(text.encode(sys.stdout.encoding or "ascii", "backslashreplace"))


def _blocking_descriptor(stream: TextIO) -> int | None:
    """Return the descriptor of a pipe, socket or terminal; None for a stream that never waits for a reader."""
    try:
        descriptor = stream.fileno()
    except (OSError, ValueError):
        return None
    # The console of Windows takes UTF-8 only through the stream.
    is_console = os.name == "nt" and stream.isatty()
    return None if is_console or stat.S_ISREG(os.fstat(descriptor).st_mode) else descriptor


@cache
def _writes() -> SimpleQueue[_Write]:
    """Start the writer. It is a daemon thread: the exit would wait for one of an executor until the reader reads."""
    writes: SimpleQueue[_Write] = SimpleQueue()
    threading.Thread(target=_serve, args=(writes,), daemon=True).start()
    return writes


def _serve(writes: SimpleQueue[_Write]) -> None:
    while True:
        descriptor, data, done = writes.get()
        if done.set_running_or_notify_cancel():
            try:
                _write_all(descriptor, memoryview(data))
            except OSError as error:
                done.set_exception(error)
            else:
                done.set_result(None)


def _write_all(descriptor: int, rest: memoryview) -> None:
    while rest:
        try:
            rest = rest[os.write(descriptor, rest) :]
        except BlockingIOError:
            # Another process has made the shared descriptor non-blocking.
            select.select([], [descriptor], [])
