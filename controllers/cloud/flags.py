"""The flags of the cloud controllers."""

from __future__ import annotations

import argparse

from steersman.controller import election_flags
from steersman.server import flags

DESCRIPTION = "The cloud-controller-manager: keeps nodes, routes, load balancers and volumes in line with a cloud."

EXAMPLES = """\
  python -m controllers.cloud --config cloud.config --cloud-provider provider.example.com:10270 \\
      --tls-cert-file cloud.crt --tls-private-key-file cloud.key --client-ca-file ca.crt
"""


def parser() -> argparse.ArgumentParser:
    """Return the parser of the command line."""
    result = flags.parser("controllers.cloud", DESCRIPTION, examples=EXAMPLES)
    flags.add_serving_flags(result, bind="127.0.0.1:10258", metrics="127.0.0.1:10253")
    flags.add_apiserver_flags(result)
    group = result.add_argument_group("cloud")
    group.add_argument(
        "--cloud-provider",
        required=True,
        metavar="HOST:PORT",
        help="address of the provider, a server of steersman.cloud.v1.CloudProvider, or unix:/PATH; both sides present "
        "certificates of the client CA",
    )
    group.add_argument(
        "--cloud-provider-server-name",
        default="",
        metavar="NAME",
        help="name in the provider's certificate (default: the host of its address)",
    )
    group.add_argument(
        "--node-monitor-period",
        type=float,
        default=5.0,
        metavar="S",
        help="seconds between requests for the machine of a node that is not ready",
    )
    group.add_argument(
        "--node-status-update-frequency",
        type=float,
        default=300.0,
        metavar="S",
        help="seconds between requests for the machines of all other nodes, and between lists of the routes",
    )
    election_flags.add(result)
    return result
