"""Kubernetes' Status: errors of this addon and of the apiserver, with the codes and reasons that clients test for."""

from __future__ import annotations

import json
from collections.abc import Sequence
from dataclasses import dataclass, replace
from typing import NamedTuple

import grpc
from steersman import errors

from addons.kube_api.encoding import phrases, wire
from addons.kube_api.encoding.json_form import Document

_Code = grpc.StatusCode
_BY_CODE = {
    _Code.NOT_FOUND: (404, "NotFound"),
    _Code.ALREADY_EXISTS: (409, "AlreadyExists"),
    _Code.ABORTED: (409, "Conflict"),
    _Code.INVALID_ARGUMENT: (400, "BadRequest"),
    _Code.PERMISSION_DENIED: (403, "Forbidden"),
    _Code.UNAUTHENTICATED: (401, "Unauthorized"),
    _Code.OUT_OF_RANGE: (410, "Expired"),
    _Code.RESOURCE_EXHAUSTED: (429, "TooManyRequests"),
    _Code.FAILED_PRECONDITION: (400, "BadRequest"),
    _Code.UNAVAILABLE: (503, "ServiceUnavailable"),
    _Code.DEADLINE_EXCEEDED: (504, "Timeout"),
    _Code.UNIMPLEMENTED: (404, "NotFound"),
}
_INTERNAL = (500, "InternalError")
_BY_REASON = {
    "INVALID": (422, "Invalid"),
    "QUOTA_EXCEEDED": (403, "Forbidden"),
    errors.NAMESPACE_TERMINATING: (403, "Forbidden"),
    "REVISION_TOO_LARGE": (504, "Timeout"),
    "NODE_FULL": (409, "Conflict"),
    **dict.fromkeys(("WEBHOOK_FAILED", "CONVERSION_FAILED", "RANGE_EXHAUSTED", "STORAGE_FULL"), _INTERNAL),
}
# Operators search messages for this phrase of Kubernetes to tell a stale write from other conflicts.
_STALE = "the object has been modified; please apply your changes to the latest version and try again"
_OF_POLICIES = {"Unauthorized": 401, "Forbidden": 403, "Invalid": 422, "RequestEntityTooLarge": 413}


class Cause(NamedTuple):
    """A detail of a failure, such as an invalid field."""

    reason: str
    message: str
    field: str = ""


@dataclass(frozen=True)
class Status:
    """The outcome of a request that returns no object. `name`, `group`, `kind` and `uid` identify its subject."""

    code: int
    reason: str = ""
    message: str = ""
    name: str = ""
    group: str = ""
    kind: str = ""
    uid: str = ""
    causes: Sequence[Cause] = ()
    retry_after_s: int = 0

    @property
    def _outcome(self) -> str:
        return "Failure" if self.reason or self.code >= 400 else "Success"

    def as_document(self) -> Document:
        """Return the JSON form."""
        causes = [{key: value for key, value in cause._asdict().items() if value} for cause in self.causes]
        details: Document = {
            "name": self.name,
            "group": self.group,
            "kind": self.kind,
            "uid": self.uid,
            "causes": causes,
        }
        details = {key: value for key, value in {**details, "retryAfterSeconds": self.retry_after_s}.items() if value}
        # Kubernetes leaves out the code of a deletion.
        code = self.code if self.code != 200 else 0
        rest = {"message": self.message, "reason": self.reason, "details": details, "code": code}
        head = {"kind": "Status", "apiVersion": "v1", "metadata": {}, "status": self._outcome}
        return head | {key: value for key, value in rest.items() if value}

    def as_protobuf(self) -> bytes:
        """Return the protobuf form, in its envelope."""
        causes = (b"".join(wire.field(number, text) for number, text in enumerate(each, 1)) for each in self.causes)
        details: list[tuple[int, bytes | str]] = [
            (1, self.name),
            (2, self.group),
            (3, self.kind),
            *((4, each) for each in causes),
        ]
        packed = b"".join(wire.field(*each) for each in (*details, (6, self.uid))) + wire.field(5, self.retry_after_s)
        parts = ((2, self._outcome), (3, self.message), (4, self.reason), (5, packed), (6, self.code))
        return wire.wrap("v1", "Status", b"".join(wire.field(*each) for each in parts))


class Failure(Exception):
    """A request ends with a Status."""

    def __init__(self, code: int, reason: str, message: str) -> None:
        super().__init__(message)
        self.status = Status(code, reason, message)


class BadRequest(Failure):
    """The request cannot be translated."""

    def __init__(self, message: str) -> None:
        super().__init__(400, "BadRequest", message)


class InvalidOption(Failure):
    """A parameter has a value that is not allowed."""

    def __init__(self, name: str, why: str) -> None:
        super().__init__(422, "Invalid", why)
        self.status = of_violations("Options", "meta.k8s.io", "", [errors.FieldViolation(name, why)])


