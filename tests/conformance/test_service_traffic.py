"""Connections through Services and between pods on different nodes, in a cluster with real containers."""

from __future__ import annotations

import json
import re
import subprocess
import sys
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from typing import Any

import pytest

from host.machine import Machine
from tests.conformance.behaviour import behaviour
from tests.e2e.cluster import World, processes_of_pod
from tests.netproxy.namespaces import CLIENT, SERVER
from tests.support.conformance import ASK
from tests.support.eventually import eventually_sync

pytestmark = [pytest.mark.root, pytest.mark.e2e, pytest.mark.long]

PORT = 8080


def manifest(name: str, kind: str, spec: dict[str, Any]) -> str:
    return json.dumps({"apiVersion": "v1", "kind": kind, "metadata": {"name": name}, "spec": spec})


@contextmanager
def service(cluster: World, **spec: Any) -> Iterator[str]:
    """Create the Service `traffic` for the example's pods, and delete it afterwards."""
    port = {"port": PORT, "targetPort": 8080}
    cluster.steer(
        "apply", "-f", "-", stdin=manifest("traffic", "Service", {"selector": {"app": "web"}, "ports": [port], **spec})
    )
    try:
        yield "traffic"
    finally:
        cluster.steer("delete", "service", "traffic")


def answers(cluster: World, machine: Machine, address: str, port: int, times: int = 1) -> list[str]:
    """Return the names of the pods that answer; empty for a failed connection."""
    found = []
    for _ in range(times):
        text = cluster.inside(machine, *ASK, f"http://{address}:{port}/").out
        match = re.search(r"Hello from (\S+)", text)
        found.append(match[1] if match else "")
    return found


def patch(cluster: World, spec: dict[str, Any]) -> dict[str, Any]:
    cluster.steer("patch", "service", "traffic", "--type", "merge", "-p", json.dumps({"spec": spec}))
    found: dict[str, Any] = cluster.json("service", "traffic")["spec"]
    return found


def is_reachable(cluster: World, machine: Machine, address: str, port: int) -> None:
    eventually_sync(lambda: answers(cluster, machine, address, port)[0], 30)


@behaviour("create a functioning NodePort service", real=True)
def test_a_node_port_is_reachable_by_name_cluster_ip_and_node(cluster: World) -> None:
    with service(cluster, type="NodePort") as name:
        spec = cluster.json("service", name)["spec"]
        is_reachable(cluster, cluster.lab.nodes[0], spec["clusterIP"], PORT)
        for node in cluster.lab.nodes:
            # The control plane's machine is a client outside of the cluster.
            is_reachable(cluster, cluster.lab.control, str(node.address), spec["ports"][0]["nodePort"])
        pod = cluster.pods()[0]["metadata"]["name"]
        eventually_sync(
            lambda: "Hello" in cluster.steer("exec", pod, "--", "wget", "-qO-", f"http://{name}:{PORT}/"), 30
        )


@behaviour("change the type from ClusterIP to ExternalName", real=True)
def test_a_service_becomes_a_name(cluster: World) -> None:
    with service(cluster) as name:
        spec = patch(
            cluster, {"type": "ExternalName", "externalName": "web.default.svc.cluster.local", "clusterIP": None}
        )
        assert "clusterIP" not in spec
        pod = cluster.pods()[0]["metadata"]["name"]
        look = ("exec", pod, "--", "nslookup", f"{name}.default.svc.cluster.local")
        eventually_sync(lambda: "canonical name = web.default.svc.cluster.local" in cluster.run(*look).out, 30)


EXTERNAL = {"type": "ExternalName", "externalName": "example.com"}


@behaviour("change the type from ExternalName to ClusterIP", real=True)
def test_a_name_becomes_a_service(cluster: World) -> None:
    with service(cluster, **EXTERNAL):
        spec = patch(cluster, {"type": "ClusterIP", "externalName": None})
        is_reachable(cluster, cluster.lab.nodes[0], spec["clusterIP"], PORT)


