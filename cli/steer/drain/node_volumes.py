"""The part of `steer drain` that concerns the local volumes of a node."""

from __future__ import annotations

from collections.abc import Awaitable, Callable, Sequence
from typing import TYPE_CHECKING

from steersman import errors
from steersman.client import Api

from steer.drain import move_plan
from steer.drain.drain_plan import name_of
from steer.drain.move_plan import Group
from steer.drain.move_targets import TargetFinder, free_space
from steer.drain.volume_mover import VolumeMover
from steer.errors import CommandError
from steer.output.results import Results, print_note

if TYPE_CHECKING:
    from steersman._base.transport import Channel
    from steersman.core.v1 import Pod


async def warn_about_pinned(api: Api, node: str, evicted: Sequence[Pod]) -> None:
    """Print which evicted pods cannot run on another node because of their local volumes."""
    if not any(map(move_plan.claims_of, evicted)):
        return
    try:
        volumes = await api.persistentvolumes.list()
    except errors.Forbidden:
        return
    pinned = [name_of(pod) for group in move_plan.groups(node, volumes, evicted) for pod in group.pods]
    if pinned:
        print_note(
            f"warning: pods with local volumes stay Pending until {node} is uncordoned (use --move-volumes to move "
            f"the volumes): {', '.join(pinned)}"
        )


class NodeVolumes:
    """Moves the local volumes of a node, one group after the other."""

    def __init__(self, api: Api, scheduler: Channel | None, node: str, results: Results) -> None:
        self._api = api
        self._node = node
        self._results = results
        self._finder = TargetFinder(api, scheduler, node)

    async def plan(self, evicted: Sequence[Pod], pod_selector: str) -> list[tuple[Group, str]]:
        """Return the groups to move, each with a node that can take it.

        Raises:
            CommandError: a group cannot be moved.
        """
        pods = [
            pod
            for node in (self._node, "")
            for pod in await self._api.pods.list(field_selector=f"spec.nodeName={node}")
        ]
        pending = await self._api.pods.list(field_selector="spec.nodeName=", label_selector=pod_selector)
        selected = {pod.metadata.uid for pod in (*evicted, *pending)}
        free, planned = await free_space(self._api), []
        for group in move_plan.groups(self._node, await self._api.persistentvolumes.list(), pods):
            if reason := move_plan.why_it_stays(group, selected, is_whole_node=not pod_selector):
                print_note(f"warning: not moving {group}: {reason}")
            elif reason := move_plan.obstacle(group, self._node):
                raise CommandError(f"cannot move {group}: {reason}")
            else:
                planned.append((group, await self._finder.take(group, free)))
        return planned

    async def move(self, groups: Sequence[Group], evict: Callable[[list[Pod]], Awaitable[object]]) -> None:
        """Move groups. The node of each is chosen again, when the pods of the previous ones have their nodes.

        Raises:
            CommandError: a group was not moved.
        """
        free = await free_space(self._api)
        for group in groups:
            target = await self._finder.take(group, free)
            await VolumeMover(self._api, group, self._node, evict).run(target)
            self.show(group, target)

    def show(self, group: Group, target: str) -> None:
        """Print that a group was moved."""
        for volume in group.volumes:
            about = f"{move_plan.claim_name(volume)}, {volume.spec.capacity['storage'].value}"
            self._results.show(volume, f"({about}) moved to {target}")
