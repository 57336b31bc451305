"""Defaults of bindings."""

from __future__ import annotations

from typing import TYPE_CHECKING

from steersman.rules.validation.rbac import GROUP

if TYPE_CHECKING:
    from steersman.rbac.v1 import ClusterRoleBinding, RoleBinding


def binding(obj: ClusterRoleBinding | RoleBinding) -> None:
    """Fill in the API groups of the role and the subjects."""
    if obj.HasField("role_ref") and not obj.role_ref.api_group:
        obj.role_ref.api_group = GROUP
    for subject in obj.subjects:
        if subject.kind in ("User", "Group") and not subject.api_group:
            subject.api_group = GROUP
