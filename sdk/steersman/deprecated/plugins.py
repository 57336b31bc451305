"""Methods of the values that scheduler plugins get, as of release 33aeb18."""

from __future__ import annotations

from steersman.rules import tolerations


def tolerates(self: object, taint: object) -> bool:
    """Return whether this toleration covers a taint."""
    return tolerations.tolerates(self, taint)
