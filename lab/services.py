"""The services of a lab's machines."""

from __future__ import annotations

from collections.abc import Sequence
from ipaddress import IPv4Address

import steersman

from host.addons import catalog
from host.machine import Machine
from host.services import command_lines, supervisor
from host.services.command_lines import ControlPlane, Networks, Node, python, tls
from host.services.program import Program
from lab import addons, registry
from lab.layout import (
    BALANCER_NETWORK,
    BALANCER_NETWORK_IPV6,
    CLUSTER_CIDR,
    CLUSTER_CIDR_IPV6,
    SERVICE_CIDR,
    SERVICE_CIDR_IPV6,
    Lab,
    address_ipv6,
)
from lab.state_file import LabSettings

# Space for the volumes of one node, at most. The nodes share a disk, from which it is taken as volumes fill.
VOLUME_POOL = "20Gi"
# The nodes share one machine's disk and memory: they are under pressure only when it really is, and not for long.
EVICTION = (
    "--eviction-hard=memory.available<100Mi,nodefs.available<1%",
    "--eviction-pressure-transition-period=30s",
    "--image-gc-high-threshold=98",
    "--image-gc-low-threshold=97",
)


def configure(machine: Machine, programs: Sequence[Program], settings: LabSettings) -> None:
    """Write the configuration of a machine's supervisor, for this build."""
    text = supervisor.configuration(machine, programs, log_level=settings.log_level, build=steersman.__version__)
    machine.supervisor_config.write_text(text)


def is_of_other_build(machine: Machine) -> bool:
    """Return whether another build of Steersman has configured a machine last."""
    return supervisor.is_of_other_build(machine, steersman.__version__)


def store_members(lab: Lab) -> dict[str, IPv4Address]:
    """Return the addresses of the members of the store by name."""
    return {each.name.replace("control", "store"): each.address for each in lab.controls}


def control_plane(lab: Lab, control: Machine, settings: LabSettings) -> ControlPlane:
    """Return what a machine with a control plane is started with."""
    return ControlPlane(
        machine=control,
        pki=lab.pki,
        sockets=lab.socket(control, "apiserver").parent,
        networks=Networks(
            pods=settings.in_families(CLUSTER_CIDR, CLUSTER_CIDR_IPV6),
            services=settings.in_families(SERVICE_CIDR, SERVICE_CIDR_IPV6),
        ),
        members=store_members(lab),
        is_elected=lab.control_planes > 1,
        node_grace_s=settings.node_grace_s,
        etcd=settings.etcd,
        # All machines of a lab share the cores of one.
        workers=1,
        is_node=False,
        is_patient=settings.patient,
    )


def control_programs(lab: Lab, control: Machine, settings: LabSettings) -> list[Program]:
    """Return the services of a machine with a control plane."""
    given = control_plane(lab, control, settings)
    return [
        *command_lines.control_plane(given),
        *(_cloud_programs(lab, given) if settings.cloud else []),
        *(registry.cache_programs(lab, settings) if control == lab.control else []),
        *catalog.control_programs(given, addons.settings_of(lab, settings)),
    ]


def _cloud_programs(lab: Lab, control: ControlPlane) -> list[Program]:
    """Return the cloud-controller-manager and the provider of this lab."""
    identity = tls(lab.pki / "cloud-provider.pem", lab.pki / "ca.crt")
    provider = python("lab.cloud", f"--lab={lab.home}", f"--socket={control.cloud_socket}", *identity)
    # The provider answers in milliseconds, and nodes are switched off and on by hand.
    return command_lines.cloud(control, provider, "--node-monitor-period=0.5")


def node_programs(lab: Lab, node: Machine, settings: LabSettings) -> list[Program]:
    """Return the services of a node."""
    return command_lines.node(
        Node(
            machine=node,
            addresses=settings.in_families(node.address, address_ipv6(node)),
            pki=node.pki,
            authority=lab.pki / "ca.crt",
            pod_networks=settings.in_families(CLUSTER_CIDR, CLUSTER_CIDR_IPV6),
            cgroup=f"{lab.cgroup}/{node.name}",
            manifests=node.home / "manifests",
            proxy_mode=settings.proxy_mode,
            agent_flags=[
                *EVICTION,
                *([f"--log-export-url={settings.log_export_url}"] if settings.log_export_url else []),
            ],
            volume_pool=VOLUME_POOL,
            balancer_networks=settings.in_families(BALANCER_NETWORK, BALANCER_NETWORK_IPV6),
            is_patient=settings.patient,
        )
    )
