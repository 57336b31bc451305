"""Sets of fields, and Kubernetes' format FieldsV1 in which `managedFields` holds them.

A field is the path of its keys: `f:<name>` for a member of a struct or a map, `k:{"name":"web"}` for an element of a
list with keys, and `v:"x"` for an element of a set. FieldsV1 is the tree of these paths. In it, `.` says that a node
with children is in the set itself:

    {"f:spec": {"f:replicas": {}, "f:containers": {'k:{"name":"web"}': {".": {}, "f:image": {}}}}}
"""

from __future__ import annotations

import json
from collections.abc import Iterable, Iterator, Sequence
from functools import lru_cache
from typing import TypeAlias

from apiserver.apply.schema import Json

Field: TypeAlias = tuple[str, ...]
FieldSet: TypeAlias = frozenset[Field]
Tree: TypeAlias = dict[str, "Tree"]

SELF = "."
# Defaults of list keys. An applied element without the key would otherwise not match its stored element.
KEY_DEFAULTS = {"protocol": "TCP"}
# The objects of a workload have the same sets, so the conversions of small sets are cached.
_CACHED_SETS, _CACHED_BYTES_MAX, _CACHED_FIELDS_MAX = 128, 16 * 1024, 512

_compact = json.JSONEncoder(separators=(",", ":")).encode


def element_key(names: Sequence[str], values: Iterable[Json]) -> str:
    """Return the key of a list element from the values of its key fields, whose names are sorted."""
    values = list(values)
    if len(values) == 1 and isinstance(values[0], str) and values[0]:
        # Nearly all keys. The encoder is several times as fast for a string as for a mapping.
        return f"k:{{{_compact(names[0])}:{_compact(values[0])}}}"
    identity = {name: _whole(value) or KEY_DEFAULTS.get(name, "") for name, value in zip(names, values, strict=True)}
    return "k:" + _compact(identity)


def value_key(value: Json) -> str:
    """Return the key of an element of a set."""
    return "v:" + _compact(_whole(value))


def _whole(value: Json) -> Json:
    return int(value) if isinstance(value, float) and value.is_integer() else value


def tree_of(fields: Iterable[Field]) -> Tree:
    """Return the tree of a set."""
    root: Tree = {}
    # A node is sorted directly before its descendants.
    previous: Field | None = None
    node = root
    for field in sorted(fields):
        if previous is not None and field[: len(previous)] == previous:
            node[SELF] = {}
        node = root
        for key in field:
            node = node.setdefault(key, {})
        previous = field
    if previous == ():
        root[SELF] = {}
    return root


def encode(fields: FieldSet) -> bytes:
    """Return a set as FieldsV1."""
    return _cached_encode(fields) if len(fields) <= _CACHED_FIELDS_MAX else _encode(fields)


def decode(raw: bytes) -> FieldSet:
    """Return the set in FieldsV1.

    Raises:
        ValueError: it is malformed.
    """
    return _cached_decode(raw) if len(raw) <= _CACHED_BYTES_MAX else _decode(raw)


def _encode(fields: FieldSet) -> bytes:
    return _compact(tree_of(fields)).encode()


def _decode(raw: bytes) -> FieldSet:
    try:
        return frozenset(_fields_in(json.loads(raw or b"{}"), ()))
    except RecursionError:
        raise ValueError("too deep") from None


_cached_encode, _cached_decode = lru_cache(_CACHED_SETS)(_encode), lru_cache(_CACHED_SETS)(_decode)


def _fields_in(tree: Json, path: Field) -> Iterator[Field]:
    if not isinstance(tree, dict):
        raise ValueError("not a mapping")
    if path and not tree:
        yield path
    for key, inner in tree.items():
        if key == SELF:
            yield path
        else:
            yield from _fields_in(inner, (*path, key))


def show(field: Field) -> str:
    """Format a field of an object for messages: `spec.template.spec.containers[name="web"].image`."""
    text = ""
    for key in field:
        mark, rest = key[:2], key[2:]
        if mark == "k:":
            pairs = (f"{name}={json.dumps(value)}" for name, value in json.loads(rest).items())
            text += f"[{','.join(pairs)}]"
        elif mark == "v:":
            text += f"[{rest}]"
        else:
            text += f".{rest}" if text else rest
    return text
