"""`python -m lab.compose.cloud`: the cloud provider of a cluster of containers.

A load balancer is an address of the containers' network, for which a node answers. Each node holds a lock while its
container runs, so its pods move at once when that has ended.
"""

from __future__ import annotations

import argparse
from collections.abc import Mapping, Sequence
from ipaddress import ip_network
from pathlib import Path

from steersman import errors
from steersman.cloud.v1.cloud_provider_pb2 import (
    INSTANCE_STATE_RUNNING,
    INSTANCE_STATE_SHUT_DOWN,
    GetInstanceRequest,
    Instance,
)
from steersman.controller.informer import Informer
from steersman.core.v1.service_pb2 import Service
from steersman.server import flags, logs
from typing_extensions import override

from host.load_balancers import LoadBalancerAddresses, Network, serve
from lab.machines import power

EXAMPLES = """\
  python -m lab.compose.cloud --nodes n1,n2 --certificates /etc/steersman --load-balancers 172.30.0.128/25 \\
      --tls-cert-file cloud-provider.pem --tls-private-key-file cloud-provider.pem --client-ca-file ca.crt
"""


class ContainerCloud(LoadBalancerAddresses):
    """Provides the containers of a cluster."""

    def __init__(self, nodes: Mapping[str, Path], services: Informer[Service], networks: Sequence[Network]) -> None:
        """Provide nodes, each with the file of its lock, and load balancers with addresses of networks."""
        super().__init__(services, networks)
        self._nodes = nodes

    @override
    async def get_instance(self, request: GetInstanceRequest) -> Instance:
        name = request.node.name
        if name not in self._nodes:
            raise errors.NotFound(f"there is no container {name!r}")
        made = Instance(provider_id=f"compose://{name}", instance_type="container")
        runs = power.is_on(self._nodes[name])
        if runs is not None:
            made.state = INSTANCE_STATE_RUNNING if runs else INSTANCE_STATE_SHUT_DOWN
        return made


def _networks(text: str) -> list[Network]:
    return [ip_network(each) for each in text.split(",")]


def main() -> None:
    """Parse the flags and serve until SIGTERM."""
    parser = flags.parser("lab.compose.cloud", "Provides containers as machines of a cluster.", examples=EXAMPLES)
    parser.add_argument("--nodes", required=True, metavar="NAME,...", help="names of the nodes")
    parser.add_argument(
        "--certificates", type=Path, required=True, metavar="DIR", help="the cluster's certificates, and nodes' locks"
    )
    parser.add_argument(
        "--load-balancers", required=True, type=_networks, metavar="CIDR,...", help="addresses of load balancers"
    )
    # Files of earlier releases pass it.
    parser.add_argument("--data-dir", help=argparse.SUPPRESS)
    flags.add_serving_flags(parser, bind="0.0.0.0:10270", metrics="")
    given = parser.parse_args()
    logs.configure("cloud-provider", level=given.log_level, fmt=given.log_format)
    locks = {name: given.certificates / name / power.LOCK for name in given.nodes.split(",")}
    config = given.certificates / "cloud-controllers.config"
    serve(
        given,
        given.bind_address,
        config,
        lambda api: ContainerCloud(locks, Informer(api.services), given.load_balancers),
    )


if __name__ == "__main__":
    main()
