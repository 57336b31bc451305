"""The uplink of a lab: user-mode networking (slirp4netns) to registries and the internet.

The fabric's machine gets a device whose traffic slirp4netns turns into ordinary connections of the computer. So the
computer's own network is not changed, and its routes, resolvers and VPNs apply. Nothing comes in this way. The loopback
of the computer stays out of reach, but for a proxy that the environment names.

    pod, node -> 198.18.0.1 (fabric) -> uplink0 -> slirp4netns -> the computer's connections
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass
from urllib.parse import urlsplit, urlunsplit

from host.plan.cluster_settings import PODS, SERVICES
from host.subprocesses import run
from lab import network
from lab.layout import FABRIC_NETWORK, UPLINK_NETWORK, Lab

PROGRAM = "slirp4netns"
DEVICE = "uplink0"
# Addresses that slirp4netns answers at: the computer's loopback, and its resolver.
LOOPBACK, RESOLVER = UPLINK_NETWORK[2], UPLINK_NETWORK[3]
_PROXIES = ("http_proxy", "https_proxy", "HTTP_PROXY", "HTTPS_PROXY")
_NO_PROXY = ("no_proxy", "NO_PROXY")
_INSIDE = ("localhost", "127.0.0.0/8", str(FABRIC_NETWORK), PODS, SERVICES, ".svc", ".cluster.local")


@dataclass(frozen=True)
class Proxies:
    """Proxy settings inside a lab.

    Attributes:
        environment: the variables.
        loopback_ports: ports on the computer's loopback that they name.
    """

    environment: Mapping[str, str]
    loopback_ports: frozenset[int]


def proxies(environment: Mapping[str, str]) -> Proxies:
    """Translate proxy variables: a proxy on the computer's loopback has another address inside the lab."""
    found: dict[str, str] = {}
    ports: set[int] = set()
    for name in _PROXIES:
        value = environment.get(name, "")
        if not value:
            continue
        url = urlsplit(value if "://" in value else f"http://{value}")
        if url.hostname in ("localhost", "::1") or (url.hostname or "").startswith("127."):
            port = url.port or 80
            ports.add(port)
            credentials, at, _ = url.netloc.rpartition("@")
            url = url._replace(netloc=f"{credentials}{at}{LOOPBACK}:{port}")
        found[name] = urlunsplit(url)
    if found:
        for name in _NO_PROXY:
            outside = environment.get(name, "")
            found[name] = ",".join(filter(None, (outside, *_INSIDE)))
    return Proxies(found, frozenset(ports))


def command(lab: Lab, chosen: Proxies) -> list[str]:
    """Return the command line of the uplink, which runs in the host's network namespace."""
    return [
        PROGRAM,
        "--configure",
        "--mtu=65520",
        f"--cidr={UPLINK_NETWORK}",
        *([] if chosen.loopback_ports else ["--disable-host-loopback"]),
        "--netns-type=path",
        str(network.NAMESPACES / lab.control.namespace),
        DEVICE,
    ]


def rules(chosen: Proxies) -> str:
    """Return the rules for forwarding, as input of `iptables-restore`."""
    lines = ["*nat", f"-A POSTROUTING -s {FABRIC_NETWORK} -o {DEVICE} -j MASQUERADE", "COMMIT", "*filter"]
    for chain in ("FORWARD", "OUTPUT"):
        lines += [f"-A {chain} -d {LOOPBACK} -p tcp --dport {port} -j ACCEPT" for port in sorted(chosen.loopback_ports)]
        lines.append(f"-A {chain} -d {LOOPBACK} -j REJECT")
    return "\n".join([*lines, "COMMIT", ""])


def open_way(lab: Lab, chosen: Proxies) -> None:
    """Allow forwarding from nodes to the uplink. Idempotent.

    Raises:
        CommandFailed: a program failed.
    """
    inside = ("nsenter", f"--net={network.NAMESPACES / lab.control.namespace}")
    # Addresses of Services and pods that no rule rewrites must not leave the lab.
    for cidr in (SERVICES, PODS):
        run("ip", "-n", lab.control.namespace, "route", "replace", "unreachable", cidr)
    run(*inside, "iptables-restore", "--wait", stdin=rules(chosen))
    run(*inside, "sh", "-c", "echo 1 >/proc/sys/net/ipv4/ip_forward")


def close_way(lab: Lab) -> None:
    """Forbid forwarding to the uplink. Idempotent."""
    inside = ("nsenter", f"--net={network.NAMESPACES / lab.control.namespace}")
    run(*inside, "sh", "-c", "echo 0 >/proc/sys/net/ipv4/ip_forward")
