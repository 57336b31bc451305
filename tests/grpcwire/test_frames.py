"""Encoding of frames."""

from __future__ import annotations

import random

import pytest
from grpcwire.http2 import frames

FRAME_BYTES = frames.DEFAULT_FRAME_BYTES
HEAD_BYTES = 9


@pytest.mark.parametrize("ends_stream", [False, True])
@pytest.mark.parametrize(
    "sizes", [[0], [1], [FRAME_BYTES], [FRAME_BYTES, 1], [FRAME_BYTES] * 2, [*[FRAME_BYTES] * 3, 7]], ids=str
)
def test_data_is_split_into_frames_of_which_only_the_last_ends_the_stream(sizes: list[int], ends_stream: bool) -> None:
    payload = random.Random(1).randbytes(sum(sizes))
    encoded = frames.data(5, payload, FRAME_BYTES, ends_stream=ends_stream)

    heads, received = [], b""
    while encoded:
        heads.append(frames.head(encoded, 0))
        end = HEAD_BYTES + heads[-1][0]
        received, encoded = received + encoded[HEAD_BYTES:end], encoded[end:]

    flags = [0] * (len(sizes) - 1) + [frames.FLAG_END_STREAM if ends_stream else 0]
    assert heads == [(size, frames.DATA, flag, 5) for size, flag in zip(sizes, flags, strict=True)]
    assert received == payload
