"""Names of the apiserver and timers change in a running cluster, one machine after the other."""

import json
import sys

import pytest

from tests.host.computers import computers
from tests.support.eventually import eventually_sync

pytestmark = [pytest.mark.root, pytest.mark.e2e, pytest.mark.long, pytest.mark.timeout(1800)]

HANDSHAKE = """
import socket, ssl, sys
context = ssl.create_default_context(cafile="/etc/steersman/pki/ca.crt")
context.set_alpn_protocols(["h2", "http/1.1"])
context.wrap_socket(socket.create_connection((sys.argv[1], sys.argv[2]), 10), server_hostname=sys.argv[3])
"""


def serves(machine, name):
    """Return whether the apiserver and kube-api are valid for a name."""
    return [
        machine.run(sys.executable, "-c", HANDSHAKE, machine.address, port, name).code == 0 for port in ("6443", "6445")
    ]


def intervals(machine):
    leases = json.loads(machine.steer("get", "leases", "-n", "kube-node-lease", "-o", "json"))["items"]
    return "".join(each["metadata"]["annotations"]["steersman.io/heartbeat-interval"] for each in leases)


def test_names_and_patience_are_added_and_removed(tmp_path):
    with computers(tmp_path, "change-a", "change-b", "change-c") as (a, b, c):
        a.steer("init", "--tls-san", "old.test", "--addons", "kube-api")
        for each in (b, c):
            each.steer(*a.steer("token", "create", "--control-plane").split()[1:], "--data-dir", str(each.folder))
        eventually_sync(lambda: all(serves(c, "old.test")), 120)

        b.steer("init", "--patient", "--tls-san", "old.test,new.test,198.18.2.99")
        for each, expected in ((a, "511"), (b, "551")):
            each.steer("restart", timeout_s=600)
            eventually_sync(lambda expected=expected: intervals(c) == expected, 60)
            c.steer("create", "configmap", f"while-{expected}")
        a.steer("certificates", "renew")
        eventually_sync(lambda: all(serves(a, "new.test") + serves(b, "198.18.2.99")), 120)

        c.steer("init", "--no-patient", "--tls-san", "new.test")
        for each in (a, b):
            each.steer("restart", timeout_s=600)
        eventually_sync(lambda: intervals(c) == "111" and all(serves(a, "new.test")), 120)
        assert not any(serves(a, "old.test"))
