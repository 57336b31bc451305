"""The output of streams waits for its reader, and the event loop does not."""

import asyncio
import os

import pytest
from steer.output.stream_writer import write_bytes

DATA = bytes(range(256)) * 4096


@pytest.mark.parametrize("is_blocking", [True, False])
async def test_the_event_loop_runs_while_the_reader_pauses(is_blocking):
    reading, writing = os.pipe()
    os.set_blocking(writing, is_blocking)
    with open(reading, "rb") as reader, open(writing, "w") as stream:  # noqa: PTH123
        written = asyncio.create_task(write_bytes(DATA, stream))
        first = await asyncio.to_thread(reader.read, 1)
        assert not written.done()
        assert first + await asyncio.to_thread(reader.read, len(DATA) - 1) == DATA
        await written


async def test_a_reader_that_has_ended_breaks_the_pipe():
    reading, writing = os.pipe()
    os.close(reading)
    with open(writing, "w") as stream, pytest.raises(BrokenPipeError):  # noqa: PTH123
        await write_bytes(DATA, stream)
