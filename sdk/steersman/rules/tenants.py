"""The tenant of a namespace. A name can pass to another tenant; only a restored namespace continues an earlier one."""

from __future__ import annotations

from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from steersman.core.v1 import Namespace

# On a restored object: the UID that it had.
RESTORED_FROM = "steersman.io/restored-from"
# On a restored namespace: all UIDs that it had, oldest first, separated by commas. The apiserver maintains it.
EARLIER_UIDS = "steersman.io/earlier-uids"
EARLIER_UIDS_MAX = 32
# On a volume: NAMESPACE_UID/CLAIM_UID. With the claim's UID, a rewritten claimRef voids it.
BOUND_IN = "steersman.io/bound-in"


def earlier_uids(namespace: Namespace) -> list[str]:
    """Return the UIDs of the deleted namespaces that a namespace continues, oldest first."""
    annotations = namespace.metadata.annotations
    named = f"{annotations.get(EARLIER_UIDS, '')},{annotations.get(RESTORED_FROM, '')}".split(",")
    return list(dict.fromkeys(filter(None, named)))[-EARLIER_UIDS_MAX:]
