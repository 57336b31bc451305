"""Protobuf's wire format, for objects that pass through undecoded, and Kubernetes' envelope around them."""

from __future__ import annotations

from collections.abc import Iterator

MAGIC = b"k8s\0"
_VARINT, _FIXED64, _BYTES, _FIXED32 = 0, 1, 2, 5
_VARINT_BYTES_MAX = 10


def varint(number: int) -> bytes:
    """Encode a number that is not negative."""
    encoded = bytearray()
    while number > 0x7F:
        encoded.append(number & 0x7F | 0x80)
        number >>= 7
    encoded.append(number)
    return bytes(encoded)


def field(number: int, value: bytes | str | int) -> bytes:
    """Encode a field: a message, a text or a number."""
    if isinstance(value, int):
        return varint(number << 3 | _VARINT) + varint(value)
    data = value.encode() if isinstance(value, str) else value
    return varint(number << 3 | _BYTES) + varint(len(data)) + data


def fields(message: bytes) -> Iterator[tuple[int, bytes | int]]:
    """Yield number and value of the top-level fields of a message. Raises ValueError if it is damaged."""
    at = 0
    while at < len(message):
        tag, at = _read_varint(message, at)
        if tag & 7 == _VARINT:
            value, at = _read_varint(message, at)
            yield tag >> 3, value
            continue
        if tag & 7 == _BYTES:
            size, at = _read_varint(message, at)
        elif tag & 7 in (_FIXED64, _FIXED32):
            size = 8 if tag & 7 == _FIXED64 else 4
        else:
            raise ValueError(f"invalid protobuf: wire type {tag & 7}")
        if at + size > len(message):
            raise ValueError("invalid protobuf: it ends inside a field")
        yield tag >> 3, message[at : at + size]
        at += size


def repeated(message: bytes, number: int) -> Iterator[bytes]:
    """Yield the values of a field of messages or texts."""
    return (value for found, value in fields(message) if found == number and isinstance(value, bytes))


def first(message: bytes, number: int) -> bytes:
    """Return the value of a message or text field; empty if it is absent."""
    return next(repeated(message, number), b"")


def _read_varint(data: bytes, at: int) -> tuple[int, int]:
    if at < len(data) and data[at] < 0x80:
        return data[at], at + 1
    number = 0
    for index, byte in enumerate(data[at : at + _VARINT_BYTES_MAX]):
        number |= (byte & 0x7F) << 7 * index
        if byte < 0x80:
            return number, at + index + 1
    raise ValueError("invalid protobuf: it ends inside a number")


def wrap(api_version: str, kind: str, message: bytes) -> bytes:
    """Return a message in the envelope, which names its kind."""
    return MAGIC + field(1, field(1, api_version) + field(2, kind)) + field(2, message)


def unwrap(body: bytes) -> tuple[str, bytes]:
    """Return the kind and the message in an envelope. Raises ValueError."""
    if not body.startswith(MAGIC):
        raise ValueError("the body lacks the prefix of Kubernetes' protobuf encoding")
    envelope = body[len(MAGIC) :]
    return first(first(envelope, 1), 2).decode(), first(envelope, 2)
