"""Rules of what admission policies and webhooks have in common: the requests that they are for."""

from __future__ import annotations

from collections.abc import Sequence
from typing import TYPE_CHECKING

from steersman.errors import FieldViolation
from steersman.rules.validation import meta, names
from steersman.rules.validation.meta import one_of
from steersman.rules.validation.names import violation

if TYPE_CHECKING:
    from steersman.admissionregistration.v1 import MatchCondition, MatchResources, RuleWithOperations

OPERATIONS = ("CREATE", "UPDATE", "DELETE", "CONNECT", "*")
SCOPES = ("Cluster", "Namespaced", "*")
FAILURE_POLICIES = ("Fail", "Ignore")
MATCH_POLICIES = ("Exact", "Equivalent")
REINVOCATION_POLICIES = ("Never", "IfNeeded")
CONDITIONS_MAX = 64


def match_resources(field: str, message: MatchResources, *, is_required: bool) -> list[FieldViolation]:
    """Return the violations in a `MatchResources`."""
    found = one_of(f"{field}.matchPolicy", message.match_policy, MATCH_POLICIES)
    found += meta.selector(f"{field}.namespaceSelector", message.namespace_selector)
    found += meta.selector(f"{field}.objectSelector", message.object_selector)
    if is_required and not message.resource_rules:
        found += violation(f"{field}.resourceRules", "required")
    for name, rules in (
        ("resourceRules", message.resource_rules),
        ("excludeResourceRules", message.exclude_resource_rules),
    ):
        for index, each in enumerate(rules):
            here = f"{field}.{name}[{index}]"
            for number, value in enumerate(each.resource_names):
                found += names.path_segment(f"{here}.resourceNames[{number}]", value)
            found += rule(here, each.rule_with_operations)
    return found


def rule(field: str, each: RuleWithOperations) -> list[FieldViolation]:
    """Return the violations in a `RuleWithOperations`."""
    found: list[FieldViolation] = []
    for name, values in (
        ("operations", each.operations),
        ("apiGroups", each.rule.api_groups),
        ("apiVersions", each.rule.api_versions),
        ("resources", each.rule.resources),
    ):
        if not values:
            found += violation(f"{field}.{name}", "required")
        elif "*" in values and len(values) > 1 and name != "resources":
            found += violation(f"{field}.{name}", "'*' includes all others, so it must be alone")
    for index, operation in enumerate(each.operations):
        found += one_of(f"{field}.operations[{index}]", operation, OPERATIONS)
    for index, version in enumerate(each.rule.api_versions):
        if not version:
            found += violation(f"{field}.apiVersions[{index}]", "required")
    for index, resource in enumerate(each.rule.resources):
        found += names.required(f"{field}.resources[{index}]", resource)
    if each.rule.scope:
        found += one_of(f"{field}.scope", each.rule.scope, SCOPES)
    return found


def conditions(field: str, messages: Sequence[MatchCondition]) -> list[FieldViolation]:
    """Return the violations in match conditions, without those of their expressions."""
    found: list[FieldViolation] = []
    if len(messages) > CONDITIONS_MAX:
        found += violation(field, f"{len(messages)} conditions, at most {CONDITIONS_MAX} are possible")
    seen: set[str] = set()
    for index, each in enumerate(messages):
        found += names.label_key(f"{field}[{index}].name", each.name)
        if each.name in seen:
            found += violation(f"{field}[{index}].name", f"{names.show(each.name)} is a duplicate")
        seen.add(each.name)
    return found
