"""Rules of IP addresses and networks."""

from __future__ import annotations

import ipaddress
from collections.abc import Sequence
from typing import TYPE_CHECKING

from steersman.errors import FieldViolation
from steersman.rules.validation import names
from steersman.rules.validation.meta import one_of
from steersman.rules.validation.names import show, violation

if TYPE_CHECKING:
    from steersman.core.v1 import LoadBalancerIngress, LoadBalancerStatus
    from steersman.networking.v1 import IngressLoadBalancerIngress, IngressLoadBalancerStatus

Network = ipaddress.IPv4Network | ipaddress.IPv6Network


def address(field: str, text: str) -> list[FieldViolation]:
    """Require an IP address."""
    try:
        if "%" in text:
            # Zones are only valid on one machine.
            raise ValueError(text)
        ipaddress.ip_address(text)
    except ValueError:
        return violation(field, f"{show(text)} is not an IP address" if text else "required")
    return []


def network(field: str, text: str, found: list[FieldViolation]) -> Network | None:
    """Parse a network such as "192.0.2.0/24". If it is invalid, add a violation and return None."""
    try:
        if not text.partition("/")[2].isdecimal():
            raise ValueError(text)
        return ipaddress.ip_network(text, strict=False)
    except ValueError:
        found += violation(field, f"{show(text)} is not a network in CIDR notation")
        return None


def load_balancer(field: str, status: LoadBalancerStatus | IngressLoadBalancerStatus) -> list[FieldViolation]:
    """Require a valid load balancer status: its ingress points."""
    found: list[FieldViolation] = []
    points: Sequence[LoadBalancerIngress | IngressLoadBalancerIngress] = status.ingress
    for index, point in enumerate(points):
        here = f"{field}.ingress[{index}]"
        if point.ip:
            found += address(f"{here}.ip", point.ip)
        if point.hostname:
            found += names.subdomain(f"{here}.hostname", point.hostname)
            if not address("", point.hostname):
                found += violation(f"{here}.hostname", f"{point.hostname} is an IP address: use the field ip")
        if hasattr(point, "ip_mode") and point.HasField("ip_mode"):
            found += one_of(f"{here}.ipMode", point.ip_mode, ("VIP", "Proxy"))
            if not point.ip:
                found += violation(f"{here}.ipMode", "not allowed without ip")
    return found


def reachable(field: str, text: str) -> list[FieldViolation]:
    """Require an address that a Service may forward to: not a loopback, link-local or local multicast one."""
    found = address(field, text)
    if found:
        return found
    parsed = ipaddress.ip_address(text)
    if isinstance(parsed, ipaddress.IPv6Address) and parsed.ipv4_mapped is not None:
        parsed = parsed.ipv4_mapped
    for what, wrong in (
        ("unspecified", parsed.is_unspecified),
        ("loopback", parsed.is_loopback),
        ("link-local", parsed.is_link_local),
        ("link-local multicast", _is_local_multicast(parsed)),
    ):
        if wrong:
            return violation(field, f"{text} is a {what} address")
    return []


def _is_local_multicast(parsed: ipaddress.IPv4Address | ipaddress.IPv6Address) -> bool:
    return parsed in ipaddress.ip_network("224.0.0.0/24" if parsed.version == 4 else "ff02::/16")
