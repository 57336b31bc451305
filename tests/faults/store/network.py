"""The network between members: a namespace for each member, with losses for each direction."""

from __future__ import annotations

import secrets
import sys
from collections.abc import Iterable
from contextlib import ExitStack
from types import TracebackType

from host.subprocesses import run
from lab import network
from lab.layout import Lab
from lab.machines import process_tree
from tests.store.cluster import Place
from tests.support import leftovers

MEMBERS = "abc"


class FaultyNetwork:
    """Namespaces that are joined by a bridge and have no route outside. Clients run in the bridge's namespace."""

    def __init__(self, name: str) -> None:
        """Use the network of this name, which another process may have created."""
        self.name = name
        self._lab = Lab(name, len(MEMBERS))
        self._nodes = dict(zip(MEMBERS, self._lab.nodes, strict=True))
        self._record = ExitStack()

    @classmethod
    def new(cls) -> FaultyNetwork:
        return cls(f"faults{secrets.token_hex(3)}")

    def __enter__(self) -> FaultyNetwork:
        self._record.enter_context(leftovers.recorded(leftovers.remove_namespaces, self._lab.namespace_prefix))
        try:
            network.ensure(self._lab)
        except BaseException:
            self._remove()
            raise
        return self

    def __exit__(
        self, _type: type[BaseException] | None, _error: BaseException | None, _trace: TracebackType | None
    ) -> None:
        self.end_processes()
        self._remove()

    def end_processes(self) -> None:
        """Kill all processes in the namespaces, and remove all losses."""
        process_tree.end_all([machine.namespace for machine in self._lab.machines], grace_s=0)
        self.lose(())

    def _remove(self) -> None:
        for machine in self._lab.machines:
            network.remove(machine.namespace)
        self._record.close()

    @property
    def bridge(self) -> str:
        """The namespace of the bridge."""
        return self._lab.control.namespace

    @property
    def places(self) -> dict[str, Place]:
        return {name: Place(str(node.address), _inside(node.namespace)) for name, node in self._nodes.items()}

    def program(self, *arguments: str) -> list[str]:
        """Return the command that runs Python with these arguments in the bridge's namespace."""
        return [*_inside(self.bridge), sys.executable, *arguments]

    def lose(self, ways: Iterable[tuple[str, str]], share: float = 0.0) -> None:
        """Lose all packets from the first to the second of each pair, and a share of all others. Replaces earlier
        losses.
        """
        ways = set(ways)
        for receiver, node in self._nodes.items():
            rules = [
                f"-A INPUT -s {self._nodes[sender].address} -j DROP" for sender in MEMBERS if (sender, receiver) in ways
            ]
            if share:
                others = ",".join(str(other.address) for other in self._nodes.values())
                rules.append(f"-A INPUT -s {others} -m statistic --mode random --probability {share} -j DROP")
            table = "\n".join(["*filter", ":INPUT ACCEPT [0:0]", *rules, "COMMIT", ""])
            run(*_inside(node.namespace), "iptables-restore", stdin=table)


def _inside(namespace: str) -> list[str]:
    return ["nsenter", f"--net={network.NAMESPACES / namespace}"]