class NoSuchPath(Failure):
    """No resource has this path."""

    def __init__(self) -> None:
        super().__init__(404, "NotFound", "the server could not find the requested resource")


def of_error(error: errors.ApiError, kind: str = "") -> Status:
    """Translate an error of the apiserver.

    Args:
        error: the error.
        kind: the kind of the request's object, such as "Pod", which names it in validation errors.
    """
    code, reason = _BY_REASON.get(error.reason) or _BY_CODE.get(error.code, _INTERNAL)
    if error.facts.get("field") == "patch" and "cannot be applied" in error.message:
        # As after a failed `test`, on which operators read the object again.
        code, reason = _BY_REASON["INVALID"]
    retry_after_s = max(1, round(error.retry_after_s)) if error.retry_after_s and code in (429, 503, 504) else 0
    status = Status(code, reason, phrases.of_error(error), causes=_causes(error), retry_after_s=retry_after_s)
    if error.reason in ("FIELDS_OWNED", "WEBHOOK_FAILED"):
        return status
    facts = error.facts
    if error.reason == "BAD_REQUEST" and facts.get("field", "").startswith("spec."):
        return of_violations(kind, "", "", error.violations)
    if error.reason == "BAD_REQUEST" and facts.get("field") == "metadata.resourceVersion":
        return Status(500, "", "resourceVersion should not be set on objects to be created")
    if "webhook_name" in facts:
        return _of_denial(error, status.message)
    if "protected" in facts:
        return replace(status, code=403, reason="Forbidden", name=facts["protected"], kind="namespaces")
    resource = phrases.resource_of(error)
    if not resource:
        return status
    name = facts.get("name", "")
    plural, _, group = resource.partition(".")
    status = replace(status, name=name, group=group, kind=plural)
    match error.reason:
        case "NOT_FOUND":
            return replace(status, message=f'{resource} "{name}" not found')
        case "ALREADY_EXISTS":
            return replace(status, message=f'{resource} "{name}" already exists')
        case "CONFLICT" if (taken := phrases.allocation_conflict(error)) is not None:
            return of_violations(kind, group, name, [taken])
        case "CONFLICT":
            cause = _STALE if "resource version" in error.message else error.message
            return replace(status, message=f'Operation cannot be fulfilled on {resource} "{name}": {cause}')
        case "REFUSED" if facts.get("reason") in _OF_POLICIES:
            causes = [Cause("", status.message.partition(" is forbidden: ")[2])]
            return replace(status, code=_OF_POLICIES[facts["reason"]], reason=facts["reason"], causes=causes)
        case "INVALID":
            return of_violations(kind, group, name, error.violations)
        case "NOT_POSSIBLE" if "field" in facts:
            return of_violations(kind, group, name, [errors.FieldViolation(facts["field"], error.message)])
    return status


def of_violations(kind: str, group: str, name: str, violations: Sequence[errors.FieldViolation]) -> Status:
    """Return the status for an invalid object."""
    qualified = f"{kind}.{group}" if group else kind
    causes = [Cause(*phrases.of_violation(qualified, each)) for each in violations]
    listed = ", ".join(f"{each.field}: {each.message}" if each.field else each.message for each in causes)
    message = f'{qualified} "{name}" is invalid: ' + (f"[{listed}]" if len(causes) > 1 else listed)
    return Status(422, "Invalid", message, name, group, kind, causes=causes)


def _of_denial(error: errors.ApiError, message: str) -> Status:
    """Return the status that a webhook has chosen. Its details can have any form."""
    details = json.loads(error.facts.get("details", "{}"))
    listed = details.get("causes")
    causes = [
        Cause(*(str(each.get(name) or "") for name in Cause._fields))
        for each in (listed if isinstance(listed, list) else ())
        if isinstance(each, dict)
    ]
    name, group, kind = (str(details.get(key) or "") for key in ("name", "group", "kind"))
    code = max(400, int(error.facts["code"]))
    return Status(code, error.facts.get("reason", ""), message, name, group, kind, causes=causes)


def _causes(error: errors.ApiError) -> list[Cause]:
    match error.reason:
        case errors.NAMESPACE_TERMINATING:
            return [Cause("NamespaceTerminating", error.message, "metadata.namespace")]
        case "DISRUPTION_BUDGET":
            return [Cause("DisruptionBudget", error.message)]
        case "REVISION_TOO_LARGE":
            return [Cause("ResourceVersionTooLarge", "Too large resource version")]
        case "WEBHOOK_FAILED":
            return [Cause("", error.message)]
        case "FIELDS_OWNED":
            owned = ((manager, field) for manager, fields in error.facts.items() for field in fields.split(", "))
            return [
                Cause("FieldManagerConflict", f'conflict with "{manager}"', f".{field}") for manager, field in owned
            ]
    return []
