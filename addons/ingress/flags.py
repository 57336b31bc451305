"""Command-line flags of the ingress addon, and the settings that they mean."""

from __future__ import annotations

import argparse
import os
from pathlib import Path
from typing import TYPE_CHECKING

from steersman.server import flags

if TYPE_CHECKING:
    from addons.ingress.bootstrap import IngressSettings

CONNECTIONS_MAX = 16384
EXAMPLES = """\
  python -m addons.ingress --config ingress.config --data-dir /run/ingress --addresses 10.0.0.1
  curl --resolve shop.example.com:80:10.0.0.1 http://shop.example.com/
"""


def parser() -> argparse.ArgumentParser:
    """Return the parser of the command line."""
    text = "Routes HTTP requests from outside to Services, by Ingresses and Gateways, and serves xDS to gRPC clients."
    result = flags.parser("addons.ingress", text, examples=EXAMPLES)
    flags.add_apiserver_flags(result)
    group = result.add_argument_group("ingress")
    group.add_argument("--data-dir", type=Path, required=True, metavar="DIR", help="folder for nginx")
    group.add_argument(
        "--addresses",
        default="",
        metavar="IP,IP",
        help="addresses for the status of Ingresses (default: the load balancer's, or the control planes')",
    )
    group.add_argument("--http-port", type=int, default=80, metavar="PORT", help="port for http")
    group.add_argument("--https-port", type=int, default=443, metavar="PORT", help="port for https")
    group.add_argument("--workers", type=int, default=os.cpu_count() or 1, metavar="N", help="processes of nginx")
    group.add_argument(
        "--metrics-address", default="", metavar="HOST:PORT", help="address to serve Prometheus metrics on"
    )
    group.add_argument(
        "--xds-address", default="", metavar="HOST:PORT", help="address to serve xDS on, for gRPC clients"
    )
    flags.add_tls_flags(group, ("--tls-cert-file", "--tls-private-key-file", "--client-ca-file"))
    group.add_argument("--set-routes", action="store_true", help="keep routes to the pods, via their nodes")
    return result


def settings_of(given: argparse.Namespace, *, files_max: int) -> IngressSettings:
    """Return the settings that the parsed flags mean for a process that may open `files_max` files."""
    from addons.ingress.bootstrap import IngressSettings
    from addons.ingress.nginx_config import EngineSettings

    connections = min(CONNECTIONS_MAX, files_max - 100) if files_max > 0 else CONNECTIONS_MAX
    return IngressSettings(
        config=given.config,
        engine=EngineSettings(given.data_dir.absolute(), given.http_port, given.https_port, given.workers, connections),
        addresses=[each for each in given.addresses.split(",") if each],
        sets_routes=given.set_routes,
        metrics_address=given.metrics_address,
        xds_address=given.xds_address,
        tls=flags.serving_tls(given),
    )
