"""`python -m addons.kube_api`: Kubernetes' REST API for the pods of a cluster."""

from __future__ import annotations

import argparse
from collections.abc import Sequence
from pathlib import Path

from steersman.server import flags, logs
from steersman.server.imports import without_collector
from steersman.server.run import run

EXAMPLES = """\
  python -m addons.kube_api --config kube-api.config --tls-cert-file kube-api.pem --tls-private-key-file kube-api.pem
"""


def parser() -> argparse.ArgumentParser:
    """Return the parser of the command line."""
    text = "Translates Kubernetes' REST API to the apiserver's gRPC, for callers with bearer tokens."
    result = flags.parser("addons.kube_api", text, examples=EXAMPLES)
    flags.add_apiserver_flags(result)
    group = result.add_argument_group("serving")
    group.add_argument("--bind-address", default=":6445", metavar="HOST:PORT", help="address to serve HTTPS on")
    group.add_argument("--tls-cert-file", type=Path, required=True, metavar="FILE", help="PEM server certificate")
    group.add_argument("--tls-private-key-file", type=Path, required=True, metavar="FILE", help="PEM private key")
    group.add_argument(
        "--apiserver",
        default="",
        metavar="HOST:PORT",
        help="apiserver that is tried first, and that gets gRPC clients (default: the first of the configuration)",
    )
    return result


def main(arguments: Sequence[str] | None = None) -> None:
    """Parse the flags and serve."""
    given = parser().parse_args(arguments)
    logs.configure("kube-api", level=given.log_level, fmt=given.log_format)
    # Imported here so that --help responds immediately.
    with without_collector():
        import uvloop

        from addons.kube_api import bootstrap

    settings = bootstrap.KubeApiSettings(
        given.config, given.bind_address, given.tls_cert_file, given.tls_private_key_file, given.apiserver
    )
    # asyncio's own loop keeps a buffer of 256 KiB for each TLS connection, and each watch has a connection.
    run(lambda stop: bootstrap.serve(settings, stop), loop_factory=uvloop.new_event_loop)


if __name__ == "__main__":
    main()
