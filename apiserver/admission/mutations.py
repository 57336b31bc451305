"""Changes of objects by users' policies and webhooks, which run after the apiserver's own changes.

    policies -> webhooks -> again those that want to see later changes -> defaults and the apiserver's changes once more

What a client cannot change, they cannot either: name, uid, times, and the status.
"""

from __future__ import annotations

from collections.abc import Awaitable, Callable, Mapping, Sequence
from dataclasses import dataclass
from typing import Protocol

from steersman.rules.validation import quantities
from typing_extensions import override

from apiserver import errors
from apiserver.admission.plugin import CONNECT, DELETE, STATUS, WRITES, AdmissionPlugin, WriteAttributes
from apiserver.registry import system_fields
from apiserver.registry.registry import Registry
from apiserver.registry.status_field import copy_status
from apiserver.registry.system_fields import copy_of
from apiserver.watchcache.cache import WatchCache
from component_base.api_object import ApiObject

_CHANGEABLE = ("labels", "annotations", "owner_references", "finalizers")


@dataclass(frozen=True)
class MutationStep:
    """A policy or webhook that may change an object.

    Attributes:
        source: its kind and name, for errors.
        run: changes the object of a write, if the write matches.
        sees_later_changes: runs again if the object changes after it.
    """

    source: str
    run: Callable[[WriteAttributes], Awaitable[None]]
    sees_later_changes: bool = False


class Mutator(Protocol):
    """A source of changes."""

    def configuration(self) -> Sequence[WatchCache]:
        """Return the caches of the objects that steps are made of."""
        ...

    def steps(self, write: WriteAttributes) -> Sequence[MutationStep]:
        """Return the steps that can be for a write, in their order."""
        ...


class Mutations(AdmissionPlugin):
    """Runs the steps of policies and webhooks."""

    operations = (*WRITES, CONNECT)

    def __init__(
        self, registries: Mapping[str, Registry], mutators: Sequence[Mutator], own: Sequence[AdmissionPlugin]
    ) -> None:
        """Create the plugin.

        Args:
            registries: the registries of all kinds, by gRPC service.
            mutators: policies and webhooks.
            own: the plugins with the apiserver's own changes, which run again after others.
        """
        self._registries = registries
        self._mutators = mutators
        self._own = own

    @override
    def configuration(self) -> Sequence[WatchCache]:
        return [cache for mutator in self._mutators for cache in mutator.configuration()]

    @override
    async def admit(self, write: WriteAttributes) -> None:
        steps = [step for mutator in self._mutators for step in mutator.steps(write)]
        if not steps:
            return
        if write.operation in (DELETE, CONNECT):
            for step in steps:
                await step.run(write)
            return
        first = copy_of(write.obj)
        seen = [(step, await self._run(step, write)) for step in steps]
        for step, after in seen:
            if step.sees_later_changes and write.obj != after:
                await self._run(step, write)
        if write.obj != first:
            for plugin in self._own:
                if plugin.sees(write.kind.qualified_plural, write.operation):
                    await plugin.admit(write)

    async def _run(self, step: MutationStep, write: WriteAttributes) -> ApiObject:
        """Run a step; return the object as it is afterwards."""
        before = copy_of(write.obj)
        await step.run(write)
        if write.obj != before:
            self._settle(step, write, before)
        return copy_of(write.obj)

    def _settle(self, step: MutationStep, write: WriteAttributes, before: ApiObject) -> None:
        """Restore what cannot be changed, and set the defaults of what was added."""
        obj, metadata, strategy = write.obj, write.obj.metadata, self._registries[write.kind.service].strategy
        if (metadata.name, metadata.namespace) != (before.metadata.name, before.metadata.namespace):
            why = f"it returned another object: {metadata.namespace}/{metadata.name}"
            raise errors.AdmissionDenied(step.source, write.kind.qualified_plural, before.metadata.name, why)
        kept = copy_of(before.metadata)
        for name in _CHANGEABLE:
            kept.ClearField(name)
            getattr(kept, name).MergeFrom(getattr(metadata, name))
        metadata.CopyFrom(kept)
        if write.operation == STATUS and write.old is not None:
            system_fields.restore_all_but_status(obj, before)
            strategy.prepare_status_update(obj, write.old)
        elif write.kind.has_status:
            copy_status(obj, before)
        outcome = quantities.canonicalize(obj)
        if outcome.violations:
            why = "; ".join(map(str, outcome.violations))
            raise errors.AdmissionDenied(step.source, write.kind.qualified_plural, metadata.name, why)
        strategy.default(obj)
