"""Network namespaces and the links between them."""

from __future__ import annotations

import json
from collections.abc import Collection, Sequence
from pathlib import Path

from host.machine import Machine
from host.subprocesses import CommandFailed, run
from lab.layout import FABRIC_NETWORK, FABRIC_NETWORK_IPV6, Lab, address_ipv6

BRIDGE = "fabric"
NAMESPACES = Path("/run/netns")


def ensure(lab: Lab) -> set[str]:
    """Create missing network namespaces, the bridge, and the link to each node.

    Nothing is created in the computer's own namespace, not for a moment.

    Returns:
        The names of the machines whose namespace is new. Processes that were in an older one are cut off.

    Raises:
        CommandFailed: `ip` failed.
    """
    made = {machine.name for machine in lab.machines if add(machine.namespace)}
    control = lab.control
    prefix = FABRIC_NETWORK.prefixlen
    links = devices(control.namespace)
    if BRIDGE not in links:
        script = [
            "link set lo up",
            f"link add {BRIDGE} type bridge forward_delay 0",
            f"address add {control.address}/{prefix} dev {BRIDGE}",
            f"link set {BRIDGE} up",
        ]
        run("ip", "-n", control.namespace, "-batch", "-", stdin="\n".join(script) + "\n")
    for machine in lab.machines[1:]:
        # Both ends of a cable go with either namespace.
        if machine.name not in links:
            _connect(control, machine, prefix)
    return made


def ensure_ipv6(lab: Lab) -> None:
    """Give the machines IPv6 addresses, and the nodes a route for addresses that netproxy rewrites. Idempotent.

    Raises:
        CommandFailed: a program failed.
    """
    prefix = FABRIC_NETWORK_IPV6.prefixlen
    for machine in lab.machines:
        device = BRIDGE if machine == lab.control else "eth0"
        script = [f"address replace {address_ipv6(machine)}/{prefix} dev {device} nodad"]
        if machine != lab.control:
            script.append(f"route replace default via {address_ipv6(lab.control)}")
        run("ip", "-n", machine.namespace, "-6", "-batch", "-", stdin="\n".join(script) + "\n")
    # The uplink has no IPv6. A router tells clients so at once, and they go on to IPv4.
    inside = ("nsenter", f"--net={NAMESPACES / lab.control.namespace}")
    run(*inside, "sh", "-c", "echo 1 >/proc/sys/net/ipv6/conf/all/forwarding")


def add(namespace: str) -> bool:
    """Create a network namespace if it is missing; return whether it is new."""
    path = NAMESPACES / namespace
    if path.exists():
        if path.stat().st_dev == Path("/proc/self/ns/net").stat().st_dev:
            return False
        # A name without its namespace is what a reboot leaves where /run is on a disk.
        path.unlink()
    # ip returns to the namespace that it started in. In a user namespace it may not return to the computer's.
    run("unshare", "--net", "ip", "netns", "add", namespace)
    return True


def has_default_route(machine: Machine) -> bool:
    """Return whether a machine has a default route."""
    return bool(run("ip", "-n", machine.namespace, "route", "show", "default"))


def is_listening(machine: Machine, port: int) -> bool:
    """Return whether a program of a machine listens at a TCP port."""
    return bool(run("ss", "--net", machine.namespace, "--no-header", "-ltn", f"sport = {port}"))


def devices(namespace: str) -> set[str]:
    """Return the names of a namespace's network devices."""
    lines = run("ip", "-n", namespace, "-oneline", "link", "show").splitlines()
    return {line.split(": ")[1].partition("@")[0] for line in lines}


def _connect(control: Machine, node: Machine, prefix: int) -> None:
    run(
        "ip", "-n", control.namespace, "link", "add", node.name, "type", "veth", "peer", "eth0", "netns", node.namespace
    )
    run(
        "ip",
        "-n",
        control.namespace,
        "-batch",
        "-",
        stdin=f"link set {node.name} master {BRIDGE}\nlink set {node.name} up\n",
    )
    script = [
        "link set lo up",
        f"address add {node.address}/{prefix} dev eth0",
        "link set eth0 up",
        # Addresses of Services need some route before they are rewritten.
        f"route add default via {control.address}",
    ]
    run("ip", "-n", node.namespace, "-batch", "-", stdin="\n".join(script) + "\n")


def separate(namespace: str, groups: Sequence[Collection[str]]) -> None:
    """Connect devices with their group only, each by a bridge of its own. Idempotent.

    Args:
        namespace: the namespace of the bridges.
        groups: names of the devices. The first group has the bridge with the address, and so reaches the namespace.
    """
    bridge = json.loads(run("ip", "-json", "-n", namespace, "link", "show", BRIDGE))[0]
    # By default it has the address of one of its devices, and would change it with them.
    script = [f"link set {BRIDGE} address {bridge['address']}"]
    links = devices(namespace)
    others = [f"{BRIDGE}{number}" for number in range(1, len(groups))]
    script += [f"link add {name} type bridge forward_delay 0" for name in others if name not in links]
    for name, group in zip((BRIDGE, *others), groups, strict=True):
        script += [f"link set {device} master {name}" for device in group]
    run("ip", "-n", namespace, "-batch", "-", stdin="\n".join(script) + "\n")
    for name in others:
        # Frames for this namespace are dropped: it answers at all of its devices otherwise.
        settings = f"/proc/sys/net/ipv4/conf/{name}/rp_filter", f"/proc/sys/net/ipv6/conf/{name}/disable_ipv6"
        set_up = "".join(f"test ! -e {setting} || echo 1 >{setting}; " for setting in settings)
        run("nsenter", f"--net={NAMESPACES / namespace}", "sh", "-c", f"{set_up} ip link set {name} up")
    for name in links:
        if name.startswith(BRIDGE) and name not in (BRIDGE, *others):
            run("ip", "-n", namespace, "link", "delete", name)


def set_cable(lab: Lab, machine: Machine, *, is_plugged: bool) -> None:
    """Connect a machine to the others, or cut it off. Idempotent.

    Raises:
        CommandFailed: the machine has no cable: it is the first control plane, whose network connects the others.
    """
    run("ip", "-n", lab.control.namespace, "link", "set", machine.name, "up" if is_plugged else "down")


def namespaces(prefix: str) -> list[str]:
    """Return the network namespaces whose names begin with a prefix."""
    if not NAMESPACES.is_dir():
        return []
    return sorted(path.name for path in NAMESPACES.iterdir() if path.name.startswith(prefix))


def processes(namespace: str) -> list[int]:
    """Return the processes in a namespace."""
    try:
        return [int(pid) for pid in run("ip", "netns", "pids", namespace).split()]
    except CommandFailed:
        return []


def remove(namespace: str) -> None:
    """Remove a network namespace with its devices. Idempotent."""
    try:
        run("ip", "netns", "delete", namespace)
    except CommandFailed:
        if (NAMESPACES / namespace).exists():
            raise
