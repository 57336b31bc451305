"""Checks of this machine before it joins a cluster."""

from __future__ import annotations

import ipaddress
import os
import re
import socket
import sys
from collections.abc import Container, Sequence
from contextlib import suppress
from dataclasses import replace
from pathlib import Path

from steer.errors import CommandError
from steersman.rules.nodes.reserved_names import is_reserved

from component_base import registries
from host import addresses, networks, requirements
from host.addons import catalog
from host.doctor import machine_checks, trials
from host.doctor.machine_checks import Needs
from host.plan.cluster_settings import ClusterSettings
from host.progress import Progress
from host.requirements import KERNEL_TRIALS, RequirementsMissing
from host.runtime import containerd, drop_ins
from host.services import http_proxy
from host.settings import HOME, PKI, REGISTRIES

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
_BEHIND_NAT = f"behind the NAT of VirtualBox or QEMU, no other machine reaches {addresses.NAT_ADDRESS}"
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
    if text == addresses.NAT_ADDRESS:
        _warn([f"{_BEHIND_NAT}; a cluster of several such machines needs a private network, and --address in it"])
    return text


def machine_address_ipv6(address: str, given: str | None, cluster: ClusterSettings) -> str:
    """Return the IPv6 address of a machine with an IPv4 address; empty without dual stack.

    Raises:
        CommandError: the machine does not have the given one, or has none or several.
    """
    if not cluster.dual_stack:
        if given:
            raise CommandError("--ipv6-address is for clusters of steer init --dual-stack")
        return ""
    own = addresses.ipv6_beside(address)
    with suppress(ValueError):
        given = given and str(ipaddress.IPv6Address(given))
    if given in own or (not given and len(own) == 1):
        return given or own[0]
    remedy = f"choose one of {', '.join(own)} with --ipv6-address" if own else "it has none, so add one"
    raise CommandError(f"dual stack needs a fixed IPv6 address of the device that has {address}; {remedy}")


def default_address() -> str:
    """Return the address of a first machine without --address.

    Raises:
        CommandError: it has none, or several.
    """
    found = addresses.candidates()
    if not found:
        raise CommandError("this machine has no IPv4 address for other machines; add one, or choose one with --address")
    if len(found) > 1:
        raise CommandError(f"other machines may reach this one at {' or '.join(found)}; choose one with --address")
    return found[0]


def check_servers(servers: Sequence[str]) -> None:
    """Raise CommandError if a machine that joins would reach itself at the address of a control plane."""
    if addresses.NAT_ADDRESS in servers and addresses.is_own(addresses.NAT_ADDRESS):
        raise CommandError(
            f"SERVER is an address of this machine too: {_BEHIND_NAT}; give the machines a private network, and the "
            "control plane its address there (steer init --address)"
        )


def check_new_networks(address: str, cluster: ClusterSettings, given: Container[str]) -> None:
    """Raise NetworkConflict if this machine cannot have a new cluster's networks. The user chose the `given` fields."""
    _warn(networks.check_new(address, cluster, given))


def check_cluster_networks(address: str, cluster: ClusterSettings) -> None:
    """Raise NetworkConflict if a machine that joins uses addresses of the cluster's own networks."""
    _warn(networks.check_existing(address, cluster))


def _warn(warnings: Sequence[str]) -> None:
    for warning in warnings:
        Progress().warn(warning)


def check_addons(address: str, addons: Sequence[str]) -> None:
    """Raise RequirementsMissing if a machine cannot run the addons of the cluster that it joins as a control plane."""
    if missing := catalog.missing([name for name in addons if name in catalog.ADDONS], address):
        raise RequirementsMissing(missing)


def check(
    address: str,
    *,
    is_control_plane: bool,
    is_running: bool,
    cluster: ClusterSettings,
    addons: Sequence[str] = (),
    data: Path = HOME,
) -> None:
    """Check all requirements.

    Args:
        address: address that the services will listen at.
        is_control_plane: whether the machine gets a control plane.
        is_running: whether services of Steersman run here already, and so use their ports.
        cluster: settings of the cluster, as far as they are known.
        addons: names of addons that the machine will run.
        data: the place of its data.

    Raises:
        CommandError: files of another cluster are here.
        RegistriesError: the configuration of registries is invalid.
        RequirementsMissing: something is missing; it lists everything.
    """
    # `steer reset --keep-volumes` leaves them for the next cluster.
    if not is_running and (PKI.exists() or any(each.name != "volumes" for each in data.glob("*"))):
        raise CommandError(f"files of another cluster are in {PKI} or {data}; steer reset deletes them")
    check_configuration()
    http_proxy.from_environment(os.environ)
    wanted = needs(cluster, is_control_plane=is_control_plane, data=data)
    if is_running:
        # The machine has passed the trials, and `steer doctor` repeats them.
        machine_checks.require(replace(wanted, modules=(), tries_container=False))
        return
    ports = NODE_PORTS | (CONTROL_PORTS if is_control_plane else {})
    machine_checks.require(replace(wanted, address=address, ports=ports), catalog.missing(addons, address))


def check_configuration() -> None:
    """Check the files that the administrator writes. Raises RegistriesError, ProxyError or DropInError."""
    if REGISTRIES.exists():
        registries.read(REGISTRIES)
    http_proxy.read()
    if overrides := drop_ins.read():
        containerd.planned_values(HOME, overrides)


def adopt_proxies() -> None:
    """Save the HTTP proxies of this command's environment for the services, and say so."""
    if note := http_proxy.adopt(os.environ):
        print(note, file=sys.stderr)


def check_settings(cluster: ClusterSettings, *, is_control_plane: bool) -> None:
    """Raise RequirementsMissing if a machine cannot run the settings of the cluster that it joins."""
    missing = requirements.missing_programs(requirements.programs_for(cluster, is_control_plane=is_control_plane), {})
    if missing := missing or requirements.failed_trials(requirements.trials_for(cluster)):
        raise RequirementsMissing(missing)


def needs(cluster: ClusterSettings, *, is_control_plane: bool, data: Path = HOME) -> Needs:
    """Return the requirements of a machine of a cluster."""
    programs = requirements.programs_for(cluster, is_control_plane=is_control_plane)
    modules = trials.CONTROL_MODULES if is_control_plane else trials.NODE_MODULES
    return Needs(
        programs, (*KERNEL_TRIALS, *requirements.trials_for(cluster)), data, modules=modules, tries_container=True
    )
