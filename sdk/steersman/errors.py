"""The errors of calls to the apiserver, as exceptions with structured details.

The apiserver responds with canonical gRPC codes and `google.rpc` details, which `from_rpc` converts. Catch the class
and read the attributes; the message is for people.
"""

from __future__ import annotations

from collections.abc import Sequence
from contextlib import suppress
from dataclasses import dataclass

import grpc
from google.protobuf.message import DecodeError

# Reason of a `FailedPrecondition`: objects cannot be created in a namespace that is being deleted.
NAMESPACE_TERMINATING = "NAMESPACE_TERMINATING"
DETAILS_KEY = "grpc-status-details-bin"
WARNING_KEY = "steersman-warning-bin"
# Trailers: an update or apply has created its object; the encoded Scale after a patch of one.
CREATED_KEY = "steersman-created"
SCALE_KEY = "steersman-scale-bin"


@dataclass(frozen=True)
class FieldViolation:
    """A violation in an object: the field ("spec.containers[0].image") and the message."""

    field: str
    description: str

    def __str__(self) -> str:
        return f"{self.field}: {self.description}" if self.field else self.description


class ApiError(Exception):
    """A call failed.

    Attributes:
        code: the gRPC status code.
        message: the server's message.
        reason: machine-readable reason in UPPER_SNAKE_CASE; may be empty.
        facts: metadata of the reason.
        violations: invalid fields, for `Invalid`.
        retry_after_s: delay before a retry in seconds, if the server specified one.
    """

    code = grpc.StatusCode.UNKNOWN

    def __init__(
        self,
        message: str,
        *,
        reason: str = "",
        facts: dict[str, str] | None = None,
        violations: Sequence[FieldViolation] = (),
        retry_after_s: float | None = None,
    ) -> None:
        super().__init__(message)
        self.message = message
        self.reason = reason
        self.facts = facts or {}
        self.violations = tuple(violations)
        self.retry_after_s = retry_after_s


class NotFound(ApiError):
    """The object does not exist."""

    code = grpc.StatusCode.NOT_FOUND


class AlreadyExists(ApiError):
    """An object with this name exists."""

    code = grpc.StatusCode.ALREADY_EXISTS


class Conflict(ApiError):
    """The object was changed concurrently, or another manager owns a field."""

    code = grpc.StatusCode.ABORTED


class Invalid(ApiError):
    """The request or the object is invalid; `violations` has the fields."""

    code = grpc.StatusCode.INVALID_ARGUMENT


class Forbidden(ApiError):
    """The caller is authenticated and lacks the permission."""

    code = grpc.StatusCode.PERMISSION_DENIED


class Unauthenticated(ApiError):
    """The caller could not be authenticated."""

    code = grpc.StatusCode.UNAUTHENTICATED


class Expired(ApiError):
    """The revision was compacted. List again and watch from there."""

    code = grpc.StatusCode.OUT_OF_RANGE


class Exhausted(ApiError):
    """A quota or limit was exceeded, or a watch was read too slowly."""

    code = grpc.StatusCode.RESOURCE_EXHAUSTED


class FailedPrecondition(ApiError):
    """The object or the cluster is not in a state that allows this."""

    code = grpc.StatusCode.FAILED_PRECONDITION


class Unavailable(ApiError):
    """The apiserver, or a server that it depends on, is unavailable."""

    code = grpc.StatusCode.UNAVAILABLE


class DeadlineExceeded(ApiError):
    """The deadline passed; a write may or may not have been applied."""

    code = grpc.StatusCode.DEADLINE_EXCEEDED


class Unsupported(ApiError):
    """The server does not implement this method."""

    code = grpc.StatusCode.UNIMPLEMENTED


class Cancelled(ApiError):
    """The call was cancelled."""

    code = grpc.StatusCode.CANCELLED


_CLASSES: dict[grpc.StatusCode, type[ApiError]] = {
    error.code: error
    for error in (
        NotFound,
        AlreadyExists,
        Conflict,
        Invalid,
        Forbidden,
        Unauthenticated,
        Expired,
        Exhausted,
        FailedPrecondition,
        Unavailable,
        DeadlineExceeded,
        Unsupported,
        Cancelled,
    )
}


class ServerError(ApiError):
    """The server had an internal error (see its log), or sent an invalid response."""

    code = grpc.StatusCode.INTERNAL


_NUMBERED = {code.value[0]: code for code in grpc.StatusCode}


def of(number: int, message: str, reason: str = "") -> ApiError:
    """Return the exception for a gRPC status code in a response."""
    return _CLASSES.get(_NUMBERED.get(number, grpc.StatusCode.UNKNOWN), ServerError)(message, reason=reason)


def from_rpc(error: grpc.aio.AioRpcError) -> ApiError:
    """Return the exception for a failed call, to be raised `from None`: gRPC's only doubles the traceback."""
    # Slow to import, and needed for errors only.
    from google.rpc import error_details_pb2, status_pb2

    code = error.code()
    kind = _CLASSES.get(code, ServerError)
    reason = ""
    facts: dict[str, str] = {}
    violations: list[FieldViolation] = []
    retry_after_s: float | None = None
    for key, value in error.trailing_metadata() or ():
        if key != DETAILS_KEY:
            continue
        status = status_pb2.Status()
        # Ignore details that cannot be decoded. The code and the message suffice.
        with suppress(DecodeError):
            status.ParseFromString(value if isinstance(value, bytes) else value.encode())
        for detail in status.details:
            info = error_details_pb2.ErrorInfo()
            bad = error_details_pb2.BadRequest()
            retry = error_details_pb2.RetryInfo()
            with suppress(DecodeError):
                if detail.Unpack(info):
                    reason, facts = info.reason, dict(info.metadata)
                elif detail.Unpack(bad):
                    violations += [FieldViolation(v.field, v.description) for v in bad.field_violations]
                elif detail.Unpack(retry):
                    retry_after_s = retry.retry_delay.ToNanoseconds() / 1e9
    return kind(
        error.details() or code.name, reason=reason, facts=facts, violations=violations, retry_after_s=retry_after_s
    )
