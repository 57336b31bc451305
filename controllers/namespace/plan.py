"""The conditions of a terminating namespace, which say what blocks its deletion."""

from __future__ import annotations

from collections import Counter
from collections.abc import Mapping, Sequence
from datetime import datetime
from typing import TypeVar

from steersman.core.v1.namespace_pb2 import Namespace, NamespaceStatus
from steersman.kinds import Kind
from steersman.rules.conditions import set_condition

from component_base.api_object import ApiObject

T = TypeVar("T")

FAILURE = "NamespaceDeletionContentFailure"
CONTENT_REMAINING, FINALIZERS_REMAINING = "NamespaceContentRemaining", "NamespaceFinalizersRemaining"


def status(
    namespace: Namespace, remaining: Mapping[Kind, Sequence[ApiObject]], failures: Mapping[Kind, str], now: datetime
) -> NamespaceStatus:
    """Return the status of a terminating namespace.

    Args:
        namespace: the object.
        remaining: objects in it.
        failures: errors of deletions.
        now: the current time.
    """
    result = NamespaceStatus()
    result.CopyFrom(namespace.status)
    result.phase = "Terminating"
    if failures:
        text = ", ".join(f"{kind.qualified_plural}: {error}" for kind, error in _sorted(failures))
        set_condition(result, FAILURE, "True", "ContentDeletionFailed", f"Failed to delete {text}", now)
    else:
        set_condition(result, FAILURE, "False", "ContentDeleted", "Deletion of all objects was requested", now)
    counts = ", ".join(f"{len(objects)} {kind.qualified_plural}" for kind, objects in _sorted(remaining) if objects)
    if counts:
        set_condition(result, CONTENT_REMAINING, "True", "SomeResourcesRemain", f"Remaining objects: {counts}", now)
    else:
        set_condition(result, CONTENT_REMAINING, "False", "ContentRemoved", "No objects remain", now)
    finalizers = Counter(name for objects in remaining.values() for obj in objects for name in obj.metadata.finalizers)
    if finalizers:
        text = ", ".join(f"{name} of {count}" for name, count in sorted(finalizers.items()))
        text = f"Remaining finalizers, and their numbers of objects: {text}"
        set_condition(result, FINALIZERS_REMAINING, "True", "SomeFinalizersRemain", text, now)
    else:
        set_condition(result, FINALIZERS_REMAINING, "False", "ContentHasNoFinalizers", "No finalizers remain", now)
    return result


def aggregated_status(namespace: Namespace, obstacles: Sequence[str], now: datetime) -> NamespaceStatus:
    """Return the status of a terminating namespace that waits only for aggregated APIs."""
    result = NamespaceStatus()
    result.CopyFrom(namespace.status)
    set_condition(result, CONTENT_REMAINING, "True", "SomeResourcesRemain", "; ".join(obstacles), now)
    return result


def _sorted(by_kind: Mapping[Kind, T]) -> list[tuple[Kind, T]]:
    return sorted(by_kind.items(), key=lambda each: each[0].qualified_plural)
