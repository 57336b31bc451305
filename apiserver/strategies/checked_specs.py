"""Specs of pods that were checked before: all pods of a workload have the same, and so have all versions of a pod."""

from __future__ import annotations

from collections.abc import Callable
from hashlib import blake2b
from typing import TYPE_CHECKING, Generic, TypeVar

if TYPE_CHECKING:
    from steersman.core.v1 import PodSpec

T = TypeVar("T")

SPECS_MAX = 4096


class CheckedSpecs(Generic[T]):
    """Remembers the specs in which a check has found nothing. It must depend on the spec alone."""

    def __init__(self, check: Callable[[PodSpec], list[T]]) -> None:
        self._check = check
        self._faultless: dict[bytes, None] = {}

    def check(self, spec: PodSpec) -> list[T]:
        """Return what the check finds in a spec."""
        # Users choose the bytes, so the digest has to be one of cryptography.
        digest = blake2b(spec.SerializeToString(), digest_size=32).digest()
        if digest in self._faultless:
            return []
        found = self._check(spec)
        if not found:
            if len(self._faultless) >= SPECS_MAX:
                del self._faultless[next(iter(self._faultless))]
            self._faultless[digest] = None
        return found
