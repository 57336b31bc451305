"""Versions of servers, and which of them work together."""

from __future__ import annotations

from typing import Any

from steersman import errors
from steersman.client import Api
from steersman.meta.v1.version_pb2 import Version, VersionRequest

UNKNOWN = "unknown"
# The version of Kubernetes whose API and semantics Steersman has.
KUBERNETES = "1.37.0"


async def of_server(api: Api) -> Version:
    """Return the version of the apiserver, `UNKNOWN` for releases without this call.

    Raises:
        ApiError: the apiserver does not answer.
    """
    method = api.channel.unary_unary(
        "/steersman.meta.v1.Versions/Get",
        request_serializer=VersionRequest.SerializeToString,
        response_deserializer=Version.FromString,
    )
    try:
        answer: Any = await api.unary(method, VersionRequest(), idempotent=True)
    except errors.Unsupported:
        return Version(version=UNKNOWN)
    assert isinstance(answer, Version)
    return answer


def are_compatible(one: str, other: str) -> bool:
    """Return whether two versions work together: their minor versions differ by one at most.

    >>> are_compatible("0.1.4", "0.2.0"), are_compatible("0.1.4", "0.3.0")
    (True, False)
    """
    try:
        (major, minor), (other_major, other_minor) = (map(int, each.split(".")[:2]) for each in (one, other))
    except ValueError:
        return False
    return major == other_major and abs(minor - other_minor) <= 1
