"""Objects that pages look at. All pages share one watch for each kind, which goes on for a while after its last use."""

from __future__ import annotations

import asyncio
from collections.abc import AsyncIterator, Callable, Iterable, Mapping
from contextlib import AsyncExitStack, asynccontextmanager, suppress
from typing import TYPE_CHECKING, Any, TypeVar

from steersman import errors, kinds
from steersman.client import Api
from steersman.controller.informer import Informer, Key, key_of
from steersman.custom_resources import discovery
from steersman.kinds import Kind

if TYPE_CHECKING:
    from steersman.messages.types import Object

V = TypeVar("V")

KEPT_S = 60.0
# Changes are collected for so long, so that a page is not redrawn for each.
PAUSE_S = 0.1
# A summary of several kinds takes longer to compute.
SUMMARY_PAUSE_S = 0.5


class Derived:
    """Values that pages calculate from the objects of a kind. They are kept until their objects change."""

    def __init__(self) -> None:
        self._values: dict[Callable[[Any], Any], dict[Key, Any]] = {}

    def get(self, function: Callable[[Any], V], key: Key, obj: Object) -> V:
        """Return `function(obj)`. The function must be the same object each time, so no lambda."""
        values = self._values.setdefault(function, {})
        if key not in values:
            values[key] = function(obj)
        found: V = values[key]
        return found

    def forget(self, key: Key) -> None:
        """Drop the values of an object."""
        for values in self._values.values():
            values.pop(key, None)


class Changes:
    """The objects of a kind, and which of them have changed.

    Attributes:
        objects: the objects without copies; do not modify them.
        derived: values of the objects, which all pages share.
    """

    def __init__(self, informer: Informer[Any], derived: Derived) -> None:
        self.objects = informer.shared
        self.derived = derived
        self._changed: dict[Key, None] = dict.fromkeys(self.objects.keys())
        self._waiting = asyncio.Event()
        self._refusal: errors.ApiError | None = None

    def refuse(self, error: errors.ApiError) -> None:
        """Let `wait` raise an error, because the user has lost access."""
        self._refusal = error
        self._waiting.set()

    def add(self, key: Key) -> None:
        """Record a change."""
        self._changed[key] = None
        self._waiting.set()

    def take(self) -> list[Key]:
        """Return the objects that have changed since the last call; at first, all."""
        self._waiting.clear()
        found, self._changed = list(self._changed), {}
        return found

    async def wait(self) -> None:
        """Wait for a change, and briefly for others. Raises ApiError if the user has lost access."""
        if self._refusal is None:
            await self._waiting.wait()
        if self._refusal is not None:
            raise self._refusal
        await asyncio.sleep(PAUSE_S)


class _Followed:
    """One kind with its watch."""

    def __init__(self, informer: Informer[Any]) -> None:
        self.informer = informer
        self.users: set[Changes] = set()
        self.derived = Derived()
        self.end: asyncio.TimerHandle | None = None
        self.task = asyncio.create_task(informer.run(), name=f"watch {informer.kind.plural}")
        self.refusal: errors.ApiError | None = None
        informer.on_change(self._changed)
        informer.on_watch_error(self._failed)

    def _failed(self, error: errors.ApiError) -> None:
        if isinstance(error, errors.Forbidden | errors.Unauthenticated):
            self.refusal = error
            self.task.cancel()
            for each in self.users:
                each.refuse(error)

    async def synced(self) -> None:
        """Wait for the objects. Raises ApiError if the user may not watch them."""
        waiting = asyncio.ensure_future(self.informer.synced())
        try:
            await asyncio.wait({waiting, self.task}, return_when=asyncio.FIRST_COMPLETED)
        finally:
            waiting.cancel()
        if self.refusal is not None:
            raise self.refusal

    def _changed(self, old: Object | None, new: Object | None) -> None:
        key = key_of(new if new is not None else old)
        self.derived.forget(key)
        for each in self.users:
            each.add(key)


