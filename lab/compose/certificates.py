"""`python -m lab.compose.certificates`: creates the certificates of a cluster of containers. Existing ones stay."""

from __future__ import annotations

import argparse
from datetime import UTC, datetime
from pathlib import Path

from steersman import config

from host import certificates
from host.plan import identities
from host.plan.cluster_settings import ClusterSettings

CLUSTER = "compose"


def main() -> None:
    """Create what is missing."""
    parser = argparse.ArgumentParser(prog="python -m lab.compose.certificates", description=__doc__)
    parser.add_argument("folder", type=Path, help="folder of the certificates")
    parser.add_argument("--apiservers", required=True, metavar="HOST:PORT,...", help="addresses of the apiservers")
    parser.add_argument("--hosts", required=True, metavar="NAME,...", help="names of all containers with a server")
    parser.add_argument("--nodes", required=True, metavar="NAME,...", help="names of the nodes")
    given = parser.parse_args()
    folder = given.folder
    control = identities.of_control_plane(ClusterSettings(), given.hosts.split(","))
    nodes = {folder / node: identities.of_node(node, []) for node in given.nodes.split(",")}
    certificates.ensure_all({folder: control, **nodes}, CLUSTER, given.apiservers, datetime.now(UTC))
    admin = certificates.client_context(folder, "admin", CLUSTER, given.apiservers, "scheduler:10259")
    config.save(folder / "admin.config", admin)


if __name__ == "__main__":
    main()
