"""Describes the contents of a backup to the controller of a restore."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace

from steersman.core.v1 import Pod
from steersman.messages import codec
from steersman.rules.recreation import fields
from steersman.rules.recreation.claim_users import ClaimUsers
from steersman.rules.recreation.manifest import CLAIM, STORAGE_CLASS, Manifest, group_kind, place_of

from addons.backup.model import Claim, ItemPhase, Objects, RestoreSpec
from addons.backup.plan.placement import constraints_of
from addons.backup.protocol import Index, Manifests, MoverResult

# Version 1 of the index has no other sign that such a claim had data.
_SKIPPED_WHILE_TERMINATING = "the claim is being deleted"


def describe(index: Index, saved: Sequence[Manifest], spec: RestoreSpec) -> MoverResult:
    """Return the claims of a backup, with the manifests and the pods of those in the namespace of a restore."""
    manifests = [each for each in saved if group_kind(each) == CLAIM and spec.namespace in ("", place_of(each)[0])]
    users = ClaimUsers(saved)
    pods = (_constraints(pod) for each in manifests for pod in users.pods(place_of(each)))
    distinct = {pod.SerializeToString(deterministic=True): pod for pod in pods}
    result = MoverResult(
        claims=_claims(index, manifests),
        manifests=Manifests(tuple(manifests), tuple(map(codec.encode, distinct.values()))),
    )
    if not spec.creates_objects or not index.objects:
        return result
    return replace(
        result,
        objects=Objects(index.objects, not_saved=index.not_saved),
        namespaces=tuple(sorted({place_of(each)[0] for each in saved} - {""})),
        storage_classes=tuple(place_of(each)[1] for each in saved if group_kind(each) == STORAGE_CLASS),
    )


def _constraints(pod: Manifest) -> Pod:
    is_stored = "uid" in pod["metadata"]
    wanted = fields.creatable(pod, fields.Origin.BACKUP) if is_stored else pod
    return constraints_of(codec.decode(Pod, wanted, on_unknown=lambda _: None))


def _claims(index: Index, manifests: Sequence[Manifest]) -> tuple[Claim, ...]:
    """Return the claims of an index. Those whose data version 1 left out without a failure have failed."""
    claims = {claim.key: claim for claim in index.claims}
    with_data = [place_of(each) for each in manifests if fields.has_data(each)]
    with_data += [claim.key for claim in index.claims if claim.message == _SKIPPED_WHILE_TERMINATING]
    for key in with_data:
        if key not in claims or claims[key].phase is ItemPhase.SKIPPED:
            claims[key] = Claim(*key, 0, ItemPhase.FAILED, "the claim was being created or deleted, and was left out")
    return tuple(claims.values())