class LiveKinds:
    """The watches of a user."""

    def __init__(self, api: Api) -> None:
        self._api = api
        self._followed: dict[tuple[str, str], _Followed] = {}

    @asynccontextmanager
    async def follow(self, kind: Kind, namespace: str = "") -> AsyncIterator[Changes]:
        """Follow the objects of a kind in a namespace ("": in all).

        Raises:
            ApiError: the user may not list them.
        """
        key = kind.service, await self._readable_place(kind, namespace if kind.namespaced else "")
        followed = self._followed.get(key)
        if followed is None or followed.refusal is not None:
            followed = _Followed(Informer(self._api.resource(kind), namespace=key[1]))
            self._followed[key] = followed
        if followed.end is not None:
            followed.end.cancel()
            followed.end = None
        changes = Changes(followed.informer, followed.derived)
        followed.users.add(changes)
        try:
            await followed.synced()
            yield changes
        finally:
            followed.users.discard(changes)
            if not followed.users:
                loop = asyncio.get_running_loop()
                followed.end = loop.call_later(KEPT_S, self._stop, key, followed)

    async def _readable_place(self, kind: Kind, namespace: str) -> str:
        """Return the namespace whose watch has the wanted objects: the same, or "" if all are watched already.

        The permission is checked each time, because it may have been revoked since the watch began.

        Raises:
            ApiError: the user may not list the objects.
        """
        if namespace and (kind.service, "") in self._followed:
            with suppress(errors.Forbidden):
                return await self._readable_place(kind, "")
        # No object has this name.
        await self._api.resource(kind).list(namespace=namespace, field_selector="metadata.name=-")
        return namespace

    @asynccontextmanager
    async def follow_readable(self, wanted: Mapping[str, str]) -> AsyncIterator[dict[str, Changes]]:
        """Follow several kinds, and leave out those that the user may not list.

        Args:
            wanted: the namespace by the plural of the kind; empty: all namespaces.
        """
        async with AsyncExitStack() as stack:

            async def follow(resource: str, namespace: str) -> Changes | None:
                try:
                    return await stack.enter_async_context(self.follow(kinds.by_name(resource), namespace))
                except errors.Forbidden:
                    return None

            # All end before an error of one leaves the stack.
            found = await asyncio.gather(*(follow(*each) for each in wanted.items()), return_exceptions=True)
            for each in found:
                if isinstance(each, BaseException):
                    raise each
            yield {resource: each for resource, each in zip(wanted, found, strict=True) if isinstance(each, Changes)}

    async def has_custom_kind(self, resource: str) -> bool:
        """Return whether the cluster has a custom kind that the user may know of. It can then be followed."""
        try:
            definition = await self._api.customresourcedefinitions.get(resource)
        except (errors.NotFound, errors.Forbidden):
            return False
        discovery.update(None, definition)
        return bool(discovery.preferred_kinds(definition))

    def _stop(self, key: tuple[str, str], followed: _Followed) -> None:
        followed.task.cancel()
        if self._followed.get(key) is followed:
            del self._followed[key]

    async def close(self) -> None:
        """End all watches."""
        for key, followed in list(self._followed.items()):
            if followed.end is not None:
                followed.end.cancel()
            self._stop(key, followed)
            with suppress(asyncio.CancelledError):
                await followed.task


async def any_change(followed: Iterable[Changes], timeout_s: float | None = None) -> None:
    """Wait until an object of any kind changes, then briefly for other changes."""
    waiting = [asyncio.ensure_future(each.wait()) for each in followed]
    try:
        done, _ = await asyncio.wait(waiting, return_when=asyncio.FIRST_COMPLETED, timeout=timeout_s)
        await asyncio.gather(*done)
    finally:
        for each in waiting:
            each.cancel()
    await asyncio.sleep(SUMMARY_PAUSE_S)
