"""Leads traffic to pods through VXLAN where the other node is not in this node's network.

Every node has the same device. Its hardware address follows from the node's address, so nodes need not tell each other:

    route      10.244.2.0/24 via 198.51.100.12 dev pods-vxlan onlink
    neighbour  198.51.100.12 has 02:00:c6:33:64:0c
    bridge     02:00:c6:33:64:0c is at 198.51.100.12
"""

from __future__ import annotations

import hashlib
import json
import socket
from collections.abc import Iterable
from contextlib import suppress

import structlog
from steersman.rules.nodes.round_trips import POD_ROUTES

from netproxy.host import devices, nftables, subprocesses
from netproxy.host.pod_routes import Route
from netproxy.host.subprocesses import ProgramError
from netproxy.rules.family import IPV4, IPV6, Family, family_of

log = structlog.get_logger(__name__)

DEVICES = {IPV4: "pods-vxlan", IPV6: "pods-vxlan6"}
IDENTIFIER = 4096
PORT = 8472


def _table(family: Family) -> str:
    return f"{family.nft} steersman-tunnel"


def guard_input(own_network: str, family: Family) -> str:
    """Return `nft -f` input that keeps the node's own pods out of the tunnel.

    Otherwise a pod could send another pod packets with any source. Masquerading would make them look like this node's,
    so other nodes cannot tell.
    """
    table = _table(family)
    return (
        f"add table {table}\ndelete table {table}\nadd table {table}\n"
        f"add chain {table} prerouting {{ type filter hook prerouting priority -300; }}\n"
        f"add rule {table} prerouting {family.nft} saddr {own_network} udp dport {PORT} drop\n"
    )


def hardware_address(address: str) -> str:
    """Return the hardware address of a node's tunnel device."""
    if family_of(address) is IPV6:
        # An IPv6 address is too long, so a part of its hash stands for it.
        end = hashlib.sha256(socket.inet_pton(socket.AF_INET6, address)).digest()[:4]
        return ":".join(f"{byte:02x}" for byte in b"\x02\x06" + end)
    return ":".join(f"{byte:02x}" for byte in b"\x02\x00" + socket.inet_aton(address))


def tunnel_commands(routes: Iterable[Route], device: str) -> tuple[list[str], list[str]]:
    """Return the input of `bridge -batch` and of `ip -batch` that leads these routes through the tunnel."""
    bridge, ip = [], []
    for route in sorted(routes):
        hardware = hardware_address(route.via)
        bridge.append(f"fdb replace {hardware} dev {device} dst {route.via} self permanent")
        ip.append(f"neigh replace {route.via} lladdr {hardware} dev {device} nud permanent")
        ip.append(f"route replace {route.destination} via {route.via} dev {device} onlink proto {POD_ROUTES}")
    return bridge, ip


async def lead_through(routes: frozenset[Route], own_network: str, family: Family) -> None:
    """Lead routes through the tunnel, whose device is created when it is first needed.

    Args:
        routes: routes whose next hop is in another network.
        own_network: network of this node's pods; its first address is that of the device.
        family: IP family of the routes.

    Raises:
        ProgramError: the kernel has no VXLAN, or the other nodes cannot be reached at all.
    """
    device = DEVICES[family]
    await _create_device(device, sorted({route.via for route in routes}), own_network)
    if own_network:
        try:
            await nftables.apply(guard_input(own_network, family))
        except ProgramError as error:
            log.warning("pods can send packets into the tunnel between nodes", error=error.stderr.strip())
    bridge, ip = tunnel_commands(routes, device)
    # Go on after a node that has reported a useless address.
    await subprocesses.run(["bridge", "-force", "-batch", "-"], text="\n".join(bridge) + "\n")
    await subprocesses.run(["ip", f"-{family.version}", "-force", "-batch", "-"], text="\n".join(ip) + "\n")


async def remove(family: Family) -> None:
    """Remove the tunnel of an IP family. Idempotent.

    Raises:
        ProgramError: permission is missing.
    """
    await devices.delete(DEVICES[family])
    with suppress(ProgramError):
        # Without nft there is no table.
        await nftables.apply(f"add table {_table(family)}\ndelete table {_table(family)}\n")


async def _underlay(peers: Iterable[str]) -> tuple[str, str]:
    """Return this node's address and device towards the first node that is behind a router."""
    refused = ""
    for peer in peers:
        try:
            route = json.loads(await subprocesses.run(["ip", "-json", "route", "get", peer]))[0]
        except ProgramError as error:
            refused = error.stderr.strip()
            continue
        # Others have reported a useless address, such as a loopback one.
        if "gateway" in route and "prefsrc" in route:
            return route["prefsrc"], route["dev"]
    raise ProgramError("ip", 0, refused or "no node is behind a router")


async def _create_device(device: str, peers: Iterable[str], own_network: str) -> None:
    """Create the device unless it exists. The kernel makes its MTU smaller by the headers of the tunnel."""
    own, underlay = await _underlay(peers)
    if not await devices.exists(device):
        words = f"id {IDENTIFIER} dstport {PORT} local {own} dev {underlay} nolearning".split()
        await subprocesses.run(["ip", "link", "add", device, "address", hardware_address(own), "type", "vxlan", *words])
    if own_network:
        address = f"{own_network.partition('/')[0]}/{family_of(own_network).bits}"
        await subprocesses.run(["ip", "address", "replace", address, "dev", device])
    await subprocesses.run(["ip", "link", "set", device, "up"])
