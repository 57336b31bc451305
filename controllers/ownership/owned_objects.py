"""Reads, adopts, releases, creates and deletes the objects of an owner, for all workloads."""

from __future__ import annotations

import asyncio
import re
from collections.abc import Awaitable, Callable, Iterable, Sequence
from copy import deepcopy
from typing import TYPE_CHECKING, Generic, TypeVar

import structlog
from steersman import errors, kinds
from steersman.controller.indexes import (
    BY_CONTROLLER,
    BY_NAMESPACE,
    BY_UID,
    WITHOUT_CONTROLLER,
    controller_uid_of,
    namespace_of,
    orphan_namespace_of,
    uid_of,
)
from steersman.controller.informer import Key, key_of
from steersman.controller.manager import Manager
from steersman.rules.conditions import is_terminating
from steersman.rules.owners import controller_of, owned_by

from controllers.ownership.claim import claim, selector_of
from controllers.ownership.expectations import Expectations

if TYPE_CHECKING:
    from steersman.meta.v1 import OwnerReference

    from controllers.ownership.kinds import Owned, Owner, Workload

log = structlog.get_logger(__name__)

O = TypeVar("O", bound="Owner")  # noqa: E741
W = TypeVar("W", bound="Workload")
M = TypeVar("M", bound="Owned")

# Size of the first batch of creations. It doubles with each success, so that an exhausted quota causes only one
# failure.
FIRST_BATCH = 1


