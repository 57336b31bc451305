"""Addresses of this computer."""

from __future__ import annotations

import json
import re
import socket
from dataclasses import dataclass
from ipaddress import IPv4Address, IPv4Network

from host.subprocesses import CommandFailed, run

NAT_ADDRESS = "10.0.2.15"
"""VirtualBox and QEMU give it to every machine, each in a network of its own that no other machine reaches."""
_NAT_NETWORK = IPv4Network("10.0.2.0/24")
_NAT_GATEWAY = "10.0.2.2"
_CLUSTER_DEVICES = ("steer0", "pods-vxlan", "pods-vxlan6", "kube-ipvs0")
# netproxy marks the addresses of Services and load balancers with them.
_CLUSTER_METRICS = (10256, 10249)
_LOCAL_DEVICE = re.compile(r"lo|br-[0-9a-f]{12}|(docker|virbr|lxcbr|lxdbr|incusbr|podman|cni|flannel).*")


@dataclass(frozen=True)
class DeviceAddress:
    """A global address of a device."""

    address: str
    device: str
    is_up: bool


def is_of_cluster(device: str | None, metric: int | None) -> bool:
    """Return whether Steersman has added an address, or its route, with this device and metric."""
    return device in _CLUSTER_DEVICES or metric in _CLUSTER_METRICS


def of_machine() -> list[DeviceAddress]:
    """Return the global addresses of both IP families, without those that Steersman adds. Raises CommandFailed."""
    return [
        DeviceAddress(each["local"], device["ifname"], "UP" in device["flags"])
        for device in json.loads(run("ip", "-json", "address", "show") or "[]")
        for each in device.get("addr_info", ())
        if each["scope"] == "global" and not is_of_cluster(device["ifname"], each.get("metric"))
    ]


def towards(host: str, port: int) -> str:
    """Return the IPv4 address at which a host can reach this computer; empty without a route. Nothing is sent."""
    with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as probe:
        try:
            probe.connect((host, port))
        except OSError:
            return ""
        source = str(probe.getsockname()[0])
        is_translated = source == NAT_ADDRESS and IPv4Address(probe.getpeername()[0]) not in _NAT_NETWORK
    return (main_address() or source) if is_translated else source


def main_address() -> str:
    """Return the IPv4 address for other machines; empty if `candidates` has none or several."""
    found = candidates()
    return found[0] if len(found) == 1 else ""


def candidates() -> list[str]:
    """Return the IPv4 address of the default route; without one, or behind a hypervisor's NAT, the other cards'."""
    try:
        routes = json.loads(run("ip", "-4", "-json", "route", "show", "default") or "[]")
        own = [each for each in of_machine() if each.is_up and ":" not in each.address]
    except (CommandFailed, ValueError):
        return []
    # The kernel lists the preferred route first.
    for route in routes:
        hop = route.get("nexthops", [route])[0]
        address = route.get("prefsrc") or next((each.address for each in own if each.device == hop.get("dev")), "")
        if address and (address, hop.get("gateway")) != (NAT_ADDRESS, _NAT_GATEWAY):
            return [address]
    found = [each.address for each in own if not _LOCAL_DEVICE.fullmatch(each.device)]
    return [each for each in found if each != NAT_ADDRESS] or found


def ipv6_beside(address: str) -> list[str]:
    """Return the lasting IPv6 addresses of the device that has an IPv4 address, without link-local ones."""
    try:
        shown = json.loads(run("ip", "-json", "address", "show") or "[]")
    except (CommandFailed, ValueError):
        return []
    return [
        each["local"]
        for device in shown
        if any(each.get("local") == address for each in device.get("addr_info", ()))
        for each in device["addr_info"]
        if (each.get("family"), each.get("scope")) == ("inet6", "global")
        and not (each.get("temporary") or each.get("deprecated") or each.get("dadfailed"))
    ]


def is_own(address: str) -> bool:
    """Return whether a device of this computer has an IPv4 address; True if that cannot be told."""
    try:
        shown = json.loads(run("ip", "-4", "-json", "address", "show") or "[]")
    except (CommandFailed, ValueError):
        return True
    return any(each.get("local") == address for device in shown for each in device.get("addr_info", ()))
