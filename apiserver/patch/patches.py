"""Parses and applies patches."""

from __future__ import annotations

import copy
import json
from collections.abc import Awaitable, Callable
from typing import Any

import jsonpatch
import jsonpointer
from google.protobuf.message import Message
from steersman.autoscaling.v1.scale_pb2 import Scale
from steersman.errors import FieldViolation
from steersman.kinds import Kind
from steersman.messages import codec
from steersman.meta.v1.requests_pb2 import JSON_PATCH, MERGE_PATCH, PatchType

from apiserver import errors
from apiserver.patch.implied_structs import ImpliedStructs
from apiserver.patch.strategic import merge_strategically

PATCH_BYTES_MAX = 3 * 1024 * 1024
OPERATIONS_MAX, OPERATIONS_PER_PAUSE = 10_000, 50
DEPTH_MAX = 128


def parse(patch: bytes, warn: Callable[[str], None], field: str = "patch") -> Any:
    """Parse a patch or a manifest.

    Args:
        patch: JSON.
        warn: called with a warning for each duplicate key. The last one counts.
        field: the field of the request, for errors.

    Raises:
        BadRequest: it is too large, too deep or not JSON.
    """
    if len(patch) > PATCH_BYTES_MAX:
        raise errors.BadRequest(field, f"{len(patch)} bytes, at most {PATCH_BYTES_MAX}")

    def mapping(pairs: list[tuple[str, Any]]) -> dict[str, Any]:
        found = dict(pairs)
        if len(found) < len(pairs):
            seen: set[str] = set()
            for key, _ in pairs:
                if key in seen:
                    warn(f"{key}: duplicate field; the last one counts")
                seen.add(key)
        return found

    try:
        document = json.loads(patch, object_pairs_hook=mapping)
    except (ValueError, RecursionError) as error:
        raise errors.BadRequest(field, f"not JSON: {error}") from error
    _check_depth(document, field)
    return document


def _check_depth(document: object, field: str) -> None:
    """Limit the depth, because patches are applied recursively. No kind is nearly as deep."""
    level, depth = [document], 0
    while level:
        depth += 1
        if depth > DEPTH_MAX:
            raise errors.BadRequest(field, f"more than {DEPTH_MAX} levels deep")
        level = [
            inner
            for each in level
            if isinstance(each, (dict, list))
            for inner in (each.values() if isinstance(each, dict) else each)
            if isinstance(inner, (dict, list))
        ]


def expected_version(document: object) -> str:
    """Return the resource version that a patch requires; empty: any."""
    metadata = document.get("metadata") if isinstance(document, dict) else None
    version = metadata.get("resourceVersion") if isinstance(metadata, dict) else None
    return version if isinstance(version, str) else ""


async def apply_patch(
    old: Any,
    document: Any,
    patch_type: PatchType,
    *,
    kind: Kind,
    strict: bool,
    warn: Callable[[str], None],
    pause: Callable[[], Awaitable[None]],
) -> Any:
    """Return the object with a patch applied.

    Args:
        old: the stored object, with its resource version.
        document: the parsed patch.
        patch_type: type of the patch; unspecified: strategic merge patch.
        kind: kind of the object, or of the object that a Scale belongs to.
        strict: reject unknown fields; otherwise warn about them.
        warn: called with a warning for each unknown field.
        pause: lets other requests run; awaited regularly during a long JSON patch.

    Raises:
        BadRequest: the patch is malformed, or does not fit the object.
        InvalidObject: the result is not an object of the kind.
    """
    before = codec.encode(old)
    if patch_type == JSON_PATCH:
        implied = ImpliedStructs(before, old.DESCRIPTOR)
        after = await _json_patch({**type_of(type(old), kind), **before}, document, pause)
        implied.remove_unused(after)
    else:
        if not isinstance(document, dict):
            raise errors.BadRequest("patch", f"expected a mapping, got {codec.describe(document)}")
        if patch_type == MERGE_PATCH:
            after = _merge_patch(before, document)
        else:
            after = merge_strategically(before, document, old.DESCRIPTOR)
    return decode_result(type(old), after, old.metadata.name, None if strict else warn, keeps_misfits=True)


def type_of(message: type[Message], kind: Kind) -> dict[str, str]:
    """Return `apiVersion` and `kind` of a kind's objects, or of their Scale."""
    if message is Scale:
        return {"apiVersion": "autoscaling/v1", "kind": "Scale"}
    return {"apiVersion": kind.api_version, "kind": kind.kind}


def decode_result(
    message: type[Message],
    data: Any,
    name: str,
    warn: Callable[[str], None] | None = lambda _: None,
    *,
    keeps_misfits: bool = False,
) -> Any:
    """Convert the JSON form of the object `name` to a message. For `keeps_misfits` see `codec.decode`.

    Raises:
        InvalidObject: a value has the wrong type, or a field is unknown and `warn` is None.
    """
    try:
        return codec.decode(
            message,
            data,
            on_unknown=None if warn is None else lambda problem: warn(str(problem)),
            keeps_misfits=keeps_misfits,
        )
    except codec.DecodeError as error:
        violations = [FieldViolation(codec.show_path(p.path), p.text) for p in error.problems]
        raise errors.InvalidObject(message.DESCRIPTOR.name, name, violations) from error


async def _json_patch(before: Any, document: object, pause: Callable[[], Awaitable[None]]) -> Any:
    if not isinstance(document, list):
        raise errors.BadRequest("patch", f"a JSON patch is a list of operations, got {codec.describe(document)}")
    if len(document) > OPERATIONS_MAX:
        raise errors.BadRequest("patch", f"{len(document)} operations, at most {OPERATIONS_MAX}")
    after, copied = before, 0
    try:
        for index, operation in enumerate(document):
            if index % OPERATIONS_PER_PAUSE == OPERATIONS_PER_PAUSE - 1:
                # An operation on a long list is slow, and there may be thousands.
                await pause()
            if isinstance(operation, dict) and operation.get("op") == "copy":
                # Repeated copies grow exponentially. Kubernetes limits them too.
                copied += len(json.dumps(jsonpointer.resolve_pointer(after, operation.get("from", ""))))
                if copied > PATCH_BYTES_MAX:
                    raise errors.BadRequest("patch", f"copies more than {PATCH_BYTES_MAX} bytes")
            if not _tests_absence(operation, after):
                # The operation is needed again if another writer comes first.
                step = copy.deepcopy(operation)
                if isinstance(step, dict) and step.get("op") in ("add", "replace"):
                    # Go clients leave out an empty value, which Kubernetes takes for null.
                    step.setdefault("value", None)
                after = jsonpatch.apply_patch(after, [step], in_place=True)
        return after
    except (jsonpatch.JsonPatchException, jsonpointer.JsonPointerException, TypeError, KeyError, ValueError) as error:
        raise errors.BadRequest("patch", f"cannot be applied: {error}") from error


def _tests_absence(operation: object, document: object) -> bool:
    """Return whether an operation tests an absent field for null, which holds in Kubernetes."""
    if not isinstance(operation, dict) or operation.get("op") != "test" or operation.get("value", False) is not None:
        return False
    parent, name = jsonpointer.JsonPointer(operation["path"]).to_last(document)
    return isinstance(parent, dict) and name not in parent


def _merge_patch(before: Any, document: Any) -> Any:
    """Apply a merge patch (RFC 7386): null removes, mappings merge, other values replace."""
    if not isinstance(document, dict):
        return document
    after = dict(before) if isinstance(before, dict) else {}
    for name, value in document.items():
        if value is None:
            after.pop(name, None)
        else:
            after[name] = _merge_patch(after.get(name), value)
    return after
