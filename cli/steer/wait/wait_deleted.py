"""Waiting for the deletion of objects."""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Sequence
from contextlib import suppress
from typing import TYPE_CHECKING, Any

from steersman import kinds
from steersman.client import DELETED, Api, ResourceClient

from steer.errors import CommandError
from steer.output import printers
from steer.output.progress import ProgressLine

if TYPE_CHECKING:
    from steersman.messages.types import Object

PAUSE_S = 0.5


class _Group:
    """Objects of one kind and namespace, followed by one watch."""

    def __init__(self, client: ResourceClient[Any], namespace: str, objects: Sequence[Object]) -> None:
        self._client = client
        self._namespace = namespace
        self._left = {obj.metadata.name: obj for obj in objects}

    async def run(self, on_deleted: Callable[[Object], None]) -> None:
        """Return when all objects are deleted or replaced; restart the watch if it breaks."""
        from steersman import errors

        while self._left:
            try:
                await self._watch(on_deleted)
            except (errors.Unavailable, errors.Expired, errors.Exhausted):
                await asyncio.sleep(PAUSE_S)

    async def _watch(self, on_deleted: Callable[[Object], None]) -> None:
        there: set[str] = set()
        only = next(iter(self._left)) if len(self._left) == 1 else ""
        async for event in self._client.watch(namespace=self._namespace, name=only):
            if event.object is not None:
                name = event.object.metadata.name
                waited = self._left.get(name)
                if waited is None:
                    continue
                if event.type == DELETED or event.object.metadata.uid != waited.metadata.uid:
                    self._take(name, on_deleted)
                else:
                    there.add(name)
            elif event.initial_state_end:
                for name in [name for name in self._left if name not in there]:
                    self._take(name, on_deleted)
            if not self._left:
                return

    def _take(self, name: str, on_deleted: Callable[[Object], None]) -> None:
        on_deleted(self._left.pop(name))


async def wait_deleted(
    api: Api,
    objects: Sequence[Any],
    *,
    name: Callable[[Any], str],
    timeout_s: float | None = None,
    on_deleted: Callable[[Any], None] = lambda _: None,
) -> list[Any]:
    """Wait until objects are deleted, with progress on a terminal.

    Args:
        api: the client.
        objects: the objects to wait for.
        name: formats an object for the progress line.
        timeout_s: time to wait; None: no limit.
        on_deleted: called for each deleted object.

    Returns:
        The objects that remain after `timeout_s`.

    Raises:
        ApiError: the user may not watch the objects.
    """
    left = {id(obj): obj for obj in objects}
    progress = ProgressLine()

    def show() -> None:
        if left:
            progress.show(f"waiting for deletion of {len(left)}: {', '.join(map(name, left.values()))}")

    def report(obj: Object) -> None:
        del left[id(obj)]
        progress.clear()
        on_deleted(obj)
        show()

    groups: dict[tuple[str, str], list[Any]] = {}
    for obj in objects:
        groups.setdefault((kinds.of(obj).service, obj.metadata.namespace), []).append(obj)
    show()
    try:
        with suppress(TimeoutError):
            async with asyncio.timeout(timeout_s):
                watches = (_Group(api.resource(type(each[0])), key[1], each) for key, each in groups.items())
                await asyncio.gather(*(watch.run(report) for watch in watches))
    finally:
        progress.clear()
    return list(left.values())


async def require_deleted(api: Api, objects: Sequence[Object], timeout_s: float) -> None:
    """Wait until objects are deleted; 0 means no limit.

    Raises:
        CommandError: some objects remain after `timeout_s` seconds.
    """
    left = await wait_deleted(api, objects, name=printers.full_name, timeout_s=timeout_s or None)
    if left:
        names = ", ".join(map(printers.full_name, left))
        raise CommandError(f"timed out after {timeout_s:g} s waiting for deletion of: {names}")
