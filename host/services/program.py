"""A service as a program that is kept running."""

from __future__ import annotations

import shutil
import sys
from collections.abc import Iterable, Sequence
from dataclasses import dataclass
from pathlib import Path

# As in Kubernetes: the services of a node go last, and before them critical pods, such as those of a control plane.
NODE_OOM_SCORE_ADJ, CONTROL_OOM_SCORE_ADJ = -999, -997
# In the environment of a service: the version of Steersman that it is to run.
BUILD_VARIABLE = "STEERSMAN_BUILD"


@dataclass(frozen=True)
class Program:
    """A service and its command line.

    Attributes:
        name: its name.
        command: the command line.
        stop_wait_s: seconds between SIGTERM and SIGKILL.
        niceness: yields the processor to services with a lower value.
        oom_score_adj: the lower, the later the kernel's OOM killer takes it; 0: as any other program.
        environment_file: lines `NAME='VALUE'`, read at each start. Unlike a unit, it can hold credentials.
        guard: for a program that is not Steersman's, a command that checks something and then runs its arguments.
        priority: a supervisor starts lower values first; 0: after those, in the order of names.
    """

    name: str
    command: list[str]
    stop_wait_s: int = 5
    niceness: int = 0
    oom_score_adj: int = 0
    environment_file: Path | None = None
    guard: Sequence[str] = ()
    priority: int = 0

    @property
    def is_own(self) -> bool:
        """Whether it is a service of Steersman, and not another program."""
        return self.command[:2] == [sys.executable, "-m"]

    def words(self, log_level: str) -> list[str]:
        """Return the command line with the log level for Steersman's own services, and the path for others."""
        if self.is_own:
            return [*self.command, f"--log-level={log_level}"]
        return [*self.guard, shutil.which(self.command[0]) or self.command[0], *self.command[1:]]

    def nice_words(self, log_level: str) -> list[str]:
        """Return the command line with its niceness and variables, for service managers without such settings."""
        nice = ["nice", f"--adjustment={self.niceness}"] if self.niceness else []
        source = 'set -a; [ ! -e "$0" ] || . "$0"; exec "$@"'
        shell = ["/bin/sh", "-c", source, str(self.environment_file)] if self.environment_file else []
        return [*nice, *shell, *self.words(log_level)]


@dataclass(frozen=True)
class ProgramState:
    """State of a service.

    Attributes:
        name: the service.
        state: the name that systemd or supervisor has for the state.
        pid: its process in the machine's PID namespace; 0 if it does not run.
        since: when it was started, seconds since the epoch; 0: never.
        is_failing: whether it has ended by itself, and does not run again.
    """

    name: str
    state: str
    pid: int
    since: float
    is_failing: bool


def in_stop_order(services: Iterable[str]) -> list[str]:
    """Sort services that are stopped together.

    The node agent reports its stop to the apiserver, and the apiserver deletes its lease from the store. Without that,
    the node counts as lost during a slow restart, and its pods are evicted.
    """
    rank = {"nodeagent": -1, "apiserver": 1, "store": 2}
    return sorted(services, key=lambda name: (rank.get(name, 0), name))
