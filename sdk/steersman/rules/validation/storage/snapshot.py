"""Rules of VolumeSnapshots, their contents and classes."""

from __future__ import annotations

from typing import TYPE_CHECKING

from steersman.errors import FieldViolation
from steersman.rules.validation import names
from steersman.rules.validation.meta import one_of, unchanged
from steersman.rules.validation.names import violation
from steersman.rules.validation.storage import volume
from steersman.rules.validation.storage.claim import VOLUME_MODES

if TYPE_CHECKING:
    from google.protobuf.message import Message

    from steersman.snapshot.v1 import VolumeSnapshot, VolumeSnapshotClass, VolumeSnapshotContent

POLICIES = ("Delete", "Retain")


def snapshot(obj: VolumeSnapshot) -> list[FieldViolation]:
    """Return the violations in a VolumeSnapshot."""
    source = obj.spec.source
    found = _exactly_one("spec.source", source)
    for name, shown in (
        ("persistent_volume_claim_name", "persistentVolumeClaimName"),
        ("volume_snapshot_content_name", "volumeSnapshotContentName"),
    ):
        if source.HasField(name):
            found += names.subdomain(f"spec.source.{shown}", getattr(source, name))
    if obj.spec.HasField("volume_snapshot_class_name"):
        found += names.subdomain("spec.volumeSnapshotClassName", obj.spec.volume_snapshot_class_name)
    return found


def snapshot_update(new: VolumeSnapshot, old: VolumeSnapshot) -> list[FieldViolation]:
    """Return the changes to a VolumeSnapshot that are not allowed."""
    return unchanged(new.spec, old.spec, "spec", besides=("volume_snapshot_class_name",))


def content(obj: VolumeSnapshotContent) -> list[FieldViolation]:
    """Return the violations in a VolumeSnapshotContent."""
    spec = obj.spec
    found = one_of("spec.deletionPolicy", spec.deletion_policy, POLICIES)
    found += volume.driver("spec.driver", spec.driver)
    found += _exactly_one("spec.source", spec.source)
    for part in ("name", "namespace"):
        if not getattr(spec.volume_snapshot_ref, part):
            found += violation(f"spec.volumeSnapshotRef.{part}", "required")
    if spec.HasField("source_volume_mode"):
        found += one_of("spec.sourceVolumeMode", spec.source_volume_mode, VOLUME_MODES)
    return found


def content_update(new: VolumeSnapshotContent, old: VolumeSnapshotContent) -> list[FieldViolation]:
    """Return the changes to a VolumeSnapshotContent that are not allowed. Its snapshot's uid may be added."""
    mutable = ("deletion_policy", "volume_snapshot_class_name", "volume_snapshot_ref")
    found = unchanged(new.spec, old.spec, "spec", besides=mutable)
    references = new.spec.volume_snapshot_ref, old.spec.volume_snapshot_ref
    if any(getattr(references[0], part) != getattr(references[1], part) for part in ("name", "namespace")):
        found += violation("spec.volumeSnapshotRef", "field is immutable")
    return found


def snapshot_class(obj: VolumeSnapshotClass) -> list[FieldViolation]:
    """Return the violations in a VolumeSnapshotClass."""
    return volume.driver("driver", obj.driver) + one_of("deletionPolicy", obj.deletion_policy, POLICIES)


def snapshot_class_update(new: VolumeSnapshotClass, old: VolumeSnapshotClass) -> list[FieldViolation]:
    """Return the changes to a VolumeSnapshotClass that are not allowed."""
    return unchanged(new, old, "", besides=("metadata",))


def _exactly_one(field: str, source: Message) -> list[FieldViolation]:
    given = [each.json_name for each, _ in source.ListFields()]
    if len(given) == 1:
        return []
    options = " or ".join(each.json_name for each in source.DESCRIPTOR.fields)
    return violation(field, f"needs exactly one of {options}")
