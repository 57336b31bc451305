"""Objects of the addon `backup`, and the report of a Backup or Restore that has ended."""

from __future__ import annotations

from collections.abc import Sequence

from steer.errors import USAGE, CommandError
from steer.generators import Data, base, commas, pairs

GROUP = "backup.steersman.io"
SKIPPED_SHOWN_MAX = 10


def _object(kind: str, name: str, **spec: object) -> Data:
    return {**base(f"{GROUP}/v1", kind, name), "spec": {key: value for key, value in spec.items() if value}}


def backup(name: str, repository: str, namespaces: Sequence[str]) -> Data:
    """Return a Backup."""
    return _object("Backup", name, repository=repository, namespaces=commas(namespaces))


def restore(
    name: str,
    repository: str,
    source: str,
    *,
    namespace: str,
    target_namespace: str,
    claims: Sequence[str],
    storage_class: str,
    node_selector: Sequence[str],
) -> Data:
    """Return a Restore. A claim is NAME or NAME=NEW_NAME. Raises CommandError."""
    if (claims or target_namespace) and not namespace:
        raise CommandError("--claim and --to-namespace need -n, the namespace in the backup", USAGE)
    selected = [{"name": old, "target": new or old} for old, _, new in (each.partition("=") for each in commas(claims))]
    return _object(
        "Restore",
        name,
        repository=repository,
        backup=source,
        namespace=namespace,
        targetNamespace=target_namespace,
        claims=selected,
        storageClassName=storage_class,
        nodeSelector=pairs(node_selector, "the node selector"),
    )


def summary(status: Data) -> list[str]:
    """Return lines about a run that has ended: its totals, and everything that it left out."""
    claims, objects = status.get("claims", []), status.get("objects", {})
    done = sum(each["phase"] == "Completed" for each in claims)
    count = objects.get("saved", objects.get("restored", 0))
    lines = [f"{status['phase']}: objects: {count}, claims: {done}, data: {status.get('size', '0B')}"]
    for claim in claims:
        subject = f"claim {claim['namespace']}/{claim['name']}"
        if claim["phase"] in ("Skipped", "Failed"):
            lines.append(f"  {claim['phase'].lower()}: {subject}: {claim['message']}")
        elif claim.get("method") == "Live" and "saved" in objects:
            lines.append(f"  live: {subject}: its files were read without a snapshot")
    for phase, limit in (("Failed", None), ("Skipped", SKIPPED_SHOWN_MAX)):
        listed = [each for each in objects.get("notRestored", ()) if each["phase"] == phase][:limit]
        lines += [f"  {phase.lower()}: {each['object']}: {each['message']}" for each in listed]
        if more := objects.get(phase.lower(), 0) - len(listed):
            lines.append(f"  {phase.lower()}: {more} more")
    return lines
