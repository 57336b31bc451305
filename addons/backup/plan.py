"""The decisions of backups, restores and retention."""

from __future__ import annotations

import json
from collections import Counter
from collections.abc import Collection, Iterable, Mapping, Sequence
from itertools import cycle

from steersman.core.v1 import Node, PersistentVolume, PersistentVolumeClaim, Pod
from steersman.meta.v1 import ObjectMeta
from steersman.rules.conditions import is_active, is_terminating
from steersman.rules.volumes import nfs_volumes
from steersman.rules.volumes.persistent_volumes import claims_in

from addons.backup.model import (
    COMMAND_ANNOTATION,
    COMPLETED,
    DELETING,
    EXCLUDE_LABEL,
    FAILED,
    FINISHED,
    LIVE,
    NAMESPACE,
    OWNER_LABEL,
    PARTIALLY_FAILED,
    PENDING,
    RUNNING,
    SKIPPED,
    SNAPSHOT,
    Claim,
    Objects,
    RestoreSpec,
    StepFailed,
)


def is_excluded(metadata: ObjectMeta) -> bool:
    """Return whether backups leave out a claim or a namespace."""
    return metadata.labels.get(EXCLUDE_LABEL) == "true" or metadata.HasField("deletion_timestamp")


def claims_to_back_up(claims: Iterable[PersistentVolumeClaim], pods: Iterable[Pod]) -> list[Claim]:
    """Return the claims of a backup. Claims that pods connect, directly or through other claims, form one group."""
    found = {
        (each.metadata.namespace, each.metadata.name): each
        for each in claims
        if each.metadata.namespace != NAMESPACE or OWNER_LABEL not in each.metadata.labels
    }
    groups = {key: number for number, key in enumerate(sorted(found), 1)}
    nodes: dict[tuple[str, str], str] = {}
    for pod in filter(is_active, pods):
        used = [key for name in claims_in(pod) if (key := (pod.metadata.namespace, name)) in groups]
        if pod.spec.node_name:
            nodes |= dict.fromkeys(used, pod.spec.node_name)
        joined = {groups[key] for key in used}
        if len(joined) > 1:
            groups = {key: min(joined) if number in joined else number for key, number in groups.items()}
    return [_entry(found[key], number, nodes.get(key, "")) for key, number in groups.items()]


def _entry(claim: PersistentVolumeClaim, group: int, node: str) -> Claim:
    entry: Claim = {
        "namespace": claim.metadata.namespace,
        "name": claim.metadata.name,
        "group": group,
        "phase": PENDING,
    }
    if is_terminating(claim):
        return {**entry, "phase": SKIPPED, "message": "the claim is being deleted"}
    if is_excluded(claim.metadata):
        return {**entry, "phase": SKIPPED, "message": f"the claim has the label {EXCLUDE_LABEL}"}
    if any(owner.kind == "Pod" for owner in claim.metadata.owner_references):
        return {**entry, "phase": SKIPPED, "message": "the claim is ephemeral"}
    if claim.status.phase == "Lost":
        return {**entry, "phase": FAILED, "message": "the claim has lost its volume; restore or delete it"}
    if claim.status.phase != "Bound":
        return {**entry, "phase": SKIPPED, "message": "the claim has no volume yet"}
    if claim.spec.volume_mode == "Block":
        entry["volumeMode"] = "Block"
    if node:
        entry["node"] = node
    return {
        **entry,
        "size": claim.status.capacity["storage"].value,
        "storageClassName": claim.spec.storage_class_name,
        "accessModes": list(claim.spec.access_modes),
        "labels": dict(claim.metadata.labels),
    }


def method_for(claim: Claim, volume: PersistentVolume, snapshot_drivers: Collection[str]) -> str:
    """Return whether a claim is read from a snapshot, or live beside its pods. Raises StepFailed if neither works."""
    source = volume.spec.persistent_volume_source
    if source.HasField("csi"):
        if source.csi.driver in snapshot_drivers:
            return SNAPSHOT
        # A second mount of another volume could detach it from its pod.
        if source.csi.driver != nfs_volumes.DRIVER and not {"ReadWriteMany", "ReadOnlyMany"} & {
            *volume.spec.access_modes
        }:
            raise StepFailed(f"the driver {source.csi.driver} has no VolumeSnapshotClass; create one")
    elif not any(map(source.HasField, ("nfs", "local", "host_path"))):
        raise StepFailed("the type of the volume is not supported; copy it yourself")
    if claim.get("volumeMode") == "Block":
        raise StepFailed("a block volume needs a driver with snapshots; copy the device yourself")
    if needs_node(volume) and "node" not in claim:
        raise StepFailed("no pod uses the hostPath volume, so its node is unknown; give the volume a nodeAffinity")
    return LIVE


def needs_node(volume: PersistentVolume) -> bool:
    """Return whether a volume has other files on each node."""
    return volume.spec.persistent_volume_source.HasField("host_path") and not volume.spec.HasField("node_affinity")


def next_group(claims: Sequence[Claim], *phases: str) -> list[Claim]:
    """Return the claims of the first group that are in one of some phases."""
    found = [each for each in claims if each["phase"] in phases]
    return [each for each in found if each["group"] == found[0]["group"]]


