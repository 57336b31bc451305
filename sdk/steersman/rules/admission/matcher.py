"""Selects the requests of a policy or webhook."""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from typing import TYPE_CHECKING, Any

from steersman import kinds
from steersman.kinds import Kind
from steersman.rules.admission.request import ReviewedRequest
from steersman.rules.selectors import EVERYTHING, Selector, of_message

if TYPE_CHECKING:
    from steersman.admissionregistration.v1 import MatchResources, NamedRuleWithOperations, RuleWithOperations
    from steersman.meta.v1 import LabelSelector

ALL = "*"
EXACT = "Exact"
GROUP = "admissionregistration.k8s.io"


class Matcher:
    """The rules and selectors of one policy, binding or webhook."""

    def __init__(
        self,
        rules: Iterable[NamedRuleWithOperations | RuleWithOperations] | None,
        *,
        excluded: Iterable[NamedRuleWithOperations] = (),
        namespace_selector: LabelSelector | None = None,
        object_selector: LabelSelector | None = None,
        match_policy: str = "",
    ) -> None:
        """Create a matcher.

        Args:
            rules: `RuleWithOperations` or `NamedRuleWithOperations`, of which one must match; None: all requests match.
            excluded: rules of which none may match.
            namespace_selector: a `LabelSelector`; None: all namespaces.
            object_selector: a `LabelSelector`; None: all objects.
            match_policy: "Exact", or other versions of the same objects match too.
        """
        self._rules = None if rules is None else [_split(rule) for rule in rules]
        self._names_objects = any(names for names, _ in self._rules or ())
        self._excluded = [_split(rule) for rule in excluded]
        self._namespaces = _selector(namespace_selector)
        self._objects = _selector(object_selector)
        self._is_exact = match_policy == EXACT
        self._is_open = not (self._names_objects or self._excluded or self._namespaces or self._objects)

    def handles(self, kind: Kind, subresource: str, operation: str) -> bool:
        """Return whether any request of this form can match."""
        # Otherwise nobody could repair a policy that rejects everything.
        if kind.group == GROUP:
            return False
        return self._rules is None or any(self._covers(rule, kind, subresource, operation) for _, rule in self._rules)

    def matches(self, request: ReviewedRequest) -> bool:
        """Return whether a request matches, of a form that `handles` has accepted."""
        if self._is_open:
            return True
        if self._names_objects and not self._any(self._rules or (), request):
            return False
        if self._excluded and self._any(self._excluded, request):
            return False
        return self._selects_namespace(request) and self._selects_object(request)

    def _any(self, rules: Sequence[tuple[Sequence[str], RuleWithOperations]], request: ReviewedRequest) -> bool:
        return any(
            (not names or request.name in names)
            and self._covers(rule, request.kind, request.subresource, request.operation)
            for names, rule in rules
        )

    def _covers(self, each: RuleWithOperations, kind: Kind, subresource: str, operation: str) -> bool:
        rule = each.rule
        return (
            (ALL in each.operations or operation in each.operations)
            and (ALL in rule.api_groups or kind.group in rule.api_groups)
            and (ALL in rule.api_versions or self._has_version(rule.api_versions, kind))
            and any(covers_resource(pattern, kind.plural, subresource) for pattern in rule.resources)
            and (not rule.scope or rule.scope == ALL or (rule.scope == "Namespaced") == kind.namespaced)
        )

    def _has_version(self, versions: Sequence[str], kind: Kind) -> bool:
        if kind.version in versions or self._is_exact:
            return kind.version in versions
        return any(
            other.version in versions
            for other in kinds.every()
            if other.group == kind.group and other.plural == kind.plural
        )

    def _selects_namespace(self, request: ReviewedRequest) -> bool:
        if self._namespaces is None:
            return True
        if request.kind.kind == "Namespace" and not request.kind.group:
            return any(self._namespaces.matches(labels) for labels in _labels(request))
        if not request.kind.namespaced:
            return True
        namespace = request.namespace_object
        return self._namespaces.matches(dict(namespace.metadata.labels) if namespace is not None else {})

    def _selects_object(self, request: ReviewedRequest) -> bool:
        return self._objects is None or any(self._objects.matches(labels) for labels in _labels(request))


def of_resources(message: MatchResources, *, is_binding: bool = False) -> Matcher:
    """Return the matcher of a `MatchResources`. In a binding, no rules mean all requests."""
    return Matcher(
        None if is_binding and not message.resource_rules else message.resource_rules,
        excluded=message.exclude_resource_rules,
        namespace_selector=message.namespace_selector if message.HasField("namespace_selector") else None,
        object_selector=message.object_selector if message.HasField("object_selector") else None,
        match_policy=message.match_policy,
    )


def covers_resource(pattern: str, plural: str, subresource: str) -> bool:
    """Return whether a resource of a rule, such as "pods/*", covers a resource."""
    wanted, slash, wanted_subresource = pattern.partition("/")
    if wanted not in (ALL, plural):
        return False
    return wanted_subresource in (ALL, subresource) if slash else not subresource


def exact_kinds(rules: Iterable[NamedRuleWithOperations | RuleWithOperations]) -> list[tuple[Kind, str]]:
    """Return the kinds that rules name without "*", each with its subresource."""
    found: dict[tuple[str, str], tuple[Kind, str]] = {}
    for _, each in map(_split, rules):
        for pattern in each.rule.resources:
            plural, _, subresource = pattern.partition("/")
            for kind in kinds.every():
                is_named = kind.group in each.rule.api_groups and kind.version in each.rule.api_versions
                if is_named and kind.plural == plural and subresource != ALL:
                    found[kind.service, subresource] = (kind, subresource)
    return list(found.values())


def _selector(message: LabelSelector | None) -> Selector | None:
    """Return the selector of a `LabelSelector`; None: it selects everything."""
    selector = of_message(message) if message is not None else EVERYTHING
    return None if selector == EVERYTHING else selector


def _split(rule: Any) -> tuple[Sequence[str], RuleWithOperations]:
    """Return the names of objects and the `RuleWithOperations` of a rule."""
    if "rule_with_operations" in rule.DESCRIPTOR.fields_by_name:
        return rule.resource_names, rule.rule_with_operations
    return (), rule


def _labels(request: ReviewedRequest) -> list[Mapping[str, str]]:
    """Return the labels of the object before and after the change."""
    objects: list[Any] = [each for each in (request.obj, request.old) if hasattr(each, "metadata")]
    return [dict(each.metadata.labels) for each in objects] or [{}]
