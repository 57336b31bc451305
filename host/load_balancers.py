"""`python -m host.load_balancers`: gives Services of the type LoadBalancer addresses of the machines' network.

It is the cloud provider of a cluster without a cloud. The Services themselves say which addresses are taken, so any
control plane can go on. A node answers for each address (netproxy `--announce-load-balancers`).
"""

from __future__ import annotations

import asyncio
from collections.abc import Mapping
from contextlib import suppress
from ipaddress import IPv4Address, IPv4Network, IPv6Address, IPv6Network, ip_address, ip_network

from steersman import errors
from steersman.client import connect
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
from steersman.server import flags, logs
from steersman.server.run import StartError, run
from typing_extensions import override

Address = IPv4Address | IPv6Address
Network = IPv4Network | IPv6Network

EXAMPLES = """\
  python -m host.load_balancers --network 10.0.0.192/27 --config cloud-controllers.config --socket /run/cloud.sock \\
      --tls-cert-file cloud-provider.pem --tls-private-key-file cloud-provider.pem --client-ca-file ca.crt
"""


class PoolExhausted(Exception):
    """All addresses of the pool are taken."""

    def __init__(self, network: Network) -> None:
        super().__init__(f"all addresses of {network} are taken; delete a load balancer")


def choose(network: Network, taken: Mapping[str, Address], requested: str) -> Address:
    """Return the requested address if it is free, otherwise the first free one.

    Raises:
        PoolExhausted: no address is free.
    """
    used = set(taken.values())
    wanted = next((address for address in network.hosts() if str(address) == requested and address not in used), None)
    free = wanted or next((address for address in network.hosts() if address not in used), None)
    if free is None:
        raise PoolExhausted(network)
    return free


class LoadBalancerAddresses(CloudProvider):
    """Chooses the addresses."""

    def __init__(self, services: Informer[Service], network: Network, nodes: Informer[Node] | None = None) -> None:
        """Give addresses of a network to the Services of a cluster, except those at which its nodes are reached."""
        self._nodes = nodes
        self._services = services
        self._network = network
        # By uid of the Service: chosen, and perhaps not in its status yet.
        self._chosen: dict[str, Address] = {}

    @override
    async def ensure_load_balancer(self, request: EnsureLoadBalancerRequest) -> LoadBalancerStatus:
        await self._services.synced()
        if self._nodes is not None:
            await self._nodes.synced()
        taken = {**self._chosen, **self._recorded()}
        uid = request.service.metadata.uid
        if uid in taken and taken[uid] not in self._network:
            del taken[uid]
        if uid not in taken:
            try:
                taken[uid] = choose(self._network, taken | self._of_nodes(), request.service.spec.load_balancer_ip)
            except PoolExhausted as error:
                raise errors.Exhausted(str(error)) from error
        self._chosen[uid] = taken[uid]
        status = LoadBalancerStatus()
        status.ingress.add(ip=str(taken[uid]))
        return status

    def _of_nodes(self) -> dict[str, Address]:
        """Return the first InternalIP of each node. A node could list all addresses of the network as further ones."""
        found: dict[str, Address] = {}
        for node in self._nodes.list() if self._nodes is not None else ():
            for each in node.status.addresses:
                with suppress(ValueError):
                    if each.type == "InternalIP" and (address := ip_address(each.address)) in self._network:
                        found.setdefault(f"node/{node.metadata.name}", address)
        return found

    def _recorded(self) -> dict[str, Address]:
        """Return the addresses in the status of all Services."""
        return {
            service.metadata.uid: ip_address(each.ip)
            for service in self._services.list()
            for each in service.status.load_balancer.ingress
            if each.ip
        }

    @override
    async def delete_load_balancer(self, request: DeleteLoadBalancerRequest) -> DeleteLoadBalancerResponse:
        known = {service.metadata.uid for service in self._services.list()}
        self._chosen = {uid: address for uid, address in self._chosen.items() if uid in known}
        return DeleteLoadBalancerResponse()


def main() -> None:
    """Parse the flags and serve until SIGTERM."""
    parser = flags.parser(
        "host.load_balancers", "Gives addresses to Services of the type LoadBalancer.", examples=EXAMPLES
    )
    flags.add_apiserver_flags(parser)
    parser.add_argument("--network", required=True, type=ip_network, metavar="CIDR", help="the addresses")
    group = parser.add_argument_group("serving")
    group.add_argument("--socket", required=True, metavar="PATH", help="unix socket to serve on")
    flags.add_tls_flags(group, ("--tls-cert-file", "--tls-private-key-file", "--client-ca-file"))
    given = parser.parse_args()
    logs.configure("load-balancers", level=given.log_level, fmt=given.log_format)

    async def serve(stop: asyncio.Event) -> None:
        from steersman.server.grpc_server import GrpcServer

        tls = flags.serving_tls(given)
        if tls is None:
            raise StartError("--tls-cert-file, --tls-private-key-file and --client-ca-file are required")
        async with connect(load(given.config)) as api:
            services, nodes = Informer(api.services), Informer(api.nodes)
            following = asyncio.gather(services.run(), nodes.run())
            provider = LoadBalancerAddresses(services, given.network, nodes)
            server = GrpcServer([handler(provider)], services=[SERVICE], callers=CALLERS)
            server.listen(f"unix:{given.socket}", tls)
            await server.start()
            await server.set_serving(True)
            await stop.wait()
            following.cancel()
            with suppress(asyncio.CancelledError):
                await following
            await server.stop(0.2)

    run(serve)


if __name__ == "__main__":
    main()
