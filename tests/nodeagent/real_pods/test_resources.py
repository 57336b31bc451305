"""Limits and usage, with real containers."""

from __future__ import annotations

import asyncio
from pathlib import Path

import pytest
from prometheus_client.parser import text_string_to_metric_families

from nodeagent.node.cgroups import Cgroups
from tests.nodeagent.cluster import Cluster
from tests.support.nodeagent.manifests import WEB

pytestmark = pytest.mark.root


async def test_memory_and_cpu_limits_are_the_kernel_s(cluster: Cluster) -> None:
    await cluster.apply("""
apiVersion: v1
kind: Pod
metadata: {name: greedy}
spec:
  restartPolicy: Never
  containers:
  - name: main
    image: steersman.local/busybox:1
    command: [sh, -c, "while [ ! -e /tmp/go ]; do sleep 0.05; done; tail /dev/zero"]
    resources: {requests: {cpu: 100m}, limits: {memory: 24Mi, cpu: 500m}}
""")
    pod = await cluster.phase("greedy", "Running")
    group = cluster.agent.pods.worker(pod.metadata.uid)
    assert group is not None
    assert pod.status.qos_class == "Burstable"
    path = f"{cluster.machine.cgroup_root}/kubepods/burstable/pod{pod.metadata.uid}"
    assert Path(f"/sys/fs/cgroup/memory{path}/memory.limit_in_bytes").read_text().strip() == str(24 * 1024 * 1024)
    assert Path(f"/sys/fs/cgroup/cpu{path}/cpu.cfs_quota_us").read_text().strip() == "50000"
    assert Path(f"/sys/fs/cgroup/cpu{path}/cpu.shares").read_text().strip() == "102"
    together = Path(f"/sys/fs/cgroup/cpu{cluster.machine.cgroup_root}/kubepods/burstable/cpu.shares")
    await cluster.until(lambda: together.read_text().strip() == "102")
    await cluster.exec("greedy", "touch", "/tmp/go")
    pod = await cluster.phase("greedy", "Failed", 30)
    assert pod.status.container_statuses[0].state.terminated.reason == "OOMKilled"


async def test_containers_have_the_metrics_of_cadvisor(cluster: Cluster) -> None:
    await cluster.apply(WEB)
    pod = await cluster.ready("web")
    await cluster.serves(pod.status.pod_ip, 8080, "/index.html", "hello\n")
    page = await asyncio.to_thread(cluster.agent.cadvisor.page)
    found = {
        (sample.name, sample.labels.get("pod", ""), sample.labels.get("container", "")): sample.value
        for family in text_string_to_metric_families(page)
        for sample in family.samples
    }
    assert found["container_cpu_usage_seconds_total", "web", "web"] > 0
    assert 0 < found["container_memory_working_set_bytes", "web", "web"] < 1 << 28
    assert found["container_memory_working_set_bytes", "", ""] > 0
    assert found["container_network_receive_bytes_total", "web", ""] > 0
    assert found["container_network_receive_packets_total", "", ""] >= 0
    assert 0 < found["container_fs_usage_bytes", "", ""] < found["container_fs_limit_bytes", "", ""]
    assert found["container_processes", "web", ""] >= 2
    assert found["container_start_time_seconds", "web", "web"] > 1.7e9
    assert found["machine_memory_bytes", "", ""] > 1 << 28
    [usage] = await asyncio.to_thread(lambda: list(cluster.agent.pod_usages()))
    assert usage.pod_uid == pod.metadata.uid and usage.received_bytes > 0 and usage.processes >= 2


async def test_a_fork_bomb_within_its_limits_can_be_deleted(cluster: Cluster) -> None:
    await cluster.apply("""
apiVersion: v1
kind: Pod
metadata: {name: bomb}
spec:
  terminationGracePeriodSeconds: 1
  containers:
  - name: main
    image: steersman.local/busybox:1
    command: [sh, -c, "f() { f | f & }; f; sleep 1000"]
    resources: {limits: {memory: 100Mi, cpu: 100m}}
""")
    pod = await cluster.ready("bomb")
    cgroups = Cgroups(cluster.machine.cgroup_root)
    parent = cgroups.parent_of(pod.metadata.uid, pod.status.qos_class)
    await cluster.until(lambda: cgroups.processes(parent) > 500, 30)
    await cluster.api.pods.delete("bomb")
    await cluster.gone("bomb", 30)
