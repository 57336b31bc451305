"""Steps that creates, updates and deletes share: admission, validation, allocation and encoding."""

from __future__ import annotations

from collections.abc import Awaitable, Callable, Sequence
from dataclasses import dataclass, field
from typing import Any
from weakref import WeakSet

from google.protobuf.timestamp_pb2 import Timestamp
from steersman.clock import Clock, to_timestamp
from steersman.errors import FieldViolation
from steersman.kinds import Kind
from steersman.meta.v1.requests_pb2 import WriteOptions
from steersman.rules.validation import meta, quantities

from apiserver import errors
from apiserver.admission.chain import AdmissionChain
from apiserver.admission.plugin import WriteGuard
from apiserver.apply import managers
from apiserver.deletion_events import DeletionEvents
from apiserver.history.recorder import HistoryRecorder
from apiserver.registry import allocation
from apiserver.registry.allocation import Allocator
from apiserver.registry.autoscalers import Autoscalers
from apiserver.registry.field_tracker import FieldTracker
from apiserver.registry.reader import ObjectReader
from apiserver.registry.spec_cache import SpecCache
from apiserver.registry.strategy import Strategy
from apiserver.registry.system_fields import copy_of
from apiserver.storage.interface import CreateKey, KeyChanged, ReplaceKey, Storage, Stored
from apiserver.watchcache.cache import WatchCache
from apiserver.watchcache.encoding import with_resource_version
from apiserver.watchcache.freshness import RevisionReader
from component_base.api_object import ApiObject

# Attempts of a write that loses against concurrent writers.
ATTEMPTS = 8
OBJECT_BYTES_MAX = 1_500_000


@dataclass(frozen=True)
class RegistryDeps:
    """Dependencies that all registries of an apiserver share."""

    storage: Storage
    clock: Clock
    new_uid: Callable[[], str]
    new_suffix: Callable[[], str]
    allocator: Allocator
    freshness: RevisionReader
    history: HistoryRecorder
    admission: AdmissionChain = field(default_factory=AdmissionChain)
    autoscalers: Autoscalers = field(default_factory=Autoscalers)
    deletions: DeletionEvents = field(default_factory=DeletionEvents)
    # Of all kinds, and of each version of a custom kind.
    caches: WeakSet[WatchCache] = field(default_factory=WeakSet)


@dataclass
class WriteResult:
    """The outcome of a write.

    Attributes:
        obj: the object as stored, without its resource version.
        revision: revision of the write; for a dry run, of the object before it.
        warnings: warnings for the client.
        data: the bytes that were stored, where they are at hand.
        is_created: an update or apply has created the object.
    """

    obj: ApiObject
    revision: int
    warnings: list[str] = field(default_factory=list)
    data: bytes = b""
    is_created: bool = False

    def response(self) -> bytes:
        """Return the object's bytes as clients get them: with its resource version, unless it has none."""
        data: bytes = self.data or self.obj.SerializeToString()
        return with_resource_version(data, self.revision) if self.revision else data


