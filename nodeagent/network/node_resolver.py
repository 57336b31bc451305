"""The resolver configuration of the node, as pods can use it."""

from __future__ import annotations

from collections.abc import Sequence
from pathlib import Path

from nodeagent.pod.config import dns

UPSTREAM_FILES = (Path("/run/systemd/resolve/resolv.conf"), Path("/run/NetworkManager/no-stub-resolv.conf"))
"""Where local caches list the servers that they ask."""


def read(path: Path) -> dns.ResolverConfig:
    """Return the contents of a resolv.conf; empty if it cannot be read."""
    try:
        return dns.parse(path.read_text(errors="replace"))
    except OSError:
        return dns.ResolverConfig()


def for_pod_network(node: dns.ResolverConfig, cluster_dns: Sequence[str]) -> dns.ResolverConfig:
    """Return the node's configuration with servers that pods reach from a network namespace of their own."""
    return dns.without_loopback(node, map(read, UPSTREAM_FILES), cluster_dns)
