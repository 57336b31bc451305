"""Rules of roles and role bindings."""

from __future__ import annotations

from collections.abc import Sequence
from typing import TYPE_CHECKING

from steersman.errors import FieldViolation
from steersman.rules.selectors import SelectorError, of_message
from steersman.rules.validation.names import show, subdomain, violation

if TYPE_CHECKING:
    from steersman.rbac.v1 import AggregationRule, ClusterRoleBinding, PolicyRule, RoleBinding, Subject

GROUP = "rbac.authorization.k8s.io"
SUBJECT_KINDS = ("User", "Group", "ServiceAccount")


def name(field: str, value: str) -> list[FieldViolation]:
    """Require the name of a role or binding: any path segment, such as "system:node"."""
    if value in ("", ".", "..") or "/" in value or "%" in value:
        return violation(field, f"{show(value)} is not a name: '.', '..' and names with '/' or '%' are not possible")
    return []


def rules(field: str, given: Sequence[PolicyRule], *, paths: bool) -> list[FieldViolation]:
    """Require valid rules of a role; with `paths`, nonResourceURLs are allowed."""
    found: list[FieldViolation] = []
    for index, rule in enumerate(given):
        at = f"{field}[{index}]"
        if not rule.verbs:
            found += violation(f"{at}.verbs", "required: at least one")
        if rule.non_resource_urls:
            if not paths:
                found += violation(f"{at}.nonResourceURLs", "a Role is about objects in a namespace, not about paths")
            if rule.api_groups or rule.resources or rule.resource_names:
                found += violation(f"{at}.nonResourceURLs", "a rule is about paths or about resources, not both")
            continue
        if not rule.api_groups:
            found += violation(f"{at}.apiGroups", 'required: at least one, "" for the core group')
        if not rule.resources:
            found += violation(f"{at}.resources", "required: at least one")
    return found


def aggregation(field: str, rule: AggregationRule) -> list[FieldViolation]:
    """Require a valid aggregation rule."""
    found: list[FieldViolation] = []
    if not rule.cluster_role_selectors:
        found += violation(f"{field}.clusterRoleSelectors", "required: at least one")
    for index, selector in enumerate(rule.cluster_role_selectors):
        try:
            of_message(selector)
        except SelectorError as error:
            found += violation(f"{field}.clusterRoleSelectors[{index}]", f"{error.text!r}: {error.reason}")
    return found


def binding(obj: ClusterRoleBinding | RoleBinding, *, namespaced: bool) -> list[FieldViolation]:
    """Return the violations in a RoleBinding or ClusterRoleBinding."""
    found: list[FieldViolation] = []
    role = obj.role_ref
    if role.api_group != GROUP:
        found += violation("roleRef.apiGroup", f"{show(role.api_group)} is not {GROUP!r}")
    kinds = ("Role", "ClusterRole") if namespaced else ("ClusterRole",)
    if role.kind not in kinds:
        found += violation("roleRef.kind", f"{show(role.kind)} is not one of {', '.join(kinds)}")
    found += name("roleRef.name", role.name)
    for index, subject in enumerate(obj.subjects):
        found += _subject(f"subjects[{index}]", subject, namespaced=namespaced)
    return found


def _subject(at: str, subject: Subject, *, namespaced: bool) -> list[FieldViolation]:
    found: list[FieldViolation] = []
    if not subject.name:
        found += violation(f"{at}.name", "required")
    if subject.kind == "ServiceAccount":
        if subject.name:
            found += subdomain(f"{at}.name", subject.name)
        if subject.api_group:
            found += violation(f"{at}.apiGroup", f"{show(subject.api_group)}: service accounts are of the core group")
        if not subject.namespace and not namespaced:
            found += violation(f"{at}.namespace", "required for a service account")
    elif subject.kind in SUBJECT_KINDS:
        if subject.api_group != GROUP:
            found += violation(f"{at}.apiGroup", f"{show(subject.api_group)} is not {GROUP!r}")
    else:
        found += violation(f"{at}.kind", f"{show(subject.kind)} is not one of {', '.join(SUBJECT_KINDS)}")
    return found