@behaviour("change the type from ExternalName to NodePort", real=True)
def test_a_name_becomes_a_node_port(cluster: World) -> None:
    with service(cluster, **EXTERNAL):
        spec = patch(cluster, {"type": "NodePort", "externalName": None})
        for node in cluster.lab.nodes:
            is_reachable(cluster, cluster.lab.control, str(node.address), spec["ports"][0]["nodePort"])


def check_affinity(cluster: World, machine: Machine, place: Callable[[], tuple[str, int]], *, switches: bool) -> None:
    """Check that a client stays at one pod, and if `switches`, that it does not without affinity."""
    with service(cluster, type="NodePort", sessionAffinity="ClientIP"):
        address, port = place()
        is_reachable(cluster, machine, address, port)
        assert len(set(answers(cluster, machine, address, port, 10))) == 1
        if switches:
            patch(cluster, {"sessionAffinity": "None"})
            eventually_sync(lambda: len(set(answers(cluster, machine, address, port, 10))) > 1, 30)
            patch(cluster, {"sessionAffinity": "ClientIP"})
            eventually_sync(lambda: len(set(answers(cluster, machine, address, port, 10))) == 1, 30)


def at_cluster_ip(cluster: World) -> tuple[str, int]:
    return cluster.json("service", "traffic")["spec"]["clusterIP"], PORT


def at_node_port(cluster: World) -> tuple[str, int]:
    return str(cluster.lab.nodes[0].address), cluster.json("service", "traffic")["spec"]["ports"][0]["nodePort"]


@behaviour("session affinity work for service with type clusterIP", real=True)
def test_affinity_at_the_cluster_ip(cluster: World) -> None:
    check_affinity(cluster, cluster.lab.nodes[0], lambda: at_cluster_ip(cluster), switches=False)


@behaviour("session affinity work for NodePort service", real=True)
def test_affinity_at_a_node_port(cluster: World) -> None:
    check_affinity(cluster, cluster.lab.control, lambda: at_node_port(cluster), switches=False)


@behaviour("switch session affinity for service with type clusterIP", real=True)
def test_affinity_is_switched_at_the_cluster_ip(cluster: World) -> None:
    check_affinity(cluster, cluster.lab.nodes[0], lambda: at_cluster_ip(cluster), switches=True)


@behaviour("switch session affinity for NodePort service", real=True)
def test_affinity_is_switched_at_a_node_port(cluster: World) -> None:
    check_affinity(cluster, cluster.lab.control, lambda: at_node_port(cluster), switches=True)


# --- pods and both protocols ------------------------------------------------------------------------------------------


def beside(pod: Any, *command: str) -> list[str]:
    """Return the command that runs a program of this machine in the network of a pod."""
    [process, *_] = processes_of_pod(pod["metadata"]["uid"])
    return ["nsenter", "--target", str(process), "--net", *command]


@contextmanager
def servers(cluster: World, kind: str, port: int, selector: str = "app=web") -> Iterator[dict[str, str]]:
    """Serve a protocol in all pods of a selector, by default the example's; yield the pods' names by address."""
    pods = cluster.pods(selector)
    processes = []
    try:
        for pod in pods:
            command = beside(pod, sys.executable, "-c", SERVER, pod["metadata"]["name"], str(port), kind)
            process = subprocess.Popen(command, stdout=subprocess.PIPE, text=True)
            processes.append(process)
            assert process.stdout is not None and process.stdout.readline() == "ready\n"
        yield {pod["status"]["podIP"]: pod["metadata"]["name"] for pod in pods}
    finally:
        for process in processes:
            process.kill()
            process.communicate()


def ask(prefix: list[str], kind: str, address: str, port: int) -> str:
    """Return the name that a server answers with."""
    done = subprocess.run(
        [*prefix, sys.executable, "-c", CLIENT, kind, address, str(port), "1", "3"],
        capture_output=True,
        text=True,
        check=True,
    )
    return str(json.loads(done.stdout)[0][0]).split()[0]


