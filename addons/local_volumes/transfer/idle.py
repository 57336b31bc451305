"""Finds the transfers that the controllers have abandoned, as when they could not reach this node to end them."""

from __future__ import annotations

import time
from collections.abc import Iterable

IDLE_S = 24 * 3600.0


class IdleTransfers:
    """The time of the last call for each volume. It starts anew with the driver."""

    def __init__(self) -> None:
        self._used_s: dict[str, float] = {}

    def touch(self, volume: str) -> None:
        """Note a call."""
        self._used_s[volume] = time.monotonic()

    def among(self, volumes: Iterable[str]) -> set[str]:
        """Return the idle ones of all volumes with a transfer, and forget other volumes."""
        now_s = time.monotonic()
        self._used_s = known = {volume: self._used_s.get(volume, now_s) for volume in volumes}
        return {volume for volume, used_s in known.copy().items() if now_s - used_s > IDLE_S}
