"""Rules of Endpoints."""

from __future__ import annotations

from typing import TYPE_CHECKING

from steersman.errors import FieldViolation
from steersman.rules.validation import names
from steersman.rules.validation.meta import one_of
from steersman.rules.validation.names import violation
from steersman.rules.validation.networking.addresses import reachable

if TYPE_CHECKING:
    from steersman.core.v1 import EndpointAddress, Endpoints

PROTOCOLS = ("TCP", "UDP", "SCTP")


def endpoints(obj: Endpoints) -> list[FieldViolation]:
    """Return the violations in Endpoints."""
    found: list[FieldViolation] = []
    for index, subset in enumerate(obj.subsets):
        here = f"subsets[{index}]"
        if not subset.addresses and not subset.not_ready_addresses:
            found += violation(here, "needs addresses or notReadyAddresses")
        for shown, addresses in (("addresses", subset.addresses), ("notReadyAddresses", subset.not_ready_addresses)):
            for number, address in enumerate(addresses):
                found += _address(f"{here}.{shown}[{number}]", address)
        for number, port in enumerate(subset.ports):
            at = f"{here}.ports[{number}]"
            if port.name:
                found += names.label_1123(f"{at}.name", port.name)
            elif len(subset.ports) > 1:
                found += violation(f"{at}.name", "required if there are several ports")
            found += names.port_number(f"{at}.port", port.port)
            found += one_of(f"{at}.protocol", port.protocol, PROTOCOLS)
            if port.HasField("app_protocol"):
                found += names.label_key(f"{at}.appProtocol", port.app_protocol)
    return found


def _address(field: str, address: EndpointAddress) -> list[FieldViolation]:
    found = reachable(f"{field}.ip", address.ip)
    if address.hostname:
        found += names.label_1123(f"{field}.hostname", address.hostname)
    if address.HasField("node_name"):
        found += names.subdomain(f"{field}.nodeName", address.node_name)
    return found
