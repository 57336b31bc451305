"""Taints and tolerations."""

from __future__ import annotations

import re
from collections.abc import Iterable
from typing import Any

from steersman.core.v1 import Taint, Toleration

# Set by node agents on new nodes, and removed by the cloud-controller-manager.
UNINITIALIZED = "node.cloudprovider.kubernetes.io/uninitialized"

_INTEGER = re.compile(r"-?[0-9]+")


def tolerates(toleration: Any, taint: Any) -> bool:
    """Return whether a toleration covers a taint; both are messages, or values with the same fields.

    An empty effect means all effects, and an empty key with `Exists` all keys.
    """
    if toleration.effect and toleration.effect != taint.effect:
        return False
    if toleration.key and toleration.key != taint.key:
        return False
    operator, value = toleration.operator, toleration.value
    if operator == "Exists":
        return True
    if operator in ("", "Equal"):
        return bool(toleration.key) and value == taint.value
    if operator in ("Gt", "Lt") and _INTEGER.fullmatch(value) and _INTEGER.fullmatch(taint.value):
        return int(taint.value) > int(value) if operator == "Gt" else int(taint.value) < int(value)
    return False


def toleration_s(tolerations: Iterable[Toleration], taint: Taint) -> int | None:
    """Return the seconds for which a NoExecute taint is tolerated; None: without a limit."""
    matching = [each for each in tolerations if tolerates(each, taint)]
    if not all(each.HasField("toleration_seconds") for each in matching):
        return None
    return max(0, min((each.toleration_seconds for each in matching), default=0))
