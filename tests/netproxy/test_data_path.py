"""Connections through the kernel's rules, in network namespaces."""

from __future__ import annotations

import json
import shutil
import signal
import statistics
import sys
from collections import Counter
from collections.abc import AsyncIterator
from pathlib import Path

import pytest
from steersman.core.v1 import Node
from steersman.testing import ControlPlane

from tests.netproxy.namespaces import Host, World
from tests.netproxy.objects import node, service, slice_of
from tests.support.eventually import eventually
from tests.support.netproxy.proxier import IPTABLES, IPVS, NFTABLES, Mode, RunningProxier
from tests.support.prerequisites import need

pytestmark = pytest.mark.root

CLUSTER_IP = "10.96.0.41"


class Cluster:
    """One node with two pods, and a host outside of it."""

    def __init__(self, world: World) -> None:
        self.world = world
        self.node = world.node("n1", "192.0.2.11", "10.244.1.1")
        self.outsider = world.outside("out", "192.0.2.99")
        self.outsider.run("ip route add 10.96.0.0/16 via 192.0.2.11")
        self.a = world.pod(self.node, "a", "10.244.1.5")
        self.b = world.pod(self.node, "b", "10.244.1.6")
        self.client = world.pod(self.node, "c", "10.244.1.7")
        self.a.serve(8080)
        self.b.serve(8080)


@pytest.fixture
def cluster(world: World) -> Cluster:
    return Cluster(world)


@pytest.fixture
async def proxy(cluster: Cluster, plane: ControlPlane, tmp_path: Path, mode: Mode) -> AsyncIterator[RunningProxier]:
    await plane.api.nodes.create(node("n1", "192.0.2.11", "10.244.1.0/24"))
    running = RunningProxier(cluster.node, plane, tmp_path, mode, "--canary-period", "200ms")
    running.start()
    yield running
    await running.close()


def names(answers: list[tuple[str, float]]) -> Counter[str]:
    return Counter(answer.split()[0] for answer, _ in answers)


async def test_connections_from_pods_nodes_and_outside_are_balanced(
    cluster: Cluster, proxy: RunningProxier, mode: Mode
) -> None:
    await proxy.apply(
        service("web", CLUSTER_IP, 80, type="NodePort", node_port=30080),
        slice_of("web", ["10.244.1.5", "10.244.1.6"], 8080),
    )

    from_pod = await cluster.client.ask(CLUSTER_IP, 80, 60)
    assert names(from_pod).keys() == {"a", "b"}
    assert min(names(from_pod).values()) >= 10, "the distribution is uneven"
    assert {answer.split()[1] for answer, _ in from_pod} == {"10.244.1.7"}, "the source address of pods is kept"

    from_node = await cluster.node.ask(CLUSTER_IP, 80, 40)
    assert names(from_node).keys() == {"a", "b"}

    from_outside = await cluster.outsider.ask("192.0.2.11", 30080, 40)
    assert names(from_outside).keys() == {"a", "b"}
    assert {answer.split()[1] for answer, _ in from_outside} == {"10.244.1.1"}, (
        "masqueraded, so that replies take the same path"
    )

    to_cluster_ip = await cluster.outsider.ask(CLUSTER_IP, 80, 10)
    assert names(to_cluster_ip).keys() <= {"a", "b"}

    if mode != IPVS:
        at_localhost = await cluster.node.ask("127.0.0.1", 30080, 10)
        assert names(at_localhost).keys() <= {"a", "b"}


async def test_a_pod_reaches_itself_through_its_service(cluster: Cluster, proxy: RunningProxier) -> None:
    await proxy.apply(service("web", CLUSTER_IP, 80), slice_of("web", ["10.244.1.5"], 8080))
    answers = await cluster.a.ask(CLUSTER_IP, 80, 5)
    assert [answer for answer, _ in answers] == ["a 10.244.1.1"] * 5, "hairpin connections are masqueraded"


async def test_connections_to_a_service_without_endpoints_are_refused(cluster: Cluster, proxy: RunningProxier) -> None:
    await proxy.apply(
        service("web", CLUSTER_IP, 80, type="NodePort", node_port=30080), slice_of("web", ["10.244.1.5"], 8080)
    )
    assert names(await cluster.client.ask(CLUSTER_IP, 80, 2)) == {"a": 2}

    await proxy.apply(slice_of("web", [], 8080))
    for host, address, port in (
        (cluster.client, CLUSTER_IP, 80),
        (cluster.node, CLUSTER_IP, 80),
        (cluster.outsider, "192.0.2.11", 30080),
    ):
        answers = await host.ask(address, port, 3)
        assert names(answers) == {"ConnectionRefusedError": 3}
        assert statistics.median(seconds for _, seconds in answers) < 0.5


