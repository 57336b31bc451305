"""The update path. Every update is a function of the stored object, which is called again after a conflict."""

from __future__ import annotations

from collections.abc import Awaitable, Callable
from dataclasses import dataclass
from typing import Any

import structlog
from steersman.errors import FieldViolation
from steersman.meta.v1.requests_pb2 import WriteOptions
from steersman.rules.validation import meta, quantities

from apiserver import errors
from apiserver.admission.plugin import STATUS, UPDATE, WriteAttributes, WriteGuard
from apiserver.apply import managers
from apiserver.authn.user import User
from apiserver.registry import finalization, system_fields, update_rules
from apiserver.registry.field_tracker import Recorder, settle_entries
from apiserver.registry.status_field import copy_status
from apiserver.registry.system_fields import copy_of
from apiserver.registry.write_steps import ATTEMPTS, WriteResult, WriteSteps, added_violations, commit
from apiserver.storage.interface import CreateKey, KeyChanged, KeyExists, Stored
from component_base.api_object import ApiObject

log = structlog.get_logger(__name__)

Change = Callable[[Any], Awaitable[Any]]


@dataclass(frozen=True)
class UpdateKind:
    """The part of an object that an update changes, and on whose behalf.

    Attributes:
        status: the status changes and the spec stays; otherwise the reverse.
        subresource: the subresource, for `managedFields`.
        internal: a change by the apiserver: spec and status may change together, immutable fields too.
        is_complete: the change sets no quantities, and no fields that need defaults, warnings or an owner.
        is_prepared: the change may set the fields that the strategy restores in other updates.
    """

    status: bool = False
    subresource: str = ""
    internal: bool = False
    is_complete: bool = False
    is_prepared: bool = False


SPEC_UPDATE = UpdateKind()
STATUS_UPDATE = UpdateKind(status=True, subresource="status")
SCALE_UPDATE = UpdateKind(subresource="scale")
INTERNAL_UPDATE = UpdateKind(internal=True)
BINDING = UpdateKind(internal=True, is_complete=True, is_prepared=True)


