"""Informers of the custom kinds, which are added and removed while the controllers run."""

from __future__ import annotations

import asyncio
from collections.abc import Sequence
from typing import Protocol, runtime_checkable

from steersman.apiextensions.v1.custom_resource_definition_pb2 import CustomResourceDefinition
from steersman.controller.informer import Informer
from steersman.controller.manager import Manager
from steersman.custom_resources import discovery
from steersman.custom_resources.kind import CustomKind, readable_kind
from steersman.kinds import Kind

from component_base.api_object import ApiObject


@runtime_checkable
class KindFollower(Protocol):
    """A controller that acts on objects of every kind."""

    def add_kind(self, kind: Kind, informer: Informer[ApiObject]) -> None:
        """Follow a kind. The informer has not run yet."""

    def remove_kind(self, kind: Kind) -> None:
        """Forget a kind, which is no longer served."""


class CustomInformers:
    """Follows the CustomResourceDefinitions, and runs an informer for each kind."""

    def __init__(self, manager: Manager, followers: Sequence[KindFollower], group: str = "") -> None:
        """Follow the kinds of one API group, or of all."""
        self._group = group
        self._api = manager.api
        self._clock = manager.clock
        self._followers = followers
        self._running: dict[str, asyncio.Task[None]] = {}
        manager.informer(CustomResourceDefinition).on_change(self._changed)
        manager.always(self.run)

    def _changed(self, old: CustomResourceDefinition | None, new: CustomResourceDefinition | None) -> None:
        before, after = _followed(old), _followed(new)
        discovery.update(old, new)
        for service, kind in before.items():
            task = self._running.pop(service, None) if service not in after else None
            if task is not None:
                task.cancel()
                for follower in self._followers:
                    follower.remove_kind(kind)
        for service, kind in after.items():
            if service not in self._running and self._group in ("", kind.group):
                informer: Informer[ApiObject] = Informer(self._api.resource(kind), clock=self._clock)
                for follower in self._followers:
                    follower.add_kind(kind, informer)
                self._running[service] = asyncio.create_task(informer.run(), name=f"informer of {kind.plural}")

    async def run(self) -> None:
        """Keep the informers until cancelled.

        Raises:
            RuntimeError: an informer ended, for instance because a handler raised an exception.
        """
        try:
            while True:
                await self._clock.sleep(1.0)
                for task in self._running.values():
                    if task.done():
                        raise RuntimeError(f"{task.get_name()} has ended") from task.exception()
        finally:
            running = list(self._running.values())
            for task in running:
                task.cancel()
            await asyncio.gather(*running, return_exceptions=True)


def _followed(definition: CustomResourceDefinition | None) -> dict[str, CustomKind]:
    """Return the version whose objects are followed, by its service. All versions have the same objects."""
    kind = readable_kind(definition) if definition is not None else None
    return {kind.service: kind} if kind is not None else {}
