"""Request bodies in JSON, YAML and protobuf, as messages."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any, TypeVar

import orjson
from google.protobuf.message import DecodeError, Message
from steersman._yaml import text
from steersman.apiextensions.v1 import CustomResourceDefinition
from steersman.custom_resources.kind import PACKAGE
from steersman.messages import codec

from addons.kube_api.encoding import go_structs, schema_props, wire
from addons.kube_api.encoding.status import BadRequest, Failure

JSON, PROTOBUF, YAML = "application/json", "application/vnd.kubernetes.protobuf", "application/yaml"
# HTTP libraries name these for a body without a type.
_AS_JSON = (JSON, "application/octet-stream", "")

M = TypeVar("M", bound=Message)


def document(body: bytes, *, may_be_yaml: bool) -> Any:
    """Parse a body. Raises BadRequest."""
    try:
        try:
            return orjson.loads(body or b"{}")
        except orjson.JSONDecodeError:
            if not may_be_yaml:
                raise
        return text.load(body.decode())
    except (ValueError, text.SyntaxProblem) as error:
        raise BadRequest(f"the body cannot be read: {error}") from error


def decode(message: type[M], kind: str, body: bytes, media_type: str, warn: Callable[[str], None] | None) -> M:
    """Convert a body.

    Args:
        message: class of the result.
        kind: the kind that the body may name.
        body: the body.
        media_type: its type.
        warn: takes a warning for each unknown field; None: unknown fields are errors.

    Raises:
        Failure: the body is invalid, or its type is not supported.
    """
    is_custom = message.DESCRIPTOR.full_name.startswith(PACKAGE)
    if media_type == PROTOBUF and not is_custom:
        given, obj = _of_protobuf(message, body)
    elif media_type in (*_AS_JSON, YAML):
        data = document(body, may_be_yaml=media_type == YAML)
        given, obj = (
            str(data.get("kind") or "") if isinstance(data, dict) else "",
            _of_document(message, kind, data, warn),
        )
    else:
        accepted = ", ".join((JSON, YAML, *(() if is_custom else (PROTOBUF,))))
        raise Failure(415, "UnsupportedMediaType", f"the body has the type {media_type}; accepted types: {accepted}")
    if given and given != kind:
        raise BadRequest(f"the body is a {given}, but the path takes a {kind}")
    if not is_custom:
        go_structs.drop_empty(obj)
    return obj


def _of_document(message: type[M], kind: str, data: Any, warn: Callable[[str], None] | None) -> M:
    unknown: list[str] = []
    try:
        obj = codec.decode(
            message, data, on_unknown=lambda each: unknown.append(codec.show_path(each.path)), keeps_misfits=True
        )
    except (codec.DecodeError, RecursionError) as error:
        raise BadRequest(f"the body is not a valid {kind}: {error}") from error
    warnings = [f'unknown field "{path}"' for path in unknown]
    for warning in warnings:
        if warn is None:
            raise BadRequest(f"the body is not a valid {kind}: strict decoding error: {', '.join(warnings)}")
        warn(warning)
    return obj


def _of_protobuf(message: type[M], body: bytes) -> tuple[str, M]:
    try:
        kind, raw = wire.unwrap(body)
        obj = message.FromString(raw)
        if isinstance(obj, CustomResourceDefinition):
            _convert_schemas(obj)
    except (ValueError, DecodeError) as error:
        raise BadRequest(f"the body cannot be read: {error}") from error
    # Newer clients write empty values into fields that this version lacks.
    obj.DiscardUnknownFields()
    return kind, obj


def _convert_schemas(definition: CustomResourceDefinition) -> None:
    for version in definition.spec.versions:
        if version.schema.HasField("open_api_v3_schema"):
            # The message has kept the fields of Kubernetes' form as unknown ones.
            schema = version.schema.open_api_v3_schema
            schema.raw = schema_props.to_json(schema.SerializeToString())
