"""Random content for messages."""

from __future__ import annotations

import random
from typing import Any

from google.protobuf.descriptor import FieldDescriptor
from steersman.messages import codec

DEPTH_MAX = 7
TEXTS = [
    "",
    "a",
    "A b",
    "web-1",
    "x" * 300,
    "-1",
    "10%",
    "\u0663%",
    "101%",
    "1Gi",
    "1e400",
    "NaN",
    "0,2-4",
    "9" * 30,
    "192.0.2.1",
    "192.0.2.0/24",
    "fe80::1%eth0",
    "2001:db8::/129",
    "example.org/x",
    "//",
    "*.example.org",
    "* * * * *",
    "@every 1h",
    "\u03c0\u0000\n",
    "In",
    "Always",
    "Never",
    "RollingUpdate",
    "Indexed",
    "Resource",
    "Utilization",
    "ReadWriteOnce",
    "storage",
    "Europe/Athens",
    "../../etc",
]
NUMBERS = [0, 1, -1, 2, 80, 65535, 65536, 2**31 - 1, -(2**31)]
MOMENTS = [0, 1_700_000_000, -62135596800, 253402300799]


def value_of(field: FieldDescriptor, source: random.Random) -> Any:
    if field.type == FieldDescriptor.TYPE_BYTES:
        return source.choice([b"", b"{}", b"\xff\x00", b"[" * 50])
    if field.cpp_type == FieldDescriptor.CPPTYPE_STRING:
        return source.choice(TEXTS)
    if field.cpp_type == FieldDescriptor.CPPTYPE_BOOL:
        return source.random() < 0.5
    if field.cpp_type in (FieldDescriptor.CPPTYPE_DOUBLE, FieldDescriptor.CPPTYPE_FLOAT):
        return source.choice([0.0, -1.5, 1e300])
    number = source.choice(NUMBERS)
    unsigned = field.cpp_type in (FieldDescriptor.CPPTYPE_UINT32, FieldDescriptor.CPPTYPE_UINT64)
    return abs(number) if unsigned else number


def scramble(message: Any, source: random.Random, share: float, depth: int = 0) -> None:
    """Set some fields of a message to random values."""
    if message.DESCRIPTOR.full_name == "google.protobuf.Timestamp":
        message.seconds = source.choice(MOMENTS)
        return
    for field in message.DESCRIPTOR.fields:
        if source.random() >= share:
            continue
        if codec.is_map(field):
            value, container = codec.value_of_map(field), getattr(message, field.name)
            for _ in range(source.randrange(3)):
                key = source.choice(TEXTS)
                if value.message_type is not None:
                    scramble(container.get_or_create(key), source, 1.0, depth + 1)
                else:
                    container[key] = value_of(value, source)
        elif field.message_type is not None:
            if depth >= DEPTH_MAX:
                continue
            inner = getattr(message, field.name)
            if field.is_repeated:
                for _ in range(source.randrange(3)):
                    scramble(inner.add(), source, share, depth + 1)
            else:
                inner.SetInParent()
                scramble(inner, source, share, depth + 1)
        elif field.is_repeated:
            getattr(message, field.name).extend(value_of(field, source) for _ in range(source.randrange(3)))
        else:
            setattr(message, field.name, value_of(field, source))