async def test_session_affinity_keeps_a_client_at_one_endpoint(cluster: Cluster, proxy: RunningProxier) -> None:
    await proxy.apply(
        service("web", CLUSTER_IP, 80, session_affinity="ClientIP"), slice_of("web", ["10.244.1.5", "10.244.1.6"], 8080)
    )
    assert len(names(await cluster.client.ask(CLUSTER_IP, 80, 30))) == 1


async def test_udp_flows_move_when_their_endpoint_is_removed(
    cluster: Cluster, plane: ControlPlane, proxy: RunningProxier
) -> None:
    cluster.a.serve(5353, "udp")
    cluster.b.serve(5353, "udp")
    await proxy.apply(
        service("dns", CLUSTER_IP, 53, protocol="UDP"), slice_of("dns", ["10.244.1.5"], 5353, protocol="UDP")
    )
    # One socket, so one tracked flow, across the change.
    process = cluster.client.start(
        [
            sys.executable,
            "-c",
            "import socket,sys\n"
            "s=socket.socket(socket.AF_INET,socket.SOCK_DGRAM); s.settimeout(3); s.connect(('10.96.0.41',53))\n"
            "for _ in sys.stdin:\n"
            "    s.send(b'x')\n"
            "    try: print(s.recv(99).decode(), flush=True)\n"
            "    except OSError as e: print(type(e).__name__, flush=True)\n",
        ]
    )

    def once() -> str:
        assert process.stdin is not None
        assert process.stdout is not None
        process.stdin.write("\n")
        process.stdin.flush()
        return process.stdout.readline().split()[0]

    assert once() == "a"
    await proxy.apply(slice_of("dns", ["10.244.1.6"], 5353, protocol="UDP"))
    assert once() == "b"

    # Also if the change happened while netproxy was stopped.
    proxy.end(signal.SIGKILL)
    endpoint_slice = slice_of("dns", ["10.244.1.5"], 5353, protocol="UDP")
    await plane.api.endpointslices.apply(endpoint_slice, field_manager="test")
    proxy.start()
    await proxy.apply(endpoint_slice)
    assert once() == "a"


async def test_flushed_rules_are_restored(cluster: Cluster, proxy: RunningProxier, mode: Mode) -> None:
    before = await proxy.apply(service("web", CLUSTER_IP, 80), slice_of("web", ["10.244.1.5", "10.244.1.6"], 8080))
    # Otherwise netproxy may restore a chain between the commands that empty and delete it.
    proxy.process.send_signal(signal.SIGSTOP)
    try:
        mode.flush(cluster.node)
    finally:
        proxy.process.send_signal(signal.SIGCONT)
    await proxy.wait_for_generation(before.generation + 1)
    assert names(await cluster.client.ask(CLUSTER_IP, 80, 20)).keys() == {"a", "b"}


async def test_switching_the_mode_removes_the_rules_of_the_other_one(
    cluster: Cluster, plane: ControlPlane, proxy: RunningProxier, mode: Mode, tmp_path: Path
) -> None:
    web = service("web", CLUSTER_IP, 80)
    await proxy.apply(web, slice_of("web", ["10.244.1.5", "10.244.1.6"], 8080))
    assert mode.rules(cluster.node)
    loop = cluster.client.loop(CLUSTER_IP, 80)
    proxy.end(signal.SIGTERM)
    # The kernel of the virtual machine in which IPVS is tested has no address translation by nftables.
    other = {IPVS: IPTABLES[1], NFTABLES: IPTABLES[0]}.get(mode, NFTABLES)
    for old, new in ((mode, other), (other, mode)):
        replacement = RunningProxier(cluster.node, plane, tmp_path, new)
        replacement.start()
        try:
            assert (await replacement.wait_for_generation(1)).mode == new.name
            assert new.rules(cluster.node)
            if new != IPVS:
                assert old.rules(cluster.node) == ""
            replacement.end(signal.SIGTERM)
        finally:
            await replacement.close()
    output, _ = loop.communicate("")
    assert json.loads(output)["failures"] == []


async def test_a_single_deleted_rule_is_restored(
    cluster: Cluster, plane: ControlPlane, tmp_path: Path, mode: Mode
) -> None:
    running = RunningProxier(
        cluster.node, plane, tmp_path, mode, "--canary-period", "200ms", "--iptables-sync-period", "200ms"
    )
    running.start()
    try:
        before = await running.apply(service("web", CLUSTER_IP, 80), slice_of("web", ["10.244.1.5"], 8080))
        mode.delete_one(cluster.node)
        await running.wait_for_generation(before.generation + 1)
        assert names(await cluster.client.ask(CLUSTER_IP, 80, 3)) == {"a": 3}
    finally:
        await running.close()


