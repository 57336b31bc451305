"""Controller for terminating namespaces: deletes their pods, then all other objects, then removes the finalizer."""

from __future__ import annotations

import asyncio
from collections.abc import Sequence
from dataclasses import dataclass, field
from typing import Any

import structlog
from google.protobuf.message import Message
from steersman import errors, kinds
from steersman.apiregistration.v1.api_service_pb2 import APIService
from steersman.client import ResourceClient
from steersman.controller.controller import Result
from steersman.controller.indexes import BY_NAMESPACE, namespace_of
from steersman.controller.informer import Informer, Key, key_of
from steersman.controller.manager import Concerned, Manager
from steersman.controller.status import write_status
from steersman.core.v1.namespace_pb2 import Namespace
from steersman.kinds import Kind

from component_base.api_object import ApiObject
from controllers.aggregation.namespace_content import empty_namespace
from controllers.namespace import plan as planning
from controllers.objects import last_known

log = structlog.get_logger(__name__)

MANAGER = "namespace-controller"
FINALIZER = "kubernetes"
POD = kinds.by_api("v1", "Pod")
# Events are too many for a cache. They have no finalizers as a rule, so deleting them once is enough.
UNCACHED = frozenset({"Event"})
# Retry interval for objects that the caches do not show yet, whose deletion they might miss.
UNSEEN_RETRY_S = 1.0
# The objects of aggregated APIs are not watched.
AGGREGATED_RETRY_S = 5.0


@dataclass
class _Content:
    """Objects that remain after a deletion was requested, and errors."""

    remaining: dict[Kind, Sequence[ApiObject]] = field(default_factory=dict)
    failures: dict[Kind, errors.ApiError] = field(default_factory=dict)


class NamespaceController:
    """Deletes the objects in terminating namespaces. Their own deletion events continue the work."""

    def __init__(self, manager: Manager) -> None:
        self._api = manager.api
        self._clock = manager.clock
        self._namespaces = manager.informer(Namespace)
        self._api_services = manager.informer(APIService)
        self._informers: dict[Kind, Informer[Any]] = {
            kind: manager.informer(kind) for kind in kinds.built_in() if kind.namespaced and kind.kind not in UNCACHED
        }
        for informer in self._informers.values():
            informer.add_index(BY_NAMESPACE, namespace_of)
        watches: dict[type[Message], Concerned] = {kind.message: self._terminating for kind in self._informers}
        manager.reconciler(Namespace, watches=watches, workers=2)(self.reconcile)

    def _terminating(self, old: ApiObject | None, new: ApiObject | None) -> list[Key]:
        """Return the namespace of a changed object if it is being deleted."""
        key = Key("", last_known(old, new).metadata.namespace)
        namespace = self._namespaces.shared.get(key)
        return [key] if namespace is not None and namespace.metadata.HasField("deletion_timestamp") else []

    async def reconcile(self, key: Key) -> Result | None:
        """Delete the objects in a terminating namespace, and remove its finalizer when it is empty."""
        namespace = self._namespaces.get(key)
        if namespace is None or not namespace.metadata.HasField("deletion_timestamp"):
            return None
        if FINALIZER not in namespace.spec.finalizers:
            return None
        # Running pods may still need the other objects.
        content = await self._empty([POD], key.name)
        if content is not None and not content.remaining and not content.failures:
            content = await self._empty([kind for kind in kinds.every() if kind.namespaced and kind != POD], key.name)
        if content is None:
            return None
        if content.remaining or content.failures:
            await self._write_status(namespace, content)
            for error in content.failures.values():
                raise error
            return Result(requeue_after_s=UNSEEN_RETRY_S) if self._is_unseen(content) else None
        if len(self._api_services) and (obstacles := await empty_namespace(self._api, key.name)):
            status = planning.aggregated_status(namespace, obstacles, self._clock.now())
            await write_status(self._api.namespaces, namespace, status, field_manager=MANAGER, any_version=True)
            return Result(requeue_after_s=AGGREGATED_RETRY_S)
        await self._finalize(key.name)
        return None

    async def _empty(self, contents: Sequence[Kind], namespace: str) -> _Content | None:
        """Delete all objects of some kinds; return None if the namespace was finalized already.

        Makes no calls while the caches show only terminating objects.
        """
        cached: dict[Kind, Sequence[ApiObject]] = {
            kind: found
            for kind in contents
            if kind in self._informers and (found := self._informers[kind].shared.by_index(BY_NAMESPACE, namespace))
        }
        if cached and all(obj.metadata.HasField("deletion_timestamp") for found in cached.values() for obj in found):
            return _Content(cached)
        content = _Content()
        if not await self._is_held(namespace):
            return None

        async def delete(kind: Kind) -> None:
            client: ResourceClient[ApiObject] = self._api.resource(kind)
            try:
                if await client.list(namespace=namespace):
                    await client.delete_collection(namespace=namespace)
                    remaining = await client.list(namespace=namespace)
                    if remaining:
                        content.remaining[kind] = remaining
            except errors.Unsupported:
                # A custom resource that is no longer served.
                pass
            except errors.ApiError as error:
                content.failures[kind] = error

        await asyncio.gather(*map(delete, contents))
        return content

    async def _is_held(self, name: str) -> bool:
        """Return whether a namespace waits for this controller. The cache may still show an earlier one of its name."""
        try:
            found = await self._api.namespaces.get(name)
        except errors.NotFound:
            return False
        return found.metadata.HasField("deletion_timestamp") and FINALIZER in found.spec.finalizers

    def _is_unseen(self, content: _Content) -> bool:
        """Return whether no event will tell of the deletion of a remaining object."""
        return any(
            kind not in self._informers or self._informers[kind].shared.get(key_of(obj)) is None
            for kind, objects in content.remaining.items()
            for obj in objects
        )

    async def _write_status(self, namespace: Namespace, content: _Content) -> None:
        failures = {kind: error.message for kind, error in content.failures.items()}
        status = planning.status(namespace, content.remaining, failures, self._clock.now())
        await write_status(self._api.namespaces, namespace, status, field_manager=MANAGER, any_version=True)

    async def _finalize(self, name: str) -> None:
        """Remove this controller's finalizer, after which the apiserver deletes the namespace."""
        client = self._api.namespaces
        try:
            found = await client.get(name)
            if FINALIZER not in found.spec.finalizers or not found.metadata.HasField("deletion_timestamp"):
                return
            found.spec.finalizers[:] = [each for each in found.spec.finalizers if each != FINALIZER]
            try:
                await client.finalize(found, field_manager=MANAGER)
            except errors.Unsupported:
                # An apiserver of the last release.
                await client.update(found, field_manager=MANAGER)
        except (errors.NotFound, errors.Conflict):
            # After a conflict, the event of the other change brings the namespace here again.
            return
        log.info("namespace emptied", namespace=name)
