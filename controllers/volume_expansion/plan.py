"""Plans the expansion of a claim's volume, which has two parts: the storage, then the file system on it.

claim requests  volume has  claim shows  step
2Gi             1Gi         1Gi          Expand the storage
2Gi             2Gi         1Gi          the node enlarges the file system, and writes the claim's capacity
2Gi             2Gi         2Gi          Clear what is left of the expansion in the status
"""

from __future__ import annotations

from dataclasses import dataclass
from datetime import datetime
from typing import TYPE_CHECKING

from steersman import quantity
from steersman.core.v1.persistent_volume_claim_pb2 import PersistentVolumeClaim, PersistentVolumeClaimStatus
from steersman.rules.conditions import set_condition

if TYPE_CHECKING:
    from steersman.core.v1 import PersistentVolume

STORAGE = "storage"
RESIZING, FILE_SYSTEM_PENDING = "Resizing", "FileSystemResizePending"
# Values of `allocatedResourceStatuses`.
IN_PROGRESS, INFEASIBLE, NODE_PENDING = (
    "ControllerResizeInProgress",
    "ControllerResizeInfeasible",
    "NodeResizePending",
)
_NODE_STATUSES = (NODE_PENDING, "NodeResizeInProgress", "NodeResizeInfeasible")


@dataclass(frozen=True)
class Expand:
    """Ask the driver for this many bytes."""

    bytes: int


@dataclass(frozen=True)
class Clear:
    """Remove the marks of an expansion from the claim's status."""


def plan(claim: PersistentVolumeClaim, volume: PersistentVolume) -> Expand | Clear | None:
    """Return the next step for a bound claim; None: there is nothing to do, or it is the node's turn."""
    status = claim.status
    requested = quantity.whole(claim.spec.resources.requests[STORAGE].value)
    shown = quantity.whole(status.capacity[STORAGE].value) if STORAGE in status.capacity else 0
    if requested <= shown:
        return Clear() if STORAGE in status.allocated_resource_statuses else None
    present = quantity.whole(volume.spec.capacity[STORAGE].value)
    if present >= requested and status.allocated_resource_statuses.get(STORAGE) in _NODE_STATUSES:
        return None
    return Expand(requested)


def _copy(status: PersistentVolumeClaimStatus) -> PersistentVolumeClaimStatus:
    changed = PersistentVolumeClaimStatus()
    changed.CopyFrom(status)
    return changed


def started(status: PersistentVolumeClaimStatus, size: int, now: datetime) -> PersistentVolumeClaimStatus:
    """Return a claim's status while its driver enlarges the storage."""
    changed = _copy(status)
    changed.allocated_resources[STORAGE] = quantity.show(size, binary=True)
    changed.allocated_resource_statuses[STORAGE] = IN_PROGRESS
    set_condition(changed, RESIZING, "True", "", "", now)
    return changed


def waiting_for_node(status: PersistentVolumeClaimStatus, now: datetime) -> PersistentVolumeClaimStatus:
    """Return a claim's status when only the file system has to grow, which the node of its pod does."""
    changed = cleared(status)
    changed.allocated_resources[STORAGE] = status.allocated_resources[STORAGE]
    changed.allocated_resource_statuses[STORAGE] = NODE_PENDING
    message = "Waiting for user to (re-)start a pod to finish file system resize of volume on node."
    set_condition(changed, FILE_SYSTEM_PENDING, "True", "", message, now)
    return changed


def infeasible(status: PersistentVolumeClaimStatus, message: str, now: datetime) -> PersistentVolumeClaimStatus:
    """Return a claim's status when the driver refuses the size. The claim may request less again."""
    changed = _copy(status)
    changed.allocated_resource_statuses[STORAGE] = INFEASIBLE
    set_condition(changed, "ControllerResizeError", "True", "", message, now)
    return changed


def cleared(status: PersistentVolumeClaimStatus) -> PersistentVolumeClaimStatus:
    """Return a claim's status without marks of an expansion."""
    changed = _copy(status)
    changed.allocated_resources.clear()
    changed.allocated_resource_statuses.clear()
    kept = [
        each
        for each in status.conditions
        if each.type not in (RESIZING, FILE_SYSTEM_PENDING, "ControllerResizeError", "NodeResizeError")
    ]
    del changed.conditions[:]
    changed.conditions.extend(kept)
    return changed


def finished(status: PersistentVolumeClaimStatus, size: int) -> PersistentVolumeClaimStatus:
    """Return a claim's status with its new capacity."""
    changed = cleared(status)
    changed.capacity[STORAGE] = quantity.show(size, binary=True)
    return changed
