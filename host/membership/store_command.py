"""Command lines of `steer store` on a machine with a control plane."""

from __future__ import annotations

import sys
from pathlib import Path

from host.plan.common_flags import STORE_PORT

STEER_STORE = (sys.executable, "-m", "steer.main", "store")


def client_endpoint(address: str) -> tuple[str, int]:
    """Return the host and the client port of a member at "HOST" or "HOST:PORT". Members have no IPv6 addresses."""
    host, _, port = address.partition(":")
    return host, int(port or STORE_PORT)


def store_command(address: str, pki: Path, *words: str | Path) -> list[str | Path]:
    """Return the command line of a subcommand that calls a member of the store.

    Args:
        address: address of the member.
        pki: certificates of a control plane.
        words: subcommand with its arguments.
    """
    identity = pki / "apiserver-store-client.pem"
    files = (f"--cacert={pki / 'store-ca.crt'}", f"--cert={identity}", f"--key={identity}")
    host, port = client_endpoint(address)
    return [*STEER_STORE, f"--endpoint=https://{host}:{port}", *files, *words]
