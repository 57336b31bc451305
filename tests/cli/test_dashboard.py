"""`steer dashboard`."""

from __future__ import annotations

import signal
import urllib.request

from tests.support.cli.cluster import Cluster


def test_the_printed_address_opens_the_pages_until_ctrl_c(cluster: Cluster) -> None:
    process = cluster.start_process("dashboard", "--no-browser", "--port", "0")
    try:
        assert process.stdout is not None
        address = process.stdout.readline().rpartition(" ")[2].strip()
        assert "/#secret=" in address
        with urllib.request.urlopen(address, timeout=30) as response:
            assert "<title>Steersman</title>" in response.read().decode()
        process.send_signal(signal.SIGINT)
        _, errors = process.communicate(timeout=30)
        assert "Traceback" not in errors
    finally:
        process.kill()
        process.communicate()


def test_a_port_in_use_is_an_error(cluster: Cluster) -> None:
    port = cluster.server.rpartition(":")[2]
    done = cluster.run("dashboard", "--no-browser", "--port", port)
    assert done.code != 0
    assert f"cannot listen on port {port}" in done.err
    assert "--port" in done.err
