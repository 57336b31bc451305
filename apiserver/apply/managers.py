"""The entries of `managedFields`: the manager that owns each field, and by which operation.

A write takes the fields that it changes from their owners. There is one exception. The entry of a declarative apply
lists the manifest until the next apply, so that a field can be removed after an update has changed it. Such an entry
owns the object itself, the empty path.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterable
from dataclasses import dataclass, replace

from google.protobuf.timestamp_pb2 import Timestamp
from steersman.meta.v1.object_meta_pb2 import ManagedFieldsEntry, ObjectMeta

from apiserver.apply import fieldset
from apiserver.apply.fields import Difference
from apiserver.apply.fieldset import Field, FieldSet

APPLY, UPDATE = "Apply", "Update"
# Owns the fields of writers that are not known. They are taken from it without a conflict.
BEFORE_FIRST_APPLY = "before-first-apply"
# Owns the fields of the oldest updates, if there are more than `UPDATE_ENTRIES_MAX` managers.
ANCIENT_CHANGES = "ancient-changes"
UPDATE_ENTRIES_MAX = 10
WHOLE_OBJECT: Field = ()


@dataclass(frozen=True)
class Writer:
    """The manager of a write, and what its entry records besides the fields."""

    manager: str
    operation: str
    subresource: str
    api_version: str
    now: Timestamp

    def owns(self, entry: ManagedFieldsEntry) -> bool:
        """Return whether an entry is this writer's."""
        return (entry.manager, entry.operation, entry.subresource) == (self.manager, self.operation, self.subresource)


def fields_in(entry: ManagedFieldsEntry) -> FieldSet:
    """Return the fields of an entry; none if a client or a webhook has damaged it."""
    try:
        return fieldset.decode(entry.fields_v1.raw)
    except ValueError:
        return frozenset()


def are_valid(entries: Iterable[ManagedFieldsEntry]) -> bool:
    """Return whether entries that a client has sent can replace the stored ones."""
    try:
        return all(
            entry.operation in (APPLY, UPDATE)
            and entry.api_version
            and fieldset.decode(entry.fields_v1.raw) is not None
            for entry in entries
        )
    except ValueError:
        return False


def add_entry(metadata: ObjectMeta, writer: Writer, fields: FieldSet) -> None:
    """Add the entry of a writer that has none. An apply is recorded even without fields, for `apply --prune`."""
    if fields or writer.operation == APPLY:
        metadata.managed_fields.add(
            manager=writer.manager,
            operation=writer.operation,
            api_version=writer.api_version,
            time=writer.now,
            fields_type="FieldsV1",
            subresource=writer.subresource,
        ).fields_v1.raw = fieldset.encode(fields)


def record_update(metadata: ObjectMeta, writer: Writer, change: Difference) -> None:
    """Give the fields that an update has written to its writer."""
    changed = change.written | change.removed
    if not changed:
        return
    own = next((entry for entry in metadata.managed_fields if writer.owns(entry)), None)
    fields = (fields_in(own) - change.removed if own is not None else frozenset()) | change.written
    _take(metadata, writer, changed)
    if change.written or own is None:
        _set_own(metadata, writer, fields)
    else:
        _set_fields(metadata, own, fields)
    if len(metadata.managed_fields) > UPDATE_ENTRIES_MAX:
        _limit_updates(metadata, writer)


def record_apply(metadata: ObjectMeta, writer: Writer, fields: FieldSet, changed: Collection[Field]) -> None:
    """Make `fields` the set of an applier, and take the fields that it has changed from all other managers."""
    _take(metadata, writer, changed)
    is_new = not any(writer.owns(entry) for entry in metadata.managed_fields)
    if is_new or changed or fields != own_fields(metadata, writer):
        _set_own(metadata, writer, fields)


def own_fields(metadata: ObjectMeta, writer: Writer) -> FieldSet:
    """Return the fields that a writer owns."""
    return next((fields_in(entry) for entry in metadata.managed_fields if writer.owns(entry)), frozenset())


