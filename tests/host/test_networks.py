"""The choice of a machine's address, and the check of a cluster's networks, against a real kernel's tables."""

from __future__ import annotations

import ctypes
import os
from collections.abc import Iterator
from pathlib import Path

import pytest

from host import addresses, networks
from host.networks import NetworkConflict
from host.plan.cluster_settings import ClusterSettings
from host.subprocesses import run
from nodeagent.network.namespace import CLONE_NEWNET

pytestmark = pytest.mark.root

OWN = "192.168.56.10"


def ip(commands: str) -> None:
    run("ip", "-batch", "-", stdin=commands.replace("; ", "\n") + "\n")


def card(name: str, address: str) -> str:
    return f"link add {name} up type bridge; address add {address} dev {name}"


NAT = f"{card('nat0', '10.0.2.15/24')}; route add default via 10.0.2.2"


@pytest.fixture(autouse=True)
def machine(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[None]:
    """Move the test's thread into a new network namespace with one card."""
    monkeypatch.setattr(networks, "RESOLVER_FILES", [tmp_path / "resolv.conf"])
    libc = ctypes.CDLL(None)
    home = os.open("/proc/thread-self/ns/net", os.O_RDONLY)
    try:
        assert libc.unshare(CLONE_NEWNET) == 0
        ip(f"link set lo up; {card('eth1', f'{OWN}/24')}")
        yield
    finally:
        assert libc.setns(home, CLONE_NEWNET) == 0
        os.close(home)


@pytest.mark.parametrize(
    ("commands", "expected"),
    [
        (NAT, OWN),
        (f"{NAT}; {card('docker0', '172.17.0.1/16')}; {card('steer0', '10.244.0.1/24')}", OWN),
        (f"{NAT}; address add 192.168.56.200/32 dev eth1 metric 10249", OWN),
        (f"{NAT}; {card('eth2', '192.168.57.10/24')}", ""),
        (f"{NAT}; link set eth1 down", "10.0.2.15"),
        (f"{card('eth2', '10.0.2.15/24')}; route add default via 10.0.2.1", "10.0.2.15"),
        (f"{card('eth2', '10.1.0.2/24')}; route add default dev eth1 metric 9; route add default dev eth2", "10.1.0.2"),
    ],
)
def test_the_main_address_is_one_that_other_machines_reach(commands: str, expected: str) -> None:
    ip(commands)
    assert addresses.main_address() == expected


def test_a_machine_does_not_join_with_the_address_of_its_nat() -> None:
    ip(NAT)
    assert addresses.towards("192.168.56.11", 6443) == addresses.towards("192.0.2.1", 6443) == OWN
    assert addresses.towards("10.0.2.16", 6443) == "10.0.2.15"


@pytest.mark.parametrize(
    ("commands", "cause"),
    [
        (card("zt0", "10.244.7.7/16"), "10.244.7.7, an address of zt0"),
        ("route add 10.96.5.0/24 via 192.168.56.1", "route to 10.96.5.0/24 on eth1"),
        ("route add 10.244.0.9 dev eth1 table 52", "in table 52"),
        ("route add 10.0.0.0/8 dev eth1 table 52", "in table 52"),
        ("route add default via 10.96.0.1 dev eth1 onlink", "10.96.0.1, a gateway"),
        ("route add fd00:244:0:5::/64 dev eth1", "route to fd00:244:0:5::/64"),
    ],
)
def test_networks_that_the_machine_uses_are_refused(commands: str, cause: str) -> None:
    ip(commands)
    with pytest.raises(NetworkConflict, match=cause):
        networks.check_new(OWN, ClusterSettings(dual_stack=True), {"pods", "services"})
    with pytest.raises(NetworkConflict, match=cause):
        networks.check_existing(OWN, ClusterSettings(dual_stack=True))


def test_a_network_with_a_resolver_is_refused_and_a_free_one_suggested(tmp_path: Path) -> None:
    (tmp_path / "resolv.conf").write_text("nameserver fe80::1%eth1\nnameserver x\nnameserver 10.96.0.10\n")
    ip("route add 10.245.1.0/24 dev eth1")
    with pytest.raises(NetworkConflict, match=r"a DNS server .* such as --service-network 10.97.0.0/16"):
        networks.check_new(OWN, ClusterSettings(), ())


def test_a_wider_route_needs_the_users_choice() -> None:
    ip("route add 10.0.0.0/8 via 192.168.56.1")
    with pytest.raises(NetworkConflict, match=r"172.28.0.0/16, or confirm it with --pod-network 10.244.0.0/16"):
        networks.check_new(OWN, ClusterSettings(), ())
    assert len(networks.check_new(OWN, ClusterSettings(), {"pods", "services"})) == 2
    assert len(networks.check_existing(OWN, ClusterSettings())) == 2


def test_own_devices_and_default_routes_are_not_conflicts() -> None:
    ip(card("steer0", "10.244.0.1/24"))
    ip(card("pods-vxlan", "10.244.0.0/32"))
    ip(card("kube-ipvs0", "10.96.0.1/32"))
    ip("address add 10.96.0.2/32 dev lo metric 10256; address add fd00:96::2/128 dev lo metric 10256")
    ip("route add 10.244.1.0/24 via 192.168.56.11 proto 207; route add unreachable 10.244.2.0/24 proto 207")
    ip("route add 0.0.0.0/1 dev eth1; route add default dev eth1 table 51820")
    assert networks.check_existing(OWN, ClusterSettings(dual_stack=True)) == []
