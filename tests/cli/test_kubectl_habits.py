"""Flags and commands that kubectl users expect to work."""

from __future__ import annotations

import threading
from collections.abc import Iterator
from contextlib import contextmanager
from http.server import BaseHTTPRequestHandler, HTTPServer
from pathlib import Path

import pytest
from steersman.core.v1 import Node, Pod

from tests.apiserver.access import certificate_request
from tests.support.cli.cluster import Cluster

GOOD = "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: good}\ndata: {a: '1'}\n"


def test_an_unknown_kind_does_not_stop_the_others(cluster: Cluster, namespace: str, tmp_path: Path) -> None:
    (tmp_path / "a.yaml").write_text(
        "apiVersion: monitoring.coreos.com/v1\nkind: ServiceMonitor\nmetadata: {name: x}\n"
    )
    (tmp_path / "b.yaml").write_text("kind: [\n")
    (tmp_path / "c.yaml").write_text(GOOD)
    done = cluster.run("apply", "-f", str(tmp_path), "-n", namespace)
    assert done.code == 1
    assert "configmap/good created" in done.out
    assert "a.yaml:2: kind: unknown kind 'ServiceMonitor'" in done.err and "b.yaml:2: not YAML" in done.err
    nothing = cluster.run("apply", "-f", str(tmp_path / "a.yaml"), "-n", namespace)
    assert nothing.code == 1 and nothing.out == ""


def test_lint_reports_the_errors_of_every_file(cluster: Cluster, tmp_path: Path) -> None:
    for name in ("a", "b"):
        (tmp_path / f"{name}.yaml").write_text("kind: [\n")
    said = cluster.run("lint", "-f", str(tmp_path)).out
    assert "a.yaml:2" in said and "b.yaml:2" in said


def test_a_duplicate_key_is_a_warning(cluster: Cluster, namespace: str) -> None:
    text = GOOD.replace("{a: '1'}", "{a: '1', a: '2'}")
    done = cluster.run("apply", "-f", "-", "-n", namespace, stdin=text)
    assert done.code == 0 and "warning: standard input:4: the key 'a' is a duplicate" in done.err
    assert cluster.json("get", "cm/good", "-n", namespace)["data"] == {"a": "2"}
    assert "is a duplicate" in cluster.run("lint", "-f", "-", stdin=text).out


def test_an_autoscaler_of_the_older_version(cluster: Cluster, namespace: str) -> None:
    text = """
apiVersion: autoscaling/v1
kind: HorizontalPodAutoscaler
metadata: {name: web}
spec:
  scaleTargetRef: {apiVersion: apps/v1, kind: Deployment, name: web}
  maxReplicas: 5
  targetCPUUtilizationPercentage: 70
"""
    cluster.steer("apply", "-f", "-", "-n", namespace, stdin=text)
    [metric] = cluster.json("get", "hpa/web", "-n", namespace)["spec"]["metrics"]
    assert metric["resource"] == {"name": "cpu", "target": {"type": "Utilization", "averageUtilization": 70}}


@contextmanager
def served(content: bytes) -> Iterator[str]:
    class Page(BaseHTTPRequestHandler):
        def do_GET(self) -> None:
            found = self.path == "/web.yaml"
            self.send_response(200 if found else 404)
            self.end_headers()
            self.wfile.write(content if found else b"")

        def log_message(self, *_: object) -> None:
            pass

    server = HTTPServer(("127.0.0.1", 0), Page)
    threading.Thread(target=server.serve_forever, daemon=True).start()
    try:
        yield f"http://127.0.0.1:{server.server_port}"
    finally:
        server.shutdown()
        server.server_close()


def test_manifests_at_a_url(cluster: Cluster, namespace: str) -> None:
    with served(GOOD.encode()) as address:
        assert "created" in cluster.steer("apply", "-f", f"{address}/web.yaml", "-n", namespace)
        missing = cluster.run("apply", "-f", f"{address}/other.yaml", "-n", namespace)
    assert missing.code == 1 and "other.yaml: HTTP Error 404" in missing.err


