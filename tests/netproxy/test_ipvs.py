"""The mode ipvs: changes for random Services, and connections in a virtual machine whose kernel has IPVS."""

from __future__ import annotations

import itertools
import re
import sys
from pathlib import Path

import pytest
from hypothesis import given, settings
from steersman.rules.network.addresses import AddressArgument, Protocol
from steersman.rules.network.family import IPV4

from netproxy.rules.arguments import AddressSet
from netproxy.rules.modes.ipvs_rules import IpvsCompiler, IpvsRules
from netproxy.rules.modes.ipvs_table import (
    Frontend,
    IpvsTable,
    VirtualServer,
    next_table,
    parse_servers,
    parse_sets,
    server_changes,
    set_input,
    without_idle,
)
from netproxy.rules.options import Options
from tests.netproxy import cluster_objects
from tests.netproxy.objects import service, slice_of
from tests.netproxy.random_services import CLUSTERS, build
from tests.support.uml.machine import Machine

ROOT = Path(__file__).resolve().parent.parent.parent
OPTIONS = Options("n1", "10.244.0.0/16")
LOCAL = [AddressArgument("127.0.0.1"), AddressArgument("192.0.2.11")]
WEB = Frontend(Protocol.TCP, AddressArgument("10.96.0.1"), 80)
DNS = Frontend(Protocol.UDP, AddressArgument("10.96.0.10"), 53)


def compile_rules(compiler: IpvsCompiler, cluster: list) -> IpvsRules:
    return compiler.compile(cluster_objects.Compiler("n1").compile(*build(cluster), []), LOCAL)


def saved(servers: dict[Frontend, VirtualServer], lines: list[str]) -> dict[Frontend, VirtualServer]:
    """Simulate `ipvsadm --restore`, and parse what `--save` would print."""
    state = [line for frontend, server in servers.items() for line in server_changes({frontend: server}, {}).input]
    for line in lines:
        command, key = line.split(" ", 1)
        identity = re.match(r"\S+ \S+(?: -r \S+)?", key)
        assert identity
        present = [each for each in state if re.match(rf"-[Aa] {re.escape(identity[0])}(?: |$)", each)]
        if command in ("-A", "-a"):
            assert not [each for each in present if each.startswith(command)]
            state.append(line)
            continue
        [old] = [each for each in present if each.startswith("-A" if command in ("-E", "-D") else "-a")]
        if command == "-D":
            state = [each for each in state if not re.match(rf"-[Aa] {re.escape(identity[0])} ", each)]
        else:
            state.remove(old)
        if command in ("-E", "-e"):
            state.append(f"{'-A' if command == '-E' else '-a'} {key}")
    return parse_servers("\n".join(sorted(state)), IPV4)


@settings(deadline=None)
@given(CLUSTERS, CLUSTERS)
def test_a_change_leads_to_the_same_state_as_starting_afresh(before: list, after: list) -> None:
    compiler = IpvsCompiler(OPTIONS)
    first, second = compile_rules(compiler, before).table, compile_rules(compiler, after).table
    assert second == compile_rules(IpvsCompiler(OPTIONS), after).table
    changes = server_changes(second.servers, first.servers)
    assert saved(dict(first.servers), changes.input) == changes.servers
    idle = without_idle(changes.servers, "")
    assert saved(changes.servers, idle.input) == idle.servers == second.servers
    sets = {name: set(elements) for name, elements in first.sets.items()}
    for line in set_input(second.sets, first.sets, IPV4):
        command, name, element, _ = line.split()
        (sets[AddressSet(name)].add if command == "add" else sets[AddressSet(name)].remove)(element)
    assert sets == second.sets


@settings(deadline=None)
@given(CLUSTERS, CLUSTERS)
def test_changed_endpoints_alone_give_the_same_state_as_a_comparison_of_all(cluster: list, others: list) -> None:
    objects = cluster_objects.Compiler("n1")
    compiler = IpvsCompiler(OPTIONS)
    present, _ = next_table(compiler.compile(objects.compile(*build(cluster), []), LOCAL).table, IpvsTable(), None)
    for (*_, endpoints, _), number in itertools.product(others, range(len(cluster))):
        cluster[number] = (*cluster[number][:5], endpoints, cluster[number][6])
        compiled = compiler.compile(objects.compile(*build(cluster), []), LOCAL)
        assert compiled == compile_rules(IpvsCompiler(OPTIONS), cluster)
        if cluster[number][2] == "Cluster":
            assert len(compiler.changed) <= 3
        expected, all_lines = next_table(compiled.table, present, None)
        present, lines = next_table(compiled.table, present, compiler.changed)
        assert (present, sorted(lines)) == (expected, sorted(all_lines))


