"""The service `History`: past changes and deletions."""

from __future__ import annotations

import heapq
from collections.abc import Awaitable, Callable
from contextlib import aclosing

import grpc
import structlog
from google.protobuf.message import Message
from steersman.history.v1 import history_pb2
from steersman.history.v1.history_pb2 import (
    Change,
    GetVersionsRequest,
    GetVersionsResponse,
    ListChangesRequest,
    ListChangesResponse,
    PurgeRequest,
    PurgeResponse,
    Versions,
)

from apiserver import errors
from apiserver.authn.user import User
from apiserver.history.cache_purger import CachePurger
from apiserver.history.log import Segment
from apiserver.history.recorder import FAILURES, HistoryRecorder
from apiserver.history.segments import DELETIONS, LOGS
from apiserver.history.visibility import Visibility
from apiserver.rpc.context import HandlerContext
from apiserver.rpc.pipeline import RequestPipeline, UnaryCall

log = structlog.get_logger(__name__)

SERVICE: str = history_pb2.DESCRIPTOR.services_by_name["History"].full_name
RESOURCE = "changes.history.steersman.io"
CHANGES_MAX, NUMBERS_MAX = 50_000, 1000
RESPONSE_BYTES_MAX = 2 * 1024 * 1024
# Longer than the delay of other apiservers' recorders and a write to the store.
OTHERS_S = 0.5


class HistoryHandlers:
    """Every authenticated user may ask; the answers have only what the user may read."""

    def __init__(
        self,
        recorder: HistoryRecorder,
        caches: CachePurger,
        pipeline: RequestPipeline,
        sleep: Callable[[float], Awaitable[None]],
        migrated: Callable[[str, str, bytes], bytes],
    ) -> None:
        self._recorder = recorder
        self._log = recorder.log
        self._caches = caches
        self._pipeline = pipeline
        self._sleep = sleep
        self._migrated = migrated

    def handler(self) -> grpc.GenericRpcHandler:
        """Return the handler of the service."""
        methods: dict[str, tuple[str, UnaryCall, type[Message], type[Message]]] = {
            "ListChanges": ("list", self.list_changes, ListChangesRequest, ListChangesResponse),
            "GetVersions": ("get", self.get_versions, GetVersionsRequest, GetVersionsResponse),
            "Purge": ("deletecollection", self.purge, PurgeRequest, PurgeResponse),
        }
        return grpc.method_handlers_generic_handler(
            SERVICE,
            {
                name: grpc.unary_unary_rpc_method_handler(
                    self._pipeline.unary(RESOURCE, verb, call),
                    request_deserializer=request.FromString,
                    response_serializer=response.SerializeToString,
                )
                for name, (verb, call, request, response) in methods.items()
            },
        )

    def _visibility(self, user: User) -> Visibility:
        if not self._recorder.is_enabled:
            raise errors.FailedPrecondition("the cluster keeps no history: the apiserver has --history-size=0")
        return Visibility(self._pipeline.authorizer, user, self._recorder.namespace_uid)

    async def list_changes(
        self, user: User, request: ListChangesRequest, context: HandlerContext
    ) -> ListChangesResponse:
        """History/ListChanges."""
        visibility = self._visibility(user)
        if request.limit < 0:
            raise errors.BadRequest("limit", "must not be negative")
        limit = min(request.limit or CHANGES_MAX, CHANGES_MAX)
        if request.wait_for_others:
            await self._sleep(OTHERS_S)
        response = ListChangesResponse()
        try:
            await self._recorder.flush()
        except FAILURES:
            # A full store can still be read.
            response.gap_time.CopyFrom(self._recorder.now())
        # A heap of the newest. The changes are encoded, or each would keep its whole segment in memory.
        newest: list[tuple[int, bytes]] = []
        for name in (DELETIONS,) if request.only_deletions else LOGS:
            async with aclosing(self._log.scan(name, request.first_number)) as found:
                async for segment in found:
                    if 0 < request.last_number < segment.changes[0].number:
                        break
                    for change in segment.changes:
                        if _is_selected(change, request) and visibility.allows(change):
                            heapq.heappush(newest, (change.revision, change.SerializeToString()))
                            if len(newest) > limit:
                                heapq.heappop(newest)
                                response.has_more = True
        seen: set[tuple[int, str]] = set()
        for _, data in sorted(newest, reverse=True):
            change = Change.FromString(data)
            # An append is repeated if the store's answer was lost.
            if (change.revision, change.uid) not in seen:
                seen.add((change.revision, change.uid))
                response.changes.append(change)
        head, _ = await self._log.head()
        if head.HasField("gap_time") and not response.HasField("gap_time"):
            response.gap_time.CopyFrom(head.gap_time)
        return response

    async def get_versions(
        self, user: User, request: GetVersionsRequest, context: HandlerContext
    ) -> GetVersionsResponse:
        """History/GetVersions."""
        visibility = self._visibility(user)
        if len(request.numbers) > NUMBERS_MAX:
            raise errors.BadRequest("numbers", f"at most {NUMBERS_MAX} in one request")
        response, size = GetVersionsResponse(), 0
        segment: Segment | None = None
        changes: dict[int, Change] = {}
        objects: dict[str, dict[int, Versions]] = {}
        for number in sorted(set(request.numbers)):
            if number not in changes:
                segment, objects = await self._log.segment_with(number), {}
                changes = {each.number: each for each in segment.changes} if segment is not None else {}
            change = changes.get(number)
            if segment is None or change is None or not visibility.allows(change):
                raise errors.ObjectNotFound(RESOURCE, str(number))
            if change.resource not in objects:
                objects[change.resource] = await self._log.versions(segment, change.resource)
            versions = objects[change.resource].get(number)
            if versions is None:
                raise errors.ObjectNotFound(RESOURCE, str(number))
            versions.before = self._migrated(change.resource, change.version, versions.before)
            versions.after = self._migrated(change.resource, change.version, versions.after)
            response.versions.append(versions)
            size += len(versions.before) + len(versions.after)
            if size > RESPONSE_BYTES_MAX:
                break
        return response

    async def purge(self, user: User, request: PurgeRequest, context: HandlerContext) -> PurgeResponse:
        """History/Purge."""

        def is_purged(change: Change) -> bool:
            namespace = change.name if change.resource == "namespaces" else change.namespace
            return request.namespace in ("", namespace) and _is_named(change, request)

        await self._sleep(OTHERS_S)
        removed = await self._recorder.discard(is_purged) + await self._log.purge(is_purged)
        await self._caches.purge(request)
        log.info("purged history", user=user.name, namespace=request.namespace, changes=removed)
        return PurgeResponse(removed=removed)


def _is_named(change: Change, request: ListChangesRequest | PurgeRequest) -> bool:
    return request.name in ("", change.name) and request.resource in ("", change.resource)


def _is_selected(change: Change, request: ListChangesRequest) -> bool:
    return (
        _is_named(change, request)
        and request.namespace in ("", change.namespace)
        and request.first_number <= change.number <= (request.last_number or change.number)
        and not (request.only_by_users and change.is_automatic)
    )
