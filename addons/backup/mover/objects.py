"""Reads the objects of a cluster, and creates them in another."""

from __future__ import annotations

import itertools
import json
from collections.abc import Callable, Sequence
from typing import IO

from steersman import errors, kinds
from steersman._client.recreator import Recreation, Recreator
from steersman.client import Api
from steersman.core.v1 import PersistentVolumeClaim, Pod
from steersman.custom_resources import discovery
from steersman.messages import codec
from steersman.rules.conditions import is_terminating
from steersman.rules.recreation import fields
from steersman.rules.recreation.claim_users import ClaimUsers
from steersman.rules.recreation.manifest import CLAIM, Manifest, group_kind, place_of, title_of
from steersman.rules.volumes.persistent_volumes import UNDO_OF, claims_in

from addons.backup.model import EXCLUDE_LABEL, MISSING_NAMESPACE, Claim, ItemPhase, Objects, Omission, StepFailed
from addons.backup.mover import selection
from addons.backup.plan.claims import claims_to_back_up
from addons.backup.protocol import Task

# The status is one object, whose size is limited.
LISTED_MAX = 100
MESSAGE_CHARACTERS_MAX = 300
_NO_NAMESPACE = "the namespace does not exist, is being deleted or is excluded; check spec.namespaces"


async def save(api: Api, namespaces: Sequence[str], file: IO[bytes]) -> tuple[Objects, tuple[Claim, ...]]:
    """Write a line of JSON for each object of some namespaces, or of all, and of the cluster. Raises StepFailed.

    Return their number and their claims. Both come from one list, so no claim gets bound between the two.
    """
    included = {
        each.metadata.name
        for each in await api.namespaces.list()
        if each.metadata.labels.get(EXCLUDE_LABEL) != "true" and not is_terminating(each)
        if not namespaces or each.metadata.name in namespaces
    }
    # An empty backup must not count for retention, or it would displace the backups of a deleted namespace.
    if namespaces and not included:
        raise StepFailed(f"{min(namespaces)}: {_NO_NAMESPACE}")
    served, omissions = await _saved_kinds(api)
    claims: list[PersistentVolumeClaim] = []
    pods: list[Pod] = []
    count = 0
    for kind in served:
        places = sorted(included) if namespaces and kind.namespaced else [""]
        try:
            found = [each for place in places for each in await api.resource(kind).list(namespace=place)]
        except errors.ApiError as error:
            # During an upgrade, an older apiserver may lack a kind.
            if kind in kinds.built_in() and not isinstance(error, errors.Unsupported):
                raise StepFailed(f"cannot list {kind.qualified_plural}: {error.message}") from error
            omissions.append(_omission(kind.qualified_plural, ItemPhase.FAILED, f"not saved: {error.message}"))
            continue
        for obj in found:
            home = obj.metadata.name if kind.qualified_plural == "namespaces" else obj.metadata.namespace
            if home and home not in included:
                continue
            if isinstance(obj, PersistentVolumeClaim):
                claims.append(obj)
            elif isinstance(obj, Pod) and claims_in(obj):
                pods.append(obj)
            if selection.is_saved(manifest := codec.encode_object(obj)):
                file.write(json.dumps(manifest).encode() + b"\n")
                count += selection.is_restored(manifest)
    missing = (
        Claim(it, MISSING_NAMESPACE, 0, ItemPhase.FAILED, _NO_NAMESPACE) for it in sorted({*namespaces} - included)
    )
    return Objects(saved=count, not_saved=tuple(omissions[:LISTED_MAX])), (*claims_to_back_up(claims, pods), *missing)


async def _saved_kinds(api: Api) -> tuple[list[kinds.Kind], list[Omission]]:
    """Return the kinds to save, and the definitions whose objects no client can read."""
    established = await api.customresourcedefinitions.list()
    custom: dict[str, kinds.Kind] = {}
    for each in await discovery.load(api):
        # The stored version needs no conversion, whose webhook does not run yet during a restore.
        if each.version_spec.storage or each.qualified_plural not in custom:
            custom[each.qualified_plural] = each
    unserved = [
        _omission(each.metadata.name, ItemPhase.FAILED, f"not saved: serve a version, or label it {EXCLUDE_LABEL}=true")
        for each in established
        if not any(version.served for version in each.spec.versions)
        if each.metadata.labels.get(EXCLUDE_LABEL) != "true"
    ]
    return [it for it in (*kinds.built_in(), *custom.values()) if selection.is_saved_kind(it.group, it.kind)], unserved


async def restore(api: Api, saved: Sequence[Manifest], task: Task, show: Callable[[str], None]) -> Objects:
    """Create the objects of a restore. The claims of the task are those that it could not fill."""
    spec = task.restore
    failed = {claim.key for claim in task.claims}
    chosen = [
        Recreation(each, selection.restored(each, spec, task.objects))
        for each in selection.to_restore(saved, spec)
        if task.kind in ("", group_kind(each)) and (group_kind(each) != CLAIM or place_of(each) not in failed)
    ]
    uids = {each["metadata"]["uid"] for each in saved if group_kind(each) == CLAIM}
    without_data = [
        claim.key for claim in task.claims if not await _has_substitute(api, claim, spec.target_of(claim), uids)
    ]
    numbers = itertools.count()

    def on_done(_: Recreation) -> None:
        if (number := next(numbers)) % 50 == 0:
            show(f"restoring objects: {number} of {len(chosen)}")

    recreator = Recreator(api, manager=fields.RESTORE_MANAGER, marker=fields.BACKUP_SNAPSHOT, on_done=on_done)
    await recreator.run(chosen, ClaimUsers(saved), without_data)
    for each in () if spec.storage_class_name or spec.is_copy else chosen:
        if each.is_created and fields.has_data(each.saved) and fields.names_its_volume(each.saved):
            each.problems.append("it has its data in a new volume, so it differs in spec.volumeName")
    return _summary(chosen)


async def _has_substitute(api: Api, claim: Claim, target: tuple[str, str], saved_uids: set[str]) -> bool:
    """Return whether workloads may use the claim that has the place of one.

    It has to be the original or a restored one, unless the backup has no data: a new one may be empty.
    """
    try:
        found = await api.persistentvolumeclaims.get(target[1], namespace=target[0])
    except errors.NotFound:
        return False
    has_data = found.metadata.uid in saved_uids or bool({fields.RESTORED_BY, UNDO_OF} & set(found.metadata.annotations))
    return not is_terminating(found) and (has_data or not claim.snapshot)


def _summary(objects: Sequence[Recreation]) -> Objects:
    failed = [
        _omission(title_of(each.wanted), ItemPhase.FAILED, "; ".join((*each.problems, *each.warnings)))
        for each in objects
        if each.problems
    ]
    skipped = [
        _omission(title_of(each.wanted), ItemPhase.SKIPPED, "it exists")
        for each in objects
        if not each.problems and not each.is_created
    ]
    return Objects(
        restored=len(objects) - len(failed) - len(skipped),
        skipped=len(skipped),
        failed=len(failed),
        not_restored=(*failed[:LISTED_MAX], *skipped[:LISTED_MAX]),
        warnings=tuple(
            f"{title_of(it.wanted)}: {it.warnings[0]}"[:MESSAGE_CHARACTERS_MAX]
            for it in objects
            if it.warnings and not it.problems
        )[:LISTED_MAX],
    )


def _omission(subject: str, phase: ItemPhase, message: str) -> Omission:
    return Omission(subject, phase, " ".join(message.split())[:MESSAGE_CHARACTERS_MAX])
