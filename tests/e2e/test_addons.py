"""Addons of a lab."""

from __future__ import annotations

import json
import os
import shutil
import signal
from collections.abc import Iterator
from typing import Any

import pytest

from tests.e2e.cluster import World
from tests.support.eventually import eventually_sync

pytestmark = [pytest.mark.root, pytest.mark.e2e]


@pytest.fixture
def metrics(cluster: World) -> Iterator[World]:
    """The cluster with the metrics addon."""
    try:
        assert "enabled" in cluster.steer("addons", "enable", "metrics", "--name", cluster.name)
        yield cluster
    finally:
        cluster.steer("up", "--name", cluster.name, "--addons", "none")


def process_of_engine(cluster: World) -> int:
    return cluster.process_of(cluster.lab.control, "victoria-metrics")


def test_metrics_of_all_components_are_kept(metrics: World) -> None:
    def ask(path: str) -> Any:
        done = metrics.inside(metrics.lab.control, "curl", "-s", f"http://127.0.0.1:8428/api/v1/{path}")
        return json.loads(done.out)["data"] if done.out else {"activeTargets": [], "result": []}

    def healths() -> dict[str, str]:
        """Return the states of the components by job."""
        return {each["labels"]["job"]: each["health"] for each in ask("targets?state=active")["activeTargets"]}

    eventually_sync(lambda: list(healths().values()) == ["up"] * 9, 60)
    eventually_sync(lambda: ask("query?query=kube_deployment_status_replicas_available")["result"], 60)
    assert "enabled" in metrics.steer("addons", "list", "--name", metrics.name)
    assert "addons: metrics\n" in metrics.steer("lab", "show", metrics.name)
    refused = metrics.run("up", "--name", metrics.name, "--addons", "metrics,ingres")
    assert "there is no addon 'ingres'" in refused.err
    eventually_sync(lambda: "web-" in metrics.run("top", "pods", "--since", "5m").out, 60)

    before = process_of_engine(metrics)
    os.kill(before, signal.SIGKILL)
    eventually_sync(lambda: process_of_engine(metrics) not in (0, before), 30)


INGRESS = """
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata: {name: web}
spec:
  rules:
  - host: web.example.com
    http: {paths: [{path: /, pathType: Prefix, backend: {service: {name: web, port: {number: 80}}}}]}
"""


def test_requests_from_outside_reach_pods_by_host_name(cluster: World) -> None:
    control = cluster.lab.control
    try:
        cluster.steer("addons", "enable", "ingress", "--name", cluster.name)
        cluster.steer("apply", "-f", "-", stdin=INGRESS)

        def answer(host: str) -> str:
            # From another machine of the lab.
            url = f"http://{control.address}/"
            return cluster.inside(cluster.lab.nodes[0], "curl", "-s", "-H", f"Host: {host}", url).out

        eventually_sync(lambda: "Hello from web-" in answer("web.example.com"), 60)
        assert "No Ingress" in answer("other.example.com")
        eventually_sync(lambda: str(control.address) in cluster.steer("get", "ingress", "web"), 30)
        assert "is served at" in cluster.steer("why", "ingress/web")
    finally:
        cluster.run("delete", "ingress", "web", "--ignore-not-found")
        cluster.steer("addons", "disable", "ingress", "--name", cluster.name)


GATEWAY = """
apiVersion: gateway.networking.k8s.io/v1
kind: Gateway
metadata: {name: edge}
spec: {gatewayClassName: steersman, listeners: [{name: http, port: 80, protocol: HTTP}]}
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: web}
spec:
  parentRefs: [{name: edge}]
  hostnames: [gateway.example.com]
  rules:
  - matches: [{headers: [{name: version, value: next}]}]
    backendRefs: [{name: web-next, port: 80}]
  - filters: [{type: ResponseHeaderModifier, responseHeaderModifier: {set: [{name: x-by, value: gateway}]}}]
    backendRefs: [{name: web, port: 80}]
"""


def test_a_user_with_the_role_edit_serves_a_gateway(cluster: World) -> None:
    control = cluster.lab.control
    try:
        cluster.steer("addons", "enable", "ingress", "--name", cluster.name)
        eventually_sync(lambda: cluster.run("get", "httproutes").code == 0, 60)
        cluster.steer("create", "rolebinding", "ann", "--clusterrole", "edit", "--user", "ann")
        eventually_sync(lambda: cluster.run("apply", "-f", "-", "--as", "ann", stdin=GATEWAY).code == 0, 30)

        def answer(*headers: str) -> str:
            url = f"http://{control.address}/"
            words = [word for each in ("Host: gateway.example.com", *headers) for word in ("-H", each)]
            return cluster.inside(cluster.lab.nodes[0], "curl", "-s", "-i", *words, url).out

        eventually_sync(lambda: "Hello from web-" in answer(), 60)
        assert "x-by: gateway" in answer()
        assert "is served at" in cluster.steer("why", "gateway/edge")
        eventually_sync(lambda: "Service default/web-next not found" in cluster.steer("why", "httproute/web"), 30)
        assert " 500 " in answer("version: next").splitlines()[0]
        cluster.steer("expose", "deploy/web", "--name", "web-next", "--port", "80", "--target-port", "8080")
        eventually_sync(lambda: "Hello from web-" in answer("version: next"), 30)
        eventually_sync(lambda: "served by gateway edge" in cluster.steer("why", "httproute/web"), 30)
    finally:
        cluster.run("delete", "-f", "-", "--ignore-not-found", stdin=GATEWAY)
        cluster.run("delete", "service/web-next", "rolebinding/ann", "--ignore-not-found")
        cluster.steer("addons", "disable", "ingress", "--name", cluster.name)


