"""Host network, DNS and host ports, with real containers."""

from __future__ import annotations

import pytest

from tests.nodeagent.cluster import Cluster

pytestmark = pytest.mark.root


async def test_host_network_and_dns(cluster: Cluster) -> None:
    await cluster.apply("""
apiVersion: v1
kind: Pod
metadata: {name: host}
spec:
  hostNetwork: true
  containers: [{name: main, image: "steersman.local/busybox:1", command: [sleep, "1000"]}]
---
apiVersion: v1
kind: Pod
metadata: {name: resolves}
spec:
  hostname: me
  subdomain: svc
  hostAliases: [{ip: 10.9.9.9, hostnames: [friend]}]
  containers: [{name: main, image: "steersman.local/busybox:1", command: [sleep, "1000"]}]
""")
    host = await cluster.ready("host")
    assert host.status.pod_ip == host.status.host_ip == "10.1.0.1"
    assert "steer0" in await cluster.exec("host", "ip", "link")
    pod = await cluster.ready("resolves")
    resolv = await cluster.exec("resolves", "cat", "/etc/resolv.conf")
    assert "nameserver 10.96.0.10" in resolv
    assert "search default.svc.cluster.local svc.cluster.local cluster.local" in resolv
    assert "ndots:5" in resolv
    hosts = await cluster.exec("resolves", "cat", "/etc/hosts")
    assert f"{pod.status.pod_ip}\tme.svc.default.svc.cluster.local\tme" in hosts
    assert "10.9.9.9\tfriend" in hosts
    assert await cluster.exec("resolves", "hostname") == "me\n"


async def test_a_port_of_the_node_leads_to_the_pod(cluster: Cluster) -> None:
    await cluster.apply("""
apiVersion: v1
kind: ConfigMap
metadata: {name: page}
data: {index.html: "through the node"}
---
apiVersion: v1
kind: Pod
metadata: {name: web}
spec:
  terminationGracePeriodSeconds: 1
  containers:
  - name: web
    image: steersman.local/busybox:1
    command: [httpd, -f, -p, "8080", -h, /www]
    ports: [{containerPort: 8080, hostPort: 18080}]
    volumeMounts: [{name: www, mountPath: /www}]
  volumes: [{name: www, configMap: {name: page}}]
""")
    await cluster.ready("web")
    await cluster.serves("10.244.1.1", 18080, "/index.html", "through the node")


async def test_running_and_new_pods_get_the_mtu_of_the_narrowest_path(cluster: Cluster) -> None:
    async def start(name: str) -> None:
        container = '{name: main, image: "steersman.local/busybox:1", command: [sleep, "1000"]}'
        await cluster.apply(
            f"{{apiVersion: v1, kind: Pod, metadata: {{name: {name}}}, spec: {{containers: [{container}]}}}}"
        )
        await cluster.ready(name)

    async def has_mtu(name: str, mtu: int) -> bool:
        return int(await cluster.exec(name, "cat", "/sys/class/net/eth0/mtu")) == mtu

    async def restart(period_s: float) -> None:
        await cluster.stop()
        cluster.configure(status_update_s=period_s)
        await cluster.start()

    await restart(0.2)
    await start("running")
    cluster.machine.run("sh", "-ec", "ip link add vpn0 mtu 1400 up type bridge; ip route add default dev vpn0 table 7")
    try:
        await cluster.until(lambda: has_mtu("running", 1400))
        cluster.machine.run("sh", "-ec", "ip route add 10.244.2.0/24 dev vpn0 mtu 1350 proto 207")
        await cluster.until(lambda: has_mtu("running", 1350))
        # Without corrections, a pod has the MTU with which it was created.
        await restart(3600)
        await start("new")
        assert await has_mtu("new", 1350)
    finally:
        cluster.machine.run("ip", "link", "delete", "vpn0")
    await restart(0.2)
    await cluster.until(lambda: has_mtu("new", 1500))
