"""Checks the networks of pods and Services against each other, and against all that this machine uses."""

from __future__ import annotations

import json
from collections.abc import Container, Iterator
from contextlib import suppress
from dataclasses import dataclass
from ipaddress import IPv4Network, IPv6Network, ip_network
from pathlib import Path

from steersman.rules.nodes.round_trips import POD_ROUTES

from host import addresses
from host.errors import ClusterError
from host.plan.cluster_settings import FLAGS, ClusterSettings
from host.subprocesses import CommandFailed, run

RESOLVER_FILES = (
    Path("/etc/resolv.conf"),
    Path("/run/systemd/resolve/resolv.conf"),
    Path("/run/NetworkManager/no-stub-resolv.conf"),
)
# Shorter prefixes stand for "everything else", as 0.0.0.0/1 of a VPN does.
PREFIX_MIN = 8
_SUGGESTIONS = ("10.244", "10.96", "10.245", "10.97", "172.28", "172.29", "172.30", "100.124", "100.125")


class NetworkConflict(ClusterError):
    """A network of the cluster cannot be used on this machine; the message has cause and remedy."""


@dataclass(frozen=True)
class NetworkUse:
    """Addresses that the machine has or reaches.

    Attributes:
        network: the addresses.
        description: the use, for messages.
        is_in_main_table: whether it is a route that yields to narrower ones of the cluster.
    """

    network: IPv4Network | IPv6Network
    description: str
    is_in_main_table: bool = False


def check_new(address: str, cluster: ClusterSettings, given: Container[str]) -> list[str]:
    """Check the networks of a new cluster, of which the user chose the `given` fields; return warnings.

    Raises:
        NetworkConflict: a network is too small, or overlaps the other or one that the machine uses.
    """
    pods = IPv4Network(cluster.pods)
    services = IPv4Network(cluster.services)
    if "," in cluster.load_balancers and not cluster.dual_stack:
        raise NetworkConflict("--load-balancers has an IPv6 network, which needs --dual-stack")
    if pods.overlaps(services):
        raise NetworkConflict(f"--pod-network {pods} and --service-network {services} overlap")
    if pods.prefixlen > 23:
        raise NetworkConflict(f"--pod-network {pods} is too small: each node gets 256 addresses of it")
    uses = _uses(address)
    taken = [pods, services, *(use.network for use in uses)]
    free = (f"{each}.0.0/16" for each in _SUGGESTIONS if not any(map(ip_network(f"{each}.0.0/16").overlaps, taken)))
    warnings = []
    problems = []
    for field, network, use in _overlaps(cluster, uses):
        flag = f"--{FLAGS[field].name}"
        if _is_wider_route(use, network) and (field in given or network.version == 6):
            warnings.append(_hidden(use, network))
        elif network.version == 6:
            problems.append(f"the network {network} of --dual-stack {use.description}; remove that, or omit the flag")
        else:
            kept = f", or confirm it with {flag} {network}" if _is_wider_route(use, network) else ""
            remedy = f"choose another, such as {flag} {next(free, 'CIDR')}{kept}"
            problems.append(f"{flag} {network} {use.description}; {remedy}")
    if problems:
        raise NetworkConflict("\n".join(problems))
    return warnings


def check_existing(address: str, cluster: ClusterSettings) -> list[str]:
    """Check the networks of a cluster that this machine joins; return warnings.

    Raises:
        NetworkConflict: a network overlaps one that the machine uses.
    """
    warnings = []
    for field, network, use in _overlaps(cluster, _uses(address)):
        if not _is_wider_route(use, network):
            raise NetworkConflict(
                f"the cluster uses the network {network}, which {use.description}; change that on this machine, or "
                f"create the cluster with another --{FLAGS[field].name}"
            )
        warnings.append(_hidden(use, network))
    return warnings


def _is_wider_route(use: NetworkUse, network: IPv4Network | IPv6Network) -> bool:
    """Return whether a use is a summary, such as 10.0.0.0/8: only the user knows whether hosts are in the overlap."""
    return use.is_in_main_table and use.network.prefixlen < network.prefixlen


def _hidden(use: NetworkUse, network: IPv4Network | IPv6Network) -> str:
    return f"the cluster's network {network} {use.description}; other hosts in {network} become unreachable"


def _overlaps(
    cluster: ClusterSettings, uses: list[NetworkUse]
) -> Iterator[tuple[str, IPv4Network | IPv6Network, NetworkUse]]:
    """Yield field, network and the gravest use of each network of the cluster that overlaps any."""
    for field, texts in (("pods", cluster.pod_networks), ("services", cluster.service_networks)):
        for network in map(ip_network, texts.split(",")):
            if found := [use for use in uses if use.network.overlaps(network)]:
                yield field, network, next((use for use in found if not _is_wider_route(use, network)), found[0])


def _uses(address: str) -> list[NetworkUse]:
    uses = [_host(address, "the address of this machine")]
    # Without `ip`, the check of programs fails, and names all that is missing.
    with suppress(CommandFailed):
        uses += [_host(each.address, f"an address of {each.device}") for each in addresses.of_machine()]
        uses += _routes()
    return [*uses, *_resolvers()]


def _host(address: str, role: str) -> NetworkUse:
    return NetworkUse(ip_network(address), f"contains {address}, {role}")


def _routes() -> Iterator[NetworkUse]:
    for route in json.loads(run("ip", "-json", "route", "show", "table", "all") or "[]"):
        is_own = route.get("protocol") == str(POD_ROUTES) or addresses.is_of_cluster(
            route.get("dev"), route.get("metric")
        )
        if is_own or route.get("type", "unicast") != "unicast":
            continue
        hops = route.get("nexthops", [route])
        yield from (_host(hop["gateway"], "a gateway of this machine") for hop in hops if "gateway" in hop)
        # The default route, and routes of other protocols such as MPLS, have no network.
        with suppress(ValueError):
            network = ip_network(route.get("dst", ""))
            table = f" in table {route['table']}" if "table" in route else ""
            if network.prefixlen >= PREFIX_MIN:
                yield NetworkUse(network, f"overlaps the route to {network} on {hops[0].get('dev')}{table}", not table)


def _resolvers() -> Iterator[NetworkUse]:
    for path in RESOLVER_FILES:
        with suppress(OSError):
            for words in map(str.split, path.read_text(errors="replace").splitlines()):
                if len(words) > 1 and words[0] == "nameserver":
                    with suppress(ValueError):
                        yield _host(words[1], f"a DNS server in {path}")