def test_users_log_in_to_the_dashboard_behind_the_ingress(cluster: World) -> None:
    host, control = f"dashboard.{cluster.name}.internal", cluster.lab.control
    try:
        cluster.steer("addons", "enable", "dashboard", "ingress", "--name", cluster.name)
        token = cluster.steer("create", "token", "default").strip()

        def log_in(token: str) -> str:
            # From another machine of the lab.
            headers = ("-H", f"Origin: https://{host}", "-H", f"Authorization: Bearer {token}")
            resolve = ("--resolve", f"{host}:443:{control.address}")
            words = ("curl", "-s", "-k", "-i", "-X", "POST", *resolve, *headers, f"https://{host}/login")
            return cluster.inside(cluster.lab.nodes[0], *words).out

        eventually_sync(lambda: "Secure; HttpOnly; SameSite=Strict" in log_in(token), 60)
        assert "401" in log_in(f"{token}x").splitlines()[0]
        log = cluster.steer("logs", "deploy/dashboard", "-n", "kube-system")
        assert "system:serviceaccount:default:default" in log and token not in log
        rights = cluster.run("auth", "can-i", "--list", "--as", "system:serviceaccount:kube-system:dashboard")
        assert "pods" not in rights.out and "secrets" not in rights.out
    finally:
        cluster.steer("addons", "disable", "dashboard", "ingress", "--name", cluster.name)
    assert "dashboard" not in cluster.steer("get", "deploy,service,ingress", "-n", "kube-system", "-o", "name")


AUTOSCALER = """
apiVersion: autoscaling/v2
kind: HorizontalPodAutoscaler
metadata: {name: web}
spec:
  scaleTargetRef: {apiVersion: apps/v1, kind: Deployment, name: web}
  minReplicas: 1
  maxReplicas: 5
  behavior: {scaleDown: {stabilizationWindowSeconds: 0}}
  metrics:
  - type: External
    external:
      metric: {name: 'sum(rate(nginx_ingress_controller_requests_total{ingress="web"}[1m]))'}
      target: {type: AverageValue, averageValue: "10"}
"""


@pytest.mark.long
def test_requests_scale_a_deployment_up_and_down(metrics: World) -> None:
    control = metrics.lab.control

    def replicas() -> int:
        return int(metrics.steer("get", "deploy", "web", "-o", "jsonpath={.spec.replicas}"))

    before = replicas()
    try:
        metrics.steer("addons", "enable", "ingress", "--name", metrics.name)
        metrics.steer("apply", "-f", "-", stdin=INGRESS)
        metrics.steer("apply", "-f", "-", stdin=AUTOSCALER)
        url = f"http://{control.address}/"
        # 200 requests, of which about 100 arrive each second.
        words = ("curl", "-s", "-o", "/dev/null", "--rate", "100/s", "-H", "Host: web.example.com", f"{url}?[1-200]")

        def grows() -> bool:
            metrics.inside(metrics.lab.nodes[0], *words)
            return replicas() == 5

        eventually_sync(grows, 240)
        eventually_sync(lambda: replicas() == 1, 240)
    finally:
        metrics.run("delete", "hpa,ingress", "web", "--ignore-not-found")
        metrics.steer("scale", "deploy", "web", f"--replicas={before}")
        metrics.steer("addons", "disable", "ingress", "--name", metrics.name)


def test_enabling_an_addon_fails_if_it_cannot_start_and_succeeds_once_it_listens(cluster: World) -> None:
    control = cluster.lab.control
    data = control.home / "metrics"
    shutil.rmtree(data, ignore_errors=True)
    data.write_text("a file in place of the directory")
    try:
        done = cluster.run("addons", "enable", "metrics", "--name", cluster.name)
        assert done.code == 1 and "control/metrics: " in done.err and "enabled" not in done.out, done
        data.unlink()
        cluster.steer("addons", "enable", "metrics", "--name", cluster.name)
        assert cluster.inside(control, "curl", "-s", "http://127.0.0.1:8428/health").out == "OK"
    finally:
        cluster.steer("addons", "disable", "metrics", "--name", cluster.name)


def test_an_unknown_addon_is_named(cluster: World) -> None:
    done = cluster.run("addons", "enable", "nonsense", "--name", cluster.name)
    assert done.code == 1 and "steer addons list" in done.err
