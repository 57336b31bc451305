"""Roles, ClusterRoles and their bindings. `admission/escalation.py` prevents privilege escalation."""

from __future__ import annotations

from typing import TypeVar

from steersman.errors import FieldViolation
from steersman.rbac.v1.cluster_role_binding_pb2 import ClusterRoleBinding
from steersman.rbac.v1.cluster_role_pb2 import ClusterRole
from steersman.rbac.v1.role_binding_pb2 import RoleBinding
from steersman.rbac.v1.role_pb2 import Role
from steersman.rules.defaults import rbac as defaulting
from steersman.rules.validation import rbac as validation
from steersman.rules.validation.names import violation
from typing_extensions import override

from apiserver.registry.strategy import Strategy

M = TypeVar("M", RoleBinding, ClusterRoleBinding)


class RoleStrategy(Strategy[Role]):
    """Roles have rules for resources only."""

    message = Role

    @override
    def cache_data(self, obj: Role) -> object:
        return obj

    @override
    def validate(self, obj: Role) -> list[FieldViolation]:
        return validation.rules("rules", obj.rules, paths=False)

    @override
    def validate_name(self, name: str) -> list[FieldViolation]:
        return validation.name("metadata.name", name)


class ClusterRoleStrategy(Strategy[ClusterRole]):
    """ClusterRoles also have rules for URLs, and can aggregate others."""

    message = ClusterRole

    @override
    def cache_data(self, obj: ClusterRole) -> object:
        return obj

    @override
    def validate(self, obj: ClusterRole) -> list[FieldViolation]:
        found = validation.rules("rules", obj.rules, paths=True)
        if obj.HasField("aggregation_rule"):
            found += validation.aggregation("aggregationRule", obj.aggregation_rule)
        return found

    @override
    def validate_name(self, name: str) -> list[FieldViolation]:
        return validation.name("metadata.name", name)


class _BindingStrategy(Strategy[M]):
    """The role of a binding is immutable."""

    @override
    def cache_data(self, obj: M) -> object:
        return obj

    @override
    def default(self, obj: M) -> None:
        defaulting.binding(obj)

    @override
    def validate(self, obj: M) -> list[FieldViolation]:
        return validation.binding(obj, namespaced=isinstance(obj, RoleBinding))

    @override
    def validate_update(self, new: M, old: M) -> list[FieldViolation]:
        if new.role_ref != old.role_ref:
            return violation("roleRef", "may not change: delete the binding and create a new one")
        return []

    @override
    def validate_name(self, name: str) -> list[FieldViolation]:
        return validation.name("metadata.name", name)


class RoleBindingStrategy(_BindingStrategy[RoleBinding]):
    """Bindings in a namespace."""

    message = RoleBinding


class ClusterRoleBindingStrategy(_BindingStrategy[ClusterRoleBinding]):
    """Bindings for the whole cluster."""

    message = ClusterRoleBinding
