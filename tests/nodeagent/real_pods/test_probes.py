"""Probes, with real containers."""

from __future__ import annotations

import pytest

from tests.nodeagent.cluster import Cluster, condition

pytestmark = pytest.mark.root


async def test_probes_control_readiness_and_restarts(cluster: Cluster) -> None:
    await cluster.apply("""
apiVersion: v1
kind: Pod
metadata: {name: probed}
spec:
  terminationGracePeriodSeconds: 1
  containers:
  - name: main
    image: steersman.local/busybox:1
    command: [sh, -c, "mkdir -p /www; echo ok > /tmp/alive; httpd -p 8080 -h /www; sleep 1000"]
    startupProbe: {tcpSocket: {port: 8080}, periodSeconds: 1}
    livenessProbe: {exec: {command: [test, -e, /tmp/alive]}, periodSeconds: 1, failureThreshold: 2}
    readinessProbe: {httpGet: {path: /ready, port: web}, periodSeconds: 1, failureThreshold: 1}
    ports: [{name: web, containerPort: 8080}]
""")
    await cluster.phase("probed", "Running")

    async def unready() -> bool:
        status = await cluster.status_of("probed")
        return bool(status.started) and not status.ready and bool(await cluster.events("Unhealthy"))

    await cluster.until(unready)
    await cluster.exec("probed", "sh", "-c", "echo yes > /www/ready")
    await cluster.ready("probed", 5)
    await cluster.exec("probed", "rm", "/www/ready")

    async def not_ready() -> bool:
        return condition(await cluster.pod("probed"), "Ready") == "False"

    await cluster.until(not_ready, 5)
    await cluster.exec("probed", "rm", "/tmp/alive")

    async def restarted() -> bool:
        return (await cluster.status_of("probed")).restart_count == 1

    await cluster.until(restarted, 10)
    assert any("failed liveness probe" in each.message for each in await cluster.events("Killing"))


async def test_a_container_becomes_ready_soon_after_it_listens(cluster: Cluster) -> None:
    await cluster.apply("""
apiVersion: v1
kind: Pod
metadata: {name: soon}
spec:
  terminationGracePeriodSeconds: 1
  containers:
  - name: main
    image: steersman.local/busybox:1
    command: [sh, -c, "sleep 0.5; exec httpd -f -p 8080"]
    startupProbe: {tcpSocket: {port: 8080}}
    readinessProbe: {tcpSocket: {port: 8080}, periodSeconds: 30}
""")
    await cluster.ready("soon", 3)
