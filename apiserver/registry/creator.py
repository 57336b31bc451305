"""The create path."""

from __future__ import annotations

from typing import Any

import structlog
from steersman.meta.v1.requests_pb2 import WriteOptions

from apiserver import errors
from apiserver.admission.plugin import CREATE, WriteAttributes, WriteGuard
from apiserver.authn.user import User
from apiserver.registry import allocation, system_fields
from apiserver.registry.field_tracker import Recorder
from apiserver.registry.system_fields import copy_of
from apiserver.registry.write_steps import ATTEMPTS, WriteResult, WriteSteps, commit
from apiserver.storage.interface import KeyExists
from component_base.api_object import ApiObject

log = structlog.get_logger(__name__)

# A generated name leaves room for its random suffix within the 63 characters of a DNS label.
GENERATE_NAME_MAX = 58


class ObjectCreator:
    """Creates objects of one kind."""

    def __init__(self, steps: WriteSteps) -> None:
        self._steps = steps
        # Bound once: `log` looks its configuration up for each line, also for those that it does not write.
        self._log = log.bind()

    async def create(self, user: User, obj: Any, options: WriteOptions) -> WriteResult:
        """Store a new object. With `generate_name` and no name it gets a random suffix.

        Raises:
            ObjectExists: the name is taken.
            InvalidObject: the object violates the rules of its kind.
        """
        is_generated = not obj.metadata.name and bool(obj.metadata.generate_name)
        record = self._steps.tracker.for_create(user, options, obj)
        for attempt in range(ATTEMPTS):
            new = copy_of(obj)
            if is_generated:
                new.metadata.name = new.metadata.generate_name[:GENERATE_NAME_MAX] + self._steps.deps.new_suffix()
            try:
                return await self.create_named(user, new, options, record)
            except errors.ObjectExists:
                if not is_generated or attempt == ATTEMPTS - 1:
                    raise
        raise AssertionError("unreachable")

    async def create_named(self, user: User, obj: ApiObject, options: WriteOptions, record: Recorder) -> WriteResult:
        """Store a new object under its name; raises as `create`."""
        steps, strategy = self._steps, self._steps.strategy
        if obj.metadata.resource_version:
            raise errors.BadRequest("metadata.resourceVersion", "must not be set on an object to be created")
        system_fields.set_on_create(obj, uid=steps.deps.new_uid(), now=steps.now())
        strategy.prepare_create(obj)
        steps.complete(obj)
        record(obj, None)
        write = WriteAttributes(steps.kind, CREATE, user, obj, dry_run=options.dry_run)
        await steps.admit(write)
        steps.raise_if_invalid(obj, steps.validate(obj) + strategy.validate_create(obj))
        warnings = [*write.warnings, *strategy.warnings(obj)]
        for attempt in range(ATTEMPTS):
            try:
                # Allocations are written into the object. Another attempt begins without them.
                allocated = copy_of(obj) if steps.needs_allocation(obj) else obj
                return await self._store(user, allocated, options, warnings, write.guard)
            except KeyExists as error:
                # Another writer took an address or port that was only proposed here: propose another one.
                is_proposal = error.key.startswith(allocation.PREFIX) and not self._requests(obj, error.key)
                if not is_proposal or attempt == ATTEMPTS - 1:
                    raise steps.already_exists(obj, error.key) from error
        raise AssertionError("unreachable")

    def _requests(self, obj: ApiObject, key: str) -> bool:
        """Return whether the object itself asks for the value that a key reserves."""
        needed = self._steps.strategy.needed_allocations(obj, None)
        return any(each.value and allocation.allocation_key(each.range, each.value) == key for each in needed)

    async def _store(
        self, user: User, obj: ApiObject, options: WriteOptions, warnings: list[str], guard: WriteGuard | None
    ) -> WriteResult:
        steps, metadata = self._steps, obj.metadata
        reservations = await steps.allocate(obj, None)
        key = steps.reader.key(metadata.namespace, metadata.name)
        if options.dry_run:
            if await steps.storage.get(key) is not None:
                raise errors.ObjectExists(steps.resource, metadata.name, metadata.namespace)
            return WriteResult(obj, 0, warnings)
        data = steps.encode(obj)
        revision = await commit(
            guard,
            lambda guards: steps.storage.create(key, data, also_create=reservations, also_replace=guards),
        )
        self._log.debug("created", resource=steps.resource, name=metadata.name, user=user.name, revision=revision)
        return WriteResult(obj, revision, warnings, data)
