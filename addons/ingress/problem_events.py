"""Reports problems of Ingresses and Gateways as events, once for each lasting problem."""

from __future__ import annotations

from collections.abc import Iterable
from typing import TYPE_CHECKING, Any

from steersman.clock import Clock
from steersman.controller.event_recorder import EventRecorder

if TYPE_CHECKING:
    pass

# Events are kept for an hour, and a lasting problem should have one.
REPORT_AGAIN_S = 1800.0
# Takes back the warning with the same message.
SOLVED = "Solved"


class ProblemEvents:
    """Remembers which problems were reported."""

    def __init__(self, recorder: EventRecorder, clock: Clock) -> None:
        """Create it."""
        self._recorder = recorder
        self._clock = clock
        self._reported: dict[str, tuple[float, list[tuple[str, str]]]] = {}

    def report(self, problems: Iterable[tuple[Any, list[tuple[str, str]]]]) -> None:
        """Report the problems of all objects, each as reason and message."""
        now, before = self._clock.monotonic(), self._reported
        self._reported = {}
        for about, found in problems:
            at, known = before.get(about.metadata.uid, (-REPORT_AGAIN_S, []))
            if found != known or now - at >= REPORT_AGAIN_S:
                at = now
                for _, text in {*known} - {*found}:
                    self._recorder.event(about, "Normal", SOLVED, text)
                for reason, text in found:
                    self._recorder.event(about, "Warning", reason, text)
            self._reported[about.metadata.uid] = at, found
