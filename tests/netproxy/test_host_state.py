"""netproxy on a machine that others configure too: sysctls that change, and firewalls that drop by default."""

from __future__ import annotations

import signal
import sys
from collections.abc import AsyncIterator
from dataclasses import dataclass
from pathlib import Path

import pytest
from steersman.core.v1 import ServiceAccount
from steersman.testing import ControlPlane

from netproxy.rules.firewall_rules import desired_rules, parse, update_input
from netproxy.rules.options import Options
from tests.netproxy.namespaces import Host, World
from tests.netproxy.objects import node, service, slice_of
from tests.support.eventually import eventually
from tests.support.netproxy.policies import pod, policy
from tests.support.netproxy.proxier import NFTABLES, POD_NETWORK, Mode, RunningProxier

NODE, SERVER, CLUSTER_IP = "192.0.2.11", "10.244.1.5", "10.96.0.20"
FLAGS = ("--pod-bridge", "cni0", "--canary-period", "200ms", "--metrics-address", f"{NODE}:10249")
# What Docker and ufw leave in the filter table, in outline.
FIREWALL = """\
*filter
:INPUT DROP [0:0]
:FORWARD DROP [0:0]
:ufw-before-input - [0:0]
:ufw-after-input - [0:0]
-A ufw-before-input -i lo -j ACCEPT
-A ufw-before-input -m conntrack --ctstate RELATED,ESTABLISHED -j ACCEPT
-A ufw-before-input -p tcp --dport 25 -j DROP
-A ufw-after-input -j DROP
-F INPUT
-A INPUT -j ufw-before-input
-A INPUT -j ufw-after-input
COMMIT
"""
PROBLEMS = "import urllib.request as r; print(r.build_opener(r.ProxyHandler({})).open('http://127.0.0.1:10249/problems').read().decode())"


@dataclass
class Machine:
    """A node with two pods, and another machine of its network."""

    node: Host
    client: Host
    neighbour: Host

    @classmethod
    def build(cls, world: World) -> Machine:
        host = world.node("n1", NODE, "10.244.1.1")
        world.pod(host, "web", SERVER).serve(80)
        return cls(host, world.pod(host, "api", "10.244.1.6"), world.outside("out", "192.0.2.99"))


async def reaches(client: Host, address: str, port: int = 80) -> bool:
    [(answer, _)] = await client.ask(address, port, timeout_s=1)
    return "Error" not in answer


async def is_blocked(client: Host, address: str, port: int = 80) -> bool:
    return not await reaches(client, address, port)


async def serve_web(proxier: RunningProxier) -> None:
    proxier.start()
    await proxier.apply(service("web", CLUSTER_IP, 80), slice_of("web", [SERVER], 80))


async def isolate_web(plane: ControlPlane) -> None:
    await plane.api.serviceaccounts.apply(ServiceAccount(metadata={"name": "default"}), field_manager="test")
    web = pod("web", SERVER, "n1")
    stored = await plane.api.pods.create(web)
    stored.status.CopyFrom(web.status)
    await plane.api.pods.update_status(stored)
    await plane.api.networkpolicies.create(policy("podSelector: {}"))


def problems(host: Host) -> str:
    return host.run([sys.executable, "-c", PROBLEMS]).strip()


@pytest.fixture
async def machine(world: World, plane: ControlPlane) -> AsyncIterator[Machine]:
    await plane.api.nodes.create(node("n1", NODE, "10.244.1.0/24"))
    yield Machine.build(world)


