"""Graceful deletion: how an object is marked, and when it can be removed."""

from __future__ import annotations

from typing import TYPE_CHECKING

from google.protobuf.timestamp_pb2 import Timestamp
from steersman.meta.v1.options_pb2 import DeleteOptions

from apiserver import errors
from apiserver.registry.strategy import Strategy
from apiserver.registry.system_fields import copy_of
from component_base.api_object import ApiObject

if TYPE_CHECKING:
    from steersman.meta.v1 import ObjectMeta

# The last second that a protobuf timestamp can represent.
TIMESTAMP_MAX = 253402300799
ORPHAN, FOREGROUND = "orphan", "foregroundDeletion"
_FINALIZERS = {"Orphan": ORPHAN, "Foreground": FOREGROUND, "Background": ""}


def mark_for_deletion(obj: ApiObject, options: DeleteOptions, strategy: Strategy, now: Timestamp) -> ApiObject:
    """Return the object with its deletion timestamp, grace period and propagation finalizers.

    A later delete can shorten the grace period, never extend it.

    Raises:
        BadRequest: the options are invalid.
    """
    requested_s = options.grace_period_seconds if options.HasField("grace_period_seconds") else None
    if requested_s is not None and requested_s < 0:
        # As in Kubernetes.
        requested_s = 1
    grace_s = strategy.grace_period_s(obj, requested_s)
    marked = copy_of(obj)
    metadata = marked.metadata
    if strategy.deletion_finalizer not in ("", *metadata.finalizers) and not metadata.HasField("deletion_timestamp"):
        metadata.finalizers.append(strategy.deletion_finalizer)
    _set_propagation(metadata, options, strategy.default_propagation)
    if metadata.HasField("deletion_timestamp") and metadata.deletion_grace_period_seconds <= grace_s:
        return marked
    if not metadata.HasField("deletion_timestamp") and metadata.generation:
        metadata.generation += 1
    metadata.deletion_grace_period_seconds = grace_s
    metadata.deletion_timestamp.CopyFrom(Timestamp(seconds=min(now.seconds + grace_s, TIMESTAMP_MAX)))
    return marked


def _set_propagation(metadata: ObjectMeta, options: DeleteOptions, default: str) -> None:
    """Record the propagation policy as a finalizer, which the garbage collector acts on.

    The policy of this request wins over one recorded earlier, and that one over the kind's default.
    """
    policy = options.propagation_policy
    if not policy and options.HasField("orphan_dependents"):
        policy = "Orphan" if options.orphan_dependents else "Background"
    if not policy and not metadata.HasField("deletion_timestamp") and FOREGROUND not in metadata.finalizers:
        policy = default
    if not policy:
        return
    if policy not in _FINALIZERS:
        raise errors.BadRequest("options.propagation_policy", f"{policy!r} is not one of {', '.join(_FINALIZERS)}")
    finalizers = [name for name in metadata.finalizers if name not in (ORPHAN, FOREGROUND)]
    if _FINALIZERS[policy]:
        finalizers.append(_FINALIZERS[policy])
    metadata.ClearField("finalizers")
    metadata.finalizers.extend(finalizers)


def can_be_removed(obj: ApiObject) -> bool:
    """Return whether an object is marked for deletion, and neither a grace period nor a finalizer holds it."""
    metadata = obj.metadata
    return (
        metadata.HasField("deletion_timestamp")
        and not metadata.deletion_grace_period_seconds
        and not metadata.finalizers
        and not (hasattr(obj, "spec") and getattr(obj.spec, "finalizers", None))
    )
