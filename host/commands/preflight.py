"""Checks of this machine before it joins a cluster."""

from __future__ import annotations

import ipaddress
import re
import socket
from collections.abc import Sequence
from dataclasses import replace

from steer.errors import CommandError
from steersman.rules.nodes.reserved_names import is_reserved

from host import requirements
from host.addons import catalog
from host.doctor import machine_checks
from host.doctor.machine_checks import Needs
from host.requirements import KERNEL_TRIALS, MODE_PROGRAMS, MODE_TRIALS, PROGRAMS, RequirementsMissing
from host.runtime import registries
from host.settings import HOME, PKI, REGISTRIES, ClusterSettings

NODE_PORTS = {10250: "node agent", 10255: "node agent", 10249: "proxy", 10256: "proxy"}
CONTROL_PORTS = {
    6443: "apiserver",
    6442: "apiserver",
    2379: "store",
    2380: "store",
    2381: "store",
    10251: "scheduler",
    10259: "scheduler",
    10252: "controllers",
    10257: "controllers",
    10253: "cloud controllers",
    10258: "cloud controllers",
}
_NAME = re.compile(r"[a-z0-9](?:[-a-z0-9]{0,61}[a-z0-9])?(?:\.[a-z0-9](?:[-a-z0-9]{0,61}[a-z0-9])?)*")


def machine_name(given: str | None) -> str:
    """Return the given name, or the host name, in lower case.

    Raises:
        CommandError: a node cannot have this name.
    """
    name = (given or socket.gethostname()).lower()
    if not _NAME.fullmatch(name) or len(name) > 253:
        raise CommandError(f"{name!r} is not a valid node name; choose one with --name, or set one with hostnamectl")
    if is_reserved(name):
        raise CommandError(f"the name {name!r} belongs to the control plane; choose another with --name")
    return name


def machine_address(text: str) -> str:
    """Return the address of a machine as it was given.

    Raises:
        CommandError: other machines cannot reach a machine at this address.
    """
    try:
        address = ipaddress.IPv4Address(text)
    except ValueError:
        raise CommandError(f"--address {text!r} is not an IPv4 address") from None
    if address.is_loopback or address.is_unspecified or address.is_multicast:
        raise CommandError(f"other machines and pods cannot reach this machine at {address}; choose another --address")
    return text


def check_cluster_networks(address: str, cluster: ClusterSettings) -> None:
    """Raise CommandError if a cluster's own networks contain the address of a machine that joins."""
    for network in (cluster.pods, cluster.services):
        if ipaddress.IPv4Address(address) in ipaddress.IPv4Network(network):
            raise CommandError(
                f"the cluster uses the network {network}, which contains {address}, the address of this machine; "
                "choose another with --address"
            )


def check_addons(address: str, addons: Sequence[str]) -> None:
    """Raise RequirementsMissing if a machine cannot run the addons of the cluster that it joins as a control plane."""
    if missing := catalog.missing([name for name in addons if name in catalog.ADDONS], address):
        raise RequirementsMissing(missing)


def check(
    address: str, *, is_control_plane: bool, is_running: bool, proxy_mode: str, addons: Sequence[str] = ()
) -> None:
    """Check all requirements.

    Args:
        address: address that the services will listen at.
        is_control_plane: whether the machine gets a control plane.
        is_running: whether services of Steersman run here already, and so use their ports.
        proxy_mode: how traffic to Services is forwarded.
        addons: names of addons that the machine will run.

    Raises:
        CommandError: files of another cluster are here.
        RegistriesError: the configuration of registries is invalid.
        RequirementsMissing: something is missing; it lists everything.
    """
    if not is_running and (PKI.exists() or HOME.exists()):
        raise CommandError(f"files of another cluster are in {PKI} or {HOME}; steer reset deletes them")
    if REGISTRIES.exists():
        registries.read(REGISTRIES)
    if is_running:
        machine_checks.require(needs(proxy_mode))
        return
    ports = NODE_PORTS | (CONTROL_PORTS if is_control_plane else {})
    machine_checks.require(replace(needs(proxy_mode), address=address, ports=ports), catalog.missing(addons, address))


def check_proxy_mode(proxy_mode: str) -> None:
    """Raise RequirementsMissing if a machine cannot run the proxy mode of the cluster that it joins."""
    missing = requirements.missing_programs(MODE_PROGRAMS.get(proxy_mode, {}), {})
    if missing := missing or requirements.failed_trials(MODE_TRIALS.get(proxy_mode, ())):
        raise RequirementsMissing(missing)


def needs(proxy_mode: str) -> Needs:
    """Return the requirements of a machine of a cluster."""
    trials = (*KERNEL_TRIALS, *MODE_TRIALS.get(proxy_mode, ()))
    return Needs(PROGRAMS | MODE_PROGRAMS.get(proxy_mode, {}), trials, HOME)
