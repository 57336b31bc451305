"""Pods resolve the names of Services, of other pods and of the outside world."""

from __future__ import annotations

import json
import re
from collections.abc import Iterator

import pytest

from tests.e2e.cluster import World
from tests.support.eventually import eventually_sync

pytestmark = [pytest.mark.root, pytest.mark.e2e]

HEADLESS = """
apiVersion: v1
kind: Service
metadata: {name: db}
spec: {clusterIP: None, selector: {app: db}, ports: [{name: sql, port: 5432}]}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: db}
spec:
  serviceName: db
  replicas: 2
  selector: {matchLabels: {app: db}}
  template:
    metadata: {labels: {app: db}}
    spec:
      terminationGracePeriodSeconds: 1
      containers: [{name: main, image: "steersman.local/busybox:1", command: [sleep, "1000000"]}]
"""


@pytest.fixture
def client(cluster: World) -> Iterator[str]:
    """Return a pod of a headless Service, from which names are looked up."""
    cluster.steer("apply", "-f", "-", stdin=HEADLESS)
    eventually_sync(lambda: len(cluster.pods("app=db")) == 2, 60)
    yield "db-0"
    cluster.steer("delete", "statefulset,service", "db")


def addresses(cluster: World, pod: str, name: str) -> list[str]:
    """Return the addresses that a pod gets for a name."""
    done = cluster.run("exec", pod, "--", "nslookup", name)
    # The line with the server's address has a tab.
    return re.findall(r"^Address: (\S+)$", done.out, re.M)


def test_pods_resolve_services_and_each_other(cluster: World, client: str) -> None:
    web = cluster.json("service", "web")["spec"]["clusterIP"]
    for name in ("web.default.svc.cluster.local", "kubernetes.default.svc.cluster.local"):
        assert eventually_sync(lambda name=name: addresses(cluster, client, name), 30)
    assert web in addresses(cluster, client, "web.default.svc.cluster.local")
    pods = {pod["metadata"]["name"]: pod["status"]["podIP"] for pod in cluster.pods("app=db")}
    assert pods["db-1"] in addresses(cluster, client, "db-1.db.default.svc.cluster.local")
    assert set(pods.values()) <= set(addresses(cluster, client, "db.default.svc.cluster.local"))
    # By the search path of the pod.
    page = cluster.steer("exec", client, "--", "wget", "-q", "-O", "-", "http://web/cgi-bin/index.cgi")
    assert "Hello from" in page


@pytest.mark.parametrize(("service", "kinds"), [("dns", 2), ("netproxy", 1)])
def test_the_services_of_a_node_come_to_share_their_watches(cluster: World, service: str, kinds: int) -> None:
    def relayed_kinds() -> int:
        """Count the kinds that no longer come from the apiserver."""
        lines = (cluster.lab.nodes[0].logs / f"{service}.log").read_text().splitlines()
        last = {entry["kind"]: entry["event"] for entry in (json.loads(each) for each in lines if "relay" in each)}
        return sum(event == "watching through the node's relay" for event in last.values())

    eventually_sync(lambda: relayed_kinds() == kinds, 180)
