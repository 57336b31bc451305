"""A rolling restart of a Deployment under traffic to its Service's name loses no request, in every proxy mode."""

from __future__ import annotations

import json
import sys
from pathlib import Path

import pytest

from host.plan.common_flags import DNS_ADDRESS
from tests.e2e.cluster import World
from tests.support.eventually import eventually_sync

pytestmark = [pytest.mark.root, pytest.mark.e2e]

TRAFFIC = Path(__file__).with_name("traffic.py")
# A client with the resolver of pods.
CLIENT = 'mount --bind "$0" /etc/resolv.conf && exec "$@"'


@pytest.mark.parametrize(
    "mode",
    # tests/host/test_debian.py has the mode ipvs, which needs a kernel of its own. Here auto is nftables.
    ["auto", pytest.param("iptables", marks=pytest.mark.long), pytest.param("userspace", marks=pytest.mark.long)],
)
def test_no_request_is_lost(cluster: World, tmp_path: Path, mode: str) -> None:
    if mode != "auto":
        cluster.up("--proxy-mode", mode)
    try:
        restart_under_traffic(cluster, tmp_path)
    finally:
        if mode != "auto":
            cluster.up("--proxy-mode", "auto")


def restart_under_traffic(cluster: World, folder: Path) -> None:
    resolver = folder / "resolv.conf"
    resolver.write_text(f"nameserver {DNS_ADDRESS}\nsearch default.svc.cluster.local\n")
    program = (sys.executable, str(TRAFFIC), "http://web/cgi-bin/index.cgi", "0.002")
    before = {pod["metadata"]["uid"] for pod in cluster.pods()}
    client = cluster.start_inside(
        cluster.lab.nodes[0], "unshare", "--mount", "sh", "-c", CLIENT, str(resolver), *program
    )
    assert client.stdout is not None and client.stdout.readline() == "started\n"
    cluster.steer("rollout", "restart", "deploy/web")
    eventually_sync(
        lambda: len(pods := cluster.pods()) == 3 and before.isdisjoint(pod["metadata"]["uid"] for pod in pods), 60
    )
    eventually_sync(lambda: len(cluster.items("pods", "-l", "app=web")) == 3, 60)
    out, err = client.communicate("stop\n", timeout=30)
    assert client.returncode == 0, err
    seen = json.loads(out)
    assert seen["failed"] == 0, seen
    assert len(seen["by"]) >= 6, "pods before and after the restart have answered"
