"""Kubernetes' strategic merge patch.

Mappings merge and null removes, as in RFC 7386. Lists with a merge key merge element by element, lists of scalars with
the option `merge_list` merge as sets, and other lists are replaced. Directives:

    $patch: replace | delete | merge        in a mapping or in a list element
    $retainKeys: [names]                    drop all other fields
    $deleteFromPrimitiveList/<field>: [...] remove values from a set
    $setElementOrder/<field>: [...]         order of the result; without it, the order of the patch
"""

from __future__ import annotations

import json
from typing import TYPE_CHECKING, Any

from steersman.messages import codec

from apiserver import errors
from apiserver.apply import list_order

if TYPE_CHECKING:
    from google.protobuf.descriptor import Descriptor

_DELETED = object()
_PATCH, _RETAIN = "$patch", "$retainKeys"
_DELETE_FROM, _ORDER = "$deleteFromPrimitiveList/", "$setElementOrder/"


def merge_strategically(before: dict[str, Any], patch: dict[str, Any], descriptor: Descriptor | None) -> dict[str, Any]:
    """Return the mapping with a patch applied; `descriptor` is the message type of both.

    Raises:
        BadRequest: a directive or a list is malformed.
    """
    directive = patch.get(_PATCH, "merge")
    if directive == "replace":
        return {name: value for name, value in patch.items() if name != _PATCH}
    if directive == "delete":
        return {}
    if directive != "merge":
        raise errors.BadRequest("patch", f"{_PATCH}: {directive!r} is not one of merge, replace, delete")
    after = dict(before)
    retained = patch.get(_RETAIN)
    if retained is not None:
        kept = _identities(_as_list(_RETAIN, retained))
        after = {name: value for name, value in after.items() if name in kept}
    orders: dict[str, list[Any]] = {}
    for name, value in patch.items():
        if name in (_PATCH, _RETAIN):
            continue
        if name.startswith(_DELETE_FROM):
            field = name.removeprefix(_DELETE_FROM)
            gone = _identities(_as_list(name, value))
            after[field] = [item for item in after.get(field, []) if _identity(item) not in gone]
        elif name.startswith(_ORDER):
            orders[name.removeprefix(_ORDER)] = _as_list(name, value)
        elif value is None:
            after.pop(name, None)
        else:
            after[name] = _merge_value(name, after.get(name), value, descriptor)
            if isinstance(value, list) and _is_merged(descriptor, name):
                orders.setdefault(name, value)
    for name, order in orders.items():
        if isinstance(after.get(name), list):
            after[name] = _ordered(after[name], before.get(name), order, _merge_key(descriptor, name))
    return after


def _identity(value: Any) -> Any:
    """Return a hashable stand-in for a value, equal for equal values."""
    return json.dumps(value, sort_keys=True) if isinstance(value, (dict, list)) else value


def _identities(values: list[Any]) -> set[Any]:
    return set(map(_identity, values))


def _as_list(name: str, value: Any) -> list[Any]:
    if not isinstance(value, list):
        raise errors.BadRequest("patch", f"{name}: expected a list, got {codec.describe(value)}")
    return value


def _merge_key(descriptor: Descriptor | None, name: str) -> str:
    found = codec.field_named(descriptor, name) if descriptor is not None else None
    return codec.semantics(found[1]).merge_key if found is not None else ""


def _is_merged(descriptor: Descriptor | None, name: str) -> bool:
    found = codec.field_named(descriptor, name) if descriptor is not None else None
    return found is not None and bool(codec.semantics(found[1]).merge_key or codec.semantics(found[1]).merge_list)


def _merge_value(name: str, before: Any, value: Any, descriptor: Descriptor | None) -> Any:
    found = codec.field_named(descriptor, name) if descriptor is not None else None
    field = found[1] if found is not None else None
    inner = field.message_type if field is not None and not codec.is_map(field) else None
    if isinstance(value, dict) and field is not None and codec.semantics(field).replace:
        return merge_strategically({}, value, inner)
    if isinstance(value, dict):
        return merge_strategically(before if isinstance(before, dict) else {}, value, inner)
    if isinstance(value, list) and field is not None:
        if any(isinstance(item, dict) and item.get(_PATCH) == "replace" for item in value):
            return [item for item in value if item != {_PATCH: "replace"}]
        key = codec.semantics(field).merge_key
        if key:
            return _merge_elements(name, before if isinstance(before, list) else [], value, key, inner)
        if codec.semantics(field).merge_list:
            items = before if isinstance(before, list) else []
            known = _identities(items)
            return [*items, *{_identity(item): item for item in value if _identity(item) not in known}.values()]
    return value


def _merge_elements(name: str, before: list[Any], patch: list[Any], key: str, inner: Descriptor | None) -> list[Any]:
    after: list[Any] = list(before)
    indexes: dict[Any, list[int]] = {}
    for index, known in enumerate(after):
        if isinstance(known, dict):
            indexes.setdefault(_identity(known.get(key)), []).append(index)
    for element in patch:
        if not isinstance(element, dict) or key not in element:
            raise errors.BadRequest("patch", f"{name}: every element needs the merge key {key!r}")
        found = indexes.setdefault(_identity(element[key]), [])
        if element.get(_PATCH) == "delete":
            for index in found:
                after[index] = _DELETED
            found.clear()
        elif found:
            after[found[0]] = merge_strategically(after[found[0]], element, inner)
        else:
            found.append(len(after))
            after.append(merge_strategically({}, element, inner))
    return [item for item in after if item is not _DELETED]


def _ordered(items: list[Any], before: Any, order: list[Any], key: str) -> list[Any]:
    """Return a merged list with the elements that `order` names in that order."""

    def identities(elements: list[Any]) -> list[Any]:
        return [_identity(item.get(key) if isinstance(item, dict) else item) for item in elements]

    ranks: dict[Any, int] = {}
    for rank, identity in enumerate(identities(order)):
        ranks.setdefault(identity, rank)
    merged = dict(zip(list_order.numbered(identities(items)), items, strict=True))
    known = set(identities(before)) if isinstance(before, list) else set()
    stored = [each for each in merged if each[0] in known or each[0] not in ranks]
    written = sorted((each for each in merged if each[0] in ranks), key=lambda each: ranks[each[0]])
    return [merged[each] for each in list_order.new_first(stored, written)]
