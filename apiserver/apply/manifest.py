"""Prepares a manifest for the merge, so that it names the fields that the stored object has."""

from __future__ import annotations

import base64

from google.protobuf.message import Message
from steersman.messages import codec

from apiserver.apply import schema as schemas
from apiserver.apply.fieldset import KEY_DEFAULTS, FieldSet
from apiserver.apply.schema import ATOMIC, SYSTEM_FIELDS, Document, Json, Schema

# Fields of the spec that the cluster assigns later, and the values by which a manifest leaves them open.
_ASSIGNED: dict[str, dict[str, tuple[Json, ...]]] = {
    "steersman.core.v1.Pod": {"nodeName": (None, "")},
    "steersman.core.v1.PersistentVolumeClaim": {"volumeName": (None, ""), "storageClassName": (None,)},
    "steersman.core.v1.PersistentVolume": {"claimRef": (None,)},
    "steersman.batch.v1.Job": {"selector": (None,)},
}
_SECRET, _CLUSTER_ROLE = "steersman.core.v1.Secret", "steersman.rbac.v1.ClusterRole"


def of_message(obj: Message) -> Document:
    """Return the manifest that a message stands for: the fields that are set in it."""
    document = codec.encode(obj)
    _drop_unset(document, schemas.of_object(obj.DESCRIPTOR))
    return document


def _drop_unset(value: Json, schema: Schema) -> None:
    """Remove the zeros that the JSON form has for required fields."""
    if schema.has_elements(value):
        for element in value:
            _drop_unset(element, schema.item or ATOMIC)
    elif schema.has_members(value):
        for name, inner in list(value.items()):
            found = codec.field_named(schema.message, name) if schema.message is not None else None
            if found is not None and not inner and codec.semantics(found[1]).always:
                del value[name]
            else:
                _drop_unset(inner, schema.member(name) or ATOMIC)


def normalized(manifest: Document, message: str) -> Document:
    """Return a valid manifest without the fields that cannot be applied; `message` is the full name of its type."""
    result = {name: value for name, value in manifest.items() if name not in ("apiVersion", "kind")}
    metadata = {name: value for name, value in (result.get("metadata") or {}).items() if name not in SYSTEM_FIELDS}
    # Templates render `annotations:` without entries. That is not meant to remove what controllers have written.
    for name in ("annotations", "finalizers", "ownerReferences"):
        if metadata.get(name) is None:
            metadata.pop(name, None)
    result["metadata"] = metadata
    if message in _ASSIGNED and result.get("spec"):
        open_values = _ASSIGNED[message]
        result["spec"] = {k: v for k, v in result["spec"].items() if v not in open_values.get(k, ())}
    if message == _CLUSTER_ROLE and result.get("aggregationRule") and not result.get("rules"):
        result.pop("rules", None)
    if message == _SECRET and (texts := result.pop("stringData", None)):
        encoded = {key: base64.b64encode((text or "").encode()).decode() for key, text in texts.items()}
        result["data"] = {**(result.get("data") or {}), **encoded}
    return result


def value_at(names: tuple[str, ...], document: Json) -> Json:
    """Return a nested member of a manifest; None if it has none."""
    for name in names:
        document = document.get(name) if isinstance(document, dict) else None
    return document


def stored_names(fields: FieldSet, message: str) -> FieldSet:
    """Return recorded fields under the names in the object. Up to 0.1.1, Secrets had `stringData`."""
    if message != _SECRET:
        return fields
    return frozenset(("f:data", *field[1:]) if field[:1] == ("f:stringData",) else field for field in fields)


def with_default_keys(value: Json, defaulted: Json, schema: Schema) -> Json:
    """Return a manifest whose list elements have the key fields that a schema gives them by default."""
    if schema.has_members(value) and isinstance(defaulted, dict):
        return {
            name: with_default_keys(inner, defaulted.get(name), schema.member(name) or ATOMIC)
            for name, inner in value.items()
        }
    if not schema.keys or not isinstance(value, list) or not isinstance(defaulted, list):
        return value
    if len(value) != len(defaulted):
        return value
    return [
        {
            **{name: full[name] for name in schema.keys if full.get(name) and full[name] != KEY_DEFAULTS.get(name)},
            **with_default_keys(element, full, schema.item or ATOMIC),
        }
        if isinstance(element, dict)
        else element
        for element, full in zip(value, defaulted, strict=True)
    ]
