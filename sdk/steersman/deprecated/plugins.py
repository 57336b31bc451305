"""Methods of the values that scheduler plugins get, as of release 0.1.0."""

from __future__ import annotations

from steersman.rules import tolerations


def tolerates(self: object, taint: object) -> bool:
    """Return whether this toleration covers a taint."""
    return tolerations.tolerates(self, taint)
