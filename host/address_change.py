"""A machine that no longer has the address with which it joined its cluster."""

from __future__ import annotations

from host import addresses
from host.settings import MachineSettings


def describe(chosen: MachineSettings) -> str:
    """Return the problem with its ways out; empty if the machine has its address."""
    if addresses.is_own(chosen.address):
        return ""
    old, new = chosen.address, addresses.main_address()
    change = f"has changed from {old} to {new}" if new else f"was {old}, which it no longer has"
    rejoin = (
        f"steer reset here, which deletes the volumes of this machine; steer delete node {chosen.name} "
        "--ignore-not-found and steer token create on a control plane; and steer join"
    )
    if chosen.is_control_plane:
        rejoin = (
            f"with other control planes, {rejoin}. The only control plane runs again after ip address add {old}/32 "
            "dev lo and steer start, until a reboot and without its other machines; steer backup FILE, steer reset "
            "and steer init --from-backup FILE then move it without its volumes, and the others join again"
        )
    return (
        f"the address of this machine {change}; its certificates and services are bound to the old one. "
        f"Give it {old} again, as a static address or a DHCP reservation, and run steer start. "
        f"To keep another address: {rejoin}"
    )
