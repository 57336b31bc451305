"""Command-line flags of the cluster DNS, and the settings that they mean."""

from __future__ import annotations

import argparse
import ipaddress
import socket
from pathlib import Path
from typing import TYPE_CHECKING

from steersman.server import flags

from addons.dns.resolv_conf import resolvers_in

if TYPE_CHECKING:
    from addons.dns.bootstrap import DnsSettings

# Link-local: the same on every node, and no query leaves it.
ADDRESS = "169.254.20.10"

EXAMPLES = """\
  python -m addons.dns --node-name n1 --config n1.config
  dig @169.254.20.10 web.default.svc.cluster.local
"""


def _address(text: str) -> str:
    try:
        return str(ipaddress.ip_address(text))
    except ValueError as error:
        raise argparse.ArgumentTypeError(str(error)) from None


def _networks(text: str) -> list[ipaddress.IPv4Network | ipaddress.IPv6Network]:
    try:
        return [ipaddress.ip_network(each) for each in text.split(",")]
    except ValueError as error:
        raise argparse.ArgumentTypeError(str(error)) from None


def parser() -> argparse.ArgumentParser:
    """Return the parser of the command line."""
    text = "Resolves the names of Services and pods for the pods of this node, and asks other resolvers for the rest."
    result = flags.parser("addons.dns", text, examples=EXAMPLES)
    flags.add_apiserver_flags(result)
    flags.add_watch_relay_flag(result)
    group = result.add_argument_group("DNS")
    group.add_argument("--node-name", default=socket.gethostname(), metavar="NAME", help="name of the Node object")
    group.add_argument(
        "--address", type=_address, default=ADDRESS, metavar="IP", help="address to listen on; created on this node"
    )
    group.add_argument("--port", type=int, default=53, metavar="PORT", help="port to listen on")
    group.add_argument("--cluster-domain", default="cluster.local", metavar="DOMAIN", help="domain of the cluster")
    group.add_argument(
        "--cluster-networks",
        type=_networks,
        metavar="CIDR,...",
        help="networks of pods and Services; other resolvers are not asked for the names of their addresses",
    )
    group.add_argument(
        "--resolv-conf",
        type=Path,
        default=Path("/etc/resolv.conf"),
        metavar="FILE",
        help="file with the resolvers for names outside the cluster; changes apply within a second",
    )
    return result


def settings_of(given: argparse.Namespace) -> DnsSettings:
    """Return the settings that the parsed flags mean."""
    from addons.dns.bootstrap import DnsSettings

    return DnsSettings(
        config=given.config,
        node_name=given.node_name,
        address=given.address,
        port=given.port,
        domain=given.cluster_domain,
        resolvers=[each for each in resolvers_in(given.resolv_conf) if each != given.address],
        resolv_conf=given.resolv_conf,
        watch_relay_dir=given.watch_relay_dir,
        networks=given.cluster_networks or (),
    )
