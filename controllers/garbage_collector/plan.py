"""Decides whether an object is deleted because of its owners, or waits for its dependents."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from enum import Enum
from typing import TYPE_CHECKING

from steersman.rules.nodes import heartbeats

from component_base.api_object import ApiObject

if TYPE_CHECKING:
    from steersman.meta.v1 import OwnerReference

ORPHAN, FOREGROUND = "orphan", "foregroundDeletion"


class OwnerState(Enum):
    """State of an owner."""

    PRESENT = "present"
    WAITING = "waiting for its dependents"
    ABSENT = "absent"


class Disposition(Enum):
    """Action for a dependent."""

    KEEP = "keep"
    DELETE = "delete"
    DELETE_FOREGROUND = "delete after its own dependents"
    DROP_REFERENCES = "forget the owners that are gone"


def owner_uids(obj: ApiObject) -> list[str]:
    """Return the owners that count. A node agent renews its Lease under the old owner if its Node is created again."""
    if obj.metadata.namespace == heartbeats.NODE_LEASES and obj.DESCRIPTOR.name == "Lease":
        return []
    return [reference.uid for reference in obj.metadata.owner_references]


def decide(obj: ApiObject, state_of: Callable[[OwnerReference], OwnerState]) -> Disposition:
    """Return the action for an object from the states of its owners: a single existing one keeps it."""
    references = list(obj.metadata.owner_references)
    if not references:
        return Disposition.KEEP
    states = [state_of(reference) for reference in references]
    if OwnerState.PRESENT in states:
        return Disposition.KEEP if all(state is OwnerState.PRESENT for state in states) else Disposition.DROP_REFERENCES
    if obj.metadata.HasField("deletion_timestamp"):
        return Disposition.KEEP
    return Disposition.DELETE_FOREGROUND if OwnerState.WAITING in states else Disposition.DELETE


def propagation_policy(obj: ApiObject, decided: Disposition) -> str:
    """Return how to delete an object. Unless an owner waits, the object's own finalizers choose."""
    if decided is Disposition.DELETE_FOREGROUND or FOREGROUND in obj.metadata.finalizers:
        return "Foreground"
    return "Orphan" if ORPHAN in obj.metadata.finalizers else "Background"


def waits_for_dependents(obj: ApiObject) -> bool:
    """Return whether an object is being deleted after its dependents."""
    return obj.metadata.HasField("deletion_timestamp") and FOREGROUND in obj.metadata.finalizers


def leaves_orphans(obj: ApiObject) -> bool:
    """Return whether an object is being deleted and leaves its dependents behind."""
    return obj.metadata.HasField("deletion_timestamp") and ORPHAN in obj.metadata.finalizers


def blocks(dependent: ApiObject, owner_uid: str) -> bool:
    """Return whether a dependent blocks the foreground deletion of its owner."""
    return any(o.uid == owner_uid and o.block_owner_deletion for o in dependent.metadata.owner_references)


def without_owners(references: Sequence[OwnerReference], uids: set[str]) -> list[OwnerReference]:
    """Return the references to owners other than these."""
    return [reference for reference in references if reference.uid not in uids]
