"""A cache of results that depend on a spec alone. All pods of a workload have the same spec."""

from __future__ import annotations

from collections.abc import Callable
from typing import Generic, TypeVar

from google.protobuf.message import Message

T = TypeVar("T")

# Remembered specs, and their size at most.
SPECS_MAX, SPEC_BYTES_MAX = 256, 16_384


class SpecCache(Generic[T]):
    """Results by the bytes of the spec that they were computed from."""

    def __init__(self) -> None:
        self._known: dict[bytes, T] = {}

    def get(self, spec: Message, make: Callable[[], T]) -> T:
        """Return the result for a spec, made now if it is not known. Callers must not change it."""
        given = spec.SerializeToString()
        known = self._known.get(given)
        if known is None:
            known = make()
            if len(given) <= SPEC_BYTES_MAX:
                if len(self._known) >= SPECS_MAX:
                    del self._known[next(iter(self._known))]
                self._known[given] = known
        return known
