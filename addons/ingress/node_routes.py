"""Routes to the pods, via their nodes, for a machine that is no node itself."""

from __future__ import annotations

import asyncio
from collections.abc import Iterable
from ipaddress import ip_address, ip_network

import structlog
from steersman.core.v1 import Node
from steersman.rules.nodes.round_trips import POD_ROUTES

log = structlog.get_logger(__name__)


def routes(nodes: Iterable[Node]) -> dict[str, str]:
    """Return the address of the node by network of its pods."""
    found: dict[str, str] = {}
    for node in nodes:
        addresses = [ip_address(each.address) for each in node.status.addresses if each.type == "InternalIP"]
        for network in map(ip_network, node.spec.pod_cidrs):
            for address in addresses:
                if address.version == network.version:
                    found.setdefault(str(network), str(address))
    return found


async def apply(wanted: dict[str, str], present: dict[str, str]) -> None:
    """Add, change and remove routes."""
    commands = [
        f"route replace {net} via {via} proto {POD_ROUTES}" for net, via in wanted.items() if present.get(net) != via
    ]
    commands += [f"route del {net} proto {POD_ROUTES}" for net in present if net not in wanted]
    if not commands:
        return
    process = await asyncio.create_subprocess_exec(
        "ip", "-force", "-batch", "-", stdin=asyncio.subprocess.PIPE, stderr=asyncio.subprocess.PIPE
    )
    _, errors = await process.communicate("\n".join(commands).encode())
    if process.returncode:
        log.warning("cannot set all routes to pods", error=errors.decode(errors="replace").strip())
