"""The registry of a lab: its port, and the registries of nodes."""

from __future__ import annotations

import socket
from pathlib import Path

import pytest

from host.plan.cluster_settings import ClusterSettings
from lab import registry
from lab.layout import Lab

LAB = Lab("a", 1, Path("/x"))
CACHE = "https://198.18.0.1:5000"


def urls(settings: ClusterSettings, name: str) -> list[str]:
    return [endpoint.url for endpoint in registry.of_node(LAB, LAB.nodes[0], settings).endpoints(name)]


def test_the_first_free_port_is_taken(monkeypatch: pytest.MonkeyPatch) -> None:
    with socket.create_server(("127.0.0.1", 0)) as other:
        taken = other.getsockname()[1]
        assert not registry.is_free(taken)
        monkeypatch.setattr(registry, "PORTS", range(taken, taken + 100))
        chosen = registry.with_port(ClusterSettings()).registry_port
        assert chosen is not None
        assert chosen > taken


def test_offline_labs_have_a_registry_on_request() -> None:
    assert registry.with_port(ClusterSettings(offline=True)).registry_port is None
    asked = ClusterSettings(offline=True, registry_port=5001)
    assert urls(asked, "localhost:5001") == [CACHE]
    assert urls(asked, "ghcr.io") == ["https://ghcr.io"]


def test_online_nodes_ask_the_cache_before_mirrors() -> None:
    given = "mirrors: {docker.io: {endpoint: ['https://mirror.example']}}"
    settings = ClusterSettings(registry_port=5000, registries=given)
    assert urls(settings, "docker.io") == [CACHE, "https://mirror.example", "https://registry-1.docker.io"]
    assert urls(settings, "ghcr.io") == [CACHE, "https://ghcr.io"]
    assert urls(ClusterSettings(registry_port=0, registries=given), "ghcr.io") == ["https://ghcr.io"]
