"""Controller for aggregated ClusterRoles: fills in their rules.

Informational: the authorizer of the apiserver aggregates the rules itself.
"""

from __future__ import annotations

from collections.abc import Iterable
from typing import TYPE_CHECKING

from steersman import errors
from steersman.controller.informer import Key, key_of
from steersman.controller.manager import Manager
from steersman.rbac.v1.cluster_role_pb2 import ClusterRole
from steersman.rules.selectors import SelectorError, of_message

if TYPE_CHECKING:
    from steersman.rbac.v1 import PolicyRule

MANAGER = "clusterrole-aggregation-controller"


def aggregate_rules(role: ClusterRole, others: Iterable[ClusterRole]) -> list[PolicyRule]:
    """Return the distinct rules of all roles that an aggregated role selects, ordered by the roles' names."""
    found: list[PolicyRule] = []
    selectors = []
    for each in role.aggregation_rule.cluster_role_selectors:
        try:
            selectors.append(of_message(each))
        except SelectorError:
            continue
    for other in sorted(others, key=lambda each: str(each.metadata.name)):
        if other.metadata.name == role.metadata.name:
            continue
        if any(selector.matches(other.metadata.labels) for selector in selectors):
            found += [rule for rule in other.rules if rule not in found]
    return found


class ClusterRoleController:
    """Fills in the rules of aggregated ClusterRoles. One key per role."""

    def __init__(self, manager: Manager) -> None:
        self._api = manager.api
        self._roles = manager.informer(ClusterRole)
        manager.reconciler(ClusterRole, watches={ClusterRole: self._sums}, name="clusterroles", workers=1)(
            self.reconcile
        )

    def _sums(self, _old: ClusterRole | None, _new: ClusterRole | None) -> list[Key]:
        """Return the keys of all aggregated roles: a change of any role may affect them."""
        return [key_of(role) for role in self._roles.shared.list() if role.HasField("aggregation_rule")]

    async def reconcile(self, key: Key) -> None:
        """Update a role's rules if they differ from the aggregated ones."""
        role = self._roles.get(key)
        if role is None or not role.HasField("aggregation_rule"):
            return
        wanted = aggregate_rules(role, self._roles.shared.list())
        if list(role.rules) == wanted:
            return
        changed = ClusterRole()
        changed.CopyFrom(role)
        del changed.rules[:]
        changed.rules.extend(wanted)
        try:
            await self._api.clusterroles.update(changed, field_manager=MANAGER)
        except errors.NotFound:
            return