def command_of(pod: Pod) -> list[str]:
    """Return the command to run in a pod before its snapshots; empty without one. Raises StepFailed."""
    if COMMAND_ANNOTATION not in pod.metadata.annotations:
        return []
    try:
        words = json.loads(pod.metadata.annotations[COMMAND_ANNOTATION])
    except (ValueError, RecursionError):
        words = None
    if not isinstance(words, list) or not words or not all(isinstance(each, str) for each in words):
        raise StepFailed(
            f'invalid annotation {COMMAND_ANNOTATION} of pod {pod.metadata.name}; expected e.g. ["sh", "-c", "sync"]'
        )
    return words


def outcome(claims: Sequence[Claim], objects: Objects) -> tuple[str, str]:
    """Return the phase and the message of a backup or a restore that has made all its steps."""
    failures = [f"{each['namespace']}/{each['name']}: {each['message']}" for each in claims if each["phase"] == FAILED]
    count = len(failures) + objects.get("failed", 0)
    failures += [
        f"{each['object']}: {each['message']}" for each in objects.get("notRestored", ()) if each["phase"] == FAILED
    ]
    if failures:
        return PARTIALLY_FAILED, failures[0] + (f" (and {count - 1} more in the status)" if count > 1 else "")
    if "saved" in objects:
        live = sum(each.get("method") == LIVE for each in claims)
        return COMPLETED, f"claims read from live files: {live}" if live else ""
    return COMPLETED, f"existing objects skipped: {objects['skipped']}" if objects.get("skipped") else ""


def blocker(name: str, backups: Sequence[tuple[str, str]]) -> str:
    """Return the backup that another one has to wait for; empty if it may start.

    One backup writes to a repository at a time, because restic's prune and backup fail on each other's locks.

    Args:
        name: the backup that is pending or expired.
        backups: the names and phases of all backups of the repository.
    """
    return next((other for other, phase in backups if other != name and phase in (RUNNING, DELETING)), "")


def claims_to_restore(spec: RestoreSpec, index: Sequence[Claim], namespaces: Iterable[str] = ()) -> list[Claim]:
    """Return the claims of a restore, with their new names and classes. Raises StepFailed.

    Args:
        spec: the restore.
        index: the claims of the backup.
        namespaces: the namespaces of which the backup has objects.
    """
    namespace = spec.get("namespace")
    known = sorted({*namespaces, *(each["namespace"] for each in index if each["phase"] == COMPLETED)})
    if namespace and namespace not in known:
        raise StepFailed(f"the backup has nothing to restore in the namespace {namespace}; it has {', '.join(known)}")
    # "*" stands for a namespace that did not exist.
    saved = [each for each in index if each["phase"] != SKIPPED and each["name"] != "*"]
    saved = [each for each in saved if namespace in (None, each["namespace"])]
    chosen = _selected(spec, saved) if spec.get("claims") else [each.copy() for each in saved]
    for claim in chosen:
        claim.setdefault("target", claim["name"])
        if claim["phase"] == COMPLETED:
            claim["phase"], claim["message"] = PENDING, ""
        else:
            claim["message"] = f"its backup failed: {claim['message']}"
        if "storageClassName" in spec:
            claim["storageClassName"] = spec["storageClassName"]
    return chosen


def _selected(spec: RestoreSpec, claims: Sequence[Claim]) -> list[Claim]:
    saved = {each["name"]: each for each in claims}
    chosen: list[Claim] = []
    for selection in spec["claims"]:
        name = selection["name"]
        if name not in saved:
            raise StepFailed(f"the backup has no claim {spec['namespace']}/{name}; it has {', '.join(saved)}")
        if saved[name]["phase"] != COMPLETED:
            raise StepFailed(f"the backup of {spec['namespace']}/{name} failed; choose another backup")
        chosen.append({**saved[name], "target": selection.get("target", name)})
    [(target, count)] = Counter(each["target"] for each in chosen).most_common(1)
    if count > 1:
        raise StepFailed(f"{count} claims have the target {target}; give each its own name")
    return chosen


def new_nodes(old: Iterable[str], nodes: Iterable[Node], selector: Mapping[str, str]) -> dict[str, str]:
    """Return the node that should get the volumes of each old node, so that replicas stay apart where they can."""
    usable = sorted(
        each.metadata.name
        for each in nodes
        if not each.spec.unschedulable
        and all(taint.effect == "PreferNoSchedule" for taint in each.spec.taints)
        and selector.items() <= dict(each.metadata.labels).items()
    )
    names = set(old)
    result = {name: name for name in names if name in usable}
    unused_first = sorted(usable, key=lambda name: name in result)
    return result | dict(zip(sorted(names - set(result)), cycle(unused_first), strict=False))


def expired(backups: Sequence[tuple[str, str]], keep: int | None) -> list[str]:
    """Return the backups that retention deletes, given names and phases with the oldest first.

    The newest `keep` of each final phase stay, so failures never displace a completed backup.
    """
    if keep is None:
        return []
    return [name for phase in FINISHED for name in [name for name, its in backups if its == phase][:-keep]]


def last_copies(backups: Sequence[tuple[str, Sequence[Claim]]]) -> set[str]:
    """Return the backups with the last data of a claim that the newest backup could not save.

    Args:
        backups: the names and claims of the backups that can be restored, the oldest first.
    """
    holders: dict[tuple[str, str], str] = {}
    needed: dict[tuple[str, str], str] = {}
    for name, claims in backups:
        needed = {}
        for claim in claims:
            key = claim["namespace"], claim["name"]
            if claim["phase"] == COMPLETED:
                holders[key] = name
            elif key in holders:
                needed[key] = holders[key]
    return set(needed.values())