def test_real_servers_with_connections_stay_until_they_are_idle() -> None:
    old = {
        WEB: VirtualServer("rr", 0, {"10.244.1.5:80": 1, "10.244.1.6:80": 1}),
        DNS: VirtualServer("rr", 0, {"a:53": 1}),
    }
    changes = server_changes({WEB: VirtualServer("rr", 0, {"10.244.1.6:80": 1})}, old)
    assert changes.input == [
        "-e -t 10.96.0.1:80 -r 10.244.1.5:80 -m -w 0",
        "-d -u 10.96.0.10:53 -r a:53",
        "-D -u 10.96.0.10:53",
    ]
    listing = """\
IP Virtual Server version 1.2.1 (size=4096)
Prot LocalAddress:Port Scheduler Flags
  -> RemoteAddress:Port           Forward Weight ActiveConn InActConn
TCP  10.96.0.1:80 rr
  -> 10.244.1.5:80                Masq    0      {}          0
  -> 10.244.1.6:80                Masq    1      0          0
"""
    assert without_idle(changes.servers, listing.format(1)).input == []
    assert without_idle(changes.servers, listing.format(0)).input == ["-d -t 10.96.0.1:80 -r 10.244.1.5:80"]


def test_the_state_of_other_programs_is_not_read() -> None:
    assert (
        parse_servers(
            "-A -f 7 -s rr\n-A -t [2001:db8::1]:80 -s rr\n-a -t [2001:db8::1]:80 -r [2001:db8::2]:80 -m -w 1", IPV4
        )
        == {}
    )
    assert parse_sets("create other hash:ip family inet\nadd other 192.0.2.1\n", IPV4) == {}


def test_a_source_range_of_all_addresses_is_divided() -> None:
    balanced = service(
        "web",
        "10.96.0.1",
        80,
        type="LoadBalancer",
        ingress=["203.0.113.9"],
        load_balancer_source_ranges=["0.0.0.0/0", "192.0.2.1/32"],
    )
    virtual = cluster_objects.Compiler("n1").compile([balanced], [slice_of("web", ["10.244.1.5"], 80)], [])
    ranges = IpvsCompiler(OPTIONS).compile(virtual, LOCAL).table.sets[AddressSet.SOURCE_RANGES]
    assert {each.removeprefix("203.0.113.9,tcp:80,") for each in ranges} == {"0.0.0.0/1", "128.0.0.0/1", "192.0.2.1"}


def run_in_machine(folder: Path, timeout_s: float, *arguments: str) -> str:
    """Run pytest in a virtual machine with IPVS; return its output."""
    machine = Machine(folder / "machine", memory_mib=1024)
    pytest_command = f"{sys.executable} -m pytest -p no:cacheprovider -p no:xdist --basetemp=/run/tests --color=no"
    # Messages of the kernel would stand in the middle of pytest's.
    script = f'echo 1 >/proc/sys/kernel/printk && STEER_TEST_IPVS=1 exec {pytest_command} "$@"'
    try:
        machine.switch_on(["sh", "-c", script, "sh", *arguments], {"HOME": "/run", "TMPDIR": "/run"}, ROOT)
        machine.wait_until_off(timeout_s)
    finally:
        machine.cut_power()
        machine.wait_until_off()
    return machine.output()


@pytest.mark.root
def test_connections_through_ipvs(tmp_path: Path) -> None:
    output = run_in_machine(tmp_path, 200, "tests/netproxy/ipvs_on_this_kernel.py")
    assert re.search(r"^=+ \d+ passed in ", output, re.MULTILINE), output


@pytest.mark.root
@pytest.mark.long
@pytest.mark.timeout(1900)
def test_the_data_path_of_all_modes_in_the_mode_ipvs(tmp_path: Path) -> None:
    files = (
        "tests/netproxy/test_data_path.py",
        "tests/netproxy/test_dual_stack.py",
        "tests/netproxy/test_host_state.py",
    )
    output = run_in_machine(tmp_path, 1800, "-k", "ipvs", "-m", "", *files)
    assert re.search(r"^=+ \d+ passed, \d+ deselected in ", output, re.MULTILINE), output
