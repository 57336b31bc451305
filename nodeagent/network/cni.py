"""The network configuration that containerd gives to the CNI plugins: one bridge, addresses from the node's pod CIDR.

netproxy creates the routes to pods of other nodes and the masquerading rules.
"""

from __future__ import annotations

import ipaddress
import json
import os
import re
from collections.abc import Sequence
from pathlib import Path

from steersman._base import atomic_file

CNI_VERSION = "0.4.0"
FILE_NAME = "10-steersman.conflist"
NETWORK_NAME = "steersman"
_MTU = re.compile(r',\s*"mtu": \d+')


class CidrError(ValueError):
    """The pod CIDR of a node is invalid.

    Attributes:
        cidr: the invalid value.
    """

    def __init__(self, cidr: str) -> None:
        super().__init__(f"pod CIDR {cidr!r} is not a network")
        self.cidr = cidr


def conflist(cidrs: Sequence[str], *, bridge: str, state: Path, mtu: int = 0) -> str:
    """Return the configuration as JSON.

    Args:
        cidrs: pod CIDRs of this node, one per IP family.
        bridge: name of the bridge.
        state: directory in which the IPAM plugin records allocated addresses; unique per node.
        mtu: MTU of the pods' interfaces; 0: the kernel's default.

    Raises:
        CidrError: one of the CIDRs is not a network.
    """
    ranges: list[list[dict[str, str]]] = []
    routes: list[dict[str, str]] = []
    for cidr in cidrs:
        try:
            network = ipaddress.ip_network(cidr)
        except ValueError as error:
            raise CidrError(cidr) from error
        ranges.append([{"subnet": str(network)}])
        routes.append({"dst": "0.0.0.0/0" if network.version == 4 else "::/0"})
    bridge_plugin: dict[str, object] = {
        "type": "bridge",
        "bridge": bridge,
        "isGateway": True,
        # Replace the address of an existing bridge, which may be from another pod CIDR.
        "forceAddress": True,
        "ipMasq": False,
        "hairpinMode": True,
        "ipam": {"type": "host-local", "ranges": ranges, "routes": routes, "dataDir": str(state)},
    }
    if mtu:
        bridge_plugin["mtu"] = mtu
    portmap = {"type": "portmap", "capabilities": {"portMappings": True}, "snat": True}
    document = {"cniVersion": CNI_VERSION, "name": NETWORK_NAME, "plugins": [bridge_plugin, portmap]}
    return json.dumps(document, indent=2) + "\n"


def missing_plugins(bin_dir: Path) -> list[str]:
    """Return the plugins that the configuration needs and the folder lacks."""
    return [name for name in ("bridge", "host-local", "portmap", "loopback") if not os.access(bin_dir / name, os.X_OK)]


def differs_beyond_mtu(folder: Path, text: str) -> bool:
    """Return whether a configuration exists, and differs from this one in more than the MTU."""
    path = folder / FILE_NAME
    return path.exists() and _MTU.sub("", path.read_text()) != _MTU.sub("", text)


def write(folder: Path, text: str) -> bool:
    """Replace the configuration atomically; return whether it changed.

    Raises:
        OSError: the folder cannot be written to.
    """
    path = folder / FILE_NAME
    if path.exists() and path.read_text() == text:
        return False
    folder.mkdir(parents=True, exist_ok=True)
    # Not synced: the agent writes it again at its start if it differs.
    atomic_file.write(path, text, sync=False)
    return True