def protected_fields(metadata: ObjectMeta, writer: Writer, *, declarative: bool) -> FieldSet:
    """Return the fields that stay when they leave an applier's manifest, because other managers own them."""
    others = (entry for entry in metadata.managed_fields if not writer.owns(entry))
    return frozenset().union(*(fields_in(entry) for entry in others if entry.operation == APPLY or not declarative))


def conflicts(
    metadata: ObjectMeta, writer: Writer, changed: Collection[Field], *, declarative: bool
) -> dict[str, list[str]]:
    """Return the fields of each other manager that an apply may change only by force."""
    found: dict[str, list[str]] = {}
    for entry in metadata.managed_fields:
        if entry.manager in (writer.manager, BEFORE_FIRST_APPLY) or (declarative and entry.operation != APPLY):
            continue
        if contested := sorted(fields_in(entry).intersection(changed)):
            found.setdefault(entry.manager, []).extend(map(fieldset.show, contested))
    return found


def forget_updaters(metadata: ObjectMeta, writer: Writer, fields: FieldSet) -> None:
    """Give `fields` to `BEFORE_FIRST_APPLY`, in place of all entries that are not about the status."""
    _drop(metadata, lambda entry: entry.subresource != "status")
    add_entry(metadata, replace(writer, manager=BEFORE_FIRST_APPLY, operation=UPDATE, subresource=""), fields)


def copy_times(metadata: ObjectMeta, source: ObjectMeta) -> None:
    """Give each entry the time of the entry at the same position in `source`."""
    for entry, other in zip(metadata.managed_fields, source.managed_fields, strict=False):
        entry.time.CopyFrom(other.time)


def drop_updates(metadata: ObjectMeta) -> None:
    """Remove the entries of updates."""
    _drop(metadata, lambda entry: entry.operation != APPLY)


def _drop(metadata: ObjectMeta, is_dropped: Callable[[ManagedFieldsEntry], bool]) -> None:
    entries = metadata.managed_fields
    for index in reversed(range(len(entries))):
        if is_dropped(entries[index]):
            del entries[index]


def _take(metadata: ObjectMeta, writer: Writer, changed: Collection[Field]) -> None:
    for entry in list(metadata.managed_fields):
        fields = fields_in(entry)
        if writer.owns(entry) or fields.isdisjoint(changed):
            continue
        if writer.operation == APPLY or WHOLE_OBJECT not in fields:
            _set_fields(metadata, entry, fields.difference(changed))


def _set_own(metadata: ObjectMeta, writer: Writer, fields: FieldSet) -> None:
    own = next((entry for entry in metadata.managed_fields if writer.owns(entry)), None)
    if own is None:
        add_entry(metadata, writer, fields)
        return
    own.api_version = writer.api_version
    own.time.CopyFrom(writer.now)
    own.fields_v1.raw = fieldset.encode(fields)


def _set_fields(metadata: ObjectMeta, entry: ManagedFieldsEntry, fields: FieldSet) -> None:
    if fields:
        entry.fields_v1.raw = fieldset.encode(fields)
    else:
        metadata.managed_fields.remove(entry)


def _limit_updates(metadata: ObjectMeta, writer: Writer) -> None:
    ancient = replace(writer, manager=ANCIENT_CHANGES, operation=UPDATE, subresource="")
    updates = [entry for entry in metadata.managed_fields if entry.operation == UPDATE]
    if len(updates) <= UPDATE_ENTRIES_MAX:
        return
    others = sorted((e for e in updates if not ancient.owns(e) and not writer.owns(e)), key=lambda e: e.time.seconds)
    # Room for the writer, and for the merged entry.
    oldest = others[: len(others) - UPDATE_ENTRIES_MAX + 2]
    fields = own_fields(metadata, ancient).union(*map(fields_in, oldest))
    newest = Timestamp(seconds=oldest[-1].time.seconds)
    for entry in oldest:
        metadata.managed_fields.remove(entry)
    _set_own(metadata, replace(ancient, now=newest), fields)
