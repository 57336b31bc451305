"""`steer doctor` on computers of a cluster."""

from __future__ import annotations

from pathlib import Path

import pytest

from tests.host.computers import SWITCH, Computer, computers, run_at_switch
from tests.support.eventually import eventually_sync
from tests.support.installations import tokens

pytestmark = [pytest.mark.root, pytest.mark.e2e, pytest.mark.long, pytest.mark.timeout(900)]


def shell(computer: Computer, script: str) -> None:
    done = computer.run("sh", "-ec", script)
    assert done.code == 0, done.err


def failure(computer: Computer, *words: str) -> str:
    done = computer.run(computer.steer_path, *words, timeout_s=600)
    assert done.code == 1, done
    return done.out + done.err


def test_closed_ports_of_control_planes_are_named(tmp_path: Path) -> None:
    with computers(tmp_path, "doc-a", "doc-b") as (a, b):
        a.steer("init", "--patient")
        [token] = tokens(a.steer("token", "create", "--control-plane"))
        b.steer("join", a.address, token)
        assert '"patient": true' in b.run("cat", "/etc/steersman/machine.json").out
        assert "✓ ports: TCP 2379, 2380, 6443, 10250 are open" in a.steer("doctor")
        lease = ("get", "leases", "-n", "kube-system", "-o", "jsonpath={.items[*].spec.leaseDurationSeconds}")
        eventually_sync(lambda: set(a.steer(*lease).split()) == {"35", "60"}, 60)

        for port in (2379, 2380, 6443):
            shell(b, f"iptables -A INPUT ! -i lo -p tcp --syn --dport {port} -j DROP")
        said = failure(a, "doctor")
        for port, service in ((2379, "store"), (2380, "store"), (6443, "apiserver")):
            assert f"TCP port {port} ({service}) of doc-b is closed to doc-a" in said


def test_a_closed_vxlan_port_is_named(tmp_path: Path) -> None:
    with computers(tmp_path, "doc-c", "doc-d") as (a, b):
        # The switch becomes a router between them.
        routing = (
            "sysctl -qw net.ipv4.ip_forward=1 net.ipv4.conf.all.send_redirects=0 net.ipv4.conf.switch.send_redirects=0"
        )
        assert run_at_switch(a, "sh", "-c", routing, environment={}).code == 0
        for each in (a, b):
            shell(
                each,
                f"ip address flush dev eth0; ip address add {each.address}/32 dev eth0; "
                f"ip route add {SWITCH} dev eth0; ip route add default via {SWITCH}",
            )
        b.steer("join", a.address, tokens(a.steer("init"))[1])
        assert "✓ pod to pod across nodes" in a.steer("doctor")
        assert "doc-d is ready; steer doctor on a control plane also" in b.steer("doctor")
        shell(b, "iptables -I INPUT -p udp --dport 8472 -j DROP")
        said = failure(a, "doctor")
        assert "these nodes use VXLAN; open UDP port 8472" in said
