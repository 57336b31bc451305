"""The records of the cluster's domain, as Kubernetes' DNS specification defines them.

    Service web in shop, port http            web.shop.svc.cluster.local        A    10.96.0.7
                                              _http._tcp.web.shop.svc...        SRV  80 web.shop.svc.cluster.local
    headless Service db, pod with hostname    db.shop.svc.cluster.local         A    one for each ready pod
                                              db-0.db.shop.svc.cluster.local    A    10.244.1.5
    ExternalName                              api.shop.svc.cluster.local        CNAME

Names are lower-case, without the last dot.
"""

from __future__ import annotations

import ipaddress
from collections import Counter, defaultdict
from collections.abc import Hashable, Iterable, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass

from steersman.core.v1.service_pb2 import Service
from steersman.discovery.v1.endpoint_slice_pb2 import Endpoint, EndpointSlice
from steersman.rules.services.endpoints import takes_requests

TTL_S = 5
A, CNAME, SOA, PTR, TXT, AAAA, SRV = 1, 5, 6, 12, 16, 28, 33
VERSION = "1.1.0"

# By name and type.
Records = Mapping[str, Mapping[int, frozenset["ResourceRecord"]]]


@dataclass(frozen=True)
class ResourceRecord:
    """The value of a record.

    Attributes:
        value: an address, a name or a text.
        port: port of an SRV record.
    """

    value: str
    port: int = 0


def address_type(address: str) -> int:
    """Return A or AAAA."""
    return AAAA if ":" in address else A


def reverse_name(address: str) -> str:
    """Return the name of an address for reverse look-ups."""
    return ipaddress.ip_address(address).reverse_pointer


def _address_of(name: str) -> ipaddress.IPv4Address | ipaddress.IPv6Address | None:
    """Return the address of a reverse name; None for other names."""
    labels = name.split(".")[-3::-1]
    with suppress(ValueError):
        if name.endswith(".in-addr.arpa"):
            return ipaddress.IPv4Address(".".join(labels))
        if name.endswith(".ip6.arpa"):
            return ipaddress.IPv6Address(bytes.fromhex("".join(labels)))
    return None


def _hostname(endpoint: Endpoint, address: str) -> str:
    """Return the label of an endpoint: its hostname, or its address with dashes."""
    return str(endpoint.hostname) or address.replace(".", "-").replace(":", "-")


def records_of(service: Service, slices: Iterable[EndpointSlice], domain: str) -> Records:
    """Return the records of a Service.

    Args:
        service: the Service.
        slices: its EndpointSlices; they count only for a headless Service.
        domain: the cluster's domain.
    """
    found: dict[str, dict[int, set[ResourceRecord]]] = defaultdict(lambda: defaultdict(set))
    spec, name = service.spec, f"{service.metadata.name}.{service.metadata.namespace}.svc.{domain}".lower()
    if spec.type == "ExternalName":
        found[name][CNAME].add(ResourceRecord(spec.external_name.rstrip(".").lower()))
    elif spec.cluster_ip not in ("", "None"):
        for address in spec.cluster_ips or [spec.cluster_ip]:
            found[name][address_type(address)].add(ResourceRecord(address))
            found[reverse_name(address)][PTR].add(ResourceRecord(name))
        for port in spec.ports:
            if port.name:
                found[f"_{port.name}._{port.protocol or 'TCP'}.{name}".lower()][SRV].add(
                    ResourceRecord(name, port.port)
                )
    else:
        for endpoint_slice in slices:
            _add_endpoints(found, service, endpoint_slice, name)
    return {each: {kind: frozenset(values) for kind, values in types.items()} for each, types in found.items()}


def _add_endpoints(
    found: dict[str, dict[int, set[ResourceRecord]]], service: Service, endpoint_slice: EndpointSlice, name: str
) -> None:
    for endpoint in endpoint_slice.endpoints:
        if not takes_requests(endpoint) and not service.spec.publish_not_ready_addresses:
            continue
        for address in endpoint.addresses:
            own_name = f"{_hostname(endpoint, address)}.{name}".lower()
            found[name][address_type(address)].add(ResourceRecord(address))
            found[own_name][address_type(address)].add(ResourceRecord(address))
            if endpoint.hostname:
                found[reverse_name(address)][PTR].add(ResourceRecord(own_name))
            for port in endpoint_slice.ports:
                if port.name:
                    service_name = f"_{port.name}._{port.protocol or 'TCP'}.{name}".lower()
                    found[service_name][SRV].add(ResourceRecord(own_name, port.port))


class Zone:
    """All records of the cluster, by the Service that they come from.

    Attributes:
        domain: the cluster's domain.
        generation: changes with every change of a record.
    """

    def __init__(self, domain: str, networks: Sequence[ipaddress.IPv4Network | ipaddress.IPv6Network] = ()) -> None:
        """Create the zone of a domain, and of the reverse names of these networks."""
        self._networks = networks
        self.domain = domain.strip(".").lower()
        self.generation = 0
        self._services: dict[Hashable, Records] = {}
        self._records: dict[str, dict[int, Counter[ResourceRecord]]] = {}
        # Names that have no records, but names below them that do: they exist.
        self._parents: Counter[str] = Counter()
        version = {f"dns-version.{self.domain}": {TXT: frozenset({ResourceRecord(VERSION)})}}
        self.replace("", version)

    def replace(self, service: Hashable, records: Records) -> None:
        """Replace the records of a Service; empty ones remove it."""
        before = self._services.pop(service, {})
        if records:
            self._services[service] = records
        if before == records:
            return
        self.generation += 1
        self._add(records, 1)
        self._add(before, -1)

    def _add(self, records: Records, count: int) -> None:
        for name, types in records.items():
            held = self._records.setdefault(name, {})
            for kind, values in types.items():
                counter = held.setdefault(kind, Counter())
                for value in values:
                    counter[value] += count
                    if not counter[value]:
                        del counter[value]
                if not counter:
                    del held[kind]
            if not held:
                del self._records[name]
            parent = name.partition(".")[2]
            while parent:
                self._parents[parent] += count
                if not self._parents[parent]:
                    del self._parents[parent]
                parent = parent.partition(".")[2]

    def find(self, name: str) -> Mapping[int, Iterable[ResourceRecord]] | None:
        """Return the records of a name by type; None if the name does not exist."""
        found = self._records.get(name)
        if found is not None:
            return found
        if name in self._parents or name == self.domain:
            return {}
        return self._pod(name)

    def _pod(self, name: str) -> Mapping[int, Iterable[ResourceRecord]] | None:
        """Return the record of a name such as 10-244-1-5.shop.pod.cluster.local, which contains the address."""
        label, _, rest = name.partition(".")
        namespace, _, place = rest.partition(".")
        if place != f"pod.{self.domain}" or not namespace:
            return None
        for separator in (".", ":"):
            try:
                address = str(ipaddress.ip_address(label.replace("-", separator)))
            except ValueError:
                continue
            return {address_type(address): [ResourceRecord(address)]}
        return None

    def contains(self, name: str) -> bool:
        """Return whether a name belongs to this zone, whether it exists or not."""
        if name == self.domain or name.endswith((f".{self.domain}", ".svc")) or name in self._records:
            return True
        # With `ndots:5` a client appends the node's search domains to a full name before it tries the name itself.
        if f".svc.{self.domain}." in name or f".pod.{self.domain}." in name:
            return True
        address = _address_of(name)
        return address is not None and any(address in network for network in self._networks)
