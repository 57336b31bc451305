"""Names and paths of a machine."""

from __future__ import annotations

from dataclasses import dataclass
from ipaddress import IPv4Address
from pathlib import Path


@dataclass(frozen=True)
class Machine:
    """One machine of a cluster.

    Attributes:
        name: host name; a node has the same name.
        address: its address in the network of all machines.
        home: folder with everything of it.
        namespace: its network namespace; empty: the computer's own.
    """

    name: str
    address: IPv4Address
    home: Path
    namespace: str = ""

    @property
    def supervisor_socket(self) -> Path:
        """Where its supervisor answers."""
        return self.home / "supervisor.sock"

    @property
    def containerd_socket(self) -> Path:
        """Where its containerd answers."""
        return self.home / "containerd.sock"

    @property
    def watch_relays(self) -> Path:
        """Directory of the sockets through which the services of a node share their watches."""
        return self.home / "relays"

    @property
    def power_lock(self) -> Path:
        """File that is locked while the machine has processes."""
        return self.home / "power.lock"

    @property
    def supervisor_config(self) -> Path:
        """Configuration file of its supervisor."""
        return self.home / "supervisor.conf"

    @property
    def logs(self) -> Path:
        """Folder of its services' logs."""
        return self.home / "logs"

    @property
    def volumes(self) -> Path:
        """Folder of its volumes, on a node."""
        return self.home / "volumes"

    @property
    def pki(self) -> Path:
        """Folder of its identities, on a node."""
        return self.home / "pki"
