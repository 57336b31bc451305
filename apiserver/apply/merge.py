"""Merges a manifest into an object, both in JSON form. No argument is changed.

An apply has two steps. `without_dropped` removes the fields that were in the manager's last manifest and are not in
this one; `merged` then writes the manifest over the rest.

    last manifest    env: [A, B]      strategy: {type: Recreate}
    object           env: [A, B, X]   strategy: {type: Recreate}      another writer added X
    manifest         env: [C, A]
    result           env: [C, A, X]                                   the strategy gets its default again
"""

from __future__ import annotations

from collections import Counter
from dataclasses import dataclass

from apiserver.apply import alternatives, fieldset, list_order
from apiserver.apply.fields import element_keys, parts_of
from apiserver.apply.fieldset import SELF, Field, FieldSet, Tree
from apiserver.apply.schema import ATOMIC, OBJECT_META, Document, Form, Json, Schema

_GONE = object()


def merged(stored: Json, applied: Json, schema: Schema, *, declarative: bool = False) -> Json:
    """Return a value with the applied one written over it.

    Args:
        stored: the value in the object; None if it has none.
        applied: the value in the manifest.
        schema: the schema of both.
        declarative: treat null and new list elements as `kubectl apply` does.
    """
    if applied is None and not declarative and schema.form not in (Form.ATOMIC, Form.UNTYPED):
        # The parts that are left belong to other managers.
        return stored or None
    if schema.has_members(applied):
        stored = stored if isinstance(stored, dict) else {}
        result = dict(stored)
        for name in alternatives.displaced(stored, applied, schema):
            del result[name]
        for name, value in applied.items():
            member = schema.member(name)
            if value is None and schema.null_removes:
                # A create stores it as "", and the same manifest must change nothing.
                if result.get(name):
                    del result[name]
            elif member is not None:
                result[name] = merged(stored.get(name), value, member, declarative=declarative)
        return result
    if schema.has_elements(applied):
        return _merged_list(stored if isinstance(stored, list) else [], applied, schema, declarative=declarative)
    return applied


def _merged_list(stored: list[Json], applied: list[Json], schema: Schema, *, declarative: bool) -> list[Json]:
    # Elements of an earlier schema can have another form, which no manifest could name.
    stored = [each for each in stored if isinstance(each, dict) == (schema.form is Form.KEYED)]
    stored_keys, applied_keys = element_keys(stored, schema), element_keys(applied, schema)
    if schema.form is Form.SET:
        unique = dict(zip(applied_keys, applied, strict=True))
        applied_keys, applied = list(unique), list(unique.values())
    old = dict(zip(list_order.numbered(stored_keys), stored, strict=True))
    new = dict(zip(list_order.numbered(applied_keys), applied, strict=True))
    stored_counts, applied_counts = Counter(stored_keys), Counter(applied_keys)

    def element(identity: tuple[str, int]) -> Json:
        key = identity[0]
        if identity not in new:
            return old[identity]
        # Elements with equal keys cannot be told apart, so the manifest's replace them all.
        is_unique = stored_counts[key] == applied_counts[key] == 1
        if not is_unique:
            return new[identity]
        return merged(old[identity], new[identity], schema.item or ATOMIC, declarative=declarative)

    kept = [identity for identity in old if identity in new or identity[0] not in applied_counts]
    order = list_order.new_first if declarative else list_order.new_last
    return [element(identity) for identity in order(kept, list(new))]


@dataclass(frozen=True)
class _Owners:
    """The subtrees of one value in three sets; None: the set has nothing there."""

    last: Tree
    applied: Tree | None
    protected: Tree | None

    def at(self, key: str) -> _Owners:
        """Return the subtrees of a part that the last manifest had."""
        return _Owners(self.last[key], (self.applied or {}).get(key), (self.protected or {}).get(key))


def without_dropped(
    obj: Document, schema: Schema, *, last: FieldSet, applied: FieldSet, protected: FieldSet
) -> Document:
    """Return an object without the fields that have left a manager's manifest.

    A struct or list element that has left goes as a whole, with its defaults and with additions by others. Maps, lists
    and metadata lose only the manager's own entries.

    Args:
        obj: the object.
        schema: its schema.
        last: the fields of the last manifest.
        applied: the fields of this one.
        protected: fields that stay in any case.
    """
    if last <= applied:
        return obj
    owners = _Owners(fieldset.tree_of(last), fieldset.tree_of(applied), fieldset.tree_of(protected))
    result: Document = _prune_parts(obj, schema, owners)
    return result


def _prune_parts(value: Json, schema: Schema, owners: _Owners, *, keys: tuple[str, ...] = ()) -> Json:
    """Return a value without the parts that have left; the members named in `keys` stay."""
    if schema.has_elements(value):
        elements = [
            _prune_element(element, schema, owners.at(key)) if key in owners.last else element
            for key, element in zip(element_keys(value, schema), value, strict=True)
        ]
        return [element for element in elements if element is not _GONE]
    if not schema.has_members(value):
        return value
    result = dict(value)
    for key in owners.last:
        name = key[2:]
        member = schema.member(name) if key.startswith("f:") and name in result and name not in keys else None
        if member is None:
            continue
        result[name] = _prune_member(result[name], member, schema, owners.at(key))
        if result[name] is _GONE:
            for alias in alternatives.aliases(name, schema):
                result.pop(alias, None)
    return result


def _prune_element(element: Json, schema: Schema, owners: _Owners) -> Json:
    is_protected = owners.protected is not None and (not owners.protected or SELF in owners.protected)
    if owners.applied is None and not is_protected:
        return _GONE
    return _prune_parts(element, schema.item or ATOMIC, owners, keys=schema.keys)


def _prune_member(value: Json, schema: Schema, parent: Schema, owners: _Owners) -> Json:
    has_left = owners.applied is None
    # The releases up to 0.1.1 recorded preserved JSON and the values of maps as a whole.
    was_whole = not owners.last and (schema.form is Form.UNTYPED or parent.form is Form.MAP)
    if owners.protected is None:
        if has_left and (was_whole or not _is_shared(value, schema, parent)):
            return _GONE
        if was_whole and owners.applied:
            return _GONE
    rest = _prune_parts(value, schema, owners)
    return _GONE if has_left and owners.protected is None and not rest else rest


def _is_shared(value: Json, schema: Schema, parent: Schema) -> bool:
    """Return whether a value is a collection, to which each writer adds entries of its own."""
    if schema.message is not None:
        return parent.is_object or schema.message.full_name == OBJECT_META
    return schema.has_members(value) or schema.has_elements(value)


def overwritten(stored: Json, applied: Json, schema: Schema, path: Field = ()) -> Field | None:
    """Return an atomic mapping or list that a merge would replace with another, such as `spec.selector`."""
    before, after = parts_of(stored, schema), parts_of(applied, schema)
    if before is None or after is None:
        return path if isinstance(stored, (dict, list)) and stored and stored != applied else None
    for key, (value, inner) in after.items():
        if key in before and (found := overwritten(before[key][0], value, inner, (*path, key))):
            return found
    return None
