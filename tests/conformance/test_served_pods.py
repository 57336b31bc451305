"""Pods with real containers that answer requests."""

from __future__ import annotations

import pytest

from tests.conformance.behaviour import behaviour
from tests.e2e.cluster import World
from tests.support.conformance import ASK
from tests.support.eventually import eventually_sync

pytestmark = [pytest.mark.root, pytest.mark.e2e, pytest.mark.long]

MANIFEST = """
apiVersion: {version}
kind: {kind}
metadata: {{name: served}}
spec:
  replicas: 2
  selector: {selector}
  template:
    metadata: {{labels: {{app: served}}}}
    spec:
      terminationGracePeriodSeconds: 1
      containers:
      - name: web
        image: steersman.local/busybox:1
        command: [sh, -c, "mkdir /www && hostname > /www/index.html && exec httpd -f -p 8080 -h /www"]
        readinessProbe: {{tcpSocket: {{port: 8080}}, periodSeconds: 1}}
"""


def check_answers(cluster: World, version: str, kind: str, selector: str) -> None:
    """Ask every replica for its name."""
    cluster.steer("apply", "-f", "-", stdin=MANIFEST.format(version=version, kind=kind, selector=selector))
    try:
        pods = eventually_sync(lambda: len(found := cluster.pods("app=served")) == 2 and found, 60)
        for pod in pods:
            url = f"http://{pod['status']['podIP']}:8080/"
            answer = cluster.inside(cluster.lab.nodes[0], *ASK, url)
            assert answer.out.strip() == pod["metadata"]["name"], answer
    finally:
        cluster.steer("delete", kind.lower(), "served")


@behaviour("serve a basic image on each replica (RS)", real=True)
def test_each_replica_of_a_replica_set_answers(cluster: World) -> None:
    check_answers(cluster, "apps/v1", "ReplicaSet", "{matchLabels: {app: served}}")


@behaviour("serve a basic image on each replica (RC)", real=True)
def test_each_replica_of_a_replication_controller_answers(cluster: World) -> None:
    check_answers(cluster, "v1", "ReplicationController", "{app: served}")
