"""`steer lab` on machines with a kernel, a disk and a power switch of their own."""

from __future__ import annotations

import pytest

from tests.e2e.cluster import EXAMPLE, is_ready, world
from tests.support.eventually import eventually_sync

pytestmark = [pytest.mark.root, pytest.mark.e2e, pytest.mark.long, pytest.mark.timeout(1800)]

WITHIN_S = 900.0


def test_machines_of_a_lab_lose_power_and_network_and_come_back() -> None:
    with world() as made:

        def steer(*words: str) -> str:
            done = made.run(*words, timeout_s=WITHIN_S)
            assert done.code == 0, f"steer {' '.join(words)}: {done.out}\n{done.err}"
            return done.out

        def ready_nodes() -> list[str]:
            return [node["metadata"]["name"] for node in made.items("nodes") if is_ready(node)]

        def reaches_control(machine: str) -> bool:
            ping = ("busybox", "ping", "-c1", "-W5", "control")
            return made.run("lab", "ssh", made.name, machine, "--", *ping, timeout_s=WITHIN_S).code == 0

        file = made.folder / "lab.yaml"
        file.write_text(f"{{name: {made.name}, driver: uml, nodes: 1, init: {{proxy-mode: ipvs}}}}")
        assert "started control, n1" in steer("lab", "up", str(file))
        assert ready_nodes() == ["control", "n1"]
        refused = made.run("up", "--name", made.name)
        assert refused.code == 1 and f"steer lab up {made.name} starts it" in refused.err
        steer("apply", "-f", str(EXAMPLE))
        steer("rollout", "status", "deploy/web", "--timeout", f"{WITHIN_S:g}s")
        url = made.service_url()
        fetch = ("lab", "ssh", made.name, "n1", "--", "busybox", "wget", "-qO-", url)
        eventually_sync(lambda: "Hello from" in made.run(*fetch).out, 60)
        assert url[7:-1] in steer("lab", "ssh", made.name, "n1", "--", "ipvsadm", "--list", "--numeric")

        assert "addon ingress enabled" in steer("addons", "enable", "ingress", "--name", made.name)
        steer("create", "ingress", "web", "--rule", "web.example.com/*=web:80")
        by_name = ("busybox", "wget", "-qO-", "--header", "Host: web.example.com", "http://control/")
        eventually_sync(lambda: "Hello from" in made.run("lab", "ssh", made.name, "n1", "--", *by_name).out, WITHIN_S)

        steer("lab", "partition", made.name, "n1")
        assert not reaches_control("n1")
        steer("lab", "heal", made.name)
        assert reaches_control("n1")

        steer("lab", "pause", made.name, "control")
        assert not reaches_control("n1")
        steer("lab", "resume", made.name)
        assert reaches_control("n1")

        steer("lab", "ssh", made.name, "n1", "--", "sh", "-c", "echo a >/srv/synced; sync")
        steer("lab", "cut", made.name)
        steer("lab", "snapshot", made.name, "off")
        steer("lab", "start", made.name)
        assert ready_nodes() == ["control", "n1"]
        assert steer("lab", "ssh", made.name, "n1", "--", "cat", "/srv/synced") == "a\n"
        steer("lab", "stop", made.name, "n1")
        refused = made.run("lab", "snapshot", made.name, "off", "--restore")
        assert refused.code == 1 and "error: control: still running" in refused.err
        steer("lab", "down", made.name, "--yes")