def test_a_kustomization(cluster: Cluster, namespace: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("PATH", str(tmp_path))
    missing = cluster.run("apply", "-k", str(tmp_path), "-n", namespace)
    assert missing.code == 1 and "kustomize is not installed" in missing.err
    # A stand-in for kustomize that prints the files of the directory.
    program = tmp_path / "kustomize"
    program.write_text('#!/bin/sh\n[ "$1 $2" = "build --" ] && exec /bin/cat "$3/made.yaml"\n')
    program.chmod(0o755)
    (tmp_path / "made.yaml").write_text(GOOD)
    assert "configmap/good created" in cluster.steer("apply", "-k", str(tmp_path), "-n", namespace)
    assert cluster.steer("kustomize", str(tmp_path)) == GOOD
    broken = cluster.run("kustomize", str(tmp_path / "none"))
    assert broken.code == 1 and "kustomize build" in broken.err


def test_requests_for_certificates_are_decided(cluster: Cluster) -> None:
    for name, verb, condition in (("c1", "approve", "Approved"), ("c2", "deny", "Denied")):
        request = certificate_request("ann")
        request.metadata.name = name
        cluster.create(request)
        assert f"{condition.lower()}" in cluster.steer("certificate", verb, name)
        assert "already" in cluster.steer("certificate", verb, name)
        [found] = cluster.json("get", "csr", name)["status"]["conditions"]
        assert found["type"] == condition


def test_other_words_of_kubectl(cluster: Cluster) -> None:
    assert {"v1", "apps/v1"} <= set(cluster.steer("api-versions").splitlines())
    assert (
        cluster.steer("get", "ns/default", "-o", "name", "--kubeconfig", str(cluster.config)) == "namespace/default\n"
    )
    proxy = cluster.run("proxy", "svc/web")
    assert proxy.code == 2 and "steer port-forward" in proxy.err


def test_the_editor_of_kubectl(cluster: Cluster, namespace: str, monkeypatch: pytest.MonkeyPatch) -> None:
    cluster.steer("create", "configmap", "a", "--from-literal", "x=before", "-n", namespace)
    monkeypatch.setenv("KUBE_EDITOR", "sed -i s/before/after/")
    monkeypatch.delenv("STEER_EDITOR", raising=False)
    cluster.steer("edit", "cm/a", "-n", namespace)
    assert cluster.json("get", "cm/a", "-n", namespace)["data"] == {"x": "after"}


def test_sidecars_count_as_ready_and_a_lost_node_does_not(cluster: Cluster, namespace: str) -> None:
    pod = Pod()
    pod.metadata.name, pod.metadata.namespace = "web", namespace
    pod.spec.containers.add(name="web", image="i")
    pod.spec.init_containers.add(name="log", image="i", restart_policy="Always")
    pod.spec.init_containers.add(name="once", image="i")
    pod.status.phase = "Running"
    pod.status.container_statuses.add(name="web", ready=True).state.running.SetInParent()
    pod.status.init_container_statuses.add(name="log", ready=True, started=True).state.running.SetInParent()
    pod.status.init_container_statuses.add(name="once", ready=True).state.terminated.SetInParent()
    node = Node()
    node.metadata.name = f"lost-{namespace}"
    node.status.conditions.add(type="Ready", status="Unknown")
    cluster.create(pod, node)
    assert " 2/2 " in cluster.steer("get", "pod", "web", "-n", namespace)
    assert " NotReady " in cluster.steer("get", "node", node.metadata.name)
    cluster.steer("delete", "node", node.metadata.name)


def test_an_ingress_without_a_controller_says_so(cluster: Cluster, namespace: str) -> None:
    created = cluster.run("create", "ingress", "web", "--rule", "a.example/*=web:80", "-n", namespace)
    assert "the cluster has no ingress controller" in created.err
    said = cluster.run("why", "ingress/web", "-n", namespace).out
    assert "is not served" in said
    assert "steer addons enable ingress" in said
