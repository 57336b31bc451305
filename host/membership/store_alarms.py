"""The alarms of the store, for `steer status`."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from pathlib import Path

from host.membership.store_command import store_command
from host.subprocesses import CommandFailed, run


def read_alarms(addresses: Iterable[str], pki: Path, prefix: Sequence[str] = ()) -> list[str]:
    """Return the alarms that the first responding member knows, each with its remedy; none if no member responds.

    Args:
        addresses: addresses of members.
        pki: certificates of a control plane.
        prefix: a command that enters the network of the members.
    """
    for address in addresses:
        try:
            output = run(*prefix, *store_command(address, pki, "alarms"))
        except CommandFailed:
            continue
        return [f"store alarm {line}" for line in output.splitlines()]
    return []
