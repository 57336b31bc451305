"""Requests the move of volumes, follows it, and evicts their pods when only the last difference is left."""

from __future__ import annotations

import asyncio
import secrets
import sys
from collections.abc import Awaitable, Callable
from contextlib import suppress
from typing import TYPE_CHECKING

from steersman import errors
from steersman.client import Api
from steersman.rules.volumes import volume_moves as moves

from steer.drain.move_plan import Group, claim_name, claims_of
from steer.errors import CommandError
from steer.flags.params import MANAGER
from steer.output.progress import ProgressLine
from steer.output.results import print_note

if TYPE_CHECKING:
    from steersman.core.v1 import PersistentVolume, Pod

POLL_S = 0.25
# Between two lines of progress, if the output is not a terminal.
NOTE_PERIOD_S = 10.0
SCHEDULING_S = 30.0


class VolumeMover:
    """Moves one group of volumes. The controllers do the work, and continue if the command ends."""

    def __init__(self, api: Api, group: Group, source: str, evict: Callable[[list[Pod]], Awaitable[object]]) -> None:
        """Create a mover.

        Args:
            api: the client.
            group: the volumes.
            source: their node, which is cordoned.
            evict: evicts pods, and waits until they are deleted.
        """
        self._api = api
        self._group = group
        self._source = source
        self._evict = evict
        self._progress = ProgressLine()
        self._noted, self._note_due_s = "", 0.0

    async def run(self, target: str) -> None:
        """Return when the volumes are on the target.

        Raises:
            CommandError: the move failed or was cancelled.
        """
        names = tuple(each.metadata.name for each in self._group.volumes)
        move = self._group.move or moves.Move(secrets.token_hex(8), self._source, target, names)
        await self._request(move)
        try:
            volumes = await self._follow(move)
        finally:
            self._progress.clear()
        left = [each for each in volumes if moves.node_of(each) != target]
        if left:
            reason = left[0].metadata.annotations.get(moves.FAILURE, "the request was removed")
            raise CommandError(
                f"cannot move {self._group} to {target}: {reason}. The data is still on {self._source}: run the "
                f"command again, or steer uncordon {self._source} to let its pods run there"
            )
        # The next choice of a node must count these pods.
        with suppress(TimeoutError):
            async with asyncio.timeout(SCHEDULING_S):
                while await self._pods_on(""):  # noqa: ASYNC110
                    await asyncio.sleep(POLL_S)

    async def _request(self, move: moves.Move) -> None:
        def annotate(volume: PersistentVolume) -> None:
            if moves.move_of(volume) is None and moves.node_of(volume) == move.source:
                volume.metadata.annotations[moves.REQUEST] = move.encode()
                volume.metadata.annotations.pop(moves.FAILURE, None)

        for name in move.volumes:
            with suppress(errors.NotFound):
                await self._api.persistentvolumes.modify(name, annotate, field_manager=MANAGER)

    async def _follow(self, move: moves.Move) -> list[PersistentVolume]:
        """Wait for the end of a move, and return its volumes."""
        eviction: asyncio.Future[object] | None = None
        try:
            while True:
                volumes = await self._read(move)
                members = [each for each in volumes if moves.move_of(each) == move]
                if not members:
                    # The pods may be gone before their eviction has reported it.
                    if eviction is not None:
                        await asyncio.wait([eviction], timeout=1)
                    return volumes
                if len(members) < len(volumes) and any(moves.FAILURE in each.metadata.annotations for each in volumes):
                    return volumes
                status = moves.status_of(members[0])
                if eviction is not None and eviction.done():
                    with suppress(errors.Unavailable):
                        eviction.result()
                    eviction = None
                if status is not None and status.phase == moves.SYNCED and eviction is None:
                    self._progress.clear()
                    eviction = asyncio.ensure_future(self._evict(await self._pods_on(self._source)))
                self._show(status, move.target)
                await asyncio.sleep(POLL_S)
        finally:
            if eviction is not None:
                eviction.cancel()

    async def _read(self, move: moves.Move) -> list[PersistentVolume]:
        found = []
        for name in move.volumes:
            with suppress(errors.NotFound):
                found.append(await self._api.persistentvolumes.get(name))
        return found

    async def _pods_on(self, node: str) -> list[Pod]:
        claims = set(map(claim_name, self._group.volumes))
        pods = await self._api.pods.list(field_selector=f"spec.nodeName={node}")
        return [pod for pod in pods if claims_of(pod) & claims]

    def _show(self, status: moves.MoveStatus | None, target: str) -> None:
        words = {moves.SYNCED: "waiting for the pods to stop", moves.SWITCHING: "switching"}
        state = "waiting for the controllers" if status is None else status.message or words.get(status.phase, "")
        text = f"moving {self._group} to {target}: {state}"
        self._progress.show(text)
        now_s = asyncio.get_running_loop().time()
        self._note_due_s = self._note_due_s or now_s + 2
        if not sys.stderr.isatty() and text != self._noted and now_s >= self._note_due_s:
            print_note(text)
            self._noted, self._note_due_s = text, now_s + NOTE_PERIOD_S
