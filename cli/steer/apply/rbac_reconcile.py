"""The changes by which `steer auth reconcile` gives roles and bindings all that their manifests grant."""

from __future__ import annotations

import itertools
from collections.abc import Iterator, Sequence
from typing import TYPE_CHECKING

from steer.generators import Data

if TYPE_CHECKING:
    pass

KINDS = ("Role", "ClusterRole", "RoleBinding", "ClusterRoleBinding")
# With the value "false", this annotation protects an object from reconciliation.
AUTOUPDATE = "rbac.authorization.kubernetes.io/autoupdate"


def is_protected(live: Data) -> bool:
    """Return whether an object opts out of reconciliation."""
    return bool(live["metadata"].get("annotations", {}).get(AUTOUPDATE) == "false")


def changes_role(live: Data, wanted: Data) -> bool:
    """Return whether a binding has to be recreated, because its role is immutable."""
    return any(live.get("roleRef", {}).get(key) != wanted.get("roleRef", {}).get(key) for key in ("kind", "name"))


def reconciled(live: Data, wanted: Data, *, remove_permissions: bool, remove_subjects: bool) -> Data:
    """Return an object with the rules, subjects, labels and annotations of a manifest added. Existing values stay."""
    metadata = dict(live["metadata"])
    for name in ("labels", "annotations"):
        if name in wanted["metadata"]:
            metadata[name] = {**wanted["metadata"][name], **metadata.get(name, {})}
    result = {**live, "metadata": metadata}
    if "roleRef" in live:
        subjects = _union(live.get("subjects", []), wanted.get("subjects", []), only_wanted=remove_subjects)
        return {**result, "subjects": subjects}
    if "aggregationRule" in wanted:
        present, selectors = (
            each.get("aggregationRule", {}).get("clusterRoleSelectors", []) for each in (live, wanted)
        )
        selectors = _union(present, selectors, only_wanted=remove_permissions)
        return {**result, "aggregationRule": {"clusterRoleSelectors": selectors}}
    rules, wanted_rules = live.get("rules", []), wanted.get("rules", [])
    if not remove_permissions:
        return {**result, "rules": [*rules, *_uncovered(rules, wanted_rules)]}
    result.pop("aggregationRule", None)
    is_same = not _uncovered(rules, wanted_rules) and not _uncovered(wanted_rules, rules)
    return {**result, "rules": rules if is_same else wanted_rules}


def _union(present: Sequence[Data], wanted: Sequence[Data], *, only_wanted: bool) -> list[Data]:
    kept = [each for each in present if each in wanted or not only_wanted]
    return [*kept, *(each for each in wanted if each not in kept)]


def _uncovered(rules: Sequence[Data], wanted: Sequence[Data]) -> list[Data]:
    """Return the single permissions of `wanted` that `rules` do not grant."""
    return [single for rule in wanted for single in _singles(rule) if not any(_grants(each, single) for each in rules)]


def _singles(rule: Data) -> Iterator[Data]:
    for keys in (
        ("apiGroups", "resources", "verbs", *(["resourceNames"] if rule.get("resourceNames") else [])),
        ("nonResourceURLs", "verbs"),
    ):
        for values in itertools.product(*(rule.get(key, []) for key in keys)):
            yield {key: [value] for key, value in zip(keys, values, strict=True)}


def _grants(rule: Data, single: Data) -> bool:
    if rule.get("resourceNames") and "resourceNames" not in single:
        return False
    return all(_allows(key, rule.get(key, []), value) for key, [value] in single.items())


def _allows(key: str, granted: Sequence[str], value: str) -> bool:
    if key == "resourceNames":
        return not granted or value in granted
    if key == "nonResourceURLs" and any(each.endswith("*") and value.startswith(each[:-1]) for each in granted):
        return True
    return "*" in granted or value in granted or (key == "resources" and f"*/{value.partition('/')[2]}" in granted)
