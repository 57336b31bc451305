"""Services whose EndpointSlices are written by hand."""

from __future__ import annotations

import json
from typing import Any

import pytest

from tests.conformance.behaviour import behaviour
from tests.e2e.cluster import World
from tests.support.conformance import ASK
from tests.support.eventually import eventually_sync

pytestmark = [pytest.mark.root, pytest.mark.e2e, pytest.mark.long]

PODS = """
apiVersion: v1
kind: Pod
metadata: {{name: {name}, labels: {{app: custom}}}}
spec:
  terminationGracePeriodSeconds: 1
  containers:
  - name: web
    image: steersman.local/busybox:1
    command: [sh, -c, "hostname > /tmp/index.html; httpd -p 8081 -h /tmp; exec httpd -f -p 8080 -h /tmp"]
    readinessProbe: {{tcpSocket: {{port: 8080}}, periodSeconds: 1}}
"""


def service(*ports: dict[str, Any]) -> str:
    return json.dumps(
        {"apiVersion": "v1", "kind": "Service", "metadata": {"name": "custom"}, "spec": {"ports": list(ports)}}
    )


def endpoint_slice(name: str, address: str, *ports: dict[str, Any]) -> str:
    metadata = {"name": name, "labels": {"kubernetes.io/service-name": "custom"}}
    endpoints = [{"addresses": [address], "conditions": {"ready": True}}]
    kind = {"apiVersion": "discovery.k8s.io/v1", "kind": "EndpointSlice", "addressType": "IPv4"}
    return json.dumps({**kind, "metadata": metadata, "endpoints": endpoints, "ports": list(ports)})


def check(cluster: World, pods: list[str], objects: list[str], ports: list[int], names: set[str]) -> None:
    """Create pods and objects, and ask the Service until all pods have answered on all ports."""
    try:
        for each in objects:
            cluster.steer("apply", "-f", "-", stdin=each)
        address = cluster.json("service", "custom")["spec"]["clusterIP"]
        for port in ports:
            seen: set[str] = set()

            def answered(port: int = port, seen: set[str] = seen) -> bool:
                seen.add(cluster.inside(cluster.lab.nodes[0], *ASK, f"http://{address}:{port}/").out.strip())
                return names <= seen

            eventually_sync(answered, 60)
    finally:
        cluster.steer("delete", "service/custom", "endpointslice/one", "endpointslice/two")
        cluster.steer("delete", "pod", *pods)


def run_pods(cluster: World, *names: str) -> dict[str, str]:
    """Start pods; return their addresses."""
    for name in names:
        cluster.steer("apply", "-f", "-", stdin=PODS.format(name=name))
    pods = eventually_sync(lambda: len(found := cluster.pods("app=custom")) == len(names) and found, 60)
    return {pod["metadata"]["name"]: pod["status"]["podIP"] for pod in pods}


@behaviour("multiple endpoint IPs specified in multiple EndpointSlices", real=True)
def test_slices_with_several_addresses(cluster: World) -> None:
    pods = run_pods(cluster, "first", "second")
    port = {"name": "http", "port": 8080}
    slices = [endpoint_slice(name, pods[pod], port) for name, pod in (("one", "first"), ("two", "second"))]
    check(cluster, list(pods), [service({"name": "http", "port": 80}), *slices], [80], set(pods))


@behaviour("multiple ports specified in multiple EndpointSlices", real=True)
def test_slices_with_several_ports(cluster: World) -> None:
    pods = run_pods(cluster, "first")
    slices = [
        endpoint_slice("one", pods["first"], {"name": "one", "port": 8080}),
        endpoint_slice("two", pods["first"], {"name": "two", "port": 8081}),
    ]
    ports = [{"name": "one", "port": 80}, {"name": "two", "port": 81}]
    check(cluster, list(pods), [service(*ports), *slices], [80, 81], set(pods))
