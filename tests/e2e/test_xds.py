"""gRPC clients in pods that find the pods of a Service by xDS."""

from __future__ import annotations

import json
import subprocess
from collections.abc import Iterator

import pytest

from tests.e2e.cluster import STEER, World
from tests.support.eventually import eventually_sync
from tests.support.pod_programs import CALLER, PYTHON, deployment

pytestmark = [pytest.mark.root, pytest.mark.e2e]


SERVERS = deployment(
    "names",
    3,
    [*PYTHON, "serve", "$(POD_NAME)", "9000"],
    readinessProbe={"tcpSocket": {"port": 9000}, "periodSeconds": 1},
    # gRPC's server for Python cancels calls that arrive while it stops.
    lifecycle={"preStop": {"sleep": {"seconds": 2}}},
)
SERVICE = {
    "apiVersion": "v1",
    "kind": "Service",
    "metadata": {"name": "names"},
    "spec": {"selector": {"app": "names"}, "ports": [{"name": "grpc", "port": 80, "targetPort": 9000}]},
}


@pytest.fixture
def addon(cluster: World) -> Iterator[World]:
    """The cluster with the ingress addon, servers and a caller."""
    manifests = "\n---\n".join(map(json.dumps, (SERVERS, CALLER, SERVICE)))
    try:
        cluster.steer("addons", "enable", "ingress", "--name", cluster.name)
        cluster.steer("apply", "-f", "-", stdin=manifests)
        cluster.steer("set", "env", "deploy/caller", *cluster.steer("config", "xds").split())
        for name in ("names", "caller"):
            cluster.steer("rollout", "status", f"deploy/{name}", "--timeout", "60s")
        # The first one lacks the variables.
        eventually_sync(lambda: len(cluster.items("pods", "-l", "app=caller")) == 1, 30)
        yield cluster
    finally:
        cluster.run("delete", "-f", "-", "--ignore-not-found", stdin=manifests)
        cluster.steer("addons", "disable", "ingress", "--name", cluster.name)


def test_a_rolling_restart_loses_no_request(addon: World) -> None:
    client = subprocess.Popen(
        [STEER, "exec", "-i", "deploy/caller", "--", *PYTHON, "call", "xds:///names.default"],
        stdin=subprocess.PIPE,
        stdout=subprocess.PIPE,
        text=True,
        env=addon.environment,
    )
    addon.children.append(client)
    stdin, stdout = client.stdin, client.stdout
    assert stdin is not None and stdout is not None

    def answering() -> set[str]:
        """Return the pods that have answered since the last call."""
        stdin.write("\n")
        stdin.flush()
        report = json.loads(stdout.readline())
        assert not report["failures"], report
        return {*report["answers"]}

    def pods() -> set[str]:
        return {pod["metadata"]["name"] for pod in addon.pods("app=names")}

    before = pods()
    eventually_sync(lambda: answering() == before, 30)
    addon.steer("rollout", "restart", "deploy/names")
    eventually_sync(lambda: len(now := pods()) == 3 and before.isdisjoint(now) and answering() == now, 90)
    client.communicate(timeout=30)
    assert client.returncode == 0
