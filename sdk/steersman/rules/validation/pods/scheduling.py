"""Rules of a pod's scheduling directives."""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Sequence
from typing import TYPE_CHECKING

from steersman.errors import FieldViolation
from steersman.rules.selectors import SelectorError, requirement
from steersman.rules.validation import meta, names
from steersman.rules.validation.meta import one_of
from steersman.rules.validation.names import violation

if TYPE_CHECKING:
    from steersman.core.v1 import (
        Affinity,
        NodeSelector,
        NodeSelectorTerm,
        PodAffinityTerm,
        PodSpec,
        Toleration,
        TopologySpreadConstraint,
    )

_INTEGER = re.compile(r"-?(0|[1-9][0-9]{0,18})")
EFFECTS = ("NoSchedule", "PreferNoSchedule", "NoExecute")


def validate(field: str, spec: PodSpec) -> list[FieldViolation]:
    """Return the violations in a pod's node selector, tolerations, affinity and topology spread constraints."""
    found = names.labels(f"{field}.nodeSelector", spec.node_selector)
    for index, each in enumerate(spec.tolerations):
        found += toleration(f"{field}.tolerations[{index}]", each)
    if spec.HasField("affinity"):
        found += _affinity(f"{field}.affinity", spec.affinity)
    kinds: set[tuple[str, str]] = set()
    for index, constraint in enumerate(spec.topology_spread_constraints):
        here = f"{field}.topologySpreadConstraints[{index}]"
        if constraint.max_skew < 1:
            found += violation(f"{here}.maxSkew", f"{constraint.max_skew} is less than 1")
        if not constraint.topology_key:
            found += violation(f"{here}.topologyKey", "required")
        found += one_of(f"{here}.whenUnsatisfiable", constraint.when_unsatisfiable, ("DoNotSchedule", "ScheduleAnyway"))
        found += meta.selector(f"{here}.labelSelector", constraint.label_selector)
        found += _label_keys(here, "matchLabelKeys", constraint.match_label_keys, constraint)
        found += _spread_options(here, constraint)
        kind = (constraint.topology_key, constraint.when_unsatisfiable)
        if kind in kinds:
            found += violation(here, f"{' with '.join(kind)} is a duplicate")
        kinds.add(kind)
    return found


def _spread_options(field: str, constraint: TopologySpreadConstraint) -> list[FieldViolation]:
    found: list[FieldViolation] = []
    for name, shown in (("node_affinity_policy", "nodeAffinityPolicy"), ("node_taints_policy", "nodeTaintsPolicy")):
        if constraint.HasField(name):
            found += one_of(f"{field}.{shown}", getattr(constraint, name), ("Honor", "Ignore"))
    if constraint.HasField("min_domains"):
        if constraint.min_domains < 1:
            found += violation(f"{field}.minDomains", f"{constraint.min_domains} is less than 1")
        if constraint.when_unsatisfiable != "DoNotSchedule":
            found += violation(f"{field}.minDomains", "only allowed if whenUnsatisfiable is DoNotSchedule")
    return found


def _label_keys(
    field: str, shown: str, keys: Sequence[str], term: PodAffinityTerm | TopologySpreadConstraint
) -> list[FieldViolation]:
    """Return the violations in matchLabelKeys or mismatchLabelKeys, which extend a new pod's selector."""
    found: list[FieldViolation] = []
    selector = term.label_selector
    if keys and not term.HasField("label_selector"):
        found += violation(f"{field}.{shown}", "not allowed without labelSelector")
    asked = Counter([*selector.match_labels, *(each.key for each in selector.match_expressions)])
    for index, key in enumerate(keys):
        found += names.label_key(f"{field}.{shown}[{index}]", key)
        if shown == "matchLabelKeys" and asked[key] > 1:
            found += violation(f"{field}.{shown}[{index}]", f"{key!r} is also in labelSelector")
    return found


