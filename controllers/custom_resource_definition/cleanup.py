"""Controller for CustomResourceDefinitions that are being deleted: deletes the objects of their kind first."""

from __future__ import annotations

import structlog
from steersman import errors
from steersman.apiextensions.v1.custom_resource_definition_pb2 import CustomResourceDefinition
from steersman.clock import to_timestamp
from steersman.controller.controller import Result
from steersman.controller.informer import Key
from steersman.controller.manager import Manager
from steersman.custom_resources.kind import readable_kind
from steersman.rules.validation.custom_resource_definition import FINALIZER, set_condition

log = structlog.get_logger(__name__)

MANAGER = "custom-resource-cleanup"
# Interval at which objects are counted that finalizers still hold.
RECOUNT_S = 1.0


class CustomResourceCleanup:
    """Deletes all objects of a terminating definition, then removes its finalizer."""

    def __init__(self, manager: Manager) -> None:
        self._api = manager.api
        self._clock = manager.clock
        self._definitions = manager.informer(CustomResourceDefinition)
        manager.reconciler(CustomResourceDefinition, name="crd-cleanup", workers=2)(self.reconcile)

    async def reconcile(self, key: Key) -> Result | None:
        """Delete the objects; remove the finalizer when none is left."""
        definition = self._definitions.get(key)
        if definition is None or not definition.metadata.HasField("deletion_timestamp"):
            return None
        if FINALIZER not in definition.metadata.finalizers:
            return None
        try:
            left = await self._delete_objects(definition)
        except errors.ApiError as error:
            await self._report(key.name, "InstanceDeletionFailed", f"objects cannot be deleted: {error.message}")
            raise
        if left:
            await self._report(key.name, "InstanceDeletionInProgress", f"{left} objects are being deleted")
            return Result(requeue_after_s=RECOUNT_S)
        await self._finalize(key.name)
        return None

    async def _delete_objects(self, definition: CustomResourceDefinition) -> int:
        """Delete all objects and return the number of those that remain."""
        kind = readable_kind(definition)
        if kind is None:
            return 0
        client = self._api.resource(kind)
        objects = await client.list()
        namespaces = {obj.metadata.namespace for obj in objects if not obj.metadata.HasField("deletion_timestamp")}
        for namespace in sorted(namespaces):
            await client.delete_collection(namespace=namespace)
        return len(await client.list()) if objects else 0

    async def _report(self, name: str, reason: str, text: str) -> None:
        """Write into the status what the definition waits for."""

        def change(definition: CustomResourceDefinition) -> None:
            now = to_timestamp(self._clock.now(), whole_seconds=True)
            set_condition(definition.status, "Terminating", "True", reason, text, now)

        try:
            await self._api.resource(CustomResourceDefinition).modify(name, change, status=True, field_manager=MANAGER)
        except errors.NotFound:
            return

    async def _finalize(self, name: str) -> None:
        def change(definition: CustomResourceDefinition) -> None:
            definition.metadata.finalizers.remove(FINALIZER)

        try:
            await self._api.resource(CustomResourceDefinition).modify(name, change, field_manager=MANAGER)
        except (errors.NotFound, ValueError):
            return
        log.info("custom resource definition emptied", name=name)
