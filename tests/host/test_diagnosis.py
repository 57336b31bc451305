"""Causes and remedies for results of probes that labs cannot produce."""

from __future__ import annotations

from steersman.core.v1 import Node

from host.doctor import diagnosis
from host.doctor.diagnosis import Port, Results
from host.doctor.probe_objects import ALLOWED, OK, REFUSED, SILENT


def lines(*results: Results) -> dict[str, str]:
    return {each.check: each.line for each in diagnosis.of_data_path(results)}


def test_a_missing_bridge_filter_explains_services_and_policies_on_one_node() -> None:
    found = lines(Results("a", 0, {"pod/0": OK, "service/0": SILENT, "policy/0": ALLOWED}, {"bridge": "missing"}))
    assert "br_netfilter is not loaded" in found["Service on one node"]
    assert "br_netfilter is not loaded" in found["NetworkPolicy"]


def test_a_policy_is_not_judged_on_a_path_that_does_not_work() -> None:
    assert "NetworkPolicy" not in lines(Results("a", 0, {"pod/0": SILENT, "policy/0": OK}))


def test_the_route_to_a_pod_decides_the_remedy() -> None:
    def across(**machine: str) -> str:
        routes = {key.replace("_", "/"): value for key, value in machine.items()}
        return lines(Results("a", 0, {"pod/1": SILENT}, routes), Results("b", 1))["pod to pod across nodes"]

    assert "ufw allow 8472/udp" in across(route_1="pods-vxlan")
    assert "FORWARD chain of both nodes" in across(route_1="eth0")
    assert "net.ipv4.ip_forward=1" in across(route_1="eth0", forward="0")


def test_a_port_that_its_own_machine_cannot_reach_is_a_stopped_service_and_not_a_firewall() -> None:
    port = Port("b", "10.0.0.2", 2379, "store")
    other = Results("a", 0, ports={port: REFUSED})
    assert "ufw allow 2379/tcp" in lines(other, Results("b", 1, ports={port: OK}))["ports"]
    assert "nothing listens at TCP port 2379 of b" in lines(other, Results("b", 1, ports={port: REFUSED}))["ports"]


def test_an_agent_that_only_the_apiserver_cannot_reach_is_named() -> None:
    assert "ufw allow 10250/tcp" in lines(Results("a", 0, agent_problem="no response"))["ports"]


def test_nodes_that_are_not_ready_are_grouped_by_cause() -> None:
    nodes = [Node(metadata={"name": name}) for name in "abc"]
    for node, status in zip(nodes, ("False", "False", "Unknown"), strict=True):
        node.status.conditions.add(type="Ready", status=status, message="br_netfilter is not loaded")
    reported, silent = diagnosis.of_nodes(nodes).failures
    assert reported == "a, b not ready: br_netfilter is not loaded"
    assert silent.startswith("c not ready: no heartbeats arrive") and "6443" in silent


def test_clocks_are_judged_by_their_distance_from_this_one() -> None:
    assert diagnosis.of_clocks({"a": -2.0}, ["a"]).line.startswith("✓")
    assert diagnosis.of_clocks({"a": -20.0}, ["a"]).line.startswith("! clocks: the clock of a is 20 s behind")
    assert diagnosis.of_clocks({"a": 0.0, "b": 600.0}, ["a", "b"]).line.startswith("✗ clocks: the clock of b is 600 s")
    assert diagnosis.of_clocks({}, ["a"]).line.startswith("! clocks: not measured on a")


def test_large_packets_are_blamed_only_where_small_ones_pass() -> None:
    client = {"pod/1": OK, "large/1": SILENT, "pod/2": SILENT, "large/2": SILENT, "mtu": "1500"}
    said = lines(Results("a", 0, client), Results("b", 1), Results("c", 2))["large packets"]
    assert "large ones are lost from b to a (pods' MTU: 1500)" in said
