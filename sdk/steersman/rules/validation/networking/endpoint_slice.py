"""Rules of EndpointSlices."""

from __future__ import annotations

import ipaddress
from typing import TYPE_CHECKING

from steersman.errors import FieldViolation
from steersman.rules.validation import names
from steersman.rules.validation.meta import one_of
from steersman.rules.validation.names import violation
from steersman.rules.validation.networking.addresses import reachable

if TYPE_CHECKING:
    from steersman.discovery.v1 import EndpointHints, EndpointSlice

ENDPOINTS_MAX = 1000
PORTS_MAX = 100
ADDRESSES_MAX = 100
HINTS_MAX = 8
_VERSIONS = {"IPv4": 4, "IPv6": 6}


def endpoint_slice(obj: EndpointSlice) -> list[FieldViolation]:
    """Return the violations in a slice."""
    found = one_of("addressType", obj.address_type, (*_VERSIONS, "FQDN"))
    if len(obj.endpoints) > ENDPOINTS_MAX:
        found += violation("endpoints", f"{len(obj.endpoints)} endpoints, at most {ENDPOINTS_MAX}")
    if len(obj.ports) > PORTS_MAX:
        found += violation("ports", f"{len(obj.ports)} ports, at most {PORTS_MAX}")
    for index, endpoint in enumerate(obj.endpoints):
        field = f"endpoints[{index}].addresses"
        if not 0 < len(endpoint.addresses) <= ADDRESSES_MAX:
            found += violation(field, f"needs 1 to {ADDRESSES_MAX}")
        for address in endpoint.addresses:
            found += _address(field, obj.address_type, address)
        if endpoint.HasField("hostname"):
            found += names.label_1123(f"endpoints[{index}].hostname", endpoint.hostname)
        if endpoint.HasField("node_name"):
            found += names.subdomain(f"endpoints[{index}].nodeName", endpoint.node_name)
        found += _hints(f"endpoints[{index}].hints", endpoint.hints)
    seen: set[str] = set()
    for index, port in enumerate(obj.ports):
        if port.name:
            found += names.label_1123(f"ports[{index}].name", port.name)
        if port.name in seen:
            found += violation(f"ports[{index}].name", f"{port.name!r} is a duplicate name")
        seen.add(port.name)
        if port.HasField("app_protocol"):
            found += names.label_key(f"ports[{index}].appProtocol", port.app_protocol)
        found += one_of(f"ports[{index}].protocol", port.protocol, ("TCP", "UDP", "SCTP"))
        if port.HasField("port"):
            found += names.port_number(f"ports[{index}].port", port.port, lowest=0)
    return found


def _address(field: str, kind: str, address: str) -> list[FieldViolation]:
    if kind not in _VERSIONS:
        return names.subdomain(field, address)
    found = reachable(field, address)
    if not found and ipaddress.ip_address(address).version != _VERSIONS[kind]:
        found += violation(field, f"{names.show(address)} is not an {kind} address")
    return found


def _hints(field: str, hints: EndpointHints) -> list[FieldViolation]:
    found: list[FieldViolation] = []
    for shown, given, rule in (
        ("forZones", [zone.name for zone in hints.for_zones], names.label_value),
        ("forNodes", [node.name for node in hints.for_nodes], names.subdomain),
    ):
        if len(given) > HINTS_MAX:
            found += violation(f"{field}.{shown}", f"{len(given)} of them, at most {HINTS_MAX}")
        seen: set[str] = set()
        for index, name in enumerate(given):
            found += rule(f"{field}.{shown}[{index}].name", name)
            if name in seen:
                found += violation(f"{field}.{shown}[{index}].name", f"{name!r} is a duplicate")
            seen.add(name)
    return found