def check_pods(cluster: World, kind: str, *, from_nodes: bool) -> None:
    assert len({pod["spec"]["nodeName"] for pod in cluster.pods()}) == 2
    with servers(cluster, kind, 7000) as pods:
        if from_nodes:
            clients = [["nsenter", f"--net=/run/netns/{node.namespace}"] for node in cluster.lab.nodes]
        else:
            clients = [beside(pod) for pod in cluster.pods()]
        for client in clients:
            assert {address: ask(client, kind, address, 7000) for address in pods} == pods


@behaviour("intra-pod communication: http", real=True)
def test_every_pod_reaches_every_pod_by_tcp(cluster: World) -> None:
    check_pods(cluster, "tcp", from_nodes=False)


@behaviour("intra-pod communication: udp", real=True)
def test_every_pod_reaches_every_pod_by_udp(cluster: World) -> None:
    check_pods(cluster, "udp", from_nodes=False)


@behaviour("node-pod communication: http", real=True)
def test_every_node_reaches_every_pod_by_tcp(cluster: World) -> None:
    check_pods(cluster, "tcp", from_nodes=True)


@behaviour("node-pod communication: udp", real=True)
def test_every_node_reaches_every_pod_by_udp(cluster: World) -> None:
    check_pods(cluster, "udp", from_nodes=True)


@behaviour("serve endpoints on same port and different protocols", real=True)
def test_tcp_and_udp_share_a_port(cluster: World) -> None:
    ports = [{"name": kind, "port": 7001, "protocol": kind.upper()} for kind in ("tcp", "udp")]
    client = ["nsenter", f"--net=/run/netns/{cluster.lab.nodes[0].namespace}"]
    with servers(cluster, "tcp", 7001) as pods, servers(cluster, "udp", 7001), service(cluster, ports=ports):
        address = cluster.json("service", "traffic")["spec"]["clusterIP"]
        for kind in ("tcp", "udp"):
            eventually_sync(lambda kind=kind: ask(client, kind, address, 7001) in pods.values(), 30)
        patch(cluster, {"ports": ports[:1]})
        eventually_sync(lambda: ask(client, "udp", address, 7001) not in pods.values(), 30)
        assert ask(client, "tcp", address, 7001) in pods.values()


def host_port_pod(name: str, host_ip: str, protocol: str) -> str:
    """Return a pod on the first node with a port of its host."""
    port = {"containerPort": 7000, "hostPort": 54323, "hostIP": host_ip, "protocol": protocol}
    image = {"name": "main", "image": "steersman.local/busybox:1", "command": ["sleep", "1000000"], "ports": [port]}
    spec = {"containers": [image], "terminationGracePeriodSeconds": 0, "nodeSelector": {"kubernetes.io/hostname": "n1"}}
    labels = {"app": name, "test": "host-port"}
    return json.dumps({"apiVersion": "v1", "kind": "Pod", "metadata": {"name": name, "labels": labels}, "spec": spec})


@behaviour("no conflict between pods with same hostPort but different hostIP and protocol", real=True)
def test_pods_share_a_host_port_at_different_addresses(cluster: World) -> None:
    node = cluster.lab.nodes[0]
    pods = {"local": ("127.0.0.1", "TCP"), "tcp": (str(node.address), "TCP"), "udp": (str(node.address), "UDP")}
    client = ["nsenter", f"--net=/run/netns/{node.namespace}"]
    try:
        for name, (address, protocol) in pods.items():
            cluster.steer("apply", "-f", "-", stdin=host_port_pod(name, address, protocol))
        eventually_sync(lambda: len(cluster.pods("test=host-port")) == 3, 60)
        for name, (address, protocol) in pods.items():
            with servers(cluster, protocol.lower(), 7000, f"app={name}"):
                assert ask(client, protocol.lower(), address, 54323) == name
    finally:
        cluster.steer("delete", "pods", "-l", "test=host-port")
