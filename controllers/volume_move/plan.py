"""Plans the next step of a move.

    Copying ──► Synced ──► (the pods stop) ──► final pass ──► Switching ──► publish, set the node, delete the old copy
       └──────────┴── cancelled, or no space ──► delete the copy

The phase Switching is the commit point: before it the source has the data, after it the move only goes forward.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from typing import TYPE_CHECKING

from steersman.rules.conditions import is_terminating
from steersman.rules.volumes.volume_moves import SWITCHING, Move, move_of, node_of, request_of, status_of

from controllers.persistent_volume.provision_plan import is_storage_to_delete

if TYPE_CHECKING:
    from steersman.core.v1 import Node, PersistentVolume

# The pods may stop when a pass was so small, or when more passes do not help.
SYNCED_BYTES = 32 * 1024 * 1024
PASSES_MAX = 6
SHRINKING = 0.8


@dataclass(frozen=True)
class Wait:
    """Do nothing: not all volumes have the request yet."""


@dataclass(frozen=True)
class Copy:
    """Copy the differences. A final pass leads to the switch."""

    is_final: bool


@dataclass(frozen=True)
class Switch:
    """Make the copies the volumes."""


@dataclass(frozen=True)
class Cancel:
    """Leave the volumes on the source."""

    reason: str


Step = Wait | Copy | Switch | Cancel


def plan(
    move: Move, volumes: Sequence[PersistentVolume], source: Node | None, target: Node | None, *, is_used: bool
) -> Step:
    """Return the next step.

    Args:
        move: the move.
        volumes: its volumes that exist.
        source: the node that they leave; None: it does not exist.
        target: the node that they go to; None: it does not exist.
        is_used: whether a pod on the source uses one of them.
    """
    members = [each for each in volumes if move_of(each) == move]
    if any((status := status_of(each)) is not None and status.phase == SWITCHING for each in members):
        can_return = target is None and all(node_of(each) == move.source for each in volumes)
        return Cancel(f"node {move.target} was deleted") if can_return else Switch()
    if source is None or target is None:
        return Cancel(f"node {move.source if source is None else move.target} does not exist")
    if not source.spec.unschedulable:
        return Cancel(f"node {move.source} is not cordoned")
    for each in members:
        if request_of(each) != move:
            return Cancel(f"the request was removed from volume {each.metadata.name}")
        if is_terminating(each) or is_storage_to_delete(each):
            return Cancel(f"volume {each.metadata.name} was deleted")
        if node_of(each) != move.source:
            return Cancel(f"volume {each.metadata.name} is not on node {move.source}")
    return Copy(is_final=not is_used) if len(members) == len(volumes) else Wait()


def is_synced(passes: Sequence[int]) -> bool:
    """Return whether the pods may stop, after passes of these sizes."""
    is_shrinking = len(passes) < 2 or passes[-1] < passes[-2] * SHRINKING
    return passes[-1] <= SYNCED_BYTES or len(passes) >= PASSES_MAX or not is_shrinking
