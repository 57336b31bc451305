"""The name, address and ssh key of a machine, in the forms that stock images read."""

from __future__ import annotations

import json
from dataclasses import dataclass
from ipaddress import IPv4Address
from pathlib import Path

from host.subprocesses import run
from lab.layout import FABRIC_NETWORK
from lab.uplink import RESOLVER
from lab.virtual.fabric import GATEWAY, GATEWAY_IPV6

SEED_PROGRAMS = {"genisoimage": "genisoimage"}


@dataclass(frozen=True)
class Identity:
    """A machine as its operating system knows it."""

    name: str
    address: IPv4Address
    public_key: str
    address_ipv6: str = ""
    """With its prefix length; empty: it has none."""

    @property
    def mac_address(self) -> str:
        """The address of its network card, with QEMU's prefix."""
        return f"52:54:00:12:00:{self.address.packed[-1]:02x}"


def credentials(identity: Identity) -> dict[str, str]:
    """Return system credentials, as systemd.system-credentials(7) names them."""
    network = (
        f"[Match]\nMACAddress={identity.mac_address}\n\n"
        f"[Network]\nAddress={identity.address}/{FABRIC_NETWORK.prefixlen}\nGateway={GATEWAY}\nDNS={RESOLVER}\n"
    )
    if identity.address_ipv6:
        network += f"Address={identity.address_ipv6}\nGateway={GATEWAY_IPV6}\n"
    return {"network.network.10-lab": network, "ssh.authorized_keys.root": identity.public_key}


def cloud_init(identity: Identity) -> dict[str, str]:
    """Return the files of cloud-init's data source NoCloud. JSON is YAML."""
    users = {"disable_root": False, "users": [{"name": "root", "ssh_authorized_keys": [identity.public_key.strip()]}]}
    # Version 1: for images without netplan, cloud-init turns a route of version 2 into a program that they lack.
    subnet = {
        "type": "static",
        "address": f"{identity.address}/{FABRIC_NETWORK.prefixlen}",
        "gateway": str(GATEWAY),
        "dns_nameservers": [str(RESOLVER)],
    }
    ipv6 = [{"type": "static6", "address": identity.address_ipv6, "gateway": str(GATEWAY_IPV6)}]
    subnets = [subnet, *(ipv6 if identity.address_ipv6 else [])]
    card = {"type": "physical", "name": "lab0", "mac_address": identity.mac_address, "subnets": subnets}
    return {
        "meta-data": json.dumps({"instance-id": identity.name, "local-hostname": identity.name}),
        "user-data": f"#cloud-config\n{json.dumps({**users, 'manage_etc_hosts': False})}\n",
        "network-config": json.dumps({"version": 1, "config": [card]}),
    }


def write_seed(identity: Identity, seed: Path) -> None:
    """Write the volume in which cloud-init finds its files. Raises CommandFailed."""
    directory = seed.with_suffix("")
    directory.mkdir(exist_ok=True)
    for name, text in cloud_init(identity).items():
        (directory / name).write_text(text)
    run("genisoimage", "-quiet", "-volid", "cidata", "-joliet", "-rock", "-output", seed, directory)
