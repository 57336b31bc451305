"""Log replay on attach: output from before the attachment, then the live stream without gaps or repeats.

An attached stream starts at an unknown position of the output, and the runtime cuts it off when the program ends, even
if data is still buffered. The log is complete, but delayed and in whole lines. Therefore the start of the stream is
buffered until the log has caught up, the log is cut where the stream starts, and the missing end of the stream is taken
from the log.
"""

from __future__ import annotations

import asyncio
from collections import deque
from collections.abc import AsyncIterator, Callable, Sequence
from contextlib import suppress

from nodeagent.cri.exec import ExecExit, ExecOutput

# Time for short programs to end, and for the log to catch up.
HOLD_S = 0.3
HELD_BYTES_MAX = 32 * 1024
# A program that has run for long may have written any amount.
HISTORY_BYTES_MAX = 1024 * 1024
# The log may be ahead of the stream by the data in transit.
COMPARED_BYTES = 4 * HELD_BYTES_MAX
# Number of last sent bytes to search for in the complete log.
MARK_BYTES = 1024

Log = Callable[[], AsyncIterator[ExecOutput]]


def find_overlap(log: bytes, stream: bytes) -> int:
    """Return the length of the overlap between the end of `log` and the beginning of `stream`.

    `seam(b"one\\ntwo\\n", b"two\\nthr") == 4`. Linear: Knuth, Morris and Pratt's search, whose last state is the answer
    where the log ends within the stream.
    """
    log, stream = log[-COMPARED_BYTES:], stream[:HELD_BYTES_MAX]
    if not stream:
        return 0
    table = [0] * len(stream)
    length = 0
    for index in range(1, len(stream)):
        while length and stream[index] != stream[length]:
            length = table[length - 1]
        length += stream[index] == stream[length]
        table[index] = length
    length, whole_at = 0, -1
    for index, byte in enumerate(log):
        while length and (length == len(stream) or byte != stream[length]):
            length = table[length - 1]
        length += byte == stream[length]
        if length == len(stream):
            whole_at = index + 1 - length
    return len(log) - whole_at if whole_at >= 0 else length


def missing_output(history: Sequence[ExecOutput], held: Sequence[ExecOutput]) -> list[ExecOutput]:
    """Return the parts of the log that are missing in the stream, for stdout and stderr separately."""
    result = list(history)
    for stderr in (False, True):
        surplus = find_overlap(_joined(history, stderr), _joined(held, stderr))
        for index in range(len(result) - 1, -1, -1):
            piece = result[index]
            if surplus and piece.stderr == stderr:
                kept = piece.data[: max(0, len(piece.data) - surplus)]
                surplus -= len(piece.data) - len(kept)
                result[index] = ExecOutput(kept, stderr)
    return [piece for piece in result if piece.data]


async def replay_log(
    stream: AsyncIterator[ExecOutput | ExecExit], log: Log, whole_log: Log, on_joined: Callable[[], None] = lambda: None
) -> AsyncIterator[ExecOutput]:
    """Yield the past and future output of a container.

    Args:
        stream: output of the attached stream.
        log: returns the current log.
        whole_log: returns the complete log after the container has exited.
        on_joined: called when the place of the stream in the log is found. Input should wait until then: the output
            that it causes could move the log beyond the compared bytes.
    """
    loop = asyncio.get_running_loop()
    until_s, held, held_bytes = loop.time() + HOLD_S, list[ExecOutput](), 0
    coming = asyncio.ensure_future(anext(stream, None))
    try:
        while held_bytes < HELD_BYTES_MAX:
            await asyncio.wait({coming}, timeout=max(0.0, until_s - loop.time()))
            if not coming.done():
                break
            if not isinstance(piece := coming.result(), ExecOutput):
                # The container has exited, so the log is complete.
                async for written in whole_log():
                    yield written
                return
            held.append(piece)
            held_bytes += len(piece.data)
            coming = asyncio.ensure_future(anext(stream, None))
        sent = {False: _Sent(), True: _Sent()}
        history = await _newest(log(), sent)
        on_joined()
        for old in missing_output(history, held):
            yield old
        for new in held:
            sent[new.stderr].count(new.data)
            yield new
        while isinstance(piece := await coming, ExecOutput):
            sent[piece.stderr].count(piece.data)
            yield piece
            coming = asyncio.ensure_future(anext(stream, None))
        async for written in whole_log():
            sent[written.stderr].compare(written.data)
        for stderr, each in sent.items():
            if left := each.rest():
                yield ExecOutput(left, stderr)
    finally:
        coming.cancel()
        with suppress(asyncio.CancelledError, OSError):
            await coming


class _Sent:
    """Position up to which stdout or stderr was sent, and the rest from the complete log."""

    def __init__(self) -> None:
        self._log_bytes = 0
        self._stream_bytes = 0
        self._last = b""
        self._skipped = 0
        self._beyond = bytearray()

    def count_log(self, data: bytes) -> None:
        """Count the log's output before the stream began."""
        self._log_bytes += len(data)
        self._last = (self._last + data)[-MARK_BYTES:]

    def count(self, data: bytes) -> None:
        """Count the output from the stream."""
        if data and not self._stream_bytes:
            self._last = b""
        self._stream_bytes += len(data)
        self._last = (self._last + data)[-MARK_BYTES:]

    def compare(self, data: bytes) -> None:
        """Compare the next piece of the complete log."""
        # The stream may have started within the log, so at least the longer of the two was sent.
        surely = max(self._log_bytes, self._stream_bytes) - len(self._last)
        skipped = min(len(data), max(0, surely - self._skipped))
        self._skipped += skipped
        if len(self._beyond) < HISTORY_BYTES_MAX:
            self._beyond += data[skipped:]

    def rest(self) -> bytes:
        """Return the log's output after the last byte that was sent."""
        at = self._beyond.find(self._last)
        left = bytes(self._beyond[at + len(self._last) :]) if at >= 0 else b""
        # The log adds a newline to an unterminated last line.
        return b"" if left in (b"\n", b"\r\n") and not self._last.endswith(b"\n") else left


async def _newest(log: AsyncIterator[ExecOutput], sent: dict[bool, _Sent]) -> list[ExecOutput]:
    """Return the end of the log; count all of it in `sent`."""
    pieces: deque[ExecOutput] = deque()
    size = 0
    async for piece in log:
        sent[piece.stderr].count_log(piece.data)
        pieces.append(piece)
        size += len(piece.data)
        while size > HISTORY_BYTES_MAX:
            size -= len(pieces.popleft().data)
    return list(pieces)


def _joined(pieces: Sequence[ExecOutput], stderr: bool) -> bytes:
    return b"".join(each.data for each in pieces if each.stderr == stderr)
