"""The interface of a lab's machines."""

from __future__ import annotations

from abc import ABC, abstractmethod
from collections.abc import Iterable, Sequence
from dataclasses import dataclass

from host.errors import ClusterError


class DriverError(ClusterError):
    """A lab refuses a command. Nothing was changed; the message has the reason and the next step."""


@dataclass(frozen=True)
class Status:
    """The services of a lab's machines.

    Attributes:
        text: tables for people.
        is_healthy: whether all machines and services run.
    """

    text: str
    is_healthy: bool


class Driver(ABC):
    """The machines of one lab, which are given by their names.

    All methods raise DriverError if the lab refuses, and CommandFailed if a program fails. They can be repeated.
    """

    @property
    @abstractmethod
    def name(self) -> str:
        """Name of the lab, and of its cluster."""

    @property
    @abstractmethod
    def machines(self) -> list[str]:
        """The names of all machines."""

    @property
    @abstractmethod
    def nodes(self) -> list[str]:
        """The names of the machines that can be removed: those without a control plane."""

    @property
    def has_cluster(self) -> bool:
        """False for bare machines, without Steersman."""
        return True

    def node_name(self, machine: str) -> str:
        """Return the name of a machine's node."""
        return machine

    @abstractmethod
    def describe(self) -> str:
        """Return the text of a file from which `steer lab up` makes this lab."""

    @abstractmethod
    def status(self) -> Status:
        """Ask all machines for their services."""

    @abstractmethod
    def command(self, machine: str, words: Sequence[str], *, has_terminal: bool = False) -> list[str]:
        """Return the command line that runs a command on a machine."""

    @abstractmethod
    def log_command(self, machine: str, service: str, *, lines: int, follow: bool) -> list[str]:
        """Return the command line that shows the last lines of a service's log, or of all if it is empty."""

    @abstractmethod
    def stop(self, machines: Sequence[str]) -> None:
        """Shut machines down. Their disks stay."""

    @abstractmethod
    def cut(self, machines: Sequence[str]) -> None:
        """Cut the power of machines: nothing is written to their disks any more, and no packet leaves them."""

    @abstractmethod
    def start(self, machines: Sequence[str]) -> list[str]:
        """Start machines that are off, and wait until they are ready; return remarks for the user."""

    def pause(self, machines: Sequence[str]) -> None:
        """Freeze machines: they keep their memory, and neither run nor answer."""
        raise DriverError(f"the machines of the lab {self.name!r} cannot be paused; that needs the driver qemu or uml")

    def resume(self, machines: Sequence[str]) -> None:
        """Let paused machines run on."""
        raise DriverError(f"the machines of the lab {self.name!r} are never paused; steer lab start starts them")

    @abstractmethod
    def partition(self, groups: Sequence[Sequence[str]]) -> None:
        """Cut the network between groups, which contain each machine once. An earlier partition ends."""

    @abstractmethod
    def heal(self) -> None:
        """End a partition."""

    @abstractmethod
    def add_node(self, host: str) -> str:
        """Add a node, and wait until it is ready; return its name.

        Args:
            host: the machine, where the driver cannot make one; otherwise empty.
        """

    @abstractmethod
    def check_removable(self, machine: str) -> None:
        """Raise DriverError if a machine cannot be removed."""

    @abstractmethod
    def remove_node(self, machine: str) -> None:
        """Delete a machine without a control plane, with its data."""

    @abstractmethod
    def save_snapshot(self, name: str) -> None:
        """Keep the disks and the state of the stopped lab under a name."""

    @abstractmethod
    def restore_snapshot(self, name: str) -> None:
        """Replace the disks and the state of the stopped lab."""

    @abstractmethod
    def delete_snapshot(self, name: str) -> None:
        """Delete a snapshot."""

    @abstractmethod
    def snapshots(self) -> list[str]:
        """Return the names of all snapshots."""

    @abstractmethod
    def down(self) -> None:
        """Delete the lab with all of its data."""


def groups(machines: Sequence[str], words: Iterable[str]) -> list[list[str]]:
    """Return the groups of a partition: `n1,n2` and `n3`, or `n1,n2 | n3`. Machines that are not named form another.

    Raises:
        DriverError: a name is unknown or repeated, or there is one group only.
    """
    found = [[name.strip() for name in group.split(",") if name.strip()] for group in "|".join(words).split("|")]
    found = [group for group in found if group]
    named = [name for group in found for name in group]
    for name in named:
        check_machine(machines, name)
        if named.count(name) > 1:
            raise DriverError(f"the machine {name!r} is in the partition twice; name it once")
    rest = [name for name in machines if name not in named]
    found = [*found, *([rest] if rest else [])]
    if len(found) < 2:
        raise DriverError(f"a partition has two groups or more, such as: {machines[0]} | {','.join(machines[1:])}")
    return found


def check_machine(machines: Sequence[str], name: str) -> None:
    """Raise DriverError if a lab has no machine of a name."""
    if name not in machines:
        raise DriverError(f"the lab has no machine {name!r}; machines: {', '.join(machines)}")
