"""Back-off for the replacement of pods that fail repeatedly."""

from __future__ import annotations

from collections import OrderedDict
from collections.abc import Mapping
from dataclasses import dataclass
from typing import TYPE_CHECKING, TypeVar

if TYPE_CHECKING:
    from controllers.ownership.kinds import Owned

M = TypeVar("M", bound="Owned")
# Where pods replace each other: the uid of their owner, and a node or an ordinal.
Place = tuple[str, str]

BASE_S, LIMIT_S = 1.0, 900.0
# A place without a failure for this long starts over.
FORGET_S = 2 * LIMIT_S
PLACES_MAX = 10_000


@dataclass
class _Place:
    pod: str
    delay_s: float
    since_s: float


class FailureBackoff:
    """Delays by place, such as a DaemonSet's node: 1 s after the first failed pod, then twice as long for each."""

    def __init__(self) -> None:
        self._places: OrderedDict[Place, _Place] = OrderedDict()

    def split(self, failed: Mapping[Place, M], now_s: float) -> tuple[list[M], float | None]:
        """Return the pods that may be replaced now, and the seconds until the next one.

        Args:
            failed: failed pods by place; each counts once.
            now_s: monotonic time.
        """
        remaining = {place: self._remaining_s(place, pod.metadata.uid, now_s) for place, pod in failed.items()}
        due = [failed[place] for place, seconds in remaining.items() if seconds <= 0]
        return due, min((seconds for seconds in remaining.values() if seconds > 0), default=None)

    def _remaining_s(self, place: Place, pod_uid: str, now_s: float) -> float:
        known = self._places.get(place)
        if known is None or known.pod != pod_uid:
            delay_s = BASE_S
            if known is not None and now_s - known.since_s < FORGET_S:
                delay_s = min(LIMIT_S, known.delay_s * 2)
            known = self._places[place] = _Place(pod_uid, delay_s, now_s)
            self._places.move_to_end(place)
            if len(self._places) > PLACES_MAX:
                self._places.popitem(last=False)
        return known.since_s + known.delay_s - now_s
