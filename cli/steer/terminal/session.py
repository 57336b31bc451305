"""A stream between the terminal and a process in a container."""

from __future__ import annotations

import asyncio
import os
import select
import shutil
import signal
import stat
import sys
import threading
from collections.abc import AsyncIterator, Callable, Iterator
from concurrent.futures import Future
from contextlib import contextmanager, suppress
from typing import Any

from steersman.core.v1.pod_pb2 import TerminalSize

from steer.output.results import print_note
from steer.output.stream_writer import write_bytes

PIECE = 32 * 1024


async def run_session(
    stream: Callable[[AsyncIterator[Any]], AsyncIterator[Any]],
    request: type[Any],
    start: Any,
    *,
    stdin: bool,
    tty: bool,
) -> int:
    """Run a session until the stream ends; return the exit code, or 0 if the stream carries none.

    Args:
        stream: the streaming call.
        request: class of the requests, with the fields `start`, `stdin`, `stdin_eof` and `resize`.
        start: content of the first request.
        stdin: whether to forward standard input.
        tty: whether the process has a TTY; if so, the terminal's size is forwarded.
    """
    requests: asyncio.Queue[Any] = asyncio.Queue()
    requests.put_nowait(request(start=start))

    def send_size() -> None:
        columns, rows = shutil.get_terminal_size()
        requests.put_nowait(request(resize=TerminalSize(width=columns, height=rows)))

    if tty:
        send_size()
        if hasattr(signal, "SIGWINCH"):
            asyncio.get_running_loop().add_signal_handler(signal.SIGWINCH, send_size)
    reader = asyncio.create_task(_read_stdin(requests, request)) if stdin else None

    async def sent() -> AsyncIterator[Any]:
        while (each := await requests.get()) is not None:
            yield each
            requests.task_done()

    code = 0
    try:
        async for answer in stream(sent()):
            match answer.WhichOneof("message"):
                case "stdout":
                    await write_bytes(answer.stdout)
                case "stderr":
                    await write_bytes(answer.stderr, sys.stderr)
                case "exit_code":
                    code = answer.exit_code
    finally:
        requests.put_nowait(None)
        if reader is not None:
            reader.cancel()
    return code


async def _read_stdin(requests: asyncio.Queue[Any], request: type[Any]) -> None:
    """Forward standard input as it arrives."""
    try:
        descriptor = sys.stdin.fileno()
    except (AttributeError, ValueError, OSError):
        # Standard input is closed.
        pass
    else:
        while piece := await _next_piece(descriptor):
            requests.put_nowait(request(stdin=piece))
            # Read no faster than the process does.
            await requests.join()
    requests.put_nowait(request(stdin_eof=True))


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


@contextmanager
def raw_terminal(*, enabled: bool) -> Iterator[None]:
    """Put the terminal into raw mode for the block, and restore it afterwards."""
    if not enabled:
        yield
        return
    try:
        import termios
        import tty as terminal
    except ImportError:
        print_note("warning: this system has no raw terminal mode: input is sent line by line, and Ctrl-C ends steer")
        yield
        return
    descriptor = sys.stdin.fileno()
    before = termios.tcgetattr(descriptor)
    terminal.setraw(descriptor)
    try:
        yield
    finally:
        with suppress(termios.error):
            termios.tcsetattr(descriptor, termios.TCSADRAIN, before)
