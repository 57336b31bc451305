"""The identity of a pod template."""

from __future__ import annotations

from typing import Any

from steersman.rules.workloads.templates import is_stored_form

HASH_LABEL = "pod-template-hash"


def without_hash(template: Any) -> Any:
    """Return a copy of a template without the pod-template-hash label."""
    copy = type(template)()
    copy.CopyFrom(template)
    copy.metadata.labels.pop(HASH_LABEL, None)
    return copy


def equal_ignoring_hash(one: Any, other: Any) -> bool:
    """Return whether two templates are equal, except for the pod-template-hash label."""
    return bool(without_hash(one) == without_hash(other))


def equal_ignoring_defaults(stored: Any, template: Any) -> bool:
    """Return whether a ReplicaSet's template is a Deployment's, with the defaults of any release."""
    return is_stored_form(without_hash(stored), without_hash(template))
