"""Power of a machine with User-Mode Linux: `lab.virtual.process`, with a kernel that is confined to its directory."""

from __future__ import annotations

from collections.abc import Sequence

from host.machine import Machine
from lab.uml import kernel
from lab.virtual import process
from lab.virtual.process import OFF_WITHIN_S, cut, is_on, wait_until_off

__all__ = ["OFF_WITHIN_S", "cut", "is_on", "start", "wait_until_off"]


def start(machine: Machine, command: Sequence[str]) -> None:
    """Run the kernel of a machine that is off; return at once. Its console goes to `console.log`."""
    process.start(machine, kernel.confined(machine.home, list(command)))
