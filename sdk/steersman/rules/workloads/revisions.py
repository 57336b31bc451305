"""Revisions of Deployments, which their ReplicaSets carry as an annotation."""

from __future__ import annotations

from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from steersman.messages.types import Object

# An int64; Python refuses to convert thousands of digits.
_DIGITS_MAX = 19
REVISION = "deployment.kubernetes.io/revision"
HISTORY = "deployment.kubernetes.io/revision-history"


def revision_of(replica_set: Object) -> int:
    """Return the revision in a ReplicaSet's annotation; 0 if it is missing or invalid."""
    text = replica_set.metadata.annotations.get(REVISION, "0")
    return int(text) if text.isdecimal() and len(text) <= _DIGITS_MAX else 0
