"""Watches that the services of a node share, so that the apiserver sends a change to each node once.

    node agent   relays Services
    netproxy     relays EndpointSlices

A relay serves the kind's rpc `Watch` from an informer, on a unix socket in the directory of `--watch-relay-dir`. Its
clients go to the apiserver whenever it cannot serve them. docs/design/0038 has the reasons.
"""

from __future__ import annotations

from pathlib import Path

from steersman.kinds import Kind


def socket_of(directory: Path, kind: Kind) -> Path:
    """Return the socket of a kind's relay."""
    return directory / f"{kind.plural}.sock"
