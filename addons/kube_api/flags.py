"""Command-line flags of the addon kube-api, and the settings that they mean."""

from __future__ import annotations

import argparse
from pathlib import Path
from typing import TYPE_CHECKING

from steersman.server import flags

if TYPE_CHECKING:
    from addons.kube_api.bootstrap import KubeApiSettings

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
    group.add_argument("--socket", type=Path, metavar="PATH", help="unix socket to serve HTTPS on as well")
    group.add_argument("--tls-cert-file", type=Path, required=True, metavar="FILE", help="PEM server certificate")
    group.add_argument("--tls-private-key-file", type=Path, required=True, metavar="FILE", help="PEM private key")
    group.add_argument(
        "--apiserver",
        default="",
        metavar="HOST:PORT",
        help="apiserver that is tried first, and that gets gRPC clients (default: the first of the configuration)",
    )
    return result


def settings_of(given: argparse.Namespace) -> KubeApiSettings:
    """Return the settings that the parsed flags mean."""
    from addons.kube_api.bootstrap import KubeApiSettings

    return KubeApiSettings(
        given.config, given.bind_address, given.tls_cert_file, given.tls_private_key_file, given.apiserver, given.socket
    )
