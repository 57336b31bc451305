"""Reads standard input without blocking the event loop, or the exit of a command that needs no more of it."""

from __future__ import annotations

import asyncio
import os
import select
import stat
import sys
import threading
from collections.abc import AsyncIterator
from concurrent.futures import Future

PIECE = 64 * 1024


async def read_input() -> AsyncIterator[bytes]:
    """Yield standard input as it arrives."""
    try:
        descriptor = sys.stdin.fileno()
    except (AttributeError, ValueError, OSError):
        # A program that calls `main` has replaced it with a stream in memory.
        while sys.stdin is not None and (piece := sys.stdin.buffer.read(PIECE)):
            yield piece
    else:
        while piece := await _next_piece(descriptor):
            yield piece


async def _next_piece(descriptor: int) -> bytes:
    """Return the next input without blocking the event loop; nothing at its end."""
    try:
        await _until_readable(descriptor)
    except NotImplementedError:
        # The event loop of Windows polls no files.
        return await _read_in_thread(descriptor)
    except OSError:
        # epoll and kqueue refuse devices that are always readable, such as /dev/null.
        await asyncio.sleep(0)
    return _read(descriptor)


async def _until_readable(descriptor: int) -> None:
    # epoll refuses regular files, and kqueue does not report their end.
    if stat.S_ISREG(os.fstat(descriptor).st_mode):
        await asyncio.sleep(0)
        return
    loop, ready = asyncio.get_running_loop(), asyncio.Event()
    loop.add_reader(descriptor, ready.set)
    try:
        await ready.wait()
        # Another process may have taken the input. A read without input would block the session.
        while not select.select([descriptor], [], [], 0)[0]:
            ready.clear()
            await ready.wait()
    finally:
        loop.remove_reader(descriptor)


async def _read_in_thread(descriptor: int) -> bytes:
    """Read in a daemon thread: the exit would wait for one of an executor until input arrives."""
    piece: Future[bytes] = Future()
    piece.set_running_or_notify_cancel()
    threading.Thread(target=lambda: piece.set_result(_read(descriptor)), daemon=True).start()
    return await asyncio.wrap_future(piece)


def _read(descriptor: int) -> bytes:
    try:
        return os.read(descriptor, PIECE)
    except OSError:
        # The terminal was closed, for example.
        return b""
