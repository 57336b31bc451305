"""Clients detect that the apiserver's machine is unreachable, whatever they wait for."""

from __future__ import annotations

from pathlib import Path

from steersman.client import Api

from tests.support.cli.cluster import Cluster
from tests.support.eventually import eventually

ESTABLISHED, KEEPALIVE = "01", "02"


def timers(port: int) -> list[str]:
    """Return the kernel's timers for this process' connections to a port; "02" is a keepalive timer."""
    rows = [row.split() for name in ("tcp", "tcp6") for row in Path(f"/proc/self/net/{name}").read_text().splitlines()]
    return [row[5].partition(":")[0] for row in rows if row[2].endswith(f":{port:04X}") and row[3] == ESTABLISHED]


def test_connections_use_tcp_keepalive(cluster: Cluster) -> None:
    port = int(cluster.server.rpartition(":")[2])

    async def work(api: Api) -> None:
        await api.namespaces.get("default")
        await eventually(lambda: KEEPALIVE in timers(port))

    cluster.do(work)
