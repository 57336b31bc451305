"""Asks the conversion webhook of a definition, by HTTPS and JSON as Kubernetes does, or by gRPC."""

from __future__ import annotations

import asyncio
import json
from collections.abc import Iterator, Sequence
from typing import Any

from google.protobuf.message import DecodeError, Message
from steersman import kinds
from steersman.apiextensions.v1.conversion_webhook_pb2 import ConversionRequest, ConversionResponse
from steersman.custom_resources.kind import CustomKind
from steersman.messages import codec
from steersman.rules.crd_schema.pruning import prune
from steersman.rules.validation.custom_resource_definition import REVIEW_VERSION, REVIEW_VERSIONS

from apiserver import errors
from apiserver.webhooks.caller import InvalidAnswer, WebhookCaller, WebhookFailure, WebhookServer

METHOD = "/steersman.apiextensions.v1.ConversionWebhook/Convert"
GROUP = "apiextensions.k8s.io"
TIMEOUT_S = 30
# Of one request. The form in JSON is larger.
OBJECTS_MAX, BYTES_MAX = 500, 1024 * 1024
# Converted objects are about as large as the given ones.
RESPONSE_RATIO_MAX, RESPONSE_BYTES_MIN = 4, 64 * 1024


class ConversionWebhook:
    """Converts objects between the versions of their kind."""

    def __init__(self, caller: WebhookCaller) -> None:
        self._caller = caller

    async def convert(self, source: CustomKind, target: CustomKind, objects: Sequence[bytes]) -> list[bytes]:
        """Return objects of one version as another.

        Raises:
            ConversionRefused: the webhook does not convert the objects as it must.
            ConversionFailed: it does not answer.
        """
        result: list[bytes] = []
        config = target.definition.spec.conversion.webhook.client_config
        for some in _portions([source.message.FromString(data) for data in objects]):

            async def exchange(server: WebhookServer, some: list[Message] = some) -> list[bytes]:
                ask = _ask_by_grpc if server.path == METHOD else self._ask_by_json
                converted = await ask(server, source, target, some)
                return [_checked(old, new) for old, new in zip(some, converted, strict=True)]

            try:
                result += await self._caller.exchange(config, TIMEOUT_S, exchange)
            except WebhookFailure as error:
                kind_of_error = (
                    errors.ConversionRefused if isinstance(error, InvalidAnswer) else errors.ConversionFailed
                )
                why = f"the webhook of the definition fails: {error}"
                raise kind_of_error(target.qualified_plural, source.version, target.version, why) from error
        return result

    async def _ask_by_json(
        self, server: WebhookServer, source: CustomKind, target: CustomKind, objects: list[Message]
    ) -> list[Message]:
        uid = self._caller.new_uid()
        shown = {"apiVersion": source.api_version, "kind": source.kind}
        request = {
            "uid": uid,
            "desiredAPIVersion": target.api_version,
            "objects": [{**shown, **codec.encode(obj)} for obj in objects],
        }
        offered = target.definition.spec.conversion.webhook.conversion_review_versions
        version = REVIEW_VERSION if REVIEW_VERSION in offered else REVIEW_VERSIONS[-1]
        review = {"apiVersion": f"{GROUP}/{version}", "kind": "ConversionReview", "request": request}
        sent = json.dumps(review).encode()
        body = await server.post(sent, bytes_max=_response_bytes_max(len(sent)))
        # In a thread, since the answer may be large.
        return await asyncio.to_thread(_all_decoded, target, body, uid, len(objects))


async def _ask_by_grpc(
    server: WebhookServer, source: CustomKind, target: CustomKind, objects: list[Message]
) -> list[Message]:
    request = ConversionRequest(desired_api_version=target.api_version, objects=map(kinds.packed, objects))
    response = await server.call(request, ConversionResponse, bytes_max=_response_bytes_max(request.ByteSize()))
    _check_count(response.error, len(response.converted_objects), len(objects))
    found = []
    for packed in response.converted_objects:
        if packed.TypeName() != target.proto_name:
            raise InvalidAnswer(f"it returned an object of the type {packed.TypeName()!r}, not {target.proto_name!r}")
        try:
            found.append(target.message.FromString(packed.value))
        except DecodeError as error:
            raise InvalidAnswer(f"an object that it returned cannot be decoded: {error}") from error
    return found


def _response_bytes_max(sent: int) -> int:
    return max(RESPONSE_BYTES_MIN, RESPONSE_RATIO_MAX * sent)


def _portions(objects: list[Message]) -> Iterator[list[Message]]:
    """Yield the objects in portions of limited size."""
    some: list[Message] = []
    size = 0
    for obj in objects:
        length = obj.ByteSize()
        if some and (len(some) == OBJECTS_MAX or size + length > BYTES_MAX):
            yield some
            some, size = [], 0
        some.append(obj)
        size += length
    if some:
        yield some


def _converted(body: bytes, uid: str, count: int) -> list[Any]:
    """Return the objects in the body of a webhook's response.

    Raises:
        InvalidAnswer: it is malformed, the answer to another request, or a refusal.
    """
    try:
        review = json.loads(body)
    except (ValueError, RecursionError) as error:
        raise InvalidAnswer(f"its response is not JSON: {error}") from error
    response = review.get("response") if isinstance(review, dict) else None
    if not isinstance(response, dict):
        raise InvalidAnswer("its response is not a ConversionReview with a response")
    if response.get("uid") != uid:
        raise InvalidAnswer(f"its response has the uid {response.get('uid')!r}, not that of the request")
    result = response.get("result")
    result = result if isinstance(result, dict) else {}
    refusal = "" if result.get("status") == "Success" else str(result.get("message") or "it gives no reason")
    objects = response.get("convertedObjects")
    objects = objects if isinstance(objects, list) else []
    _check_count(refusal, len(objects), count)
    return objects


def _check_count(refusal: str, found: int, expected: int) -> None:
    if refusal:
        raise InvalidAnswer(f"it cannot convert the objects: {refusal}")
    if found != expected:
        raise InvalidAnswer(f"it returned {found} objects for {expected}")


def _all_decoded(target: CustomKind, body: bytes, uid: str, count: int) -> list[Message]:
    return [_decoded(target, data) for data in _converted(body, uid, count)]


def _decoded(target: CustomKind, data: Any) -> Message:
    found = (data.get("apiVersion"), data.get("kind")) if isinstance(data, dict) else (None, None)
    if found != (target.api_version, target.kind):
        raise InvalidAnswer(f"it returned {found[0]} {found[1]}, not {target}")
    metadata = data.get("metadata")
    metadata = metadata if isinstance(metadata, dict) else {}
    # The rest of it stays as it was.
    data = {**data, "metadata": {name: metadata[name] for name in ("labels", "annotations") if metadata.get(name)}}
    try:
        # Fields that the schema lacks are pruned, as in objects of clients.
        obj = codec.decode(target.message, data, on_unknown=lambda problem: None, keeps_misfits=True)
    except codec.DecodeError as error:
        raise InvalidAnswer(f"an object that it returned does not fit the schema: {error}") from error
    prune(obj, target.schema)
    return obj


def _checked(old: Any, new: Any) -> bytes:
    """Return a converted object's bytes, with the metadata that a conversion cannot change."""
    labels, annotations = dict(new.metadata.labels), dict(new.metadata.annotations)
    new.metadata.CopyFrom(old.metadata)
    for field, values in ((new.metadata.labels, labels), (new.metadata.annotations, annotations)):
        field.clear()
        field.update(values)
    data: bytes = new.SerializeToString()
    return data
