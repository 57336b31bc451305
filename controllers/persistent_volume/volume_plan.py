"""Plans the phase of a volume, and what becomes of it when its claim is deleted."""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING

from steersman.rules.volumes.persistent_volumes import PROVISIONED_BY

if TYPE_CHECKING:
    from steersman.core.v1 import PersistentVolume, PersistentVolumeClaim

AVAILABLE, BOUND, RELEASED, FAILED = "Available", "Bound", "Released", "Failed"


@dataclass(frozen=True)
class VolumePlan:
    """The desired state of a volume.

    Attributes:
        phase: its phase; empty: unchanged, because the claim decides.
        reason: reason of the phase Failed, for programs; the reason of its event too.
        message: the cause, for people.
        unbind: remove the claim's uid from its claimRef, and the whole claimRef if a controller set it.
    """

    phase: str
    reason: str = ""
    message: str = ""
    unbind: bool = False


def plan(volume: PersistentVolume, claim: PersistentVolumeClaim | None) -> VolumePlan:
    """Return the plan for a PersistentVolume.

    Args:
        volume: the volume.
        claim: the claim that its claimRef names; None: it does not exist.
    """
    if not volume.spec.HasField("claim_ref") or not volume.spec.claim_ref.uid:
        return VolumePlan(AVAILABLE)
    if claim is None or claim.metadata.uid != volume.spec.claim_ref.uid:
        return _reclaim(volume)
    if not claim.spec.volume_name:
        return VolumePlan("")
    if claim.spec.volume_name == volume.metadata.name:
        return VolumePlan(BOUND)
    # The claim was bound to another volume in the meantime.
    if PROVISIONED_BY in volume.metadata.annotations and volume.spec.persistent_volume_reclaim_policy == "Delete":
        return VolumePlan(RELEASED)
    return VolumePlan(AVAILABLE, unbind=True)


def _reclaim(volume: PersistentVolume) -> VolumePlan:
    policy = volume.spec.persistent_volume_reclaim_policy
    if policy == "Recycle":
        return VolumePlan(
            FAILED,
            "VolumeFailedRecycle",
            "the reclaim policy Recycle is not supported: delete the data and the volume, or set the policy to Retain",
        )
    if policy == "Delete" and PROVISIONED_BY not in volume.metadata.annotations:
        return VolumePlan(
            FAILED,
            "VolumeFailedDelete",
            "no driver provisioned the volume, so none deletes it: delete its data and the object, or name its CSI "
            f"driver in the annotation {PROVISIONED_BY}",
        )
    return VolumePlan(RELEASED)
