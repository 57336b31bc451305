"""The services of a lab's machines."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace

import steersman

from host.addons import catalog
from host.machine import Machine
from host.plan import control_plane as control_plan
from host.plan import node as node_plan
from host.plan.cluster_settings import ClusterSettings
from host.plan.control_plane import ControlPlane
from host.plan.node import Node
from host.runtime import containerd
from host.services import supervisor
from host.services.program import Program
from lab import addons, registry
from lab.layout import BALANCER_NETWORK, BALANCER_NETWORK_IPV6, Lab, address_ipv6

# Space for the volumes of one node, at most. The nodes share a disk, from which it is taken as volumes fill.
VOLUME_POOL = "20Gi"
# The nodes share one machine's disk and memory: they are under pressure only when it really is, and not for long.
EVICTION = (
    "--eviction-hard=memory.available<100Mi,nodefs.available<1%",
    "--eviction-pressure-transition-period=30s",
    "--image-gc-high-threshold=98",
    "--image-gc-low-threshold=97",
)


def configure(machine: Machine, programs: Sequence[Program], settings: ClusterSettings) -> None:
    """Write the configuration of a machine's supervisor, for this build."""
    text = supervisor.configuration(machine, programs, log_level=settings.log_level, build=steersman.__version__)
    machine.supervisor_config.write_text(text)


def is_of_other_build(machine: Machine) -> bool:
    """Return whether another build of Steersman has configured a machine last."""
    return supervisor.is_of_other_build(machine, steersman.__version__)


def store_members(lab: Lab) -> dict[str, str]:
    """Return the addresses of the members of the store by name."""
    return {each.name.replace("control", "store"): str(each.address) for each in lab.controls}


def control_plane(lab: Lab, control: Machine, settings: ClusterSettings) -> ControlPlane:
    """Return what a machine with a control plane is started with."""
    return ControlPlane(
        settings=settings,
        address=str(control.address),
        home=control.home,
        pki=lab.pki,
        sockets=lab.socket(control, "apiserver").parent,
        members=store_members(lab),
        is_elected=lab.control_planes > 1,
        # All machines of a lab share the cores of one.
        workers=1,
        is_node=False,
    )


def control_programs(lab: Lab, control: Machine, settings: ClusterSettings) -> list[Program]:
    """Return the services of a machine with a control plane."""
    given = control_plane(lab, control, settings)
    return [
        *control_plan.programs(given),
        *(_cloud_programs(lab, given) if settings.cloud else []),
        *(registry.cache_programs(lab, settings) if control == lab.control else []),
        *catalog.control_programs(given, addons.settings_of(lab, settings)),
    ]


def _cloud_programs(lab: Lab, control: ControlPlane) -> list[Program]:
    """Return the cloud-controller-manager and the provider of this lab."""
    return [
        control_plan.cloud_provider(control, "lab.cloud", f"--lab={lab.home}", f"--socket={control.cloud_socket}"),
        # The provider answers in milliseconds, and nodes are switched off and on by hand.
        control_plan.cloud_controllers(control, "--node-monitor-period=0.5"),
    ]


def node_programs(lab: Lab, node: Machine, settings: ClusterSettings) -> list[Program]:
    """Return the services of a node."""
    return node_plan.programs(
        Node(
            settings=replace(settings, load_balancers=settings.in_families(BALANCER_NETWORK, BALANCER_NETWORK_IPV6)),
            machine=node,
            runtime=containerd.installed(node),
            pki=node.pki,
            authority=lab.pki / "ca.crt",
            cgroup=f"{lab.cgroup}/{node.name}",
            manifests=node.home / "manifests",
            address_ipv6=str(address_ipv6(node)),
            agent_flags=EVICTION,
            volume_pool=VOLUME_POOL,
        )
    )
