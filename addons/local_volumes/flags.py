"""Command-line flags of the CSI driver, and the settings that they mean."""

from __future__ import annotations

import argparse
import socket
from pathlib import Path
from typing import TYPE_CHECKING

from steersman.quantity import QuantityError, parse
from steersman.server import flags

if TYPE_CHECKING:
    from addons.local_volumes.bootstrap import DriverSettings

EXAMPLES = """\
  python -m addons.local_volumes --node-name n1 --pool-size 200Gi
  python -m addons.local_volumes --root-dir /var/lib/steersman/volumes --cleanup
"""


def _bytes(text: str) -> int:
    try:
        value = int(parse(text))
    except QuantityError as error:
        raise argparse.ArgumentTypeError(str(error)) from None
    if value < 0:
        raise argparse.ArgumentTypeError("must not be negative")
    return value


def parser() -> argparse.ArgumentParser:
    """Return the parser of the command line."""
    text = (
        "Serves volumes on the disk of this node, with real sizes, growth, snapshots and clones (local.steersman), "
        "and creates directories for volumes on NFS servers (nfs.steersman)."
    )
    result = flags.parser("addons.local_volumes", text, examples=EXAMPLES)
    group = result.add_argument_group("volumes")
    group.add_argument("--node-name", default=socket.gethostname().lower(), metavar="NAME", help="name of the Node")
    group.add_argument(
        "--root-dir",
        type=Path,
        default=Path("/var/lib/steersman/volumes"),
        metavar="DIR",
        help="folder on the disk that has the volumes",
    )
    group.add_argument(
        "--plugin-registrations",
        type=Path,
        default=Path("/var/lib/steersman/nodeagent/plugins_registry"),
        metavar="DIR",
        help="folder in which the node agent finds the sockets of plugins",
    )
    group.add_argument(
        "--pool-size",
        type=_bytes,
        default=0,
        metavar="QUANTITY",
        help="space for all volumes together, which is taken from the disk as they fill; it can grow later, but not "
        "shrink; 0: half of the free disk",
    )
    group.add_argument(
        "--cleanup", action="store_true", help="unmount all volumes of a driver that does not run, and exit"
    )
    group.add_argument("--list", action="store_true", help="print the volumes and snapshots in the pool, and exit")
    return result


def settings_of(given: argparse.Namespace) -> DriverSettings:
    """Return the settings that the parsed flags mean."""
    from addons.local_volumes.bootstrap import DriverSettings

    root, registrations = given.root_dir.resolve(), given.plugin_registrations.resolve()
    return DriverSettings(given.node_name, root, registrations, given.pool_size)
