"""Creates and restores the default roles and bindings. Safe beside other apiservers that do the same."""

from __future__ import annotations

import asyncio
from collections.abc import Callable
from typing import TYPE_CHECKING, TypeVar

import structlog
from steersman.meta.v1.requests_pb2 import WriteOptions

from apiserver import errors
from apiserver.authn.user import MASTERS, User
from apiserver.authz import cover, rules
from apiserver.registry.registry import Registry
from apiserver.startup import rbac_policy

if TYPE_CHECKING:
    from steersman.rbac.v1 import ClusterRole, ClusterRoleBinding

log = structlog.get_logger(__name__)

M = TypeVar("M", "ClusterRole", "ClusterRoleBinding")

_USER = User("system:apiserver", (MASTERS,))
_OPTIONS = WriteOptions(field_manager="apiserver")


async def ensure(cluster_roles: Registry, bindings: Registry) -> None:
    """Create missing objects, and restore missing rules and subjects. Nothing is removed.

    Raises:
        StorageUnavailable: the store is unavailable; call again.
    """
    # Concurrently, because the store commits many writes as fast as one.
    await asyncio.gather(
        *(_ensure(cluster_roles, role, _restore_role) for role in rbac_policy.cluster_roles()),
        *(_ensure(bindings, binding, _restore_binding) for binding in rbac_policy.cluster_role_bindings()),
    )


async def _ensure(registry: Registry, default: M, restore: Callable[[M, M], bool]) -> None:
    name = default.metadata.name
    known = registry.cache.get(registry.key("", name))
    if known is not None:
        found = type(default)()
        found.CopyFrom(known.cache_data)
        if found.metadata.annotations.get(rbac_policy.AUTOUPDATE) == "false" or not restore(found, default):
            return

        async def change(old: M) -> M:
            restore(old, default)
            return old

        await registry.modify(_USER, "", name, change, _OPTIONS)
        log.info("restored", resource=registry.resource, name=name)
        return
    fresh = type(default)()
    fresh.CopyFrom(default)
    try:
        await registry.create(_USER, fresh, _OPTIONS)
    except errors.ObjectExists:
        return


def _restore_role(found: ClusterRole, default: ClusterRole) -> bool:
    """Add missing rules, labels and aggregation; return whether anything was missing."""
    have = [rules.rule_of_message(rule) for rule in found.rules]
    missing = [rule for rule in default.rules if cover.uncovered([rules.rule_of_message(rule)], have)]
    found.rules.extend(missing)
    changed = bool(missing)
    for key, value in default.metadata.labels.items():
        if found.metadata.labels.get(key) != value:
            found.metadata.labels[key] = value
            changed = True
    if default.HasField("aggregation_rule") and not found.HasField("aggregation_rule"):
        found.aggregation_rule.CopyFrom(default.aggregation_rule)
        changed = True
    return changed


def _restore_binding(found: ClusterRoleBinding, default: ClusterRoleBinding) -> bool:
    missing = [subject for subject in default.subjects if subject not in found.subjects]
    found.subjects.extend(missing)
    return bool(missing)
