"""gRPC's length-prefixed messages: a flag, a length, the bytes."""

from __future__ import annotations

import struct
import zlib
from collections.abc import Iterable

PREFIX_BYTES = 5
_PREFIX = struct.Struct(">BL")

# `wbits` of zlib for gRPC's encodings.
_WINDOW_BITS = {b"gzip": 16 + zlib.MAX_WBITS, b"deflate": zlib.MAX_WBITS}
ENCODINGS = (b"identity", *_WINDOW_BITS)


class MessageTooLarge(Exception):
    """A message exceeds the size limit.

    Attributes:
        size: size in bytes as far as it is known; decompression stops at the limit.
        limit: the limit in bytes.
    """

    def __init__(self, size: int, limit: int) -> None:
        # The same words as in grpcio and grpc-go, which clients search for.
        super().__init__(f"received message larger than max ({size} vs. {limit})")
        self.size = size
        self.limit = limit


class InvalidMessage(Exception):
    """The bytes are not a valid gRPC message."""


def pack(message: bytes) -> bytes:
    """Frame an uncompressed message."""
    return _PREFIX.pack(0, len(message)) + message


def pack_all(messages: Iterable[bytes]) -> bytes:
    """Frame several uncompressed messages."""
    prefix = _PREFIX.pack
    return b"".join([prefix(0, len(message)) + message for message in messages])


def only_message(data: bytes, limit: int) -> bytes | None:
    """Return the message if the data is exactly one, uncompressed and of at most `limit` bytes; otherwise None."""
    if len(data) < PREFIX_BYTES:
        return None
    flag, size = _PREFIX.unpack_from(data)
    return data[PREFIX_BYTES:] if not flag and size == len(data) - PREFIX_BYTES <= limit else None


def read_prefix(buffer: bytes | bytearray, offset: int, encoding: bytes, limit: int) -> tuple[bool, int]:
    """Return whether the message at `offset` is compressed, and its size on the wire.

    Raises:
        MessageTooLarge: the size exceeds `limit`.
        InvalidMessage: the flag is unknown, or the message is compressed although no encoding was announced.
    """
    flag, size = _PREFIX.unpack_from(buffer, offset)
    if size > limit:
        raise MessageTooLarge(size, limit)
    if flag > 1 or (flag and encoding not in _WINDOW_BITS):
        raise InvalidMessage
    return bool(flag), size


def decompress(body: bytes, encoding: bytes, limit: int) -> bytes:
    """Decompress a message. Never allocates more than `limit` bytes.

    Raises:
        MessageTooLarge: the result exceeds `limit`.
        InvalidMessage: the data is corrupt or truncated.
    """
    decompressor = zlib.decompressobj(_WINDOW_BITS[encoding])
    try:
        message = decompressor.decompress(body, limit + 1)
    except zlib.error:
        raise InvalidMessage from None
    if len(message) > limit:
        raise MessageTooLarge(len(message), limit)
    if not decompressor.eof:
        raise InvalidMessage
    return message
