"""The identities and programs of a simulated cluster's services."""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import replace
from datetime import datetime

from steersman.config import Context
from steersman.rules.nodes.simulated import NO_CONTAINERS, USER

from host import certificates
from host.errors import ClusterError
from host.plan import control_plane, identities
from host.plan.common_flags import APISERVER_PORT, python
from host.services.program import Program
from lab.simulated import ports
from lab.simulated.state import ADDRESS, Simulation

NODES = "nodes"
# The only addon that needs no container.
ADDON = "kube-api"
# Has a /24 for each of `state.NODES_MAX` nodes.
POD_NETWORK = "10.244.0.0/14"
_IDENTITIES = ("store", "apiserver-store-client", "apiserver", "scheduler", "controllers", "admin", ADDON)
# By addon, the command that does its work for the user of this machine.
INSTEAD = {"backup": "steer backup", "dashboard": "steer dashboard"}


def check_addons(names: Iterable[str]) -> None:
    """Raise ClusterError if one of the addons needs real nodes."""
    for name in names:
        if name != ADDON:
            remedy = f"{INSTEAD[name]} works without it" if name in INSTEAD else f"only {ADDON} can be enabled"
            raise ClusterError(f"the addon {name} cannot be enabled: {NO_CONTAINERS}; {remedy}")


def issue_certificates(simulation: Simulation, now: datetime) -> None:
    """Create missing CAs, keys and identities, renew the due ones, and write the services' client configurations."""
    control = [each for each in identities.of_control_plane(simulation.settings, []) if each.name in _IDENTITIES]
    nodes = identities.IdentityFile(NODES, USER, [identities.MASTERS], simulation.nodes, has_config=True)
    lab = simulation.lab
    certificates.ensure_all({lab.pki: [*control, nodes]}, lab.name, ports.address(simulation, APISERVER_PORT), now)


def admin_context(simulation: Simulation) -> Context:
    """Return the administrator's client configuration."""
    apiserver = ports.address(simulation, APISERVER_PORT)
    scheduler = ports.address(simulation, ports.SCHEDULER_PORT)
    return certificates.client_context(simulation.lab.pki, "admin", simulation.lab.name, apiserver, scheduler)


def programs(simulation: Simulation) -> list[Program]:
    """Return all services."""
    home = simulation.lab.home
    control = control_plane.ControlPlane(
        settings=replace(simulation.settings, pods=POD_NETWORK),
        address=ADDRESS,
        home=home,
        pki=simulation.lab.pki,
        sockets=home,
        members={"store": ADDRESS},
        workers=1,
        is_node=False,
        ports=ports.block(simulation.first_port),
        is_simulated=True,
    )
    addons = (
        [control_plane.kube_api(control, control.at(ports.KUBE_API_PORT))] if ADDON in control.settings.addons else []
    )
    nodes = Program(NODES, python("lab.simulated.nodes", f"--lab={home}"))
    # The supervisor imports one service after the other. Meanwhile the earlier ones start on other cores.
    ordered = enumerate((*control_plane.programs(control), nodes, *addons), 1)
    # A simulation has no claim to outlive the user's other programs when memory is short.
    return [replace(each, oom_score_adj=0, priority=priority) for priority, each in ordered]
