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
    sizes: Sequence[str],
    in_place: bool,
) -> Data:
    """Return a Restore. A claim is NAME or NAME=NEW_NAME. Raises CommandError."""
    if (claims or target_namespace or in_place) and not namespace:
        raise CommandError("--claim, --in-place and --to-namespace need -n, the namespace in the backup", USAGE)
    selected = [{"name": old, "target": new or old} for old, _, new in (each.partition("=") for each in commas(claims))]
    if in_place and (target_namespace or any(each["name"] != each["target"] for each in selected)):
        raise CommandError("--in-place keeps the names of the namespace and the claims", USAGE)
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
        sizes=pairs(sizes, "the size"),
        inPlace=in_place,
    )


def undo_in_place(name: str, deleted: Sequence[Data]) -> Data:
    """Return a Restore that gives claims of one namespace the data of the deleted claims with their names."""
    claims = [
        {
            "name": each["metadata"]["name"],
            "undoOf": each["metadata"]["uid"],
            "storageClassName": each["spec"].get("storageClassName", ""),
        }
        for each in deleted
    ]
    return _object("Restore", name, namespace=deleted[0]["metadata"]["namespace"], claims=claims, inPlace=True)


def summary(status: Data) -> list[str]:
    """Return lines about a run that has ended: its totals, and everything that it left out."""
    claims, objects = status.get("claims", []), status.get("objects", {})
    done = sum(each["phase"] == "Completed" for each in claims)
    count = objects.get("saved", objects.get("restored", 0))
    size = "" if any("undoOf" in each for each in claims) else f", data: {status.get('size', '0B')}"
    lines = [f"{status['phase']}: objects: {count}, claims: {done}{size}"]
    for claim in claims:
        subject = f"claim {claim['namespace']}/{claim['name']}"
        if claim["phase"] in ("Skipped", "Failed"):
            lines.append(f"  {claim['phase'].lower()}: {subject}: {claim['message']}")
        elif claim.get("method") == "Live" and "saved" in objects:
            lines.append(f"  live: {subject}: its files were read without a snapshot")
    lines += [f"  failed: {each['object']}: {each['message']}" for each in objects.get("notSaved", ())]
    for phase, limit in (("Failed", None), ("Skipped", SKIPPED_SHOWN_MAX)):
        listed = [each for each in objects.get("notRestored", ()) if each["phase"] == phase][:limit]
        lines += [f"  {phase.lower()}: {each['object']}: {each['message']}" for each in listed]
        if more := objects.get(phase.lower(), 0) - len(listed):
            lines.append(f"  {phase.lower()}: {more} more")
    lines += [f"  warning: {each}" for each in objects.get("warnings", ())]
    if replaced := [f"pvc/{each['name']}" for each in claims if "replacedUid" in each]:
        lines.append(f"To get the replaced data back: steer undo {' '.join(replaced)} -n {claims[0]['namespace']}")
    return lines
