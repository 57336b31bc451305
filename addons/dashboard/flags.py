"""Command-line flags of the dashboard."""

from __future__ import annotations

import argparse
from pathlib import Path

from steersman.server import flags

EXAMPLES = """\
  python -m addons.dashboard --apiserver 10.96.0.1:443 --certificate-authority ca.crt \\
    --tls-cert-file tls.crt --tls-private-key-file tls.key
"""


def parser() -> argparse.ArgumentParser:
    """Return the parser of the command line."""
    text = "Serves the dashboard to users with tokens. It has no credentials of its own."
    result = flags.parser("addons.dashboard", text, examples=EXAMPLES)
    result.add_argument("--apiserver", required=True, metavar="HOST:PORT", help="address of the apiserver")
    result.add_argument(
        "--certificate-authority",
        type=Path,
        required=True,
        metavar="FILE",
        help="PEM file with the CA of the apiserver",
    )
    result.add_argument("--cluster-name", default="", metavar="NAME", help="name of the cluster, for the pages")
    result.add_argument("--bind-address", default=":8443", metavar="HOST:PORT", help="address to serve the pages on")
    result.add_argument("--tls-cert-file", type=Path, required=True, metavar="FILE", help="PEM server certificate")
    result.add_argument("--tls-private-key-file", type=Path, required=True, metavar="FILE", help="PEM private key")
    return result
