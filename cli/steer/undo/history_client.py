"""Calls the apiserver's service `History`."""

from __future__ import annotations

from collections.abc import Iterable
from typing import TYPE_CHECKING, TypeVar, cast

from google.protobuf.message import Message
from steersman.history.v1.history_pb2 import (
    GetVersionsRequest,
    GetVersionsResponse,
    ListChangesRequest,
    ListChangesResponse,
    PurgeRequest,
    PurgeResponse,
    Versions,
)

if TYPE_CHECKING:
    from steersman.client import Api

M = TypeVar("M", bound=Message)
NUMBERS_MAX = 1000


async def list_changes(api: Api, request: ListChangesRequest) -> ListChangesResponse:
    """Return changes, the newest first.

    Raises:
        Unsupported: the apiserver is of a release without a history.
        FailedPrecondition: the history is switched off.
    """
    return await _call(api, "ListChanges", request, ListChangesResponse)


async def get_versions(api: Api, numbers: Iterable[int]) -> dict[int, Versions]:
    """Return the objects of changes by their numbers.

    Raises:
        NotFound: a change is no longer kept.
    """
    wanted = sorted(set(numbers))
    found: dict[int, Versions] = {}
    while len(found) < len(wanted):
        request = GetVersionsRequest(numbers=wanted[len(found) : len(found) + NUMBERS_MAX])
        response = await _call(api, "GetVersions", request, GetVersionsResponse)
        found |= {each.number: each for each in response.versions}
    return found


async def purge(api: Api, request: PurgeRequest) -> int:
    """Remove changes, and return their number."""
    return (await _call(api, "Purge", request, PurgeResponse)).removed


async def _call(api: Api, name: str, request: Message, response: type[M]) -> M:
    method = api.channel.unary_unary(
        f"/steersman.history.v1.History/{name}",
        request_serializer=type(request).SerializeToString,
        response_deserializer=response.FromString,
    )
    return cast(M, await api.unary(method, request, idempotent=True))
