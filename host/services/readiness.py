"""Signs that it is futile to wait for a start: a service that keeps failing, a node that stays not ready."""

from __future__ import annotations

import time
from collections.abc import Callable, Iterable

from steersman.core.v1.node_pb2 import Node
from steersman.rules.conditions import condition

from host.deadline import Deadline
from host.machine import Machine
from host.runtime import containerd
from host.services.program import ProgramState
from host.subprocesses import CommandFailed

# No node becomes ready without these. The failure of another service is a warning after the start.
ESSENTIAL = frozenset({"store", "apiserver", "controllers", "containerd", "nodeagent"})
STARTS_MAX = 4
# Reading the states of services takes no more than a tenth of the time, and happens once a second at most.
_PAUSE_FACTOR, _PAUSE_MIN_S = 10, 1.0
_IMPORT_RETRY_S = 1.0


class CrashLoops:
    """Finds the essential services of a machine that were started again and again."""

    def __init__(self, states: Callable[[], Iterable[ProgramState]], also: Iterable[str] = ()) -> None:
        """`states` reads the current states. `also` names further services that count as essential."""
        self._watched = ESSENTIAL.union(also)
        self._states = states
        self._starts: dict[str, set[float]] = {}
        self._next_s = time.monotonic() + _PAUSE_MIN_S

    def observe(self, states: Iterable[ProgramState]) -> list[str]:
        """Record states; return the names of the services that keep failing."""
        for state in states:
            if state.name in self._watched and state.since:
                self._starts.setdefault(state.name, set()).add(state.since)
        return sorted(name for name, starts in self._starts.items() if len(starts) >= STARTS_MAX)

    def find(self) -> list[str]:
        """Read the states if that is due; return the names of the services that keep failing."""
        began_s = time.monotonic()
        if began_s < self._next_s:
            return self.observe(())
        found = self.observe(self._states())
        self._next_s = began_s + max(_PAUSE_MIN_S, _PAUSE_FACTOR * (time.monotonic() - began_s))
        return found


def why_not_ready(node: Node | None, since_s: int = 0) -> str:
    """Return the message of a node's condition Ready; empty if the node was reported ready since a Unix time."""
    ready = condition(node, "Ready") if node is not None else None
    if ready is None or ready.last_heartbeat_time.seconds < since_s:
        return "its node agent has not reported yet"
    return "" if ready.status == "True" else str(ready.message or ready.reason or f"Ready is {ready.status}")


def import_images(machine: Machine, deadline: Deadline, check: Callable[[], None] = lambda: None) -> None:
    """Import the images that every node has, as soon as its containerd answers.

    Args:
        machine: the node.
        deadline: when to give up.
        check: called between attempts; raises an error if waiting is futile.

    Raises:
        CommandFailed: containerd refused an image, or did not answer.
    """
    while not machine.containerd_socket.exists():
        check()
        if deadline.has_passed():
            raise CommandFailed(["containerd"], f"has not opened its socket after {deadline.waited_s:.0f} s")
        time.sleep(containerd.RETRY_S)
    while True:
        try:
            containerd.import_own_images(machine, timeout_s=_IMPORT_RETRY_S)
            return
        except CommandFailed:
            check()
            if deadline.has_passed():
                raise
