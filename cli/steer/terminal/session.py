"""A stream between the terminal and a process in a container."""

from __future__ import annotations

import asyncio
import shutil
import signal
import sys
from collections.abc import AsyncIterator, Callable, Iterator
from contextlib import contextmanager, suppress
from typing import Any

from steersman.core.v1.pod_pb2 import TerminalSize

from steer.output.results import print_note
from steer.output.stream_writer import write_bytes
from steer.terminal.standard_input import read_input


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
    async for piece in read_input():
        requests.put_nowait(request(stdin=piece))
        # Read no faster than the process does.
        await requests.join()
    requests.put_nowait(request(stdin_eof=True))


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
