"""Prevents privilege escalation by roles and bindings: users can grant only permissions that they have."""

from __future__ import annotations

from collections.abc import Iterable
from typing import TYPE_CHECKING, Any, NoReturn

from google.protobuf.message import Message
from typing_extensions import override

from apiserver import errors
from apiserver.admission.plugin import CREATE, UPDATE, AdmissionPlugin, WriteAttributes
from apiserver.authz import cover, rules
from apiserver.authz.attributes import Attributes
from apiserver.authz.authorizer import Authorizer
from apiserver.authz.rules import RbacRule
from apiserver.registry.system_fields import copy_of

if TYPE_CHECKING:
    from steersman.rbac.v1 import ClusterRole, ClusterRoleBinding, Role, RoleBinding

GROUP = "rbac.authorization.k8s.io"
_ROLES = {"Role": "roles", "ClusterRole": "clusterroles"}
SHOWN_MAX = 5


class Escalation(AdmissionPlugin):
    """Exempts users with the verb "escalate" on the role, or "bind" on the role of a binding."""

    operations = (CREATE, UPDATE)

    def __init__(self, authorizer: Authorizer) -> None:
        self._authorizer = authorizer

    @override
    async def admit(self, write: WriteAttributes[Any]) -> None:
        kind = write.kind
        if kind.group != GROUP:
            return
        if kind.kind in _ROLES:
            self._check_role(write)
        else:
            self._check_binding(write)

    def _check_role(self, write: WriteAttributes[Role | ClusterRole]) -> None:
        obj, old, namespace = write.obj, write.old, write.obj.metadata.namespace
        if old is not None and _differs_only_in_ownership(obj, old):
            return
        aggregated = aggregation_selectors(obj) or aggregation_selectors(old)
        attributes = Attributes("escalate", _ROLES[write.kind.kind], GROUP, namespace=namespace, name=obj.metadata.name)
        if self._authorizer.decide(write.user, attributes) is not None:
            return
        given = [rules.rule_of_message(rule) for rule in obj.rules]
        # An aggregated role can grow later, by any role with the right labels.
        self._check_covered(write, [*given, *(rules.EVERYTHING if aggregated else ())], namespace)

    def _check_binding(self, write: WriteAttributes[RoleBinding | ClusterRoleBinding]) -> None:
        obj, old, namespace = write.obj, write.old, write.obj.metadata.namespace
        if old is not None and _differs_only_in_ownership(obj, old):
            return
        role = obj.role_ref
        attributes = Attributes("bind", _ROLES.get(role.kind, ""), GROUP, namespace=namespace, name=role.name)
        if self._authorizer.decide(write.user, attributes) is not None:
            return
        given = self._authorizer.resolver.rules_of_role((namespace if role.kind == "Role" else "", role.name))
        if given is None:
            self._reject(write, f"{role.kind} {role.name!r} does not exist, so its rules cannot be checked")
        self._check_covered(write, given, namespace)

    def _check_covered(self, write: WriteAttributes[Any], given: Iterable[RbacRule], namespace: str) -> None:
        try:
            missing = cover.uncovered(given, self._authorizer.rules_for(write.user, namespace))
        except cover.RulesTooComplex:
            self._reject(write, "it has too many rules to compare them with the user's: split it")
        if missing:
            shown = "; ".join(str(rule) for rule in missing[:SHOWN_MAX])
            more = f" and {len(missing) - SHOWN_MAX} more" if len(missing) > SHOWN_MAX else ""
            self._reject(write, f"it grants permissions that the user does not have: {shown}{more}")

    @staticmethod
    def _reject(write: WriteAttributes[Any], why: str) -> NoReturn:
        resource = f"{write.kind.qualified_plural} {write.obj.metadata.name!r}"
        raise errors.Forbidden(write.user.name, write.operation, resource, why)


def _differs_only_in_ownership(new: Message, old: Message) -> bool:
    """Return whether an update changes nothing but what the garbage collector has to change.

    Everything else counts, labels too: they add the rules of a ClusterRole to the roles that aggregate it.
    """
    compared: list[Message] = []
    for each in (new, old):
        copy: Any = copy_of(each)
        for name in ("finalizers", "owner_references", "managed_fields"):
            copy.metadata.ClearField(name)
        compared.append(copy)
    return compared[0] == compared[1]


def aggregation_selectors(role: object) -> list[object]:
    """Return the selectors of an aggregated ClusterRole; empty: it is not aggregated."""
    rule = getattr(role, "aggregation_rule", None)
    return list(rule.cluster_role_selectors) if rule is not None else []
