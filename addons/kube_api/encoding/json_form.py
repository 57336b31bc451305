"""Built-in objects as Go writes them in JSON.

Unlike `steersman.messages.codec`, it writes empty structs and all digits of a MicroTime, and it is four times as fast:
each message type gets a table of converters once.
"""

from __future__ import annotations

import base64
from collections.abc import Callable
from datetime import datetime, timedelta
from functools import cache, lru_cache
from typing import Any

import orjson
from google.protobuf.descriptor import Descriptor, FieldDescriptor
from google.protobuf.message import Message
from google.protobuf.message_factory import GetMessageClass
from google.protobuf.timestamp_pb2 import Timestamp
from steersman.messages import codec
from steersman.meta.v1.values_pb2 import RawExtension

from addons.kube_api.encoding.go_structs import TIMESTAMP, structs_of

Document = dict[str, Any]
Converter = Callable[[Any], object]

_EPOCH = datetime(1970, 1, 1)
# The years 1 to 9999.
_SECONDS_MIN, _SECONDS_MAX = -62_135_596_800, 253_402_300_799
_MICRO_TIMES = frozenset({"acquireTime", "renewTime", "eventTime", "lastObservedTime"})
# Fields for gRPC clients that Kubernetes does not have.
_HIDDEN = frozenset(f"CustomResourceDefinitionStatus.{name}" for name in ("protos", "compressedProtos", "fieldHistory"))
# Parts that are equal in all replicas of a workload. Their documents are remembered.
_RECURRING = frozenset({"Container", "FieldsV1", "OwnerReference", "Toleration", "Volume"})
_RECURRING_BYTES_MAX = 4096


@lru_cache(maxsize=4096)
def _seconds(since_epoch: int) -> str:
    # One time that a client cannot parse would fail its whole list.
    return (_EPOCH + timedelta(seconds=min(max(since_epoch, _SECONDS_MIN), _SECONDS_MAX))).isoformat()


def _micro_time(stamp: Timestamp) -> str:
    return f"{_seconds(stamp.seconds)}.{stamp.nanos // 1000 % 1_000_000:06d}Z"


def _embedded_json(value: RawExtension) -> object:
    # Parsed, not copied: gRPC clients choose these bytes, which must not be able to end the object around them.
    try:
        return orjson.loads(value.raw or b"{}")
    except orjson.JSONDecodeError:
        return None


_VALUES: dict[str, Converter] = {
    TIMESTAMP: lambda stamp: f"{_seconds(stamp.seconds)}Z",
    "google.protobuf.Duration": lambda duration: duration.ToJsonString(),
    "google.protobuf.StringValue": lambda quantity: quantity.value,
    "steersman.meta.v1.IntOrString": lambda value: value.str_val if value.type == 1 else value.int_val,
    "steersman.meta.v1.RawExtension": _embedded_json,
    "steersman.meta.v1.FieldsV1": _embedded_json,
    **dict.fromkeys(codec.STRING_LISTS, lambda texts: texts.items[:]),
}


def _of_value(field: FieldDescriptor) -> Converter | None:
    """Return the converter of one value of a field; None: it needs none."""
    if field.message_type is None:
        return (lambda data: base64.b64encode(data).decode()) if field.type == field.TYPE_BYTES else None
    if field.message_type.full_name == TIMESTAMP and field.json_name in _MICRO_TIMES:
        return _micro_time
    if field.message_type.name in _RECURRING:
        return _encode_recurring
    return _VALUES.get(field.message_type.full_name, encode)


def _encode_recurring(message: Message) -> object:
    encoded = message.SerializeToString(deterministic=True)
    convert = _remembered if len(encoded) <= _RECURRING_BYTES_MAX else _remembered.__wrapped__
    return convert(message.DESCRIPTOR, encoded)


@lru_cache(maxsize=256)
def _remembered(descriptor: Descriptor, encoded: bytes) -> object:
    return _VALUES.get(descriptor.full_name, encode)(GetMessageClass(descriptor).FromString(encoded))


def _of_field(field: FieldDescriptor) -> Converter | None:
    if codec.is_map(field):
        of_entry = _of_value(codec.value_of_map(field)) or (lambda value: value)
        return lambda entries: {key: of_entry(entries[key]) for key in sorted(entries)}
    convert = _of_value(field)
    if not field.is_repeated:
        return convert
    return (lambda items: items[:]) if convert is None else (lambda items: [convert(item) for item in items[:]])


@cache
def _table(descriptor: Descriptor) -> tuple[dict[FieldDescriptor, tuple[str, Converter | None]], Document]:
    """Return name and converter of each field, and the document of an empty message. Inline fields have no name."""
    rows: dict[FieldDescriptor, tuple[str, Converter | None]] = {}
    empty: Document = {}
    for field in descriptor.fields:
        if f"{descriptor.name}.{field.json_name}" in _HIDDEN:
            rows[field] = ("", lambda _: {})
            continue
        rows[field] = ("" if codec.is_inline(field) else field.json_name, _of_field(field))
        if codec.semantics(field).always or field in structs_of(descriptor):
            empty[field.json_name] = _empty_value(field)
    if descriptor.name == "ResourceFieldSelector":
        empty["divisor"] = "0"
    return rows, empty


def _empty_value(field: FieldDescriptor) -> object:
    if field.is_repeated:
        return {} if codec.is_map(field) else []
    if field.message_type is None:
        return "" if field.type == field.TYPE_BYTES else field.default_value
    return _VALUES.get(field.message_type.full_name, encode)(GetMessageClass(field.message_type)())


def encode(message: Message) -> Document:
    """Return the document of a message. Its parts are shared with other documents: do not change them."""
    rows, empty = _table(message.DESCRIPTOR)
    document = empty.copy()
    for field, value in message.ListFields():
        name, convert = rows[field]
        converted: Any = value if convert is None else convert(value)
        if name:
            document[name] = converted
        else:
            document.update(converted)
    return document