class ObjectUpdater:
    """Updates objects of one kind."""

    def __init__(self, steps: WriteSteps) -> None:
        self._steps = steps
        self._log = log.bind()

    async def update(self, user: User, obj: ApiObject, options: WriteOptions) -> WriteResult:
        """Replace an object, except for its status.

        Raises:
            ObjectNotFound: the object does not exist.
            Conflict: `metadata.resource_version` is set and is not the current one.
            InvalidObject: the object violates the rules of its kind, or changes an immutable field.
        """

        async def change(old: ApiObject) -> ApiObject:
            new = copy_of(obj)
            if not new.metadata.uid:
                new.metadata.uid = old.metadata.uid
            if not new.metadata.resource_version:
                # They may be outdated, or belong to another object.
                new.metadata.ClearField("managed_fields")
            return new

        return await self.modify_matching(user, obj, change, options, SPEC_UPDATE)

    async def update_status(self, user: User, obj: ApiObject, options: WriteOptions) -> WriteResult:
        """Replace an object's status, and the metadata that its kind writes with it; raises as `update`."""
        # Clients may send a name and a status alone, which must not remove labels.
        was_read = obj.metadata.resource_version and obj.metadata.HasField("creation_timestamp")

        async def change(new: ApiObject) -> ApiObject:
            copy_status(new, obj)
            if was_read or options.require_version:
                system_fields.copy_maps(new.metadata, obj.metadata, self._steps.strategy.status_metadata)
            return new

        return await self.modify_matching(user, obj, change, options, STATUS_UPDATE)

    async def modify_matching(
        self, user: User, obj: ApiObject, change: Change, options: WriteOptions, update_kind: UpdateKind
    ) -> WriteResult:
        """Modify the object with the name of `obj`, and with its uid and resource version where `obj` has them."""
        metadata = obj.metadata
        if options.require_version and not metadata.resource_version and update_rules.needs_version(self._steps.kind):
            stored = await self._steps.reader.get(metadata.namespace, metadata.name)
            self._decode_expected(stored, metadata.name, "", metadata.uid)
            missing = FieldViolation("metadata.resourceVersion", "must be specified for an update")
            self._steps.raise_if_invalid(obj, [missing])
        return await self.modify(
            user,
            metadata.namespace,
            metadata.name,
            change,
            options,
            resource_version=metadata.resource_version,
            uid=metadata.uid,
            update_kind=update_kind,
        )

    async def modify(
        self,
        user: User,
        namespace: str,
        name: str,
        change: Change,
        options: WriteOptions,
        *,
        resource_version: str = "",
        uid: str = "",
        update_kind: UpdateKind = SPEC_UPDATE,
        record: Recorder | None = None,
    ) -> WriteResult:
        """Apply a change to an object, again after each conflict with another writer.

        Args:
            user: the writer.
            namespace: namespace of the object.
            name: name of the object.
            change: makes the new object from a copy of the stored one; may be called several times. The copy has its
                resource version, and another one in the new object is a conflict.
            options: write options.
            resource_version: the resource version that the object must have; empty: any.
            uid: the uid that the object must have; empty: any.
            update_kind: which part of the object changes.
            record: records an apply in `managedFields`; None: the write is recorded as an update.

        Raises:
            ObjectNotFound: the object does not exist.
            Conflict: uid or resource version differ, or the object changes too often.
            InvalidObject: the new object violates the rules of its kind.
        """
        steps = self._steps
        steps.reader.check_name(namespace, name)
        # The first attempt starts from the cache, which saves a read. If the cached object is stale, the guarded write
        # fails. Every other outcome is checked against the store.
        current = self._cached(namespace, name)
        is_cached = current is not None
        for _ in range(ATTEMPTS):
            if current is None:
                current, is_cached = await steps.reader.get(namespace, name), False
            try:
                old = self._decode_expected(current, name, resource_version, uid)
                new = await self._changed(old, current.revision, change)
                outcome = await self._modify_once(user, current, old, new, options, update_kind, record)
            except (errors.StorageUnavailable, errors.StorageFull, errors.WebhookUnavailable):
                # The write may have been applied, or has waited for a webhook already. Do not retry.
                raise
            except errors.ApiserverError:
                if not is_cached:
                    raise
                current = None
                continue
            if isinstance(outcome, KeyChanged):
                current, is_cached = outcome.current, False
                if current is None:
                    raise errors.ObjectNotFound(steps.resource, name, namespace)
            elif is_cached and outcome.revision == current.revision:
                # Nothing was written, so nothing has proved that the cached object was current.
                current = await steps.reader.get(namespace, name)
                is_cached = False
                if current.revision == outcome.revision:
                    return outcome
            else:
                return outcome
        raise errors.Conflict(steps.resource, name, f"it changed during each of {ATTEMPTS} attempts to write it")

    def _cached(self, namespace: str, name: str) -> Stored | None:
        key = self._steps.reader.key(namespace, name)
        entry = self._steps.reader.cache.get(key)
        return Stored(key, entry.data, entry.revision) if entry is not None else None

    def _decode_expected(self, stored: Stored, name: str, resource_version: str, uid: str) -> Any:
        """Decode an object, and check that it is the one that the writer means."""
        self._check_version(name, stored.revision, resource_version)
        obj: Any = self._steps.kind.message.FromString(stored.value)
        if uid and obj.metadata.uid != uid:
            raise errors.Conflict(self._steps.resource, name, f"its uid is {obj.metadata.uid}, not {uid}")
        return obj

    def _check_version(self, name: str, revision: int, expected: str) -> None:
        if expected and expected not in (str(revision), "0"):
            why = f"it is at resource version {revision}, the write was made for {expected}"
            raise errors.Conflict(self._steps.resource, name, why)

    async def _changed(self, old: ApiObject, revision: int, change: Change) -> ApiObject:
        given = copy_of(old)
        given.metadata.resource_version = str(revision)
        new: ApiObject = await change(given)
        self._check_version(old.metadata.name, revision, new.metadata.resource_version)
        new.metadata.ClearField("resource_version")
        return new

    async def _modify_once(
        self,
        user: User,
        stored: Stored,
        old: ApiObject,
        new: ApiObject,
        options: WriteOptions,
        update_kind: UpdateKind,
        record: Recorder | None,
    ) -> WriteResult | KeyChanged:
        steps, strategy = self._steps, self._steps.strategy
        is_apply = record is not None
        if record is None and not update_kind.is_complete:
            record = steps.tracker.for_update(user, options, update_kind.subresource, new, old)
        self._prepare(old, new, update_kind)
        if record is not None:
            record(new, old)
        write = await self._check(user, old, new, update_kind, dry_run=options.dry_run)
        if not update_kind.status and strategy.bumps_generation(new, old):
            new.metadata.generation = old.metadata.generation + 1
        has_warnings = not update_kind.status and not update_kind.is_complete
        warnings = [*write.warnings, *(strategy.warnings(new) if has_warnings else [])]
        if new == old or (is_apply and _differ_only_in_times(new, old)):
            return WriteResult(old, stored.revision, warnings)
        if finalization.can_be_removed(new):
            # The update took away the last finalizer.
            return await steps.remove(stored, new, options, warnings)
        reservations = await steps.allocate(new, old) if not update_kind.status else []
        if options.dry_run:
            return WriteResult(new, stored.revision, warnings)
        data = steps.encode(new)
        outcome = await self._store(stored, old, new, data, reservations, write.guard)
        if isinstance(outcome, KeyChanged):
            return outcome
        if not update_kind.status and not update_kind.is_complete:
            steps.deps.history.updated(user, steps.kind, old, new, (stored.value, data), outcome)
        part = "status" if update_kind.status else "object"
        self._log.debug(
            "updated", resource=steps.resource, name=new.metadata.name, part=part, user=user.name, revision=outcome
        )
        return WriteResult(new, outcome, warnings, data)

    def _prepare(self, old: ApiObject, new: ApiObject, update_kind: UpdateKind) -> None:
        """Set the defaults of the new object, and restore the fields that this update cannot change."""
        steps, strategy = self._steps, self._steps.strategy
        unchanged = "spec" if update_kind.status else ""
        if not update_kind.is_complete and steps.canonicalize_quantities(new, old, without=unchanged):
            # Otherwise a value that was stored in another form would count as changed.
            quantities.canonicalize(old)
        if update_kind.status:
            system_fields.restore_all_but_status(new, old, strategy.status_metadata)
            strategy.prepare_status_update(new, old)
            return
        if not update_kind.internal:
            system_fields.restore_on_update(new, old, has_status=steps.kind.has_status)
            settle_entries(new, old)
        if not update_kind.is_complete:
            strategy.default(new)
        if not update_kind.is_prepared:
            strategy.prepare_update(new, old)

    async def _check(
        self, user: User, old: ApiObject, new: ApiObject, update_kind: UpdateKind, *, dry_run: bool
    ) -> WriteAttributes:
        """Admit and validate the new object."""
        steps, strategy = self._steps, self._steps.strategy
        operation = STATUS if update_kind.status else UPDATE
        write = WriteAttributes(steps.kind, operation, user, new, copy_of(old), dry_run=dry_run)
        await steps.admit(write)
        violations = self._violations(new, old, update_kind)
        if violations and strategy.keeps_stored_violations:
            # An older release may have accepted the object. It stays writable, or even its finalizers would stay.
            violations = added_violations(violations, self._violations(old, old, update_kind))
        steps.raise_if_invalid(new, violations)
        return write

    def _violations(self, new: ApiObject, old: ApiObject, update_kind: UpdateKind) -> list[FieldViolation]:
        steps, strategy = self._steps, self._steps.strategy
        violations = meta.validate_update(new.metadata, old.metadata)
        if update_kind.status:
            if any(getattr(new.metadata, name) != getattr(old.metadata, name) for name in strategy.status_metadata):
                violations += steps.validate(new)
            violations += strategy.validate_status_update(new, old)
        elif not update_kind.internal:
            violations += steps.validate(new) + strategy.validate_update(new, old)
        return violations

    async def _store(
        self,
        stored: Stored,
        old: ApiObject,
        new: ApiObject,
        data: bytes,
        reservations: list[CreateKey],
        guard: WriteGuard | None,
    ) -> int | KeyChanged:
        """Write the new object if the stored one is unchanged; return the revision, or the conflict."""
        steps = self._steps
        released = steps.released_keys(old, new)
        try:
            return await commit(
                guard,
                lambda guards: steps.storage.update(
                    stored.key,
                    data,
                    revision=stored.revision,
                    also_create=reservations,
                    also_delete=released,
                    also_replace=guards,
                ),
            )
        except KeyChanged as error:
            return error
        except KeyExists as error:
            raise steps.already_exists(new, error.key) from error


def _differ_only_in_times(new: ApiObject, old: ApiObject) -> bool:
    """Return whether an apply has changed nothing but its time, as when a webhook has taken its change back."""
    compared = copy_of(new)
    managers.copy_times(compared.metadata, old.metadata)
    return bool(compared == old)
