"""ResourceQuota: a write's usage is charged in the transaction that stores the object.

So no object is ever stored without being counted, or counted without being stored, on any number of apiservers.
Releases are not charged here: the quota controller recounts after deletions.
"""

from __future__ import annotations

import asyncio
from collections.abc import Mapping, Sequence
from decimal import Decimal
from typing import Any
from weakref import WeakValueDictionary

from steersman import quantity
from steersman.core.v1.pod_pb2 import Pod
from steersman.core.v1.resource_quota_pb2 import ResourceQuota
from steersman.rules import quota as rules_quota
from steersman.rules.quota import Usage
from typing_extensions import override

from apiserver import errors
from apiserver.admission.plugin import CREATE, UPDATE, AdmissionPlugin, GuardedWrite, WriteAttributes, WriteGuard
from apiserver.registry.registry import Registry
from apiserver.storage.interface import KeyChanged, ReplaceKey, Storage
from apiserver.watchcache.cache import WatchCache
from component_base.api_object import ApiObject

QUOTAS = "steersman.core.v1.ResourceQuotas"
ATTEMPTS = 64
# Kinds whose usage can grow by an update.
_GROWING = frozenset({"pods", "services", "persistentvolumeclaims"})


class QuotaAdmission(AdmissionPlugin):
    """Finds the quotas of a write's namespace, and guards the write by them."""

    operations = (CREATE, UPDATE)

    def __init__(self, registries: Mapping[str, Registry], storage: Storage) -> None:
        self._registries = registries
        self._quotas = registries[QUOTAS]
        self._storage = storage
        # Writers of one namespace queue here instead of conflicting. The store detects those of other apiservers.
        self._locks: WeakValueDictionary[str, asyncio.Lock] = WeakValueDictionary()

    @override
    def configuration(self) -> Sequence[WatchCache]:
        return (self._quotas.cache,)

    @override
    async def admit(self, write: WriteAttributes) -> None:
        if not write.kind.namespaced:
            return
        resource, namespace = write.kind.qualified_plural, write.obj.metadata.namespace
        if write.operation == UPDATE and resource not in _GROWING:
            return
        prefix = self._quotas.key(namespace, "")
        keys = list(self._quotas.cache.keys(prefix))
        if not keys:
            return
        lock = self._locks.setdefault(namespace, asyncio.Lock())
        charge = QuotaCharge(self, write, keys, lock)
        await charge.check()
        write.guard = charge

    async def read(self, key: str) -> tuple[ResourceQuota, int] | None:
        """Read a quota and its revision from the store; None if it was deleted."""
        stored = await self._storage.get(key)
        return (ResourceQuota.FromString(stored.value), stored.revision) if stored is not None else None

    async def count_usage(self, quota: ResourceQuota, namespace: str) -> Usage:
        """Count the usage of a quota from the objects in the store."""
        objects: list[tuple[str, Any]] = []
        for resource in sorted(rules_quota.kinds_of(quota.spec.hard)):
            registry = next((r for r in self._registries.values() if r.resource == resource), None)
            if registry is None or not registry.kind.namespaced:
                continue
            page = await registry.list_page(namespace, after="", limit=0, revision=0)
            objects += [(resource, registry.kind.message.FromString(item.value)) for item in page.items]
        return rules_quota.counted(quota, objects)


class QuotaCharge(WriteGuard):
    """Charges one write to the quotas of its namespace."""

    def __init__(self, admission: QuotaAdmission, write: WriteAttributes, keys: list[str], lock: asyncio.Lock) -> None:
        self._admission = admission
        self._write = write
        self._keys = keys
        self._lock = lock

    async def check(self) -> None:
        """Reject a write that exceeds a quota early, before other plugins work on it.

        Raises:
            QuotaExceeded: a quota would be exceeded.
        """
        await self._charged_quotas()

    @override
    async def commit(self, write: GuardedWrite) -> int:
        async with self._lock:
            for _ in range(ATTEMPTS):
                quotas = await self._charged_quotas()
                try:
                    return await write(quotas)
                except KeyChanged as error:
                    if error.key not in {quota.key for quota in quotas}:
                        raise
        name = self._write.obj.metadata.name
        raise errors.Conflict(self._write.kind.qualified_plural, name, "the quotas of its namespace change too often")

    async def _charged_quotas(self) -> list[ReplaceKey]:
        """Return the quotas with the write's usage added.

        Raises:
            QuotaExceeded: a quota would be exceeded.
        """
        write, resource = self._write, self._write.kind.qualified_plural
        charged: list[ReplaceKey] = []
        for key in self._keys:
            known = await self._admission.read(key)
            if known is None:
                continue
            quota, revision = known
            if quota.spec.hard != quota.status.hard or set(quota.status.used) != set(quota.spec.hard):
                # The quota is new or was changed, and the controller has not counted yet.
                used = await self._admission.count_usage(quota, write.obj.metadata.namespace)
            else:
                used = {name: quantity.parse(amount.value) for name, amount in quota.status.used.items()}
            added = _added_usage(quota, resource, write)
            self._check(quota, resource, used, added)
            if not any(added.values()):
                continue
            quota.status.hard.clear()
            quota.status.used.clear()
            for name, amount in quota.spec.hard.items():
                quota.status.hard[name] = amount.value
                total = used.get(name, Decimal(0)) + added.get(name, Decimal(0))
                quota.status.used[name] = rules_quota.shown(name, total)
            charged.append(ReplaceKey(key, quota.SerializeToString(), revision))
        return charged

    def _check(self, quota: ResourceQuota, resource: str, used: Usage, added: Usage) -> None:
        write = self._write
        name = write.obj.metadata.name or write.obj.metadata.generate_name
        if isinstance(write.obj, Pod) and write.operation == CREATE and rules_quota.applies(quota, resource, write.obj):
            missing = rules_quota.unsaid(write.obj, quota.spec.hard)
            if missing:
                why = f"quota {quota.metadata.name!r} requires every container to set {', '.join(missing)}"
                raise errors.AdmissionDenied("ResourceQuota", resource, name, why)
        exceeded = {
            each: (
                rules_quota.shown(each, amount),
                rules_quota.shown(each, used.get(each, Decimal(0))),
                quota.spec.hard[each].value,
            )
            for each, amount in sorted(added.items())
            if amount > 0 and used.get(each, Decimal(0)) + amount > quantity.parse(quota.spec.hard[each].value)
        }
        if exceeded:
            raise errors.QuotaExceeded(resource, name, quota.metadata.name, exceeded)


def _added_usage(quota: ResourceQuota, resource: str, write: WriteAttributes) -> Usage:
    """Return by how much a write increases the usage of what a quota limits."""

    def usage_of(obj: ApiObject | None) -> Usage:
        return rules_quota.usage(resource, obj) if obj is not None and rules_quota.applies(quota, resource, obj) else {}

    after, before = usage_of(write.obj), usage_of(write.old)
    # Only increases are charged. The quota controller releases usage when it recounts.
    return {
        name: max(Decimal(0), after.get(name, Decimal(0)) - before.get(name, Decimal(0)))
        for name in quota.spec.hard
        if name in after
    }
