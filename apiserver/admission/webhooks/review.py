"""Requests and answers in Kubernetes' JSON form, `AdmissionReview`."""

from __future__ import annotations

import base64
import binascii
import json
from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Any

from google.protobuf.message import Message
from steersman.messages import codec
from steersman.rules.admission.request import CONNECT, CREATE, DELETE, UPDATE, ReviewedRequest

from apiserver.errors import WebhookStatus
from apiserver.webhooks.caller import InvalidAnswer

API_VERSION = "admission.k8s.io/v1"
# It has the same fields, and its answers need not repeat type and uid.
BETA_VERSION = "admission.k8s.io/v1beta1"
_OPTIONS = {CREATE: "CreateOptions", UPDATE: "UpdateOptions", DELETE: "DeleteOptions"}
_STREAMS = {"exec": "PodExecOptions", "attach": "PodAttachOptions", "portforward": "PodPortForwardOptions"}


@dataclass(frozen=True)
class Answer:
    """The answer of a webhook.

    Attributes:
        allowed: whether the request can go on.
        message: the reason why not.
        status: the same for programs.
        patch: operations that change the object, as plain data; None: none.
        obj: the changed object, as bytes of its message; None: unchanged.
        warnings: warnings for the client.
        audit_annotations: annotations for the audit log.
    """

    allowed: bool
    message: str = ""
    status: WebhookStatus = field(default_factory=WebhookStatus)
    patch: list[Any] | None = None
    obj: bytes | None = None
    warnings: tuple[str, ...] = ()
    audit_annotations: Mapping[str, str] = field(default_factory=dict)


def encode(request: ReviewedRequest, uid: str, version: str = API_VERSION) -> bytes:
    """Return the body of the request to a webhook."""
    kind = request.kind
    of_kind = {"group": kind.group, "version": kind.version, "kind": kind.kind}
    if request.operation == CONNECT:
        of_kind = {"group": "", "version": "v1", "kind": _options_kind(request)}
    of_resource = {"group": kind.group, "version": kind.version, "resource": kind.plural}
    user: dict[str, Any] = {"username": request.user, "uid": request.user_uid, "groups": list(request.groups)}
    if request.user_extra:
        user["extra"] = {name: list(values) for name, values in request.user_extra.items()}
    body: dict[str, Any] = {
        "uid": uid,
        "kind": of_kind,
        "resource": of_resource,
        "requestKind": of_kind,
        "requestResource": of_resource,
        "name": request.name,
        "namespace": request.namespace,
        "operation": request.operation,
        "userInfo": user,
        "object": _object(request.obj, request),
        "oldObject": _object(request.old, request),
        "dryRun": request.dry_run,
        "options": None,
    }
    if request.subresource:
        body["subResource"] = body["requestSubResource"] = request.subresource
    if request.operation in _OPTIONS:
        body["options"] = {"apiVersion": "meta.k8s.io/v1", "kind": _OPTIONS[request.operation]}
    return json.dumps({"apiVersion": version, "kind": "AdmissionReview", "request": body}).encode()


def _options_kind(request: ReviewedRequest) -> str:
    return f"{request.kind.kind}ProxyOptions" if request.subresource == "proxy" else _STREAMS[request.subresource]


def _object(obj: Message | None, request: ReviewedRequest) -> Any:
    if obj is None:
        return None
    if hasattr(obj, "metadata"):
        return codec.encode_object(obj)
    data = {name: value for name, value in codec.encode(obj).items() if name not in ("namespace", "name")}
    if "port" in data:
        data = {"ports": [data["port"]]}
    elif request.subresource != "proxy":
        data |= {"stdout": True, "stderr": not data.get("tty", False)}
    return {"apiVersion": "v1", "kind": _options_kind(request), **data}


def decode(body: bytes, uid: str, version: str = API_VERSION) -> Answer:
    """Return the answer in the body of a webhook's response.

    Raises:
        InvalidAnswer: it is malformed, or the answer to another request.
    """
    try:
        review = json.loads(body)
    except (ValueError, RecursionError) as error:
        raise InvalidAnswer(f"its response is not JSON: {error}") from error
    response = review.get("response") if isinstance(review, dict) else None
    if not isinstance(response, dict):
        raise InvalidAnswer("its response is not an AdmissionReview with a response")
    if version == BETA_VERSION:
        response = {**response, "uid": uid, "patchType": "JSONPatch"}
    elif (review.get("apiVersion"), review.get("kind")) != (API_VERSION, "AdmissionReview"):
        raise InvalidAnswer(
            f"its response is {review.get('apiVersion')} {review.get('kind')}, not {API_VERSION} AdmissionReview"
        )
    if response.get("uid") != uid:
        raise InvalidAnswer(f"its response has the uid {response.get('uid')!r}, not that of the request")
    status = response.get("status")
    status = status if isinstance(status, dict) else {}
    warnings = response.get("warnings")
    annotations = response.get("auditAnnotations")
    return Answer(
        allowed=response.get("allowed") is True,
        message=str(status.get("message") or status.get("reason") or ""),
        status=_status(status),
        patch=_patch(response),
        warnings=tuple(map(str, warnings)) if isinstance(warnings, list) else (),
        audit_annotations={str(key): str(value) for key, value in annotations.items()}
        if isinstance(annotations, dict)
        else {},
    )


def _status(status: Mapping[str, object]) -> WebhookStatus:
    code = status.get("code")
    details = status.get("details")
    return WebhookStatus(
        code if isinstance(code, int) and 0 < code < 1000 else 0,
        str(status.get("reason") or ""),
        json.dumps(details, separators=(",", ":")) if isinstance(details, dict) else "",
    )


def _patch(response: Mapping[str, Any]) -> list[Any] | None:
    if not response.get("patch"):
        return None
    if response.get("patchType") != "JSONPatch":
        raise InvalidAnswer(f"its patch has the type {response.get('patchType')!r}, not 'JSONPatch'")
    try:
        patch = json.loads(base64.b64decode(str(response["patch"]), validate=True))
    except (binascii.Error, ValueError, RecursionError) as error:
        raise InvalidAnswer(f"its patch is not JSON in base64: {error}") from error
    if not isinstance(patch, list):
        raise InvalidAnswer("its patch is not a list of operations")
    return patch
