"""Rules of metadata, common to all kinds."""

from __future__ import annotations

import re
from collections.abc import Callable, Iterable, Sequence
from typing import TYPE_CHECKING

from steersman.errors import FieldViolation
from steersman.rules.selectors import SelectorError, of_message
from steersman.rules.validation import names
from steersman.rules.validation.names import violation

if TYPE_CHECKING:
    from google.protobuf.message import Message

    from steersman.kinds import Kind
    from steersman.meta.v1 import Condition, LabelSelector, ObjectMeta, OwnerReference

STATUSES = ("True", "False", "Unknown")
MESSAGE_CHARACTERS_MAX = 32 * 1024
_REASON = re.compile(r"(?=.{1,1024}\Z)[A-Za-z](?:[A-Za-z0-9_,:]*[A-Za-z0-9_])?")
_PLAIN_KINDS = ("Event", "Lease", "PodDisruptionBudget", "RuntimeClass")
_PLAIN_GROUPS = (
    "admissionregistration.k8s.io",
    "apiextensions.k8s.io",
    "apiregistration.k8s.io",
    "snapshot.storage.k8s.io",
)

Names = Callable[[str], list[FieldViolation]]


def allows_plain_finalizers(kind: Kind) -> bool:
    """Return whether a kind takes finalizers without a prefix in Kubernetes, as all custom kinds do."""
    return kind.group in _PLAIN_GROUPS or kind.kind in _PLAIN_KINDS or not kind.service.startswith("steersman.")


def validate(
    metadata: ObjectMeta, *, namespaced: bool, name_rule: Names, has_plain_finalizers: bool = False
) -> list[FieldViolation]:
    """Return the violations in an object's metadata. Custom resources can have finalizers without a prefix."""
    found: list[FieldViolation] = []
    if not metadata.name:
        found += violation("metadata.name", "required (or metadata.generateName)")
    else:
        found += name_rule(metadata.name)
    if namespaced:
        if not metadata.namespace:
            found += violation("metadata.namespace", "required")
        else:
            found += names.label_1123("metadata.namespace", metadata.namespace)
    elif metadata.namespace:
        found += violation("metadata.namespace", "must be empty: this kind is cluster-scoped")
    # Most of these are empty, which is quicker to test than to iterate over.
    if metadata.labels:
        found += names.labels("metadata.labels", metadata.labels)
    if metadata.annotations:
        found += names.annotation_map("metadata.annotations", metadata.annotations)
    if metadata.finalizers:
        rule = names.label_key if has_plain_finalizers else names.finalizer
        for index, value in enumerate(metadata.finalizers):
            found += rule(f"metadata.finalizers[{index}]", value)
        if "orphan" in metadata.finalizers and "foregroundDeletion" in metadata.finalizers:
            found += violation("metadata.finalizers", "orphan and foregroundDeletion exclude each other")
    if metadata.owner_references:
        found += _owners(metadata.owner_references)
    return found


def _owners(references: Sequence[OwnerReference]) -> list[FieldViolation]:
    found: list[FieldViolation] = []
    controllers = 0
    for index, reference in enumerate(references):
        field = f"metadata.ownerReferences[{index}]"
        for name, value in (
            ("apiVersion", reference.api_version),
            ("kind", reference.kind),
            ("name", reference.name),
            ("uid", reference.uid),
        ):
            if not value:
                found += violation(f"{field}.{name}", "required")
        if (reference.api_version, reference.kind) == ("v1", "Event"):
            found += violation(field, "events own nothing")
        controllers += reference.controller
    if controllers > 1:
        found += violation("metadata.ownerReferences", f"{controllers} owners are marked as controller, at most 1")
    return found


_FROZEN = (
    ("name", "metadata.name"),
    ("namespace", "metadata.namespace"),
    ("uid", "metadata.uid"),
    ("creation_timestamp", "metadata.creationTimestamp"),
)


def validate_update(new: ObjectMeta, old: ObjectMeta) -> list[FieldViolation]:
    """Return the changes to metadata that are not allowed."""
    found: list[FieldViolation] = []
    for attribute, field in _FROZEN:
        if getattr(new, attribute) != getattr(old, attribute):
            found += violation(field, "field is immutable")
    if old.HasField("deletion_timestamp"):
        added = [value for value in new.finalizers if value not in old.finalizers]
        if added:
            found += violation("metadata.finalizers", f"none may be added to an object that is being deleted: {added}")
    return found


def selector(field: str, message: LabelSelector) -> list[FieldViolation]:
    """Return the violations in a `LabelSelector`."""
    found = names.labels(f"{field}.matchLabels", message.match_labels)
    try:
        of_message(message)
    except SelectorError as error:
        found += violation(f"{field}.matchExpressions", f"{error.text!r}: {error.reason}")
    return found


def conditions(field: str, given: Sequence[Condition]) -> list[FieldViolation]:
    """Return the violations in conditions of the common type, `metav1.Condition`."""
    found: list[FieldViolation] = []
    seen: set[str] = set()
    for index, condition in enumerate(given):
        here = f"{field}[{index}]"
        found += names.label_key(f"{here}.type", condition.type)
        if condition.type in seen:
            found += violation(f"{here}.type", f"{condition.type} is a duplicate")
        seen.add(condition.type)
        found += one_of(f"{here}.status", condition.status, STATUSES)
        found += not_negative(f"{here}.observedGeneration", condition.observed_generation)
        if not condition.HasField("last_transition_time"):
            found += violation(f"{here}.lastTransitionTime", "required")
        if not _REASON.fullmatch(condition.reason):
            rule = "letters, digits, '_', ',' and ':', beginning with a letter, at most 1024"
            found += violation(f"{here}.reason", f"{names.show(condition.reason)} is not a reason ({rule})")
        if len(condition.message) > MESSAGE_CHARACTERS_MAX:
            found += violation(f"{here}.message", f"more than {MESSAGE_CHARACTERS_MAX} characters")
    return found


def frozen(message: Message) -> bytes:
    """Return a hashable value of a message. Pairwise comparison would take quadratic time for large requests."""
    return message.SerializeToString(deterministic=True)


def one_of(field: str, value: str, choices: tuple[str, ...]) -> list[FieldViolation]:
    """Require one of the allowed values."""
    return [] if value in choices else violation(field, f"{names.show(value)} is not one of {', '.join(choices)}")


def not_negative(field: str, value: int) -> list[FieldViolation]:
    """Require a non-negative number."""
    return [] if value >= 0 else violation(field, f"{value} is negative")


def unchanged(new: Message, old: Message, field: str, *, besides: Iterable[str] = ()) -> list[FieldViolation]:
    """Return violations for the changed fields of a message, except those in `besides`."""
    found: list[FieldViolation] = []
    for each in old.DESCRIPTOR.fields:
        if each.name in besides:
            continue
        same = getattr(new, each.name) == getattr(old, each.name)
        if each.has_presence:
            same = same and new.HasField(each.name) == old.HasField(each.name)
        if not same:
            found += violation(f"{field}.{each.json_name}" if field else each.json_name, "field is immutable")
    return found
