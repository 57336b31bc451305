"""Names, paths and addresses of a lab, as pure functions."""

from __future__ import annotations

import os
import re
from dataclasses import dataclass, field
from ipaddress import IPv4Network, IPv6Address, IPv6Network
from pathlib import Path

from host.errors import ClusterError
from host.machine import Machine
from host.plan.common_flags import APISERVER_PORT

ROOT_VARIABLE = "STEERSMAN_LAB_ROOT"
ROOT = Path("/var/lib/steersman/lab")
NAME = re.compile(r"[a-z0-9](?:[-a-z0-9]{0,20}[a-z0-9])?")
DEFAULT_NAME = "lab"
NODES_MAX = 32
CONTROL_PLANES = (1, 3, 5)

# 198.18.0.0/15 is reserved for tests (RFC 2544) and not routed on the internet: a call from outside of the lab's
# namespaces, made by mistake, reaches no stranger.
FABRIC_NETWORK = IPv4Network("198.18.0.0/24")
# Part of the fabric's network.
BALANCER_NETWORK = IPv4Network("198.18.0.128/25")
# With IPv6, each address in the fabric's network has a partner that ends in the same number.
FABRIC_NETWORK_IPV6 = IPv6Network("fd00:198:18::/64")
BALANCER_NETWORK_IPV6 = IPv6Network("fd00:198:18::80/121")
UPLINK_NETWORK = IPv4Network("198.18.255.0/24")
# Unix socket paths end where the kernel's address structure does.
SOCKET_PATH_MAX = 107


class LayoutError(ClusterError, ValueError):
    """The name or size of the lab is invalid."""


def base_directory() -> Path:
    """Return the directory of all labs."""
    return Path(os.environ.get(ROOT_VARIABLE) or ROOT)


def base_of_user() -> Path:
    """Return the directory of the user's own labs."""
    return Path(os.environ.get(ROOT_VARIABLE) or Path.home() / ".steer" / "lab")


def address_ipv6(machine: Machine) -> IPv6Address:
    """Return a machine's IPv6 address on the fabric, if the lab has both IP families."""
    return FABRIC_NETWORK_IPV6[int(machine.address) - int(FABRIC_NETWORK[0])]


@dataclass(frozen=True)
class Lab:
    """A lab of a name, a number of nodes, and an odd number of machines with a control plane."""

    name: str
    count: int = 3
    base: Path = field(default_factory=base_directory)
    control_planes: int = 1

    def __post_init__(self) -> None:
        if not NAME.fullmatch(self.name):
            rule = "lower-case letters, digits and '-', at most 22, beginning and ending with a letter or digit"
            raise LayoutError(f"{self.name!r} is not a name for a lab ({rule})")
        if not 1 <= self.count <= NODES_MAX:
            raise LayoutError(f"{self.count} nodes: a lab has 1 to {NODES_MAX}")
        if self.control_planes not in CONTROL_PLANES:
            numbers = ", ".join(map(str, CONTROL_PLANES))
            raise LayoutError(
                f"{self.control_planes} control planes: a lab has {numbers}, because the store needs a majority"
            )
        longest = self.home / "machines" / "n32" / "nodeagent" / "plugins_registry" / "local.sock"
        if len(str(longest)) > SOCKET_PATH_MAX:
            remedy = f"{ROOT_VARIABLE}=DIRECTORY names another place for clusters"
            raise LayoutError(f"{self.home} is too long a path for sockets below it; {remedy}")

    @property
    def home(self) -> Path:
        """Directory with all files of the lab."""
        return self.base / self.name

    @property
    def pki(self) -> Path:
        """Folder of certificates and keys."""
        return self.home / "pki"

    @property
    def state(self) -> Path:
        """State file of the lab."""
        return self.home / "lab.json"

    @property
    def remote_config(self) -> Path:
        """Client configuration for other computers, if the lab listens to them."""
        return self.home / "remote.config"

    @property
    def volumes(self) -> Path:
        """Folder with one folder for each volume."""
        return self.home / "volumes"

    @property
    def registry(self) -> Path:
        """Folder of the registry: pushed images, and the cache of pulled ones."""
        return self.home / "registry"

    def socket(self, control: Machine, service: str) -> Path:
        """Return where a service of a control plane answers on this computer."""
        folder = self.home if control == self.control else control.home
        return folder / f"{service}.sock"

    def sockets(self, service: str) -> str:
        """Return the addresses of a service in all control planes, as clients take them."""
        return ",".join(f"unix:{self.socket(control, service)}" for control in self.controls)

    @property
    def cgroup(self) -> str:
        """Cgroup below which all containers of the lab run."""
        return f"/steersman/{self.name}"

    @property
    def namespace_prefix(self) -> str:
        """Prefix of the names of the lab's network namespaces."""
        return f"steer-{self.name}."

    def _machine(self, name: str, number: int) -> Machine:
        """Return the machine with a number in the fabric's network."""
        home = self.home / "machines" / name
        return Machine(name, FABRIC_NETWORK[number], home, self.namespace_prefix + name)

    @property
    def control(self) -> Machine:
        """The machine of the first control plane; its namespace is the fabric."""
        return self._machine("control", 1)

    @property
    def controls(self) -> list[Machine]:
        """The machines with a control plane: control, control2, ..."""
        return [self.control, *(self._machine(f"control{n}", n) for n in range(2, self.control_planes + 1))]

    @property
    def nodes(self) -> list[Machine]:
        """The nodes' machines: n1, n2, ..."""
        return [self._machine(f"n{number}", 10 + number) for number in range(1, self.count + 1)]

    @property
    def machines(self) -> list[Machine]:
        """The machines of the control planes and the nodes'."""
        return [*self.controls, *self.nodes]

    @property
    def apiservers(self) -> str:
        """The addresses of all apiservers, as clients take them."""
        return ",".join(f"{control.address}:{APISERVER_PORT}" for control in self.controls)

    @property
    def uplink(self) -> Machine:
        """Return the machine of the uplink's processes, which run in the host's network namespace."""
        return Machine("uplink", UPLINK_NETWORK[100], self.home / "machines" / "uplink")
