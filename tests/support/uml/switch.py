"""The network of machines: one namespace with a bridge, and a tap for each machine. Nothing leads out of it."""

from __future__ import annotations

import secrets
import sys
from contextlib import ExitStack
from types import TracebackType

from host.subprocesses import run
from lab import network
from tests.support import leftovers

BRIDGE = "fabric"
PREFIX = "198.18.1"


class Switch:
    """A network switch in its own namespace. Programs that start machines or connect to them run there."""

    def __init__(self, ports: int) -> None:
        """Create a switch with one port per machine."""
        self.namespace = f"uml{secrets.token_hex(3)}"
        self._ports = ports
        self._record = ExitStack()

    def __enter__(self) -> Switch:
        self._record.enter_context(leftovers.recorded(leftovers.remove_namespaces, self.namespace))
        run("ip", "netns", "add", self.namespace)
        script = [
            "link set lo up",
            f"link add {BRIDGE} type bridge forward_delay 0",
            f"address add {PREFIX}.1/24 dev {BRIDGE}",
            f"link set {BRIDGE} up",
        ]
        for port in range(self._ports):
            script += [
                f"tuntap add dev {tap(port)} mode tap",
                f"link set {tap(port)} master {BRIDGE}",
                f"link set {tap(port)} up",
            ]
        try:
            run("ip", "-n", self.namespace, "-batch", "-", stdin="\n".join(script) + "\n")
        except BaseException:
            network.remove(self.namespace)
            raise
        return self

    def __exit__(
        self, _type: type[BaseException] | None, _error: BaseException | None, _trace: TracebackType | None
    ) -> None:
        leftovers.remove_namespaces(self.namespace)
        self._record.close()

    def program(self, *arguments: str) -> list[str]:
        """Return the command that runs Python with these arguments at the switch."""
        return ["nsenter", f"--net={network.NAMESPACES / self.namespace}", sys.executable, *arguments]


def tap(port: int) -> str:
    """Return the device of a port."""
    return f"tap{port}"


def address(port: int) -> str:
    """Return the address of the machine at a port."""
    return f"{PREFIX}.{10 + port}"
