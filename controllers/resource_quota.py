"""Controller for ResourceQuotas: counts the usage and updates the status.

The count is correct despite concurrent writes: the controller reads the quota, then the objects, and writes the result
only if the quota is unchanged. The apiserver updates the quota with every object that it stores in the namespace, so an
object that the list missed has changed the quota.
"""

from __future__ import annotations

from collections.abc import Iterable

import structlog
from google.protobuf.message import Message
from steersman import errors, kinds
from steersman.controller.controller import Controller, Result
from steersman.controller.indexes import BY_NAMESPACE, namespace_of
from steersman.controller.informer import Informer, Key, key_of
from steersman.controller.manager import Manager
from steersman.core.v1.resource_quota_pb2 import ResourceQuota
from steersman.kinds import Kind
from steersman.rules import quota as rules_quota

from component_base.api_object import ApiObject

log = structlog.get_logger(__name__)

MANAGER = "resourcequota-controller"
# Interval of full recounts, in case a change was missed.
RECOUNT_S = 300.0
# Delay that combines bursts of changes, such as scaling down a Deployment, into one count.
SETTLE_S = 0.1


class ResourceQuotaController:
    """Recounts the usage of ResourceQuotas. One key per quota."""

    def __init__(self, manager: Manager, counted: Iterable[Kind]) -> None:
        """Create the controller.

        Args:
            manager: the manager that runs it.
            counted: kinds that quotas can count.
        """
        self._api = manager.api
        self._quotas = manager.informer(ResourceQuota)
        self.controller: Controller[Key] = Controller(
            "resourcequota", self.reconcile, workers=2, clock=manager.clock, metrics=manager.metrics
        )
        manager.add(self.controller)
        self._quotas.add_index(BY_NAMESPACE, namespace_of)
        self._quotas.on_change(self._quota_changed)
        for kind in counted:
            if kind.namespaced and kind.kind != "ResourceQuota":
                self.add_kind(kind, manager.informer(kind))

    def add_kind(self, kind: Kind, informer: Informer[ApiObject]) -> None:
        """Count the objects of a kind."""
        informer.on_change(lambda old, new: self._object_changed(kind, old, new))

    def remove_kind(self, kind: Kind) -> None:
        """Do nothing: the quotas are counted again when the objects are deleted."""

    def _quota_changed(self, old: ResourceQuota | None, new: ResourceQuota | None) -> None:
        if new is not None and (old is None or old.spec != new.spec or new.status.hard != new.spec.hard):
            self.controller.enqueue(key_of(new))

    def _object_changed(self, kind: Kind, old: ApiObject | None, new: ApiObject | None) -> None:
        """Recount after deletions and decreases only; admission counts increases."""
        if old is None:
            return
        concerned = self._quotas.shared.by_index(BY_NAMESPACE, old.metadata.namespace)
        if not concerned:
            return
        resource = kind.qualified_plural
        if new is not None and rules_quota.usage(resource, old) == rules_quota.usage(resource, new):
            return
        for quota in concerned:
            if resource in rules_quota.kinds_of(quota.spec.hard):
                self.controller.queue.add_after(key_of(quota), SETTLE_S)

    async def reconcile(self, key: Key) -> Result | None:
        """Recount the usage of one quota and update its status if it differs."""
        try:
            quota = await self._api.resourcequotas.get(key.name, namespace=key.namespace)
        except errors.NotFound:
            return None
        served = {kind.qualified_plural: kind for kind in kinds.every() if kind.namespaced}
        objects: list[tuple[str, Message]] = []
        for resource in sorted(rules_quota.kinds_of(quota.spec.hard)):
            kind = served.get(resource)
            if kind is not None:
                found = await self._api.resource(kind).list(namespace=key.namespace)
                objects += [(resource, obj) for obj in found]
        used = rules_quota.counted(quota, objects)
        counted = ResourceQuota()
        counted.CopyFrom(quota)
        counted.status.Clear()
        for name, amount in quota.spec.hard.items():
            counted.status.hard[name] = amount.value
            counted.status.used[name] = rules_quota.shown(name, used[name])
        if counted.status != quota.status:
            try:
                await self._api.resourcequotas.update_status(counted, field_manager=MANAGER)
            except errors.Conflict:
                # The apiserver charged another write in the meantime.
                return Result(requeue_after_s=SETTLE_S)
            except errors.NotFound:
                return None
            log.debug("quota usage updated", quota=f"{key.namespace}/{key.name}")
        return Result(requeue_after_s=RECOUNT_S)
