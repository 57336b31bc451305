"""The agent on machines that differ from the build machine: a local DNS cache, a pod network that lacks something."""

from __future__ import annotations

import os
from pathlib import Path

import pytest
from prometheus_client import CollectorRegistry
from steersman.core.v1.node_pb2 import NodeCondition

from component_base.metrics import MetricsServer
from nodeagent.pod.config.dns import ResolverConfig, without_loopback
from nodeagent.usage.machine import node_cgroup
from tests.nodeagent.cluster import NODE, Cluster

POD = """
apiVersion: v1
kind: Pod
metadata: {{name: {name}}}
spec:
  terminationGracePeriodSeconds: 0
  {more}
  containers: [{{name: main, image: "steersman.local/busybox:1", command: [sleep, "1000"]}}]
"""


@pytest.mark.parametrize(
    ("own", "upstreams", "expected"),
    [
        (["192.0.2.1"], [["192.0.2.2"]], ["192.0.2.1"]),
        (["127.0.0.53"], [[], ["::1", "192.0.2.2"]], ["192.0.2.2"]),
        (["127.0.0.1", "192.0.2.1"], [["192.0.2.2"]], ["192.0.2.1"]),
        (["127.0.0.11"], [[]], ["169.254.20.10"]),
        ([], [["192.0.2.2"]], []),
    ],
)
def test_pods_inherit_no_loopback_resolver(own: list[str], upstreams: list[list[str]], expected: list[str]) -> None:
    found = without_loopback(ResolverConfig(own, ["lan"]), map(ResolverConfig, upstreams), ["169.254.20.10"])
    assert found == ResolverConfig(expected, ["lan"])


@pytest.mark.root
async def test_only_pods_in_the_network_of_the_node_ask_its_dns_cache(cluster: Cluster, tmp_path: Path) -> None:
    (tmp_path / "resolv.conf").write_text("nameserver 127.0.0.53\n")
    await cluster.stop()
    cluster.configure(resolv_conf=tmp_path / "resolv.conf")
    await cluster.start()
    await cluster.apply(POD.format(name="own", more="dnsPolicy: Default"))
    await cluster.apply(POD.format(name="host", more="hostNetwork: true"))
    for name, has_cache in (("own", False), ("host", True)):
        await cluster.ready(name)
        text = await cluster.exec(name, "cat", "/etc/resolv.conf")
        assert "nameserver" in text and ("127.0.0.53" in text) is has_cache


@pytest.mark.root
async def test_the_node_is_not_ready_while_netproxy_has_problems(cluster: Cluster) -> None:
    problems = ["NetworkPolicies do not work; load br_netfilter"]
    pages = {"/problems": lambda: "\n".join(problems)}
    server = MetricsServer.start("127.0.0.1:0", None, CollectorRegistry(), extra=pages)
    assert server is not None

    async def ready(status: str) -> NodeCondition | None:
        found = (await cluster.api.nodes.get(NODE)).status.conditions
        return next((each for each in found if each.type == "Ready" and each.status == status), None)

    async def says_why() -> bool:
        condition = await ready("False")
        return condition is not None and problems[0] in condition.message

    try:
        await cluster.stop()
        cluster.configure(netproxy_address=f"127.0.0.1:{server.port}")
        cluster.start_without_waiting()
        await cluster.until(says_why)
        problems.clear()
        await cluster.until(lambda: ready("True"))
    finally:
        server.stop()


@pytest.mark.root
async def test_a_pod_that_is_not_root_may_use_low_ports_and_ping(cluster: Cluster) -> None:
    await cluster.apply(POD.format(name="user", more="securityContext: {runAsUser: 1000}"))
    await cluster.ready("user")
    script = "httpd -p 80 >/dev/null 2>&1 && cat /proc/sys/net/ipv4/ping_group_range"
    assert (await cluster.exec("user", "sh", "-c", script)).split() == ["0", "2147483647"]


def test_the_node_is_the_whole_machine_unless_its_services_have_a_cgroup(tmp_path: Path) -> None:
    (tmp_path / "cgroup.controllers").touch()
    services = tmp_path / "steersman" / "n1" / "system"
    services.mkdir(parents=True)
    assert node_cgroup("/steersman/n1", tmp_path) == "/"
    (services / "cgroup.procs").write_text(f"1\n{os.getpid()}\n")
    assert node_cgroup("/steersman/n1", tmp_path) == "/steersman/n1"
