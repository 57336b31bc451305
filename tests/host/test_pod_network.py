"""Installed clusters on the networks that people have."""

from __future__ import annotations

import json
from pathlib import Path

import pytest

from tests.host.computers import Computer, computers, run_at_switch
from tests.support import wireguard
from tests.support.eventually import eventually_sync
from tests.support.installations import tokens

pytestmark = [pytest.mark.root, pytest.mark.e2e, pytest.mark.long, pytest.mark.timeout(900)]

SERVE = "head -c 300000 /dev/zero >/tmp/large; exec httpd -f -h /tmp"


def shell(computer: Computer, script: str) -> str:
    done = computer.run("sh", "-ec", script)
    assert done.code == 0, done.err
    return done.out


def web_pod(control: Computer, node: Computer) -> str:
    """Start a server with the name of its node; return its address."""
    container = {"name": "web", "image": "steersman.local/busybox:1", "command": ["sh", "-c", SERVE]}
    spec = {"nodeName": node.name, "containers": [container]}
    manifest = node.folder / "pod.json"
    manifest.write_text(json.dumps({"apiVersion": "v1", "kind": "Pod", "metadata": {"name": node.name}, "spec": spec}))
    control.steer("apply", "-f", str(manifest))
    control.steer("wait", "--for", "condition=Ready", "--timeout", "150s", f"pod/{node.name}")
    return control.steer("get", "pod", node.name, "-o", "jsonpath={.status.podIP}").strip()


def downloads(control: Computer, address: str) -> bool:
    words = f"exec {control.name} -- timeout 6 wget -qO /dev/null {address}/large".split()
    return control.run(control.steer_path, *words).code == 0


@pytest.mark.parametrize(("is_mesh", "mtu"), [(False, 1370), (True, 1230)])
def test_pods_reach_each_other_over_wireguard_even_after_its_restart(tmp_path: Path, is_mesh: bool, mtu: int) -> None:
    with computers(tmp_path, "net-a", "net-b") as (a, b):
        shell(a, wireguard.script(1, 2, b.address, is_mesh=is_mesh))
        shell(b, wireguard.script(2, 1, a.address, is_mesh=is_mesh))
        token = tokens(a.steer("init", "--patient", "--address", wireguard.address(1)))[1]
        web_pod(a, a)
        b.steer("join", wireguard.address(1), token)
        far = web_pod(a, b)
        eventually_sync(lambda: downloads(a, far), 60)
        eventually_sync(lambda: a.steer("exec", a.name, "--", "cat", "/sys/class/net/eth0/mtu") == f"{mtu}\n", 90)

        shell(b, "ip link delete wg0")
        eventually_sync(lambda: not shell(b, "ls /run/wireguard"), 20)
        shell(b, wireguard.script(2, 1, a.address, is_mesh=is_mesh))
        eventually_sync(lambda: downloads(a, far), 90)
        assert "✓ large packets" in a.run(a.steer_path, "doctor", timeout_s=600).out


def test_pods_behind_a_small_mtu_download_from_a_server_that_drops_icmp(tmp_path: Path) -> None:
    with computers(tmp_path, "net-c", "net-d") as (a, server):
        shell(a, "ip link set eth0 mtu 1400")
        router = (
            f"ip link set to-{server.name} nomaster; ip address add 198.19.1.254/24 dev to-{server.name}; "
            f"ip link set to-{a.name} mtu 1400; ip link set switch mtu 1400; sysctl -qw net.ipv4.ip_forward=1"
        )
        assert run_at_switch(a, "sh", "-ec", router, environment={}).code == 0
        shell(
            server,
            "ip address flush dev eth0; ip address add 198.19.1.1/24 dev eth0; ip route add default via 198.19.1.254; "
            "iptables -A INPUT -p icmp -j DROP; head -c 300000 /dev/zero >/run/large; busybox httpd -h /run",
        )
        a.steer("init", "--patient")
        web_pod(a, a)
        assert downloads(a, "198.19.1.1")


def test_machines_of_vagrant_form_a_cluster_whose_routing_can_change(tmp_path: Path) -> None:
    with computers(tmp_path, "net-e", "net-f") as (a, b):
        for each in (a, b):
            shell(
                each,
                "ip link add nat0 up type bridge; ip address add 10.0.2.15/24 dev nat0; "
                "ip route replace default via 10.0.2.2",
            )
        said = a.steer("init", "--patient")
        assert f" join {a.address} " in said
        assert "steer init --address" in b.run(b.steer_path, "join", "10.0.2.15", tokens(said)[1]).err
        b.steer("join", a.address, tokens(said)[1])
        web_pod(a, a)
        far = web_pod(a, b)
        eventually_sync(lambda: downloads(a, far), 60)
        assert "dev eth0" in shell(a, f"ip route get {far}")

        a.steer("init", "--pod-routing", "vxlan")
        b.steer("restart")
        eventually_sync(lambda: "dev pods-vxlan" in shell(a, f"ip route get {far}") and downloads(a, far), 60)

        shell(b, "iptables -I FORWARD -i pods-vxlan -m length --length 1000: -j DROP")
        assert "large ones are lost from net-e to net-f (" in a.run(a.steer_path, "doctor", timeout_s=600).out