def toleration(field: str, wanted: Toleration) -> list[FieldViolation]:
    """Return the violations in a toleration."""
    found: list[FieldViolation] = []
    if wanted.key:
        found += names.label_key(f"{field}.key", wanted.key)
    elif wanted.operator != "Exists":
        found += violation(f"{field}.operator", "must be Exists if the key is empty")
    operator = wanted.operator or "Equal"
    found += one_of(f"{field}.operator", operator, ("Equal", "Exists", "Lt", "Gt"))
    if operator == "Exists" and wanted.value:
        found += violation(f"{field}.value", "must be empty if the operator is Exists")
    if operator == "Equal":
        found += names.label_value(f"{field}.value", wanted.value)
    if operator in ("Lt", "Gt") and not _INTEGER.fullmatch(wanted.value):
        found += violation(f"{field}.value", f"{names.show(wanted.value)} is not a whole number")
    if wanted.effect:
        found += one_of(f"{field}.effect", wanted.effect, EFFECTS)
    if wanted.HasField("toleration_seconds") and wanted.effect != "NoExecute":
        found += violation(f"{field}.effect", "must be NoExecute if tolerationSeconds is given")
    return found


def _affinity(field: str, affinity: Affinity) -> list[FieldViolation]:
    found: list[FieldViolation] = []
    node = affinity.node_affinity
    required = "requiredDuringSchedulingIgnoredDuringExecution"
    preferred = "preferredDuringSchedulingIgnoredDuringExecution"
    if node.HasField("required_during_scheduling_ignored_during_execution"):
        here = f"{field}.nodeAffinity.{required}"
        found += node_selector(here, node.required_during_scheduling_ignored_during_execution)
    for index, weighted in enumerate(node.preferred_during_scheduling_ignored_during_execution):
        here = f"{field}.nodeAffinity.{preferred}[{index}]"
        found += _weight(here, weighted.weight)
        found += _node_term(f"{here}.preference", weighted.preference)
    for name, shown in (("pod_affinity", "podAffinity"), ("pod_anti_affinity", "podAntiAffinity")):
        rules = getattr(affinity, name)
        for index, term in enumerate(rules.required_during_scheduling_ignored_during_execution):
            found += _pod_term(f"{field}.{shown}.{required}[{index}]", term)
        for index, weighted in enumerate(rules.preferred_during_scheduling_ignored_during_execution):
            here = f"{field}.{shown}.{preferred}[{index}]"
            found += _weight(here, weighted.weight)
            found += _pod_term(f"{here}.podAffinityTerm", weighted.pod_affinity_term)
    return found


def node_selector(field: str, selector: NodeSelector) -> list[FieldViolation]:
    """Return the violations in a node selector."""
    terms = selector.node_selector_terms
    found = [] if terms else violation(f"{field}.nodeSelectorTerms", "required: at least one term")
    for index, term in enumerate(terms):
        found += _node_term(f"{field}.nodeSelectorTerms[{index}]", term)
    return found


def _weight(field: str, weight: int) -> list[FieldViolation]:
    return [] if 1 <= weight <= 100 else violation(f"{field}.weight", f"{weight} is not from 1 to 100")


def _node_term(field: str, term: NodeSelectorTerm) -> list[FieldViolation]:
    found: list[FieldViolation] = []
    for index, expression in enumerate(term.match_expressions):
        try:
            requirement(expression.key, expression.operator, expression.values)
        except SelectorError as error:
            found += violation(f"{field}.matchExpressions[{index}]", f"{error.text!r}: {error.reason}")
    for index, match in enumerate(term.match_fields):
        here = f"{field}.matchFields[{index}]"
        if match.key != "metadata.name" or match.operator not in ("In", "NotIn") or len(match.values) != 1:
            found += violation(here, "only metadata.name In or NotIn one value")
        else:
            found += names.subdomain(f"{here}.values[0]", match.values[0])
    return found


def _pod_term(field: str, term: PodAffinityTerm) -> list[FieldViolation]:
    found = names.label_key(f"{field}.topologyKey", term.topology_key)
    found += meta.selector(f"{field}.labelSelector", term.label_selector)
    found += meta.selector(f"{field}.namespaceSelector", term.namespace_selector)
    for index, namespace in enumerate(term.namespaces):
        found += names.label_1123(f"{field}.namespaces[{index}]", namespace)
    found += _label_keys(field, "matchLabelKeys", term.match_label_keys, term)
    found += _label_keys(field, "mismatchLabelKeys", term.mismatch_label_keys, term)
    for key in {*term.match_label_keys} & {*term.mismatch_label_keys}:
        found += violation(f"{field}.matchLabelKeys", f"{key!r} is also in mismatchLabelKeys")
    return found
