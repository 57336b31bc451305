"""Selects the objects that `steer apply --prune` deletes."""

from __future__ import annotations

from collections.abc import Collection, Iterable, Sequence
from typing import TYPE_CHECKING, Any

from steersman import kinds
from steersman.meta.v1.object_meta_pb2 import ManagedFieldsEntry

from steer.errors import USAGE, CommandError

if TYPE_CHECKING:
    from steersman.messages.types import Object

# Kinds to prune without an allowlist, as in kubectl.
DEFAULT = (
    ("v1", "ConfigMap"),
    ("v1", "Endpoints"),
    ("v1", "Namespace"),
    ("v1", "PersistentVolumeClaim"),
    ("v1", "PersistentVolume"),
    ("v1", "Pod"),
    ("v1", "ReplicationController"),
    ("v1", "Secret"),
    ("v1", "Service"),
    ("batch/v1", "Job"),
    ("batch/v1", "CronJob"),
    ("networking.k8s.io/v1", "Ingress"),
    ("apps/v1", "DaemonSet"),
    ("apps/v1", "Deployment"),
    ("apps/v1", "ReplicaSet"),
    ("apps/v1", "StatefulSet"),
)


def parse_allowlist(words: Sequence[str]) -> list[kinds.Kind]:
    """Parse the allowlist: `core/v1/ConfigMap`, `apps/v1/Deployment`, or any name of a kind.

    Raises:
        UnknownKindError: a kind is unknown.
        CommandError: an entry is malformed.
    """
    if not words:
        return [kinds.by_api(*each) for each in DEFAULT]
    return [_kind(word) for word in words]


def _kind(word: str) -> kinds.Kind:
    parts = word.split("/")
    if len(parts) == 1:
        return kinds.by_name(word)
    if len(parts) != 3:
        raise CommandError(f"--prune-allowlist {word!r} is not GROUP/VERSION/KIND, as in core/v1/ConfigMap", USAGE)
    group, version, kind = parts
    return kinds.by_api(version if group in ("core", "") else f"{group}/{version}", kind)


def find_prunable(found: Iterable[Object], kept: Collection[str], manager: str) -> list[Any]:
    """Return the objects to delete.

    Args:
        found: candidates of the allowed kinds that match namespace and selector.
        kept: UIDs of the objects just applied.
        manager: the field manager; objects not applied by it are kept.
    """
    return [
        obj
        for obj in found
        if obj.metadata.uid not in kept
        and not obj.metadata.HasField("deletion_timestamp")
        and applied_entry(obj, manager) is not None
    ]


def applied_entry(obj: Object, manager: str, subresource: str = "") -> ManagedFieldsEntry | None:
    """Return the record of a manager's last apply to an object; None if there is none."""
    wanted = (manager, "Apply", subresource)
    return next((e for e in obj.metadata.managed_fields if (e.manager, e.operation, e.subresource) == wanted), None)


def is_unchanged(wanted: Any, live: Any) -> bool:
    """Return whether a live object already has every value in a manifest (both as plain data; None: absent)."""
    if isinstance(wanted, dict):
        return isinstance(live or {}, dict) and all(
            is_unchanged(value, (live or {}).get(key)) for key, value in wanted.items()
        )
    if isinstance(wanted, list):
        live = live or []
        return (
            isinstance(live, list)
            and len(wanted) == len(live)
            and all(is_unchanged(one, other) for one, other in zip(wanted, live, strict=True))
        )
    # Quantities are stored as strings.
    return bool(wanted == live or (not wanted and live is None) or (isinstance(live, str) and str(wanted) == live))
