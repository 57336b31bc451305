"""`python -m host.load_balancers`: gives Services of the type LoadBalancer addresses of the machines' network.

It is the cloud provider of a cluster without a cloud. The Services themselves say which addresses are taken, so any
control plane can go on. A node answers for each address (netproxy `--announce-load-balancers`).
"""

from __future__ import annotations

import argparse
import asyncio
from collections.abc import Callable, Container, Iterable, Iterator
from contextlib import suppress
from ipaddress import IPv4Address, IPv4Network, IPv6Address, IPv6Network, ip_address, ip_network
from itertools import chain
from pathlib import Path

from steersman import errors
from steersman.client import Api, connect
from steersman.cloud.v1.cloud_provider_pb2 import (
    DeleteLoadBalancerRequest,
    DeleteLoadBalancerResponse,
    EnsureLoadBalancerRequest,
)
from steersman.cloud_provider import CALLERS, SERVICE, CloudProvider, handler
from steersman.config import load
from steersman.controller.informer import Informer
from steersman.core.v1.node_pb2 import Node
from steersman.core.v1.service_pb2 import LoadBalancerStatus, Service
from steersman.rules.services.ip_families import IPV4, IPV6
from steersman.server import flags, logs
from steersman.server.run import StartError, run
from typing_extensions import override

Address = IPv4Address | IPv6Address
Network = IPv4Network | IPv6Network

EXAMPLES = """\
  python -m host.load_balancers --network 10.0.0.192/27 --config cloud-controllers.config --socket /run/cloud.sock \\
      --tls-cert-file cloud-provider.pem --tls-private-key-file cloud-provider.pem --client-ca-file ca.crt
"""


def choose(network: Network, taken: Container[Address], requested: str) -> Address:
    """Return the requested address if it is a free one of a network, otherwise the first free one.

    Raises:
        Exhausted: no address is free.
    """
    candidates: Iterable[Address] = network.hosts()
    with suppress(ValueError):
        wanted = ip_address(requested)
        is_reserved = network.num_addresses > 2 and wanted in (network.network_address, network.broadcast_address)
        if wanted in network and not is_reserved:
            candidates = chain([wanted], candidates)
    free = next((address for address in candidates if address not in taken), None)
    if free is None:
        raise errors.Exhausted(f"all addresses of {network} are taken; delete a load balancer")
    return free


class LoadBalancerAddresses(CloudProvider):
    """The address pool of load balancers, and the base of the providers of labs and containers."""

    def __init__(
        self, services: Informer[Service], networks: Iterable[Network], nodes: Informer[Node] | None = None
    ) -> None:
        """Give out addresses of one network for each IP family, except for the addresses of the nodes."""
        self._services = services
        self._node_informer = nodes
        self._networks = {IPV4 if each.version == 4 else IPV6: each for each in networks}
        # By uid of the Service, with the name of its load balancer: chosen, and not seen in its status yet.
        self._pending: dict[str, tuple[str, list[Address]]] = {}
        services.on_change(self._forget_pending)

    @property
    def informers(self) -> list[Informer[Service] | Informer[Node]]:
        """The informers that have to run."""
        return [self._services, *([] if self._node_informer is None else [self._node_informer])]

    def _forget_pending(self, old: Service | None, new: Service | None) -> None:
        uid = next(each for each in (new, old) if each is not None).metadata.uid
        if uid in self._pending and (new is None or _addresses_of(new) == self._pending[uid][1]):
            del self._pending[uid]

    @override
    async def ensure_load_balancer(self, request: EnsureLoadBalancerRequest) -> LoadBalancerStatus:
        for informer in self.informers:
            await informer.synced()
        uid, spec = request.service.metadata.uid, request.service.spec
        families = [family for family in spec.ip_families or [IPV4] if family in self._networks]
        if not families:
            raise errors.Invalid("the cluster has no IPv6 addresses for load balancers; add IPv4 to spec.ipFamilies")
        held = {service.metadata.uid: _addresses_of(service) for service in self._services.shared.list()}
        recorded = held.pop(uid, [])
        _, pending = self._pending.get(uid, ("", []))
        taken = {*chain(*held.values()), *self._of_nodes()}
        taken.update(*(addresses for other, (_, addresses) in self._pending.items() if other != uid))
        own = [*recorded, *(address for address in pending if address not in taken)]
        chosen = [
            next((address for address in own if address in network), None)
            or choose(network, taken, spec.load_balancer_ip)
            for network in map(self._networks.__getitem__, families)
        ]
        if chosen != recorded:
            self._pending[uid] = request.name, chosen
        return LoadBalancerStatus(ingress=[{"ip": str(address)} for address in chosen])

    def _of_nodes(self) -> Iterator[Address]:
        """Yield the first InternalIP of each node in each network. A node could list the whole network."""
        for node in self._node_informer.shared.list() if self._node_informer is not None else ():
            own = _parsed(each.address for each in node.status.addresses if each.type == "InternalIP")
            for network in self._networks.values():
                yield from [address for address in own if address in network][:1]

    @override
    async def delete_load_balancer(self, request: DeleteLoadBalancerRequest) -> DeleteLoadBalancerResponse:
        self._pending = {uid: each for uid, each in self._pending.items() if each[0] != request.name}
        return DeleteLoadBalancerResponse()


def _parsed(texts: Iterable[str]) -> list[Address]:
    """Return the IP addresses among some texts."""
    found = []
    for text in texts:
        with suppress(ValueError):
            found.append(ip_address(text))
    return found


def _addresses_of(service: Service) -> list[Address]:
    return _parsed(each.ip for each in service.status.load_balancer.ingress)


def serve(
    given: argparse.Namespace, address: str, config: Path, provider_of: Callable[[Api], LoadBalancerAddresses]
) -> None:
    """Serve a provider at an address until SIGTERM, with the flags of TLS and a client configuration."""

    async def start(stop: asyncio.Event) -> None:
        from steersman.server.grpc_server import GrpcServer

        tls = flags.serving_tls(given)
        if tls is None:
            raise StartError("--tls-cert-file, --tls-private-key-file and --client-ca-file are required")
        async with connect(load(config)) as api:
            provider = provider_of(api)
            following = asyncio.gather(*(informer.run() for informer in provider.informers))
            server = GrpcServer([handler(provider)], services=[SERVICE], callers=CALLERS)
            server.listen(address, tls)
            await server.start()
            await server.set_serving(True)
            await stop.wait()
            following.cancel()
            with suppress(asyncio.CancelledError):
                await following
            await server.stop(0.2)

    run(start)


def main() -> None:
    """Parse the flags and serve until SIGTERM."""
    parser = flags.parser(
        "host.load_balancers", "Gives addresses to Services of the type LoadBalancer.", examples=EXAMPLES
    )
    flags.add_apiserver_flags(parser)
    parser.add_argument(
        "--network", required=True, type=flags.networks, metavar="CIDR[,CIDR]", help="the addresses, of each IP family"
    )
    group = parser.add_argument_group("serving")
    group.add_argument("--socket", required=True, metavar="PATH", help="unix socket to serve on")
    flags.add_tls_flags(group, ("--tls-cert-file", "--tls-private-key-file", "--client-ca-file"))
    given = parser.parse_args()
    logs.configure("load-balancers", level=given.log_level, fmt=given.log_format)
    networks = [ip_network(each) for each in given.network]
    serve(
        given,
        f"unix:{given.socket}",
        given.config,
        lambda api: LoadBalancerAddresses(Informer(api.services), networks, Informer(api.nodes)),
    )


if __name__ == "__main__":
    main()
