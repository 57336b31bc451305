"""The move of local volumes to another node, as annotations of their PersistentVolumes."""

from __future__ import annotations

import json
from dataclasses import asdict, dataclass
from typing import TYPE_CHECKING

from steersman.rules.volumes.local_volumes import DRIVER, TOPOLOGY

if TYPE_CHECKING:
    from steersman.core.v1 import PersistentVolume

# `steer drain` writes the request, and the controller the status. It removes both at the end, and leaves the failure.
REQUEST, STATUS, FAILURE = "steersman.io/move", "steersman.io/move-status", "steersman.io/move-failure"
# Synced: only the last difference is left, for which the pods must stop. Switching: the move cannot be cancelled.
COPYING, SYNCED, SWITCHING = "Copying", "Synced", "Switching"


@dataclass(frozen=True)
class Move:
    """A request to move volumes together.

    Attributes:
        id: distinguishes it from earlier requests.
        source: the node that has the volumes.
        target: the node that gets them.
        volumes: names of the PersistentVolumes. The move begins when each has the request.
    """

    id: str
    source: str
    target: str
    volumes: tuple[str, ...]

    def encode(self) -> str:
        """Return the value of the annotation."""
        return json.dumps(asdict(self))


@dataclass(frozen=True)
class MoveStatus:
    """The state of a move, which is the same on all its volumes.

    Attributes:
        move: the request, which the controller needs to clean up after it was removed.
        phase: `COPYING`, `SYNCED` or `SWITCHING`.
        message: the progress, or the error that is retried.
    """

    move: Move
    phase: str
    message: str = ""

    def encode(self) -> str:
        """Return the value of the annotation."""
        return json.dumps({"move": asdict(self.move), "phase": self.phase, "message": self.message})


def _move(fields: dict[str, str]) -> Move:
    return Move(str(fields["id"]), str(fields["source"]), str(fields["target"]), tuple(map(str, fields["volumes"])))


def parse_move(text: str) -> Move | None:
    """Return a request; None if the text is not one."""
    try:
        return _move(json.loads(text))
    except (ValueError, TypeError, KeyError):
        return None


def request_of(volume: PersistentVolume) -> Move | None:
    """Return the requested move of a volume; None: it has none, or an invalid one."""
    found = parse_move(volume.metadata.annotations[REQUEST]) if REQUEST in volume.metadata.annotations else None
    is_valid = found is not None and volume.metadata.name in found.volumes and found.source != found.target
    return found if is_valid and node_of(volume) else None


def status_of(volume: PersistentVolume) -> MoveStatus | None:
    """Return the state of a volume's move; None: none has begun."""
    if STATUS not in volume.metadata.annotations:
        return None
    try:
        fields = json.loads(volume.metadata.annotations[STATUS])
        return MoveStatus(_move(fields["move"]), str(fields["phase"]), str(fields["message"]))
    except (ValueError, TypeError, KeyError):
        return None


def move_of(volume: PersistentVolume) -> Move | None:
    """Return the move that has begun for a volume, or else the requested one."""
    status = status_of(volume)
    return status.move if status is not None else request_of(volume)


def node_of(volume: PersistentVolume) -> str:
    """Return the node of a local volume; empty for other volumes."""
    terms = volume.spec.node_affinity.required.node_selector_terms
    nodes = [node for term in terms for each in term.match_expressions if each.key == TOPOLOGY for node in each.values]
    return nodes[0] if len(nodes) == 1 and volume.spec.persistent_volume_source.csi.driver == DRIVER else ""


def set_node(volume: PersistentVolume, node: str) -> None:
    """Change the node of a local volume."""
    for term in volume.spec.node_affinity.required.node_selector_terms:
        for each in term.match_expressions:
            if each.key == TOPOLOGY:
                each.values[:] = [node]
