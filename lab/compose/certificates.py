"""`python -m lab.compose.certificates`: creates the certificates of a cluster of containers. Existing ones stay."""

from __future__ import annotations

import argparse
from datetime import UTC, datetime
from pathlib import Path

from steersman import config
from steersman.config import Context

from component_base.certificates import renewal
from host import certificates
from lab.layout import SERVICE_CIDR

CLUSTER = "compose"


def main() -> None:
    """Create what is missing."""
    parser = argparse.ArgumentParser(prog="python -m lab.compose.certificates", description=__doc__)
    parser.add_argument("folder", type=Path, help="folder of the certificates")
    parser.add_argument("--apiservers", required=True, metavar="HOST:PORT,...", help="addresses of the apiservers")
    parser.add_argument("--hosts", required=True, metavar="NAME,...", help="names of all containers with a server")
    parser.add_argument("--nodes", required=True, metavar="NAME,...", help="names of the nodes")
    given = parser.parse_args()
    folder, now = given.folder, datetime.now(UTC)
    # Services can only renew certificates that have not expired. Nodes renew theirs when they start.
    renewal.renew_due(folder, now)
    authorities = certificates.shared_keys(folder, f"steersman-{CLUSTER}", now)
    certificates.issue(folder, certificates.control_identities(given.hosts.split(","), SERVICE_CIDR), authorities, now)
    for name in ("scheduler", "controllers", "cloud-controllers", "kube-api"):
        certificates.configure(folder, name, CLUSTER, given.apiservers, folder / "ca.crt")
    for node in given.nodes.split(","):
        place = folder / node
        place.mkdir(mode=0o700, exist_ok=True)
        certificates.issue(place, certificates.node_identities(node, []), authorities, now)
        for name in ("nodeagent", "netproxy", "dns"):
            certificates.configure(place, name, CLUSTER, given.apiservers, folder / "ca.crt")
    identity = folder / "admin.pem"
    context = Context(
        name=CLUSTER,
        server=given.apiservers,
        server_name="apiserver",
        authority=folder / "ca.crt",
        certificate=identity,
        key=identity,
        scheduler="scheduler:10259",
    )
    config.save(folder / "admin.config", context)


if __name__ == "__main__":
    main()
