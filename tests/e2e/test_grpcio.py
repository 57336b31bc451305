"""A cluster whose services and clients all use stock grpcio instead of grpcwire."""

from __future__ import annotations

from pathlib import Path

import pytest
from steersman._base import transport

from tests.e2e.cluster import world
from tests.support.eventually import eventually_sync
from tests.support.pod_programs import account_in_pod

pytestmark = [pytest.mark.root, pytest.mark.e2e, pytest.mark.long]


def test_a_cluster_runs_pods_on_stock_grpcio(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> None:
    monkeypatch.setenv(transport.VARIABLE, transport.GRPCIO)
    with world(nodes=2) as made:
        printed = made.up("--nodes", "2", "--demo").out
        assert "Hello from" in printed
        for machine, service in ((made.lab.control, "apiserver"), (made.lab.nodes[0], "nodeagent")):
            environment = Path(f"/proc/{made.running_process_of(machine, service)}/environ").read_bytes()
            assert b"STEER_TRANSPORT=grpcio" in environment.split(b"\0")
        name = eventually_sync(made.pods, 60)[0]["metadata"]["name"]
        assert made.steer("exec", name, "--", "echo", "from inside") == "from inside\n"
        assert account_in_pod(made, tmp_path) == ["default", "system:serviceaccount:default:default"]
        made.steer("scale", "deployment/web", "--replicas", "5")
        eventually_sync(lambda: len(made.pods()) == 5, 60)
        made.steer("delete", "pod", name)
        eventually_sync(lambda: len(made.pods()) == 5 and name not in made.steer("get", "pods"), 60)
