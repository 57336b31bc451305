"""Commands without a terminal, as processes of containerd's task service, connected by FIFOs.

containerd's streaming server does not behave like a pipe. It cuts off a command's input when the command closes its
output, as `sh -c 'cat >file'` does. If a command ends without reading its input, the server waits for ever, or resets
the connection before the exit code has arrived.
"""

from __future__ import annotations

import asyncio
import errno
import fcntl
import os
import secrets
import signal
from collections.abc import AsyncIterator, Callable, Collection, Sequence
from contextlib import ExitStack, asynccontextmanager, suppress
from pathlib import Path

import structlog
from steersman._base import file_tree

from nodeagent.cri import tasks
from nodeagent.cri.channel import RuntimeChannel
from nodeagent.cri.exec import EXIT_UNKNOWN, ExecExit, ExecOutput, exit_without_start
from nodeagent.cri.last_output import FIFO_BYTES
from nodeagent.errors import RuntimeFailedError

log = structlog.get_logger(__name__)

CHUNK_BYTES = 64 * 1024
# A command outlives its caller, whose network may have failed. One that prints more than this gets SIGPIPE.
UNREAD_BYTES_MAX = 1024 * 1024
# The shim opens the input in the background.
OPEN_S, OPEN_POLL_S = 30.0, 0.002
RETRY_S = 0.5


class TaskCommands:
    """Runs commands in containers, and cleans up after each, even if its caller has left."""

    def __init__(self, channel: RuntimeChannel) -> None:
        self._channel = channel
        self._running: set[asyncio.Task[None]] = set()

    @asynccontextmanager
    async def run(
        self, container_id: str, command: Sequence[str], *, stdin: bool, directory: Path
    ) -> AsyncIterator[TaskCommand]:
        """Start a command. At the end of the block its input ends, and its output is discarded.

        Args:
            container_id: the container.
            command: program and arguments.
            stdin: whether the command has an input.
            directory: a directory that the runtime sees too, for the FIFOs.

        Raises:
            RuntimeFailedError: the container does not run, or the runtime failed.
            OSError: the FIFOs cannot be created.
        """
        process = TaskCommand(self._channel, container_id)
        task = asyncio.create_task(process.run(command, stdin=stdin, directory=directory), name="command")
        self._running.add(task)
        task.add_done_callback(self._finished)
        started = asyncio.create_task(process.started.wait())
        try:
            await asyncio.wait({task, started}, return_when=asyncio.FIRST_COMPLETED)
            if task.done():
                task.result()
            yield process
        finally:
            started.cancel()
            process.released.set()

    def _finished(self, task: asyncio.Task[None]) -> None:
        self._running.discard(task)
        if not task.cancelled() and (error := task.exception()) is not None:
            log.warning("cannot run command in container", error=str(error))

    def close(self) -> None:
        """Close the FIFOs of all commands. Their processes run on."""
        for task in self._running:
            task.cancel()


