"""The delete path."""

from __future__ import annotations

from typing import Any

from steersman.core.v1 import Pod
from steersman.meta.v1.options_pb2 import DeleteOptions
from steersman.meta.v1.requests_pb2 import WriteOptions
from steersman.rules.conditions import is_terminating

from apiserver import errors
from apiserver.admission.plugin import DELETE, WriteAttributes
from apiserver.authn.user import User
from apiserver.registry import finalization
from apiserver.registry.write_steps import ATTEMPTS, WriteResult, WriteSteps
from apiserver.storage.interface import KeyChanged, Stored
from component_base.api_object import ApiObject


class ObjectDeleter:
    """Deletes objects of one kind."""

    def __init__(self, steps: WriteSteps) -> None:
        self._steps = steps

    async def delete(self, user: User, namespace: str, name: str, options: DeleteOptions) -> WriteResult:
        """Delete an object, or mark it for deletion while a grace period or finalizers hold it.

        Raises:
            ObjectNotFound: the object does not exist.
            Conflict: a precondition does not hold.
        """
        steps = self._steps
        stored: Stored | None = await steps.reader.get(namespace, name)
        for _ in range(ATTEMPTS):
            if stored is None:
                raise errors.ObjectNotFound(steps.resource, name, namespace)
            try:
                return await self._delete_once(user, stored, options)
            except KeyChanged as error:
                stored = error.current
        raise errors.Conflict(steps.resource, name, f"it changed during each of {ATTEMPTS} attempts to delete it")

    async def _delete_once(self, user: User, stored: Stored, options: DeleteOptions) -> WriteResult:
        steps = self._steps
        obj: Any = steps.kind.message.FromString(stored.value)
        self.check_preconditions(obj, stored.revision, options)
        write = WriteAttributes(steps.kind, DELETE, user, obj, obj, dry_run=bool(options.dry_run))
        await steps.admit(write)
        write_options = WriteOptions(dry_run=bool(options.dry_run))
        marked = finalization.mark_for_deletion(obj, options, steps.strategy, steps.now())
        if finalization.can_be_removed(marked):
            removed = await steps.remove(stored, obj, write_options, write.warnings)
            if isinstance(removed, KeyChanged):
                raise removed
            if not write_options.dry_run:
                self._record(user, obj, stored, removed.revision)
            return removed
        if marked == obj or write_options.dry_run:
            return WriteResult(marked, stored.revision, write.warnings)
        revision = await steps.storage.update(stored.key, steps.encode(marked), revision=stored.revision)
        self._record(user, obj, stored, revision)
        return WriteResult(marked, revision, write.warnings)

    def _record(self, user: User, obj: ApiObject, stored: Stored, revision: int) -> None:
        self._steps.deps.history.deleted(user, self._steps.kind, obj, stored.value, revision)
        if isinstance(obj, Pod) and not is_terminating(obj):
            self._steps.deps.deletions.record(user, obj, self._steps.now())

    def check_preconditions(self, obj: ApiObject, revision: int, options: DeleteOptions) -> None:
        """Check that an object has the uid and the resource version that the options require.

        Raises:
            Conflict: one of them differs.
        """
        required, resource, name = options.preconditions, self._steps.resource, obj.metadata.name
        if required.HasField("uid") and required.uid != obj.metadata.uid:
            raise errors.Conflict(resource, name, f"its uid is {obj.metadata.uid}, not {required.uid}")
        if required.HasField("resource_version") and required.resource_version != str(revision):
            why = f"it is at resource version {revision}, not {required.resource_version}"
            raise errors.Conflict(resource, name, why)
