"""Networks from which requests may come, as the router compares them."""

from __future__ import annotations

from ipaddress import ip_network

NETWORKS_MAX = 200

Network = tuple[tuple[int, ...], tuple[int, ...]]
"""The bytes of a network's address, and of its mask."""


def networks(text: str) -> tuple[Network, ...]:
    """Return networks and addresses that are separated by commas.

    Raises:
        ValueError: the text has another form.
    """
    parts = [part.strip() for part in text.split(",")]
    if len(parts) > NETWORKS_MAX:
        raise ValueError(f"at most {NETWORKS_MAX} networks are allowed")
    found = [ip_network(part, strict=False) for part in parts]
    return tuple((tuple(each.network_address.packed), tuple(each.netmask.packed)) for each in found)


EVERYWHERE = networks("0.0.0.0/0,::/0")
