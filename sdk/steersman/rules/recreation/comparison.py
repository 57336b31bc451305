"""The differences between a saved and a stored object, as paths of fields. Values may be secret, and are left out."""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from steersman.rules.recreation.fields import Origin, creatable
from steersman.rules.recreation.manifest import Manifest, annotations_of, group_kind

PATHS_SHOWN_MAX = 5
_LAST_APPLIED = "kubectl.kubernetes.io/last-applied-configuration"


def differences(saved: Manifest, wanted: Manifest, stored: Manifest, *, allows_additions: bool) -> list[str]:
    """Return the fields in which a stored object is not the wanted one, apart from values that a cluster assigns.

    Args:
        saved: the saved object, whose field managers say which values were written.
        wanted: the object that is created for it.
        stored: the object in the cluster.
        allows_additions: further fields do not count, such as defaults. Further labels and annotations never do.
    """
    before, after = (_written(each, saved) for each in (wanted, stored))
    return [
        *_paths(before.pop("metadata"), after.pop("metadata"), "metadata", allows_additions=True),
        *_paths(before, after, "", allows_additions=allows_additions),
    ]


def format_paths(paths: Sequence[str]) -> str:
    """Return the first paths, and the number of the others."""
    more = len(paths) - PATHS_SHOWN_MAX
    return ", ".join(paths[:PATHS_SHOWN_MAX]) + (f" and {more} more fields" if more > 0 else "")


def _written(manifest: Manifest, saved: Manifest) -> Manifest:
    metadata = {**manifest["metadata"], "managedFields": saved["metadata"].get("managedFields", [])}
    result = creatable({**manifest, "metadata": metadata}, Origin.BACKUP)
    result.pop("status", None)
    result["metadata"].pop("finalizers", None)
    annotations_of(result).pop(_LAST_APPLIED, None)
    if group_kind(result) == "ClusterRole.rbac.authorization.k8s.io" and "aggregationRule" in result:
        result.pop("rules", None)
    return result


def _paths(wanted: object, stored: object, path: str, *, allows_additions: bool) -> Iterator[str]:
    if isinstance(wanted, dict) and isinstance(stored, dict | None):
        fields = stored or {}
        for key in wanted if allows_additions else wanted | fields:
            inner = f"{path}.{key}".lstrip(".")
            yield from _paths(wanted.get(key), fields.get(key), inner, allows_additions=allows_additions)
    elif isinstance(wanted, list) and isinstance(stored, list) and len(wanted) == len(stored):
        for number, (one, other) in enumerate(zip(wanted, stored, strict=True)):
            yield from _paths(one, other, f"{path}[{number}]", allows_additions=allows_additions)
    elif wanted != stored and not all(each in (None, [], {}) for each in (wanted, stored)):
        yield path
