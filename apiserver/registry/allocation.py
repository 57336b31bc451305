"""Allocation of cluster IPs and node ports.

A value is reserved by a key that is created in the transaction that writes the object, so two apiservers can never
allocate the same one. The choice here is only a proposal. It is made again if another writer was faster.
"""

from __future__ import annotations

import ipaddress
import random

from steersman.rules.services.ip_families import family_of

from apiserver import errors
from apiserver.config import ServiceRange
from apiserver.registry.strategy import AllocationRequest
from apiserver.storage.interface import CreateKey, Storage
from component_base.api_object import ApiObject

PREFIX = "/registry/ranges/"
CLUSTER_IPS, NODE_PORTS = "clusterips", "nodeports"
GUESSES = 4


def allocation_key(range_name: str, value: str) -> str:
    """Return the key that reserves a value."""
    return f"{PREFIX}{range_name}/{value}"


def _static_band(count: int, *, share: int, size_max: int) -> int:
    """Return the number of values at the start of a range that are allocated last, by Kubernetes' formula.

    Manifests with fixed values, such as the node port 30080, rely on finding them free.
    """
    return min(max(16, count // share), size_max) if count > 16 else 0


class Allocator:
    """Proposes free cluster IPs and node ports."""

    def __init__(self, storage: Storage, ranges: ServiceRange, source: random.Random) -> None:
        self._storage = storage
        self._networks = {family_of(cidr): ipaddress.ip_network(cidr) for cidr in ranges.cluster_cidrs}
        self._ports = range(ranges.node_port_low, ranges.node_port_high + 1)
        self._source = source

    async def assign(self, obj: ApiObject, requests: list[AllocationRequest], owner: str) -> list[CreateKey]:
        """Write free values into the object where it requests any; return the reservations to create with the write.

        Raises:
            RangeExhausted: no value is free.
            BadRequest: a requested value is outside the range.
        """
        reservations: list[CreateKey] = []
        taken: dict[str, set[str]] = {}
        for request in requests:
            value = request.value
            if value:
                self._check(request.range, value)
            else:
                value = await self._guess_free_address(request) if request.range == CLUSTER_IPS else ""
                if not value:
                    if request.range not in taken:
                        page = await self._storage.list(f"{PREFIX}{request.range}/")
                        taken[request.range] = {item.key.rpartition("/")[2] for item in page.items}
                    value = self._free(request, taken[request.range])
                    taken[request.range].add(value)
                request.put(obj, value)
            reservation = CreateKey(allocation_key(request.range, value), owner.encode())
            if reservation not in reservations:
                reservations.append(reservation)
        return reservations

    def _check(self, name: str, value: str) -> None:
        if name == CLUSTER_IPS:
            try:
                inside = any(ipaddress.ip_address(value) in network for network in self._networks.values())
            except ValueError:
                inside = False
            if not inside:
                networks = " or ".join(map(str, self._networks.values()))
                raise errors.BadRequest("spec.clusterIP", f"{value} is not an address of {networks}")
        elif int(value) not in self._ports:
            span = f"{self._ports.start} to {self._ports.stop - 1}"
            raise errors.BadRequest("spec.ports[].nodePort", f"{value} is not in the range {span}")

    async def _guess_free_address(self, request: AllocationRequest) -> str:
        """Return a free address without reading all reservations; empty if the range is nearly full."""
        for _ in range(GUESSES):
            candidate = self._random_address(request)
            if await self._storage.get(allocation_key(CLUSTER_IPS, candidate)) is None:
                return candidate
        return ""

    def _random_address(self, request: AllocationRequest) -> str:
        network = self._networks[request.family]
        low = _static_band(network.num_addresses, share=16, size_max=256)
        return str(network[self._source.randrange(max(1, low), network.num_addresses - 1)])

    def _free(self, request: AllocationRequest, taken: set[str]) -> str:
        if request.range == NODE_PORTS:
            free_ports = [port for port in self._ports if str(port) not in taken]
            first = self._ports.start + _static_band(len(self._ports), share=32, size_max=128)
            return self._pick([str(port) for port in [p for p in free_ports if p >= first] or free_ports], "node port")
        network = self._networks[request.family]
        for _ in range(64):
            candidate = self._random_address(request)
            if candidate not in taken:
                return candidate
        free = (str(network[index]) for index in range(1, network.num_addresses - 1))
        return self._pick([address for address in free if address not in taken], "cluster IP")

    def _pick(self, free: list[str], what: str) -> str:
        if not free:
            raise errors.RangeExhausted(what)
        return self._source.choice(free)
