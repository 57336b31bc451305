"""The ports of a cluster, and the parts that the command lines of its services have in common."""

from __future__ import annotations

import sys
from collections.abc import Mapping
from pathlib import Path

APISERVER_PORT, STORE_PORT, STORE_PEER_PORT = 6443, 2379, 2380
# Address of each node's DNS server: link-local, so that no query leaves the node.
DNS_ADDRESS = "169.254.20.10"
# File in a node's folder of volumes that exists if pods may have had some as block devices.
BLOCK_DEVICES = "block-devices"


def python(module: str, *arguments: str) -> list[str]:
    """Return the command line of a service of Steersman."""
    return [sys.executable, "-m", module, *arguments]


def tls(identity: Path, authority: Path) -> list[str]:
    """Return the flags of a server's identity, and of the CA of its clients."""
    return [f"--tls-cert-file={identity}", f"--tls-private-key-file={identity}", f"--client-ca-file={authority}"]


def initial_cluster(members: Mapping[str, str]) -> str:
    """Return the members of the store with their addresses, as its flag takes them."""
    return ",".join(f"{name}=https://{address}:{STORE_PEER_PORT}" for name, address in members.items())


def volumes_cleanup(folder: Path) -> list[str]:
    """Return the command that unmounts the volumes in a stopped machine's folder, and detaches their devices."""
    return python("addons.local_volumes", f"--root-dir={folder}", "--cleanup")