class TaskCommand:
    """A command, with the methods of `ExecSession`.

    Attributes:
        started: set when the command runs, or has failed to start.
        released: set when the caller has left.
    """

    def __init__(self, channel: RuntimeChannel, container_id: str) -> None:
        self._process = tasks.ExecProcess(channel, container_id, f"steersman-{secrets.token_hex(16)}")
        self.started = asyncio.Event()
        self.released = asyncio.Event()
        self._input: int | None = None
        # The descriptors that have not reached their end, and whether each is standard error.
        self._outputs: dict[int, bool] = {}
        self._exit: asyncio.Future[ExecExit] = asyncio.get_running_loop().create_future()

    async def run(self, command: Sequence[str], *, stdin: bool, directory: Path) -> None:
        """Start the command, and delete its process when both it and its caller have ended."""
        with ExitStack() as cleanup:
            cleanup.callback(self._close_input)
            # The FIFOs need names only until both sides have opened them.
            with file_tree.temporary_directory(prefix="exec-", parent=directory) as name:
                fifos = [Path(name, each) for each in ("stdin", "stdout", "stderr")]
                for path in fifos:
                    os.mkfifo(path, 0o600)
                for path in fifos[1:]:
                    descriptor = os.open(path, os.O_RDONLY | os.O_NONBLOCK)
                    cleanup.callback(os.close, descriptor)
                    self._outputs[descriptor] = path.name == "stderr"
                await self._process.create(command, fifos[0] if stdin else None, *fifos[1:])
                await self._start(fifos[0] if stdin else None)
            cleanup.callback(self._exit.cancel)
            self.started.set()
            await self.released.wait()
            self._close_input()
            await self._discard_output()
            await self._exit
            await self._process.delete()

    async def _start(self, stdin: Path | None) -> None:
        try:
            await self._process.start()
        except RuntimeFailedError as error:
            self._outputs.clear()
            self._exit.set_result(exit_without_start(error.message))
            return
        if stdin is not None:
            self._input = await _open_for_writing(stdin)
            # The shim has a writer too. Without it, the input ends with ours, even if the agent is killed.
            await self._process.close_own_input()
        self._exit = asyncio.create_task(self._wait(), name="exit of a command")

    async def _wait(self) -> ExecExit:
        while True:
            try:
                code = await self._process.wait()
                break
            except RuntimeFailedError as error:
                # The command survives a restart of containerd.
                if error.code != "UNAVAILABLE":
                    return ExecExit(EXIT_UNKNOWN, f"the runtime does not say how the command ended: {error.message}")
                await asyncio.sleep(RETRY_S)
        # Make room for the rest: the shim ends with the pod, and does not wait for a slow reader.
        for descriptor in self._outputs:
            with suppress(OSError):
                fcntl.fcntl(descriptor, fcntl.F_SETPIPE_SZ, FIFO_BYTES)
        return ExecExit(code)

    async def write(self, data: bytes) -> None:
        """Send bytes to the command's standard input; they are dropped if it has none."""
        loop, rest = asyncio.get_running_loop(), memoryview(data)
        while rest and self._input is not None:
            try:
                rest = rest[os.write(self._input, rest) :]
            except BlockingIOError:
                await _until_ready([self._input], loop.add_writer, loop.remove_writer)
            except BrokenPipeError:
                self._close_input()

    async def end_input(self) -> None:
        """Close the command's standard input; its output continues."""
        self._close_input()

    async def resize(self, width: int, height: int) -> None:
        """Do nothing: the command has no terminal."""

    def _close_input(self) -> None:
        if self._input is not None:
            os.close(self._input)
            self._input = None

    async def output(self) -> AsyncIterator[ExecOutput | ExecExit]:
        """Yield the command's output, then its exit status."""
        while (pieces := await self._read()) is not None:
            for piece in pieces:
                yield piece
        yield await asyncio.shield(self._exit)

    async def _read(self) -> list[ExecOutput] | None:
        """Return the next output; None at the end of both streams."""
        if not self._outputs:
            return None
        loop, pieces = asyncio.get_running_loop(), []
        await _until_ready(list(self._outputs), loop.add_reader, loop.remove_reader)
        for descriptor, is_stderr in list(self._outputs.items()):
            with suppress(BlockingIOError):
                if data := os.read(descriptor, CHUNK_BYTES):
                    pieces.append(ExecOutput(data, is_stderr))
                else:
                    del self._outputs[descriptor]
        return pieces

    async def _discard_output(self) -> None:
        """Read what the caller has left. The shim keeps the command's pipes open, so the kernel sends no SIGPIPE."""
        unread_bytes = 0
        while (pieces := await self._read()) is not None:
            unread_bytes += sum(len(each.data) for each in pieces)
            if unread_bytes > UNREAD_BYTES_MAX:
                # Its children get the signal from the kernel, when the process is deleted.
                await self._process.kill(signal.SIGPIPE)
                return


async def _open_for_writing(fifo: Path) -> int | None:
    """Open a FIFO as soon as it has a reader; return None if none comes."""
    with suppress(TimeoutError):
        async with asyncio.timeout(OPEN_S):
            while True:
                try:
                    return os.open(fifo, os.O_WRONLY | os.O_NONBLOCK)
                except OSError as error:
                    if error.errno != errno.ENXIO:
                        raise
                await asyncio.sleep(OPEN_POLL_S)
    return None


async def _until_ready(
    descriptors: Collection[int], add: Callable[[int, Callable[[], None]], None], remove: Callable[[int], object]
) -> None:
    """Wait until one of some descriptors is ready, with the event loop's methods for readers or for writers."""
    ready = asyncio.Event()
    for descriptor in descriptors:
        add(descriptor, ready.set)
    try:
        await ready.wait()
    finally:
        for descriptor in descriptors:
            remove(descriptor)
