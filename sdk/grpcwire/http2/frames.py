"""HTTP/2 frames and error codes (RFC 9113, sections 4, 6 and 7)."""

from __future__ import annotations

import enum
import struct

PREFACE = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"

DATA = 0x0
HEADERS = 0x1
PRIORITY = 0x2
RST_STREAM = 0x3
SETTINGS = 0x4
PUSH_PROMISE = 0x5
PING = 0x6
GOAWAY = 0x7
WINDOW_UPDATE = 0x8
CONTINUATION = 0x9

FLAG_ACK = 0x1
FLAG_END_STREAM = 0x1
FLAG_END_HEADERS = 0x4
FLAG_PADDED = 0x8
FLAG_PRIORITY = 0x20

HEADER_TABLE_SIZE = 0x1
ENABLE_PUSH = 0x2
MAX_CONCURRENT_STREAMS = 0x3
INITIAL_WINDOW_SIZE = 0x4
MAX_FRAME_SIZE = 0x5
MAX_HEADER_LIST_SIZE = 0x6

FRAME_HEAD_BYTES = 9
DEFAULT_WINDOW = 65_535
DEFAULT_FRAME_BYTES = 16_384
FRAME_BYTES_LIMIT = (1 << 24) - 1
WINDOW_LIMIT = (1 << 31) - 1

_HEAD = struct.Struct(">HBBBL")
_SETTING = struct.Struct(">HL")
_UINT32 = struct.Struct(">L")


class ErrorCode(enum.IntEnum):
    """Error codes of RST_STREAM and GOAWAY frames."""

    NO_ERROR = 0x0
    PROTOCOL_ERROR = 0x1
    INTERNAL_ERROR = 0x2
    FLOW_CONTROL_ERROR = 0x3
    SETTINGS_TIMEOUT = 0x4
    STREAM_CLOSED = 0x5
    FRAME_SIZE_ERROR = 0x6
    REFUSED_STREAM = 0x7
    CANCEL = 0x8
    COMPRESSION_ERROR = 0x9
    CONNECT_ERROR = 0xA
    ENHANCE_YOUR_CALM = 0xB
    INADEQUATE_SECURITY = 0xC


class H2ConnectionError(Exception):
    """A connection error (RFC 9113, section 5.4.1): the connection must be closed.

    Attributes:
        code: error code for the GOAWAY frame.
        reason: debug data for the same frame.
    """

    def __init__(self, code: ErrorCode, reason: str) -> None:
        super().__init__(f"{code.name}: {reason}")
        self.code = code
        self.reason = reason


class H2StreamError(Exception):
    """A stream error (RFC 9113, section 5.4.2): the stream must be reset.

    Attributes:
        stream: stream ID.
        code: error code for the RST_STREAM frame.
    """

    def __init__(self, stream: int, code: ErrorCode) -> None:
        super().__init__(f"stream {stream}: {code.name}")
        self.stream = stream
        self.code = code


def frame(kind: int, flags: int, stream: int, payload: bytes = b"") -> bytes:
    """Encode a frame."""
    size = len(payload)
    return _HEAD.pack(size >> 8, size & 0xFF, kind, flags, stream) + payload


def data(stream: int, payload: bytes, frame_bytes: int, *, ends_stream: bool) -> bytes:
    """Encode a payload as DATA frames of at most `frame_bytes`; an empty one is one frame."""
    flags = FLAG_END_STREAM if ends_stream else 0
    if len(payload) <= frame_bytes:
        return frame(DATA, flags, stream, payload)
    *parts, last = (payload[start : start + frame_bytes] for start in range(0, len(payload), frame_bytes))
    return b"".join([*(frame(DATA, 0, stream, part) for part in parts), frame(DATA, flags, stream, last)])


def head(buffer: bytes, offset: int) -> tuple[int, int, int, int]:
    """Return payload length, type, flags and stream ID of the frame at `offset`."""
    high, low, kind, flags, stream = _HEAD.unpack_from(buffer, offset)
    return high << 8 | low, kind, flags, stream & 0x7FFF_FFFF


def settings(values: dict[int, int]) -> bytes:
    """Encode a SETTINGS frame."""
    return frame(SETTINGS, 0, 0, b"".join(_SETTING.pack(name, value) for name, value in values.items()))


def read_settings(payload: bytes) -> list[tuple[int, int]]:
    """Decode the payload of a SETTINGS frame, in order.

    Raises:
        H2ConnectionError: the payload has an invalid size, or a value is out of range.
    """
    if len(payload) % _SETTING.size:
        raise H2ConnectionError(ErrorCode.FRAME_SIZE_ERROR, "SETTINGS of invalid size")
    values = [(int(name), int(value)) for name, value in _SETTING.iter_unpack(payload)]
    for name, value in values:
        if name == ENABLE_PUSH and value > 1:
            raise H2ConnectionError(ErrorCode.PROTOCOL_ERROR, "ENABLE_PUSH is neither 0 nor 1")
        if name == INITIAL_WINDOW_SIZE and value > WINDOW_LIMIT:
            raise H2ConnectionError(ErrorCode.FLOW_CONTROL_ERROR, "INITIAL_WINDOW_SIZE is too large")
        if name == MAX_FRAME_SIZE and not DEFAULT_FRAME_BYTES <= value <= FRAME_BYTES_LIMIT:
            raise H2ConnectionError(ErrorCode.PROTOCOL_ERROR, "MAX_FRAME_SIZE is out of its range")
    return values


def window_update(stream: int, size: int) -> bytes:
    """Encode a WINDOW_UPDATE frame."""
    return frame(WINDOW_UPDATE, 0, stream, _UINT32.pack(size))


def read_uint32(payload: bytes, what: str) -> int:
    """Decode a payload that is one 32-bit number.

    Raises:
        H2ConnectionError: the payload has another size.
    """
    if len(payload) != _UINT32.size:
        raise H2ConnectionError(ErrorCode.FRAME_SIZE_ERROR, f"{what} of invalid size")
    return int(_UINT32.unpack(payload)[0])


def reset(stream: int, code: ErrorCode) -> bytes:
    """Encode an RST_STREAM frame."""
    return frame(RST_STREAM, 0, stream, _UINT32.pack(code))


def goaway(last_stream: int, code: ErrorCode, reason: str = "") -> bytes:
    """Encode a GOAWAY frame."""
    return frame(GOAWAY, 0, 0, _UINT32.pack(last_stream) + _UINT32.pack(code) + reason.encode())


def unpadded(payload: bytes, flags: int) -> bytes:
    """Return the payload of a DATA or HEADERS frame without its padding.

    Raises:
        H2ConnectionError: the padding is longer than the payload.
    """
    if not flags & FLAG_PADDED:
        return payload
    if not payload or payload[0] >= len(payload):
        raise H2ConnectionError(ErrorCode.PROTOCOL_ERROR, "padding exceeds the payload")
    return payload[1 : len(payload) - payload[0]]
