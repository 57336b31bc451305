"""Reads the volumes of a move, and writes its state to them."""

from __future__ import annotations

from collections.abc import Callable
from contextlib import suppress

from steersman import errors
from steersman.client import Api
from steersman.core.v1.persistent_volume_pb2 import PersistentVolume
from steersman.rules.volumes.volume_moves import (
    FAILURE,
    REQUEST,
    STATUS,
    Move,
    MoveStatus,
    move_of,
    request_of,
    status_of,
)

MANAGER = "volume-move-controller"


class MovingVolumes:
    """The volumes of a move. Each write fails with `Conflict` if the volume has changed since it was read.

    Attributes:
        move: the move.
        existing: its volumes that exist.
    """

    def __init__(self, api: Api, move: Move) -> None:
        self._api = api
        self.move = move
        self.existing: list[PersistentVolume] = []

    async def read(self) -> None:
        """Read from the apiserver: a cache may not have the commit point yet."""
        self.existing = []
        for name in self.move.volumes:
            with suppress(errors.NotFound):
                self.existing.append(await self._api.persistentvolumes.get(name))

    @property
    def members(self) -> list[PersistentVolume]:
        """The volumes that have the request or the status of the move."""
        return [each for each in self.existing if move_of(each) == self.move]

    @property
    def phase(self) -> str:
        """The phase of the first member; empty: the move has not begun."""
        return next((status.phase for each in self.members if (status := status_of(each)) is not None), "")

    async def change(self, change: Callable[[PersistentVolume], None]) -> None:
        """Change each member."""
        for volume in self.members:
            wanted = PersistentVolume()
            wanted.CopyFrom(volume)
            change(wanted)
            if wanted != volume:
                volume.CopyFrom(await self._api.persistentvolumes.update(wanted, field_manager=MANAGER))

    async def set_status(self, phase: str, message: str = "") -> None:
        """Write the status."""
        text = MoveStatus(self.move, phase, message).encode()
        await self.change(lambda volume: volume.metadata.annotations.update({STATUS: text}))

    async def finish(self, failure: str = "") -> None:
        """Remove the request and the status."""

        def clear(volume: PersistentVolume) -> None:
            annotations = volume.metadata.annotations
            if request_of(volume) == self.move:
                del annotations[REQUEST]
            annotations.pop(STATUS, None)
            if failure:
                annotations[FAILURE] = failure

        await self.change(clear)