@pytest.mark.root
async def test_pods_work_behind_a_firewall_that_drops_by_default(
    machine: Machine, plane: ControlPlane, tmp_path: Path, mode: Mode
) -> None:
    host, client = machine.node, machine.client
    variants = ["iptables-legacy"] if mode.name == "ipvs" else ["iptables-nft", "iptables-legacy"]
    for port in (25, 53):
        host.serve(port)
    proxier = RunningProxier(host, plane, tmp_path, mode, *FLAGS)
    await serve_web(proxier)
    # The firewall starts later, and its reload deletes all rules of the table.
    for flags in (["--noflush"], []):
        for variant in variants:
            host.run([f"{variant}-restore", "-w", *flags], text=FIREWALL)
        for address, port in ((SERVER, 80), (CLUSTER_IP, 80), (NODE, 53)):
            await eventually(lambda address=address, port=port: reaches(client, address, port), timeout_s=30)
    assert await is_blocked(machine.neighbour, NODE, 53)
    assert await is_blocked(client, NODE, 25), "the administrator's own rule must hold"
    if mode.name != "ipvs":
        # Debian's User-Mode Linux, in which this mode is tested, lacks the modules of nftables that policies need.
        await isolate_web(plane)
        await eventually(lambda: is_blocked(client, SERVER))
        assert await is_blocked(client, CLUSTER_IP)
    proxier.end(signal.SIGTERM)
    await proxier.close()
    host.run([sys.executable, "-m", "netproxy", "--cleanup"])
    for variant in variants:
        left = host.run(f"{variant}-save -t filter")
        assert "STEERSMAN" not in left and "ufw-after-input" in left


@pytest.mark.root
async def test_sysctls_are_restored(machine: Machine, plane: ControlPlane, tmp_path: Path) -> None:
    names = ["net.ipv4.ip_forward", "net.bridge.bridge-nf-call-iptables", "net.bridge.bridge-nf-call-ip6tables"]
    proxier = RunningProxier(machine.node, plane, tmp_path, NFTABLES, *FLAGS)
    await serve_web(proxier)
    machine.node.run(["sysctl", "-qw", *(f"{name}=0" for name in names)])
    await eventually(lambda: machine.node.run(["sysctl", "-n", *names]).split() == ["1"] * len(names))
    assert await reaches(machine.client, CLUSTER_IP)
    assert problems(machine.node) == ""
    await proxier.close()


@pytest.mark.root
async def test_a_lost_guarantee_is_reported_with_its_remedy(
    machine: Machine, plane: ControlPlane, tmp_path: Path
) -> None:
    without_module = ["unshare", "--mount", "sh", "-c", 'mount -t tmpfs none /proc/sys/net/bridge && exec "$@"', "sh"]
    proxier = RunningProxier(machine.node, plane, tmp_path, NFTABLES, *FLAGS, prefix=without_module)
    await serve_web(proxier)
    assert "NetworkPolicies and Services do not work between pods of this node" in problems(machine.node)
    assert "modprobe br_netfilter" in problems(machine.node)
    assert proxier.process is not None
    machine.node.run(f"nsenter --target {proxier.process.pid} --mount umount /proc/sys/net/bridge")
    await eventually(lambda: problems(machine.node) == "", timeout_s=30)
    await proxier.close()


@pytest.mark.root
async def test_policies_that_cannot_be_enforced_are_reported(
    machine: Machine, plane: ControlPlane, tmp_path: Path
) -> None:
    without_nft = ["unshare", "--mount", "sh", "-c", 'mount --bind /dev/null "$(command -v nft)" && exec "$@"', "sh"]
    without_iptables = Mode("auto", "", "/nonexistent/iptables")
    proxier = RunningProxier(machine.node, plane, tmp_path, without_iptables, *FLAGS, prefix=without_nft)
    await serve_web(proxier)
    assert problems(machine.node) == ""
    await isolate_web(plane)
    await eventually(lambda: "NetworkPolicies are not enforced" in problems(machine.node), timeout_s=30)
    await proxier.close()


@pytest.mark.parametrize(
    ("rules", "command"),
    [
        (["-j DOCKER-USER"], "-A FORWARD -j STEERSMAN-FORWARD"),
        (
            ["-s 192.0.2.1/32 -j DROP", "-j REJECT --reject-with icmp-host-prohibited"],
            "-I FORWARD 2 -j STEERSMAN-FORWARD",
        ),
        (
            ["-j STEERSMAN-FORWARD", "-j ufw-before-forward", "-j ufw-after-forward"],
            "-I FORWARD 2 -j STEERSMAN-FORWARD",
        ),
    ],
)
def test_the_jump_stands_between_the_rules_of_a_firewall_and_its_default(rules: list[str], command: str) -> None:
    found = parse("".join(f"-A FORWARD {rule}\n" for rule in rules))
    assert command in update_input(desired_rules(Options("n1", POD_NETWORK), "steer0"), found).splitlines()