@pytest.mark.parametrize("has_nft", [True, False])
async def test_auto_uses_iptables_where_nftables_does_not_work(
    cluster: Cluster, plane: ControlPlane, tmp_path: Path, monkeypatch: pytest.MonkeyPatch, has_nft: bool
) -> None:
    programs = tmp_path / "programs"
    programs.mkdir()
    need("util-linux", "iproute2", "conntrack", "iptables", "nftables")
    for name in ("nsenter", "ip", "conntrack", "iptables", "iptables-save", "iptables-restore", "nft"):
        found = shutil.which(name)
        if name != "nft" or has_nft:
            (programs / name).symlink_to(found)
    running = RunningProxier(cluster.node, plane, tmp_path, Mode("auto", ""))
    with monkeypatch.context() as patch:
        patch.setenv("PATH", str(programs))
        running.start()
    try:
        status = await running.wait_for_generation(1)
        assert status.mode == ("nftables" if has_nft else "iptables")
    finally:
        await running.close()


async def test_no_connection_fails_while_netproxy_restarts(
    cluster: Cluster, plane: ControlPlane, proxy: RunningProxier
) -> None:
    await proxy.apply(service("web", CLUSTER_IP, 80), slice_of("web", ["10.244.1.5", "10.244.1.6"], 8080))
    loop = cluster.client.loop(CLUSTER_IP, 80)
    for number, signum in enumerate((signal.SIGKILL, signal.SIGTERM, signal.SIGKILL)):
        proxy.end(signum)
        # Changes while netproxy was stopped are applied without an effect on existing connections.
        other = service(f"other-{number}", f"10.96.0.{50 + number}", 80)
        await plane.api.services.apply(other, field_manager="test")
        proxy.start()
        await proxy.apply(other)
    output, _ = loop.communicate("")
    seen = json.loads(output)
    assert seen["failures"] == []
    assert seen["answers"] > 50
    assert seen["longest_s"] < 0.9, "TCP retransmits a lost packet after a second"


async def test_changes_of_other_services_do_not_disturb_connections(
    cluster: Cluster, plane: ControlPlane, proxy: RunningProxier
) -> None:
    await proxy.apply(service("web", CLUSTER_IP, 80), slice_of("web", ["10.244.1.5", "10.244.1.6"], 8080))
    loop = cluster.client.loop(CLUSTER_IP, 80)
    for number in range(10):
        addresses = ["10.244.1.5", "10.244.1.6"][: 1 + number % 2]
        await proxy.apply(service("other", "10.96.0.50", 80 + number), slice_of("web", addresses, 8080))
        if number % 3 == 0:
            await plane.api.services.delete("other")
    output, _ = loop.communicate("")
    seen = json.loads(output)
    assert seen["failures"] == []
    assert seen["longest_s"] < 0.9


async def test_external_traffic_policy_local_keeps_the_source_address(cluster: Cluster, proxy: RunningProxier) -> None:
    local = service("web", CLUSTER_IP, 80, type="NodePort", node_port=30080, external_traffic_policy="Local")
    endpoint_slice = slice_of("web", ["10.244.1.5"], 8080)
    endpoint_slice.endpoints[0].node_name = "n1"
    await proxy.apply(local, endpoint_slice)
    assert [answer for answer, _ in await cluster.outsider.ask("192.0.2.11", 30080, 2)] == ["a 192.0.2.99"] * 2


async def test_a_load_balancer_admits_its_source_ranges_only(
    cluster: Cluster, plane: ControlPlane, proxy: RunningProxier
) -> None:
    balanced = service(
        "web",
        CLUSTER_IP,
        80,
        type="LoadBalancer",
        load_balancer_source_ranges=["192.0.2.99/32", "198.51.100.0/24"],
    )
    made = await plane.api.services.apply(balanced, field_manager="test")
    made.status.load_balancer.ingress.add(ip="203.0.113.9")
    await plane.api.services.update_status(made)
    stranger = cluster.world.outside("stranger", "192.0.2.98")
    for host in (stranger, cluster.outsider):
        host.run("ip route add 203.0.113.9 via 192.0.2.11")
    await proxy.apply(balanced, slice_of("web", ["10.244.1.5"], 8080))
    assert names(await cluster.outsider.ask("203.0.113.9", 80, 3)) == {"a": 3}
    assert names(await stranger.ask("203.0.113.9", 80, 1, timeout_s=1)) == {"TimeoutError": 1}


