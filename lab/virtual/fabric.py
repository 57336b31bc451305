"""The network of a lab's machines: one namespace with a bridge, from which only an uplink leads out.

Programs of this computer reach the machines by ssh through that namespace, and their apiservers by unix sockets.
"""

from __future__ import annotations

import subprocess
import sys
from collections.abc import Sequence
from pathlib import Path

from steersman._base import atomic_file

from host.machine import Machine
from host.plan.common_flags import APISERVER_PORT
from host.subprocesses import run
from lab import network
from lab.layout import FABRIC_NETWORK, FABRIC_NETWORK_IPV6, Lab
from lab.machines import power

# Of this computer, in the machines' network.
GATEWAY = FABRIC_NETWORK[126]
# Machines need a default route for the addresses of Services; no packet takes it.
GATEWAY_IPV6 = FABRIC_NETWORK_IPV6[126]
SCHEDULER_PORT = 10259
PORTS = {"apiserver": APISERVER_PORT, "scheduler": SCHEDULER_PORT}

# The proxy outlives the first ssh, whose caller would wait for it if it had the same standard error.
_SSH = """\
Host *
    User root
    IdentityFile {home}/key
    StrictHostKeyChecking no
    UserKnownHostsFile /dev/null
    LogLevel ERROR
    ServerAliveInterval 5
    ServerAliveCountMax 12
    ControlMaster auto
    ControlPath {home}/%n.ssh
    ControlPersist 30
    ProxyCommand nsenter --net={namespace} busybox nc %h %p 2>/dev/null
"""


def ensure(lab: Lab, machines: Sequence[Machine]) -> None:
    """Create the missing parts of the network."""
    namespace = machines[0].namespace
    network.add(namespace)
    links = network.devices(namespace)
    script = []
    if network.BRIDGE not in links:
        script += [
            "link set lo up",
            f"link add {network.BRIDGE} type bridge forward_delay 0",
            f"address add {GATEWAY}/{FABRIC_NETWORK.prefixlen} dev {network.BRIDGE}",
            f"link set {network.BRIDGE} up",
        ]
    for machine in machines:
        if machine.name not in links:
            script += [
                f"tuntap add dev {machine.name} mode tap",
                f"link set {machine.name} master {network.BRIDGE}",
                f"link set {machine.name} up",
            ]
    run("ip", "-n", namespace, "-batch", "-", stdin="\n".join(script) + "\n")
    _serve_sockets(lab, namespace)


def separate(machines: Sequence[Machine], groups: Sequence[Sequence[str]]) -> None:
    """Connect machines only within their group. This computer reaches all of them."""
    namespace = machines[0].namespace
    network.separate(namespace, groups)
    addresses = {machine.name: machine.address for machine in machines}
    routes = [
        f"route replace {addresses[name]}/32 dev {network.BRIDGE}{number} src {GATEWAY}"
        for number, group in enumerate(groups)
        for name in group
        if number
    ]
    run("ip", "-n", namespace, "-batch", "-", stdin="\n".join(routes) + "\n")


def write_ssh_config(lab: Lab, machines: Sequence[Machine]) -> Path:
    """Write a key and the configuration with which ssh reaches the machines by their names; return the file."""
    if not (lab.home / "key").exists():
        run("ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-C", lab.name, "-f", lab.home / "key")
        # Machines accept no other key later.
        for name in ("key", "key.pub"):
            atomic_file.sync_tree(lab.home / name)
    hosts = "".join(f"Host {machine.name}\n    HostName {machine.address}\n" for machine in machines)
    namespace = network.NAMESPACES / machines[0].namespace
    file = lab.home / "ssh"
    file.write_text(hosts + _SSH.format(home=lab.home, namespace=namespace))
    return file


def forget_connection(lab: Lab, machine: Machine) -> None:
    """Let the next ssh open a new connection to a machine: the earlier one would wait for it after a power cut."""
    (lab.home / f"{machine.name}.ssh").unlink(missing_ok=True)


def _serve_sockets(lab: Lab, namespace: str) -> None:
    """Start the process behind the unix sockets, unless it runs."""
    lock = lab.home / "relay.lock"
    if power.is_on(lock):
        return
    relays = [
        f"{lab.socket(control, service)}={control.address}:{port}"
        for control in lab.controls
        for service, port in PORTS.items()
    ]
    for control in lab.controls:
        control.home.mkdir(parents=True, exist_ok=True)
    inside = ("nsenter", f"--net={network.NAMESPACES / namespace}")
    with (lab.home / "relay.log").open("ab") as log, power.switched_on(lock) as held:
        subprocess.Popen(
            [*inside, sys.executable, "-m", "lab.virtual.relay", *relays],
            stdin=subprocess.DEVNULL,
            stdout=log,
            stderr=log,
            cwd="/",
            start_new_session=True,
            pass_fds=[held],
        )
