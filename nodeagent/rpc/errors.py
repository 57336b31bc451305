"""The gRPC status of each error: one table."""

from __future__ import annotations

import grpc

from nodeagent.errors import RuntimeFailedError


class StreamRefusedError(Exception):
    """A stream cannot be served.

    Attributes:
        message: the cause.
    """

    code = grpc.StatusCode.UNKNOWN

    def __init__(self, message: str) -> None:
        super().__init__(message)
        self.message = message


class PodNotFoundError(StreamRefusedError):
    """The pod or container is not on this node."""

    code = grpc.StatusCode.NOT_FOUND


class BadRequestError(StreamRefusedError):
    """The request is invalid for this pod."""

    code = grpc.StatusCode.INVALID_ARGUMENT


class NotRunningError(StreamRefusedError):
    """The container is not in a state that allows this."""

    code = grpc.StatusCode.FAILED_PRECONDITION


class ConnectionAbortedByPodError(StreamRefusedError):
    """A port of a pod has reset a forwarded connection."""

    code = grpc.StatusCode.ABORTED


def status_of(error: Exception) -> tuple[grpc.StatusCode, str]:
    """Return the gRPC code and message for an error."""
    if isinstance(error, StreamRefusedError):
        return error.code, error.message
    if isinstance(error, RuntimeFailedError):
        code = grpc.StatusCode.__members__.get(error.code, grpc.StatusCode.UNKNOWN)
        return code, error.message
    if isinstance(error, OSError):
        return grpc.StatusCode.UNAVAILABLE, str(error)
    return grpc.StatusCode.INTERNAL, f"{type(error).__name__}: {error}"
