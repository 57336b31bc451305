"""Commands in containers with streams, over the runtime's streaming server (remote command protocol, version 4)."""

from __future__ import annotations

import json
from collections.abc import AsyncIterator
from dataclasses import dataclass
from types import TracebackType
from typing import Self

from nodeagent.cri.spdy import SpdyConnection

PROTOCOL = "v4.channel.k8s.io"
# Exit code of a command if the runtime does not report one.
EXIT_UNKNOWN = 255
# Exit codes that shells use for programs that cannot be run, or do not exist.
EXIT_CANNOT_RUN, EXIT_NO_PROGRAM = 126, 127
# runc and crun have no codes for why a command did not start, and put the reason behind that of each layer.
_LAYERS = ("OCI runtime exec failed: ", "unable to start container process: ")
_REASONS = {
    EXIT_NO_PROGRAM: ("not found", "no such file"),
    EXIT_CANNOT_RUN: ("permission denied", "operation not permitted"),
}


@dataclass(frozen=True)
class ExecOutput:
    """Output of the command."""

    data: bytes
    stderr: bool


@dataclass(frozen=True)
class ExecExit:
    """Exit status of the command.

    Attributes:
        code: its exit code.
        message: the reason why there is none of the program's own; empty if there is.
    """

    code: int
    message: str = ""


class ExecSession:
    """A running command. Use it as an async context manager, which closes the streams on exit.

    Entering raises `OSError` if the streaming server is unavailable or rejects the request.
    """

    def __init__(self, url: str, *, stdin: bool, tty: bool) -> None:
        """Create a command that has not started.

        Args:
            url: URL from the CRI's Exec.
            stdin: True if Exec requested standard input.
            tty: True if Exec requested a terminal, which excludes standard error.
        """
        self._url = url
        self._kinds = ["error", *(["stdin"] if stdin else []), "stdout", "resize" if tty else "stderr"]
        self._streams: dict[str, int] = {}
        self._connection: SpdyConnection | None = None

    async def __aenter__(self) -> Self:
        self._connection = await SpdyConnection.upgrade(self._url, {"X-Stream-Protocol-Version": PROTOCOL})
        try:
            for kind in self._kinds:
                self._streams[kind] = await self._connection.open_stream({"streamType": kind})
        except BaseException:
            await self._connection.close()
            raise
        return self

    async def __aexit__(
        self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None
    ) -> None:
        if self._connection is not None:
            await self._connection.close()

    async def _send(self, kind: str, data: bytes, *, last: bool = False) -> None:
        if self._connection is not None and kind in self._streams:
            await self._connection.send(self._streams[kind], data, last=last)

    async def write(self, data: bytes) -> None:
        """Send bytes to the command's standard input; they are dropped if it has none."""
        await self._send("stdin", data)

    async def end_input(self) -> None:
        """Close the command's standard input; its output continues."""
        await self._send("stdin", b"", last=True)

    async def resize(self, width: int, height: int) -> None:
        """Set the size of the command's terminal."""
        await self._send("resize", json.dumps({"Width": width, "Height": height}).encode())

    async def output(self) -> AsyncIterator[ExecOutput | ExecExit]:
        """Yield the command's output, then its exit status."""
        assert self._connection is not None
        kinds = {stream: kind for kind, stream in self._streams.items()}
        open_ends = {kind for kind in self._kinds if kind in ("error", "stdout", "stderr")}
        status = b""
        async for piece in self._connection.received():
            kind = kinds.get(piece.stream, "")
            if kind == "error":
                status += piece.data
            elif kind in ("stdout", "stderr") and piece.data:
                yield ExecOutput(piece.data, kind == "stderr")
            if piece.last:
                open_ends.discard(kind)
            if not open_ends:
                break
        yield parse_status(status)


def parse_status(data: bytes) -> ExecExit:
    """Parse the JSON exit status that the runtime sends."""
    try:
        status = json.loads(data)
    except ValueError:
        return ExecExit(EXIT_UNKNOWN, data.decode(errors="replace") or "the runtime does not say how the command ended")
    if status.get("status") == "Success":
        return ExecExit(0)
    for cause in (status.get("details") or {}).get("causes") or []:
        if cause.get("reason") == "ExitCode":
            return ExecExit(int(cause["message"]))
    return exit_without_start(str(status.get("message", "")))


def exit_without_start(message: str) -> ExecExit:
    """Return the exit status of a command that did not start, from the runtime's message."""
    reason = message.removesuffix(": unknown")
    for layer in _LAYERS:
        reason = reason.rpartition(layer)[2]
    for code, texts in _REASONS.items():
        if any(text in reason.lower() for text in texts):
            return ExecExit(code, reason)
    return ExecExit(EXIT_UNKNOWN, reason)