class OwnedObjects(Generic[O, M]):
    """The objects of one kind that the objects of another kind control.

    Create it before the reconciler of the owners, and give that `owns=[...]` and `watches={...: self.adopters}`.
    """

    def __init__(
        self,
        manager: Manager,
        owner: type[O],
        owned: type[M],
        *,
        field_manager: str,
        events: bool = True,
        finalizer: str = "",
        failure_reason: str = "FailedCreate",
    ) -> None:
        """Use the manager's informers.

        Args:
            manager: the manager.
            owner: kind of the owners.
            owned: kind of the owned objects.
            field_manager: the controller's name, for field ownership.
            events: record every creation and deletion as an event of the owner.
            finalizer: finalizer of created and adopted objects, which `remove_finalizer` removes; empty: none.
            failure_reason: reason of the event for an object that was refused.
        """
        self._recorder = manager.recorder
        self._owner_kind = kinds.of(owner)
        self._owner_client = manager.api.resource(owner)
        self._client = manager.api.resource(owned)
        self._owners = manager.informer(owner)
        self._informer = manager.informer(owned)
        self._field_manager = field_manager
        self._events = events
        self._finalizer = finalizer
        self._failure_reason = failure_reason
        self._owners.add_index(BY_UID, uid_of)
        self._owners.add_index(BY_NAMESPACE, namespace_of)
        self._expectations: Expectations[M] = Expectations(lambda uid: bool(self._owners.shared.by_index(BY_UID, uid)))
        self._informer.add_index(BY_CONTROLLER, controller_uid_of)
        self._informer.add_index(WITHOUT_CONTROLLER, orphan_namespace_of)
        self._owners.on_change(self._forget_deleted)

    def _forget_deleted(self, old: O | None, new: O | None) -> None:
        if old is not None and new is None:
            self._expectations.forget(old.metadata.uid)

    def adopters(self: OwnedObjects[W, M], old: M | None, new: M | None) -> list[Key]:
        """Return the owners that may adopt a changed object."""
        if new is None or controller_of(new) is not None or is_terminating(new):
            return []
        if old is not None and controller_of(old) is None and old.metadata.labels == new.metadata.labels:
            return []
        owners = self._owners.shared.by_index(BY_NAMESPACE, new.metadata.namespace)
        return [key_of(owner) for owner in owners if selector_of(owner).matches(new.metadata.labels)]

    def controlled_by(self, owner: O) -> list[M]:
        """Return the objects that an owner controls, whatever their labels. Do not change them."""
        uid = owner.metadata.uid
        cached = self._informer.shared.by_index(BY_CONTROLLER, uid)
        return [obj for obj in self._apply(uid, cached) if _is_controlled_by(obj, uid)]

    async def claim(
        self: OwnedObjects[W, M], owner: W, *, may_adopt: Callable[[M], bool] = lambda _obj: True
    ) -> list[M]:
        """Adopt and release objects; return those that the owner controls and that match. Do not change them.

        Raises:
            ApiError: an object could not be changed, by a conflict for example.
        """
        uid, namespace = owner.metadata.uid, owner.metadata.namespace
        index = self._informer.shared.by_index
        candidates = self._apply(uid, [*index(BY_CONTROLLER, uid), *index(WITHOUT_CONTROLLER, namespace)])
        claimed = claim(owner, candidates, may_adopt=may_adopt)
        for obj in claimed.release:
            await self._release(uid, obj)
        if not claimed.adopt or not await self._may_adopt(owner):
            return claimed.owned
        return claimed.owned + [adopted for obj in claimed.adopt if (adopted := await self._adopt(owner, obj))]

    def _apply(self, uid: str, cached: Iterable[M]) -> list[M]:
        return self._expectations.apply(uid, cached, self._informer.resource_version)

    async def _may_adopt(self, owner: O) -> bool:
        """Return whether the apiserver still has the owner. The cache may show a deleted one with orphaned objects."""
        metadata = owner.metadata
        try:
            current = await self._owner_client.get(metadata.name, namespace=metadata.namespace)
        except errors.NotFound:
            return False
        return bool(current.metadata.uid == metadata.uid) and not is_terminating(current)

    async def _adopt(self, owner: O, obj: M) -> M | None:
        changed = deepcopy(obj)
        changed.metadata.owner_references.append(self._reference(owner))
        self._add_finalizer(changed)
        return await self._update(owner.metadata.uid, changed)

    async def _release(self, owner_uid: str, obj: M) -> None:
        changed = deepcopy(obj)
        del changed.metadata.owner_references[:]
        changed.metadata.owner_references.extend(o for o in obj.metadata.owner_references if o.uid != owner_uid)
        self._drop_finalizer(changed)
        await self._update(owner_uid, changed)

    async def _update(self, owner_uid: str, changed: M) -> M | None:
        """Update an object; return None if it was deleted."""
        try:
            written = await self._client.update(changed, field_manager=self._field_manager)
        except errors.NotFound:
            return None
        self._expectations.written(owner_uid, written)
        return written

    async def update(self, owner: O, changed: M) -> M | None:
        """Update an object of the owner; return None if it was deleted.

        Raises:
            Conflict: the object has changed.
        """
        return await self._update(owner.metadata.uid, changed)

    def _add_finalizer(self, obj: M) -> None:
        if self._finalizer and self._finalizer not in obj.metadata.finalizers:
            obj.metadata.finalizers.append(self._finalizer)

    def _drop_finalizer(self, obj: M) -> None:
        if self._finalizer in obj.metadata.finalizers:
            obj.metadata.finalizers.remove(self._finalizer)

    async def remove_finalizer(self, owner: O, objects: Iterable[M]) -> None:
        """Remove the finalizer from objects of the owner. Idempotent.

        Raises:
            Conflict: an object has changed. An active pod may have succeeded, and count.
        """
        await _all(self._remove_finalizer(owner, obj) for obj in objects)

    async def _remove_finalizer(self, owner: O, obj: M) -> None:
        changed = deepcopy(obj)
        self._drop_finalizer(changed)
        await self._update(owner.metadata.uid, changed)

    async def create(self, owner: O, objects: Sequence[M]) -> list[M]:
        """Create objects controlled by the owner, until the first failure; return them.

        Raises:
            ApiError: the apiserver rejected one; an event of the owner has the reason.
        """
        created: list[M] = []
        batch = FIRST_BATCH
        while len(created) < len(objects):
            part = objects[len(created) : len(created) + batch]
            results = await asyncio.gather(*(self._create(owner, obj) for obj in part), return_exceptions=True)
            for result in results:
                if isinstance(result, BaseException):
                    raise result
                created.append(result)
            batch *= 2
        return created

    async def _create(self, owner: O, obj: M) -> M:
        kind = self._client.kind
        obj.metadata.namespace = owner.metadata.namespace
        obj.metadata.owner_references.append(self._reference(owner))
        self._add_finalizer(obj)
        try:
            created = await self._client.create(obj, field_manager=self._field_manager)
        except (errors.Unavailable, errors.DeadlineExceeded, errors.AlreadyExists):
            raise
        except errors.ApiError as error:
            # A new name in each message would make each failure a new status, and so trigger the next attempt at once.
            if not obj.metadata.name:
                name = re.escape(obj.metadata.generate_name)
                error.message = re.sub(f"({name})[a-z0-9]+", r"\1*", error.message)
            self._recorder.event(owner, "Warning", self._failure_reason, f"Error creating: {error.message}")
            raise
        self._expectations.written(owner.metadata.uid, created)
        log.debug("created object", kind=kind.kind, name=created.metadata.name, owner=owner.metadata.name)
        self._record(owner, "SuccessfulCreate", f"Created {kind.singular}: {created.metadata.name}")
        return created

    async def delete(self, owner: O, objects: Iterable[M], *, reason: str = "") -> None:
        """Delete objects of the owner; missing ones are ignored.

        Raises:
            ApiError: an object could not be deleted.
        """
        await _all(self._delete(owner, obj, reason) for obj in objects)

    async def _delete(self, owner: O, obj: M, reason: str) -> None:
        metadata = obj.metadata
        try:
            # The kind's default may leave the objects of a deleted object behind, as for the pods of a Job.
            deleted = await self._client.delete(
                metadata.name, namespace=metadata.namespace, uid=metadata.uid, propagation_policy="Background"
            )
        except (errors.NotFound, errors.Conflict):
            deleted = obj
        else:
            text = f"Deleted {self._client.kind.singular}: {metadata.name}"
            self._record(owner, "SuccessfulDelete", f"{text}: {reason}" if reason else text)
        self._expectations.deleted(owner.metadata.uid, deleted)

    def _record(self, owner: O, reason: str, message: str) -> None:
        if self._events:
            self._recorder.event(owner, "Normal", reason, message)

    def _reference(self, owner: O) -> OwnerReference:
        return owned_by(owner, self._owner_kind.kind, self._owner_kind.api_version)


async def _all(calls: Iterable[Awaitable[None]]) -> None:
    """Run calls concurrently to their end, then raise the first error."""
    for result in await asyncio.gather(*calls, return_exceptions=True):
        if isinstance(result, BaseException):
            raise result


def _is_controlled_by(obj: Owned, uid: str) -> bool:
    reference = controller_of(obj)
    return reference is not None and reference.uid == uid