async def test_internal_traffic_policy_local_uses_endpoints_of_the_node_only(
    cluster: Cluster, proxy: RunningProxier
) -> None:
    endpoint_slice = slice_of("web", ["10.244.1.5", "10.244.1.6"], 8080)
    for endpoint, name in zip(endpoint_slice.endpoints, ("n1", "n2"), strict=True):
        endpoint.node_name = name
    await proxy.apply(service("web", CLUSTER_IP, 80, internal_traffic_policy="Local"), endpoint_slice)
    assert names(await cluster.client.ask(CLUSTER_IP, 80, 20)) == {"a": 20}
    endpoint_slice.endpoints[0].node_name = "n2"
    await proxy.apply(endpoint_slice)
    assert names(await cluster.client.ask(CLUSTER_IP, 80, 1, timeout_s=1)) == {"TimeoutError": 1}


HEALTH = """
import sys, urllib.request, urllib.error
try:
    answer = urllib.request.urlopen("http://192.0.2.11:32100/", timeout=3)
except urllib.error.HTTPError as error:
    answer = error
print(answer.status, answer.headers["X-Load-Balancing-Endpoint-Weight"], answer.read().decode())
"""


async def test_the_health_check_node_port_counts_local_endpoints(cluster: Cluster, proxy: RunningProxier) -> None:
    balanced = service(
        "web",
        CLUSTER_IP,
        80,
        type="LoadBalancer",
        node_port=30080,
        external_traffic_policy="Local",
        health_check_node_port=32100,
    )
    endpoint_slice = slice_of("web", ["10.244.1.5", "10.244.1.6"], 8080)
    for endpoint, name in zip(endpoint_slice.endpoints, ("n1", "n2"), strict=True):
        endpoint.node_name = name
    await proxy.apply(balanced, endpoint_slice)
    assert cluster.outsider.run([sys.executable, "-c", HEALTH]).startswith("200 1 {")
    endpoint_slice.endpoints[0].node_name = "n2"
    await proxy.apply(endpoint_slice)
    assert cluster.outsider.run([sys.executable, "-c", HEALTH]).startswith("503 0 {")


async def test_cleanup_removes_all_chains_and_routes(
    cluster: Cluster, plane: ControlPlane, proxy: RunningProxier, mode: Mode
) -> None:
    await plane.api.nodes.create(node("n2", "192.0.2.12", "10.244.2.0/24"))
    await proxy.apply(service("web", CLUSTER_IP, 80), slice_of("web", ["10.244.1.5"], 8080))
    await eventually(lambda: "10.244.2.0/24" in cluster.node.run("ip route"))
    proxy.end(signal.SIGTERM)
    assert names(await cluster.client.ask(CLUSTER_IP, 80, 3)) == {"a": 3}, "rules outlive netproxy"
    cluster.node.run([sys.executable, "-m", "netproxy", "--cleanup", *mode.flags])
    assert mode.rules(cluster.node) == ""
    assert "10.244.2.0/24" not in cluster.node.run("ip route")


async def test_pods_and_services_are_reachable_across_nodes(
    cluster: Cluster, plane: ControlPlane, proxy: RunningProxier, tmp_path: Path, mode: Mode
) -> None:
    world = cluster.world
    second = world.node("n2", "192.0.2.12", "10.244.2.1")
    far = world.pod(second, "d", "10.244.2.5")
    far.serve(8080)
    other = RunningProxier(second, plane, tmp_path, mode)
    other.start()
    await plane.api.nodes.create(node("n2", "192.0.2.12", "10.244.2.0/24"))
    web = service("web", CLUSTER_IP, 80, type="NodePort", node_port=30080)
    endpoint_slice = slice_of("web", ["10.244.1.5", "10.244.2.5"], 8080)
    for each in (proxy, other):
        await each.apply(web, endpoint_slice)

    assert await answered(cluster.client, "10.244.2.5") == "d 10.244.1.7", "no masquerading between pods"
    assert names(await far.ask(CLUSTER_IP, 80, 40)).keys() == {"a", "d"}
    assert names(await cluster.outsider.ask("192.0.2.12", 30080, 30)).keys() == {"a", "d"}

    def change_address(moved: Node) -> None:
        moved.status.CopyFrom(node("n2", "192.0.2.13", "10.244.2.0/24").status)

    await plane.api.nodes.modify("n2", change_address, status=True)
    await eventually(lambda: "10.244.2.0/24 via 192.0.2.13" in cluster.node.run("ip route"))
    await plane.api.nodes.delete("n2")
    await eventually(lambda: "10.244.2.0/24" not in cluster.node.run("ip route"))

    async def counts_none() -> bool:
        return (await proxy.rules()).routes == 0

    # The route is deleted before the status is updated.
    await eventually(counts_none)
    await other.close()


async def answered(host: Host, address: str) -> str:
    answers = await host.ask(address, 8080)
    return answers[0][0]
