"""The revisions of workloads in the apiserver."""

from __future__ import annotations

from collections.abc import Collection, Sequence
from copy import deepcopy
from typing import TYPE_CHECKING, Generic, TypeVar

from steersman import errors
from steersman.apps.v1.controller_revision_pb2 import ControllerRevision
from steersman.controller.manager import Manager
from steersman.resource import ResourceClient
from steersman.rules.owners import controller_of
from steersman.rules.workloads.revision_data import data_of

from controllers.ownership.owned_objects import OwnedObjects
from controllers.ownership.revisions import find, new_revision, oldest_first, surplus

if TYPE_CHECKING:
    from controllers.ownership.kinds import RevisionOwner

O = TypeVar("O", bound="RevisionOwner")  # noqa: E741

REVISION_MAX = 2**63 - 1


class RevisionHistory(Generic[O]):
    """Creates, renumbers and deletes the ControllerRevisions of one kind of workload."""

    def __init__(self, manager: Manager, owner: type[O], *, field_manager: str) -> None:
        self._owners: ResourceClient[O] = manager.api.resource(owner)
        self._revisions: OwnedObjects[O, ControllerRevision] = OwnedObjects(
            manager, owner, ControllerRevision, field_manager=field_manager, events=False
        )
        self._client = manager.api.controllerrevisions
        self._field_manager = field_manager

    async def read(self, owner: O) -> list[ControllerRevision]:
        """Return the owner's revisions, oldest first. The last one is that of the current template.

        Raises:
            Conflict: the name of a new revision is taken; the next attempt uses another one.
        """
        revisions = oldest_first(await self._revisions.claim(owner))
        # A user can write a revision with the largest number. Among equal ones the latest is the newest.
        number = min(revisions[-1].revision + 1, REVISION_MAX) if revisions else 1
        current = find(revisions, owner.spec.template)
        if current is None:
            return [*revisions, await self._create(owner, number)]
        if current is revisions[-1]:
            return revisions
        renumbered = ControllerRevision()
        renumbered.CopyFrom(current)
        renumbered.revision = number
        written = await self._revisions.update(owner, renumbered)
        if written is None:
            raise errors.Conflict(f"controllerrevision/{current.metadata.name} was deleted")
        return [*(each for each in revisions if each is not current), written]

    async def _create(self, owner: O, number: int) -> ControllerRevision:
        revision = new_revision(owner, number)
        try:
            [created] = await self._revisions.create(owner, [revision])
            return created
        except errors.AlreadyExists:
            existing = await self._client.get(revision.metadata.name, namespace=owner.metadata.namespace)
            reference = controller_of(existing)
            is_own = reference is not None and reference.uid == owner.metadata.uid
            if is_own and existing.data.raw == data_of(owner.spec.template):
                return existing
        changed = deepcopy(owner)
        changed.status.collision_count += 1
        await self._owners.update_status(changed, field_manager=self._field_manager)
        raise errors.Conflict(f"controllerrevision/{revision.metadata.name} belongs to another object")

    async def clean_up(self, owner: O, revisions: Sequence[ControllerRevision], in_use: Collection[str]) -> None:
        """Delete the oldest revisions above the owner's history limit.

        Args:
            owner: the workload.
            revisions: result of `read`.
            in_use: names or hashes of revisions that pods use.
        """
        if owner.spec.revision_history_limit < 0:
            # A StatefulSet keeps all.
            return
        # The current revision is not part of the history.
        excess = surplus(revisions[:-1], in_use, owner.spec.revision_history_limit)
        await self._revisions.delete(owner, excess)
