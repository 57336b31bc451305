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
