"""Command-line flags of the backup addon."""

from __future__ import annotations

import argparse
from pathlib import Path

from steersman.server import flags

EXAMPLES = "  python -m addons.backup --image steersman.local/busybox:1 --host-directory /usr --host-directory /lib\n"


def parser() -> argparse.ArgumentParser:
    """Return the parser of the command line."""
    result = flags.parser("addons.backup", "Backs up and restores the data of volumes with restic.", examples=EXAMPLES)
    flags.add_apiserver_flags(result)
    result.add_argument(
        "--leader-elect", action="store_true", help="act only while holding the Lease kube-system/backup"
    )
    group = result.add_argument_group("mover pods")
    group.add_argument("--image", required=True, metavar="NAME", help="their image, which every node must have")
    group.add_argument(
        "--host-directory",
        type=Path,
        action="append",
        default=[],
        metavar="DIR",
        help="directory of the node with Python, Steersman or restic, mounted read-only; may be repeated",
    )
    return result
