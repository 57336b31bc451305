"""Volumes and nodes reserved for the claims of assumed pods, until the apiserver has them."""

from __future__ import annotations

from steersman.rules.volumes.persistent_volumes import ClaimKey, VolumeClaim

from scheduler.columns.change_history import ChangeHistory
from scheduler.model.volumes import VolumePlan

RESERVED_VOLUME, SELECTED_NODE = "reserved volume", "selected node"


class VolumeReservations:
    """Reservations that the volume plans of assumed pods make.

    Attributes:
        volumes: the claim that a volume is reserved for, by the volume's name.
    """

    def __init__(self, history: ChangeHistory) -> None:
        self._history = history
        self.volumes: dict[str, ClaimKey] = {}
        self._nodes: dict[ClaimKey, str] = {}

    def reserve(self, plan: VolumePlan) -> None:
        """Reserve the volumes and selected nodes of a plan."""
        for claim, volume in plan.bindings:
            self.set_volume(volume.name, claim.key)
        for claim in plan.provisions:
            self.set_node(claim.key, plan.node)

    def unreserve(self, plan: VolumePlan) -> None:
        """Release a plan's reservations, after it failed or was seen carried out."""
        for claim, volume in plan.bindings:
            if self.volumes.get(volume.name) == claim.key:
                self.set_volume(volume.name, None)
        for claim in plan.provisions:
            if self._nodes.get(claim.key) == plan.node:
                self.set_node(claim.key, "")

    def selected_node(self, claim: VolumeClaim) -> str:
        """Return the node for which a claim's volume is provisioned, or empty."""
        return claim.selected_node or self._nodes.get(claim.key, "")

    def set_volume(self, volume: str, key: ClaimKey | None) -> None:
        """Reserve a volume for a claim, or release it (None)."""
        before = self.volumes.pop(volume, None)
        if key is not None:
            self.volumes[volume] = key
        if before != key:
            self._history.record(RESERVED_VOLUME, volume, before, key)

    def set_node(self, key: ClaimKey, node: str) -> None:
        """Select the node for which a claim's volume is provisioned, or clear it (empty)."""
        before = self._nodes.pop(key, "")
        if node:
            self._nodes[key] = node
        if before != node:
            self._history.record(SELECTED_NODE, key, before, node)
