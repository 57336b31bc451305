"""Addresses of load balancers, recorded in a file so that they stay the same."""

from __future__ import annotations

import json
from ipaddress import ip_address
from pathlib import Path

from steersman._base import atomic_file

from host.load_balancers import Address, Network, choose


class AddressPool:
    """The addresses of a network, by the names of their load balancers."""

    def __init__(self, network: Network, path: Path) -> None:
        """Use the addresses of a network; the taken ones are in a file. A missing one counts as empty."""
        self._network = network
        self._path = path

    def _read(self) -> dict[str, Address]:
        """Return the taken addresses. Another process may have changed them, when it was the leader."""
        if not self._path.exists():
            return {}
        return {name: ip_address(address) for name, address in json.loads(self._path.read_text()).items()}

    def take(self, name: str, requested: str = "") -> Address:
        """Return the address of a load balancer, which a new one gets now.

        Raises:
            PoolExhausted: no address is free.
        """
        taken = self._read()
        if name not in taken:
            taken[name] = choose(self._network, taken, requested)
            self._write(taken)
        return taken[name]

    def release(self, name: str) -> None:
        """Free the address of a load balancer. Idempotent."""
        taken = self._read()
        if taken.pop(name, None) is not None:
            self._write(taken)

    def _write(self, taken: dict[str, Address]) -> None:
        # It syncs on the event loop, once for each new or deleted load balancer.
        atomic_file.write(self._path, json.dumps({name: str(address) for name, address in taken.items()}))
