"""Addresses of this computer."""

from __future__ import annotations

import json
import socket

from host.subprocesses import CommandFailed, run


def towards(host: str, port: int) -> str:
    """Return the IPv4 address from which this computer reaches a host; empty if it has no route. Nothing is sent."""
    with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as probe:
        try:
            probe.connect((host, port))
        except OSError:
            return ""
        return str(probe.getsockname()[0])


def main_address() -> str:
    """Return the IPv4 address of the default route, or else the only one; empty if that is not clear."""
    try:
        routes = json.loads(run("ip", "-4", "-json", "route", "show", "default") or "[]")
        devices = {route["dev"] for route in routes}
        shown = json.loads(run("ip", "-4", "-json", "address", "show", "scope", "global") or "[]")
    except (CommandFailed, ValueError, KeyError):
        return ""
    found = [
        each["local"]
        for device in shown
        for each in device.get("addr_info", ())
        if device.get("ifname") in devices or not devices
    ]
    return str(found[0]) if (devices and found) or len(found) == 1 else ""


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
