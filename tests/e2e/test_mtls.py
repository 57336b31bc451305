"""gRPC between pods with certificates of their own, without a sidecar."""

from __future__ import annotations

import json
import os
import signal
import subprocess
from collections.abc import Iterator
from typing import Any

import pytest

from tests.e2e.cluster import STEER, World
from tests.support.eventually import eventually_sync
from tests.support.pod_programs import CALLER, PYTHON, deployment

pytestmark = [pytest.mark.root, pytest.mark.e2e]

FOLDER = "/var/run/secrets/steersman.io/identity"
SOURCES = [
    {
        "podCertificate": {
            "signerName": "steersman.io/pod-identity",
            "keyType": "ECDSAP256",
            "keyPath": "key.pem",
            "certificateChainPath": "certificates.pem",
        }
    },
    {"clusterTrustBundle": {"signerName": "steersman.io/pod-identity", "labelSelector": {}, "path": "ca.pem"}},
]


def secured(name: str, replicas: int, node: str, command: list[str], **fields: Any) -> dict[str, Any]:
    """Return a Deployment on a node whose pods have certificates, and programs that use them."""
    made = deployment(name, replicas, command, **fields)
    spec = made["spec"]["template"]["spec"]
    spec["nodeSelector"] = {"kubernetes.io/hostname": node}
    spec["volumes"].append({"name": "identity", "projected": {"sources": SOURCES}})
    container = spec["containers"][0]
    container["volumeMounts"].append({"name": "identity", "mountPath": FOLDER})
    container["env"].append({"name": "MTLS", "value": "1"})
    return made


SERVERS = secured(
    "vault",
    2,
    "n2",
    [*PYTHON, "serve", "$(POD_NAME)", "9000"],
    readinessProbe={"tcpSocket": {"port": 9000}, "periodSeconds": 1},
)
FRIEND = secured("friend", 1, "n1", ["sleep", "3600"])
SERVICE = {
    "apiVersion": "v1",
    "kind": "Service",
    "metadata": {"name": "vault", "annotations": {"steersman.io/mtls": "true"}},
    "spec": {"selector": {"app": "vault"}, "ports": [{"name": "grpc", "port": 80, "targetPort": 9000}]},
}
CALLERS = ("vault", "friend", "caller")


@pytest.fixture
def addon(cluster: World) -> Iterator[World]:
    """The cluster with the ingress addon, servers, a client with a certificate and one without."""
    variables = cluster.steer("config", "xds").split()
    manifests = "\n---\n".join(map(json.dumps, (SERVERS, FRIEND, CALLER, SERVICE)))
    try:
        cluster.steer("addons", "enable", "ingress", "--name", cluster.name)
        cluster.steer("apply", "-f", "-", stdin=manifests)
        for name in CALLERS:
            cluster.steer("set", "env", f"deploy/{name}", *variables)
        for name in CALLERS:
            cluster.steer("rollout", "status", f"deploy/{name}", "--timeout", "60s")
        # The first ones lack the variables.
        eventually_sync(lambda: len(cluster.items("pods", "-l", f"app in ({','.join(CALLERS)})")) == 4, 30)
        yield cluster
    finally:
        cluster.run("delete", "-f", "-", "--ignore-not-found", stdin=manifests)
        cluster.steer("addons", "disable", "ingress", "--name", cluster.name)


def call_once(cluster: World, name: str) -> str:
    return cluster.steer("exec", f"deploy/{name}", "--", *PYTHON, "once", "xds:///vault.default")


def test_only_pods_with_certificates_talk_to_each_other(addon: World) -> None:
    vaults = {pod["metadata"]["name"] for pod in addon.pods("app=vault")}
    assert call_once(addon, "friend").strip() in vaults
    assert "connections to all backends failing" in call_once(addon, "caller")


def test_a_renewal_breaks_no_call(addon: World) -> None:
    client = subprocess.Popen(
        [STEER, "exec", "-i", "deploy/friend", "--", *PYTHON, "call", "xds:///vault.default"],
        stdin=subprocess.PIPE,
        stdout=subprocess.PIPE,
        text=True,
        env=addon.environment,
    )
    addon.children.append(client)
    stdin, stdout = client.stdin, client.stdout
    assert stdin is not None and stdout is not None

    def answers() -> int:
        """Return the number of pods that have answered since the last call."""
        stdin.write("\n")
        stdin.flush()
        report = json.loads(stdout.readline())
        assert not report["failures"], report
        return len(report["answers"])

    def certificates() -> set[str]:
        pods = [pod["metadata"]["name"] for pod in addon.pods("app=vault")]
        return {addon.run("exec", name, "--", "cat", f"{FOLDER}/certificates.pem").out for name in pods} - {""}

    eventually_sync(lambda: answers() == 2, 30)
    before = certificates()
    # The node agent of the servers has no keys any more when it starts again.
    os.kill(addon.running_process_of(addon.lab.nodes[1], "nodeagent"), signal.SIGKILL)
    eventually_sync(lambda: answers() == 2 and len(now := certificates()) == 2 and before.isdisjoint(now), 60)
    client.communicate(timeout=30)
    assert client.returncode == 0
    assert call_once(addon, "friend").startswith("vault-")
