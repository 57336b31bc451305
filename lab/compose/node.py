"""`python -m lab.compose.node`: the first process of a container that is a node.

It writes the configuration of the node's services, and becomes the supervisor that keeps them running. A child imports
the images that every node has.
"""

from __future__ import annotations

import argparse
import json
import os
import socket
import sys
from contextlib import suppress
from datetime import UTC, datetime
from ipaddress import IPv4Address
from pathlib import Path

from component_base.certificates import renewal
from component_base.registries import Registries
from host.machine import Machine
from host.plan import node as node_plan
from host.plan.cluster_settings import INIT, ClusterSettings
from host.plan.node import Node
from host.runtime import containerd
from host.services import supervisor
from host.services.program import Program
from host.subprocesses import CommandFailed
from lab.machines import cgroups, power

HOME = Path("/var/lib/steersman")
IMPORT_DEADLINE_S = 60.0
CGROUPS = Path("/sys/fs/cgroup")


def programs(node: Machine, certificates: Path, settings: ClusterSettings) -> list[Program]:
    """Return the services of the node, with the certificates of the cluster in a directory."""
    return node_plan.programs(
        Node(
            settings=settings,
            machine=node,
            runtime=containerd.installed(node),
            pki=certificates / node.name,
            authority=certificates / "ca.crt",
            cgroup=f"/steersman/{node.name}",
            manifests=node.home / "manifests",
            address_ipv6=_resolve_ipv6(node.name) if settings.dual_stack else "",
        )
    )


def _resolve_ipv6(name: str) -> str:
    try:
        return str(socket.getaddrinfo(name, None, socket.AF_INET6)[0][4][0])
    except socket.gaierror:
        raise SystemExit(f"error: {name} has no IPv6 address; dual stack needs a network with enable_ipv6") from None


def leave_top_cgroup(mount: Path = CGROUPS) -> None:
    """Move all processes of this container to a cgroup of their own, in cgroup v2.

    There a cgroup with processes cannot pass controllers on to those below it, which pods with limits need.
    """
    if not (mount / "cgroup.controllers").exists():
        return
    own = mount / "init"
    own.mkdir(exist_ok=True)
    for process in (mount / "cgroup.procs").read_text().split():
        # It may have ended.
        with suppress(ProcessLookupError):
            (own / "cgroup.procs").write_text(process)


def import_images(node: Machine) -> None:
    """Import the images that every node has, as soon as containerd answers."""
    try:
        containerd.import_own_images(node, timeout_s=IMPORT_DEADLINE_S)
    except CommandFailed as error:
        raise SystemExit(f"error: cannot import images: {error}") from None


def main() -> None:
    """Configure the node and become its supervisor."""
    parser = argparse.ArgumentParser(prog="python -m lab.compose.node", description=__doc__)
    parser.add_argument("--certificates", type=Path, required=True, metavar="DIR", help="the cluster's certificates")
    parser.add_argument("--cluster-cidr", required=True, metavar="CIDR", help="network of all pods")
    parser.add_argument("--settings", type=json.loads, default={}, metavar="JSON", help="the cluster's other settings")
    given = parser.parse_args()
    settings = ClusterSettings.from_stored({**given.settings, "pods": given.cluster_cidr}, INIT)
    name = socket.gethostname()
    node = Machine(name, IPv4Address(socket.gethostbyname(name)), HOME)
    # Its agent can only renew certificates that have not expired.
    renewal.renew_due(given.certificates / name, datetime.now(UTC), given.certificates)
    leave_top_cgroup()
    cgroups.enter(f"/steersman/{name}")
    node.logs.mkdir(parents=True, exist_ok=True)
    # An earlier container may have left its sockets.
    node.containerd_socket.unlink(missing_ok=True)
    node.supervisor_socket.unlink(missing_ok=True)
    containerd.configure(node, lower_oom_score=containerd.may_lower_oom_score(), registries=Registries())
    found = programs(node, given.certificates, settings)
    node.supervisor_config.write_text(supervisor.configuration(node, found, log_level=settings.log_level))
    if os.fork() == 0:
        import_images(node)
        return
    with power.switched_on(given.certificates / name / power.LOCK) as lock:
        os.set_inheritable(lock, True)
        command = [sys.executable, "-m", "host.services.supervisord", "--configuration", str(node.supervisor_config)]
        os.execv(sys.executable, command)


if __name__ == "__main__":
    main()
