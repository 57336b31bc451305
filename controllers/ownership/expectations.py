"""Expectations: the controller's own writes that the informer does not show yet.

    create web-1  ->  informer: {}       ->  seen with expectations: {web-1}
    delete web-0  ->  informer: {web-0}  ->  seen with expectations: {web-0, terminating}

An informer lags behind the apiserver by a moment. A controller that reconciles again in that moment would otherwise
create or delete a second time.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable
from copy import deepcopy
from typing import TYPE_CHECKING, Generic, TypeVar

if TYPE_CHECKING:
    from steersman.discovery.v1 import EndpointSlice

    from controllers.ownership.kinds import Owned, Owner

M = TypeVar("M", bound="Owner | Owned | EndpointSlice")


class Expectations(Generic[M]):
    """Written and deleted objects by owner, until the informer has caught up."""

    def __init__(self, owner_exists: Callable[[str], bool] = lambda _owner_uid: True) -> None:
        """Create it empty.

        Args:
            owner_exists: returns whether an owner still exists. A write may end after the deletion of its owner, and
                no reconcile would drop its expectation.
        """
        self._owner_exists = owner_exists
        self._written: dict[str, dict[str, M]] = {}
        self._deleted: dict[str, dict[str, M]] = {}

    def written(self, owner_uid: str, obj: M) -> None:
        """Record an object as the apiserver returned it after a create or an update."""
        if self._owner_exists(owner_uid):
            self._written.setdefault(owner_uid, {})[obj.metadata.uid] = obj

    def deleted(self, owner_uid: str, obj: M) -> None:
        """Record an object as the apiserver returned it after a delete."""
        if not self._owner_exists(owner_uid):
            return
        terminating = deepcopy(obj)
        # Without a grace period the last version has no deletion timestamp.
        terminating.metadata.deletion_timestamp.SetInParent()
        self._deleted.setdefault(owner_uid, {})[obj.metadata.uid] = terminating

    def apply(self, owner_uid: str, cached: Iterable[M], resource_version: str) -> list[M]:
        """Return the objects of an owner with its controller's writes applied; drop writes that the cache contains.

        Args:
            owner_uid: the owner.
            cached: the objects that the informer shows.
            resource_version: revision up to which the informer is current; empty while it reads everything again.
        """
        objects = {obj.metadata.uid: obj for obj in cached}
        written = self._written.get(owner_uid)
        if written:
            revision = int(resource_version or 0)
            for uid, obj in [*written.items()]:
                if int(obj.metadata.resource_version) <= revision:
                    del written[uid]
                elif uid not in objects or _is_newer(obj, objects[uid]):
                    objects[uid] = obj
            if not written:
                del self._written[owner_uid]
        deleted = self._deleted.get(owner_uid)
        if deleted:
            for uid, terminating in [*deleted.items()]:
                if uid not in objects or objects[uid].metadata.HasField("deletion_timestamp"):
                    del deleted[uid]
                else:
                    objects[uid] = terminating
            if not deleted:
                del self._deleted[owner_uid]
        return [*objects.values()]

    def forget(self, owner_uid: str) -> None:
        """Drop the expectations of a deleted owner."""
        self._written.pop(owner_uid, None)
        self._deleted.pop(owner_uid, None)


def _is_newer(obj: M, cached: M) -> bool:
    return int(obj.metadata.resource_version) > int(cached.metadata.resource_version)
