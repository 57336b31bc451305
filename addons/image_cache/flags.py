"""Command-line flags of the image cache."""

from __future__ import annotations

import argparse
from pathlib import Path

from steersman.server import flags

EXAMPLES = """\
  python -m addons.image_cache --bind-address 10.0.0.1:5000 --data-dir /var/cache/images --tls-cert-file cache.pem \\
    --tls-private-key-file cache.pem --client-ca-file ca.crt
"""


def parser() -> argparse.ArgumentParser:
    """Return the parser of the command line."""
    text = "Caches the images that nodes pull, so that each is fetched from its registry once."
    result = flags.parser("addons.image_cache", text, examples=EXAMPLES)
    group = result.add_argument_group("serving")
    group.add_argument("--bind-address", required=True, metavar="HOST:PORT", help="address to serve nodes on")
    flags.add_tls_flags(group, ("--tls-cert-file", "--tls-private-key-file", "--client-ca-file"))
    group = result.add_argument_group("images")
    group.add_argument("--data-dir", type=Path, required=True, metavar="DIR", help="folder of the cache")
    group.add_argument(
        "--max-size", type=float, default=20, metavar="GB", help="size from which the longest unused layers are deleted"
    )
    group.add_argument(
        "--registries", type=Path, metavar="FILE", help="mirrors, credentials and TLS settings (registries.yaml)"
    )
    group.add_argument(
        "--pushed-images",
        type=Path,
        metavar="DIR",
        help="storage of a docker-registry, whose images are localhost:PORT/NAME for nodes",
    )
    return result
