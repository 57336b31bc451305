"""The identity of a pod template."""

from __future__ import annotations

from copy import deepcopy
from typing import TYPE_CHECKING

from steersman.rules.workloads.templates import is_stored_form

if TYPE_CHECKING:
    from steersman.core.v1 import PodTemplateSpec

HASH_LABEL = "pod-template-hash"


def without_hash(template: PodTemplateSpec) -> PodTemplateSpec:
    """Return a copy of a template without the pod-template-hash label."""
    copy = deepcopy(template)
    copy.metadata.labels.pop(HASH_LABEL, None)
    return copy


def equal_ignoring_hash(one: PodTemplateSpec, other: PodTemplateSpec) -> bool:
    """Return whether two templates are equal, except for the pod-template-hash label."""
    return without_hash(one) == without_hash(other)


def equal_ignoring_defaults(stored: PodTemplateSpec, template: PodTemplateSpec) -> bool:
    """Return whether a ReplicaSet's template is a Deployment's, with the defaults of any release."""
    return is_stored_form(without_hash(stored), without_hash(template))