class WriteSteps:
    """The shared steps for one kind."""

    def __init__(
        self, kind: Kind, strategy: Strategy, storage: Storage, reader: ObjectReader, deps: RegistryDeps
    ) -> None:
        self.kind = kind
        self.resource = kind.qualified_plural
        self.strategy = strategy
        self.storage = storage
        self.reader = reader
        self.deps = deps
        self.admit = deps.admission.admit
        self.tracker = FieldTracker(kind, self.now, shares_specs=strategy.shares_specs)
        self._has_plain_finalizers = meta.allows_plain_finalizers(kind)
        self._completed = SpecCache[Any]()

    def now(self) -> Timestamp:
        """Return the current time in whole seconds, as Kubernetes stores it."""
        return to_timestamp(self.deps.clock.now(), whole_seconds=True)

    # --- validation -------------------------------------------------------------------------------------------------

    def complete(self, obj: Any) -> None:
        """Write a new object's quantities in canonical form, and set defaults. Raises as `canonicalize_quantities`.

        The outcome is remembered for specs that many objects have.
        """

        def complete() -> Any:
            self.canonicalize_quantities(obj)
            self.strategy.default(obj)
            return copy_of(obj.spec)

        if self.strategy.shares_specs:
            obj.spec.CopyFrom(self._completed.get(obj.spec, complete))
        else:
            self.canonicalize_quantities(obj)
            self.strategy.default(obj)

    def canonicalize_quantities(self, obj: ApiObject, old: ApiObject | None = None, *, without: str = "") -> bool:
        """Write quantities in canonical form, before anything calculates with them; return whether any changed.

        Raises:
            InvalidObject: a quantity cannot be parsed, unless `old` has it too; the error lists all other violations.
        """
        outcome = quantities.canonicalize(obj, without=without)
        if outcome.violations and old is not None and self.strategy.keeps_stored_violations:
            outcome.violations = added_violations(outcome.violations, quantities.canonicalize(copy_of(old)).violations)
        if outcome.violations:
            fields = {violation.field for violation in outcome.violations}
            self.strategy.default(obj)
            others = [violation for violation in self.validate(obj) if violation.field not in fields]
            self.raise_if_invalid(obj, outcome.violations + others)
        return outcome.rewritten

    def validate(self, obj: ApiObject) -> list[FieldViolation]:
        """Return the violations of the rules for metadata and for the kind."""
        found = meta.validate(
            obj.metadata,
            namespaced=self.kind.namespaced,
            name_rule=self.strategy.validate_name,
            has_plain_finalizers=self._has_plain_finalizers,
        )
        return found + self.strategy.validate(obj)

    def raise_if_invalid(self, obj: ApiObject, violations: list[FieldViolation]) -> None:
        """Raise `InvalidObject` if there are violations."""
        if violations:
            raise errors.InvalidObject(self.resource, obj.metadata.name or obj.metadata.generate_name, violations)

    # --- cluster IPs and node ports ---------------------------------------------------------------------------------

    def needs_allocation(self, obj: ApiObject) -> bool:
        """Return whether a new object needs a cluster IP or node port."""
        return bool(self.strategy.needed_allocations(obj, None))

    async def allocate(self, obj: ApiObject, old: ApiObject | None) -> list[CreateKey]:
        """Assign missing cluster IPs and node ports; return the keys that reserve them, to be created with the write.

        Raises:
            RangeExhausted: no value is free.
            BadRequest: a requested value is outside the range.
        """
        needed = self.strategy.needed_allocations(obj, old)
        if not needed:
            return []
        owner = f"{self.resource}/{obj.metadata.namespace}/{obj.metadata.name}"
        return await self.deps.allocator.assign(obj, needed, owner)

    def released_keys(self, old: ApiObject, new: ApiObject | None) -> list[str]:
        """Return the reservations that `new` no longer needs (None: the object is deleted)."""
        kept = set(self.strategy.held_allocations(new)) if new is not None else set()
        return [allocation.allocation_key(*each) for each in self.strategy.held_allocations(old) if each not in kept]

    def already_exists(self, obj: ApiObject, key: str) -> errors.ApiserverError:
        """Return the error for a key that a write was to create: the object's own, or a reservation."""
        if key.startswith(allocation.PREFIX):
            range_name, _, value = key.removeprefix(allocation.PREFIX).partition("/")
            what = "cluster IP" if range_name == allocation.CLUSTER_IPS else "node port"
            return errors.Conflict(self.resource, obj.metadata.name, f"{what} {value} is allocated to another service")
        return errors.ObjectExists(self.resource, obj.metadata.name, obj.metadata.namespace)

    # --- the write --------------------------------------------------------------------------------------------------

    def encode(self, obj: ApiObject) -> bytes:
        """Return the bytes to be stored; the resource version is the revision of the write and not part of them.

        Raises:
            InvalidObject: the object is too large.
        """
        obj.metadata.ClearField("resource_version")
        data: bytes = obj.SerializeToString()
        if len(data) > OBJECT_BYTES_MAX:
            # An object that fits is stored, even if the names of its fields do not fit a second time.
            managers.drop_updates(obj.metadata)
            data = obj.SerializeToString()
        if len(data) > OBJECT_BYTES_MAX:
            text = f"the object takes {len(data)} bytes, at most {OBJECT_BYTES_MAX} are stored"
            raise errors.InvalidObject(self.resource, obj.metadata.name, [FieldViolation("", text)])
        self.reader.cache.count_write(len(data))
        return data

    async def remove(
        self, stored: Stored, obj: ApiObject, options: WriteOptions, warnings: list[str]
    ) -> WriteResult | KeyChanged:
        """Delete an object from the store; return `KeyChanged` if another writer changed it first."""
        if options.dry_run:
            return WriteResult(obj, stored.revision, warnings)
        try:
            revision = await self.storage.delete(
                stored.key, revision=stored.revision, also_delete=self.released_keys(obj, None)
            )
        except KeyChanged as error:
            return error
        return WriteResult(obj, revision, warnings)


def added_violations(found: list[FieldViolation], stored: list[FieldViolation]) -> list[FieldViolation]:
    """Return the violations of an update without those that the stored object has."""
    known = set(stored)
    return [violation for violation in found if violation not in known]


async def commit(guard: WriteGuard | None, write: Callable[[Sequence[ReplaceKey]], Awaitable[int]]) -> int:
    """Run a write, together with the keys that quota and node capacity add to its transaction."""
    return await write(()) if guard is None else await guard.commit(write)
