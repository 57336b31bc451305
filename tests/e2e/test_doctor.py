"""`steer doctor` on a lab: healthy, interrupted, and with planted faults."""

from __future__ import annotations

import re
import signal
import subprocess
from collections.abc import Iterator

import pytest

from host.services import supervisor
from tests.e2e.cluster import STEER, World, cut_power, world
from tests.faults.cluster.faults import WrongClock, remove_shared_memory
from tests.support.eventually import eventually_sync

pytestmark = [pytest.mark.root, pytest.mark.e2e]


@pytest.fixture(scope="module")
def lab() -> Iterator[World]:
    with world(2) as made:
        made.up("--nodes", "2", "--no-cloud")
        yield made


def examine(lab: World, code: int) -> dict[str, str]:
    """Run the doctor, and return its lines by check."""
    done = lab.run("doctor", timeout_s=600)
    assert done.code == code, done.out + done.err
    assert all(line[:2] in ("✓ ", "! ", "✗ ") for line in done.out.splitlines())
    return {line[2:].partition(":")[0]: line for line in done.out.splitlines()}


def failed(lines: dict[str, str]) -> set[str]:
    return {check for check, line in lines.items() if line.startswith("✗")}


def leftovers(lab: World) -> list[str]:
    return [each["metadata"]["name"] for each in lab.items("namespaces", "-l", "steersman.io/doctor")]


def test_a_healthy_cluster_passes_every_check_and_keeps_nothing(lab: World) -> None:
    lines = examine(lab, 0)
    for check in ("ports", "pod to pod across nodes", "Service on one node", "DNS", "NetworkPolicy", "claim"):
        assert lines[check].startswith("✓"), lines[check]
    assert lines["large packets"].startswith("✓")
    assert {"kernel modules", "services", "disk sync", "clocks"} <= lines.keys()
    assert not leftovers(lab)


def test_an_interrupted_doctor_deletes_its_namespace(lab: World) -> None:
    with subprocess.Popen([STEER, "doctor"], env=lab.environment, stdout=subprocess.DEVNULL) as doctor:
        eventually_sync(lambda: leftovers(lab), 60)
        doctor.send_signal(signal.SIGINT)
    assert doctor.returncode == 130
    eventually_sync(lambda: not leftovers(lab), 60)


def test_planted_faults_are_named_with_their_remedies(lab: World) -> None:
    first, second = lab.lab.nodes
    rules = (
        "add table ip fault",
        "add chain ip fault in { type filter hook input priority -10; }",
        "add rule ip fault in iifname != lo tcp dport 10250 drop",
        "add chain ip fault through { type filter hook forward priority -10; }",
        'add rule ip fault through iifname != "steer0" drop',
    )
    assert lab.inside(second, "nft", "; ".join(rules)).code == 0
    for machine, service in ((first, "dns"), (second, "volumes"), (first, "netproxy")):
        supervisor._call(machine, "supervisor.stopProcess", service)

    lines = examine(lab, 1)

    assert "the service dns of n1 is stopped; steer up" in lines["services"]
    assert "TCP port 10250 (node agent) of n2 is closed to n1; open it" in lines["ports"]
    assert "no connection from n1 to n2, n2 to n1: a firewall drops forwarded" in lines["pod to pod across nodes"]
    assert "no connection on n1: the pod answers, but its Service has no rules" in lines["Service on one node"]
    assert "does not answer pods on n1: the service dns is stopped" in lines["DNS"]
    assert "pods on n1 accept connections that a policy denies" in lines["NetworkPolicy"]
    assert "a claim gets no volume on n2 (" in lines["claim"]
    assert "n1" not in lines["claim"].partition("(")[0]
    assert not failed(lines) & {"pods", "pod to pod on one node", "nodes", "clocks"}
    assert not leftovers(lab)
    assert "starting n1/dns, n1/netproxy, n2/volumes" in lab.up().err


@pytest.mark.long
def test_a_wrong_clock_and_a_node_that_has_just_lost_power_are_named() -> None:
    with world(2) as made:
        made.up("--nodes", "2", "--no-cloud")
        first, second = made.lab.nodes
        wrong = WrongClock(first, 600)
        wrong.inject(made)
        try:
            eventually_sync(lambda: made.process_of(first, "addons.local_volumes"), 120)
            cut_power(made, second)
            lines = examine(made, 1)
        finally:
            remove_shared_memory(first)
        assert re.match(r"✗ clocks: the clock of n1 is (59\d|600) s ahead of this machine's", lines["clocks"])
        assert "no service of n2 runs" in lines["services"]
        assert "n2 not ready" in lines["nodes"] or "n2: the node is no longer ready" in lines["pods"]
        assert "ports" not in failed(lines)
