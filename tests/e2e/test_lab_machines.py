"""A node of a lab behaves as a machine of its own does: mounts, usage, resolvers."""

from __future__ import annotations

from collections.abc import Iterator

import pytest

from tests.e2e.cluster import World, world
from tests.support.eventually import eventually_sync

pytestmark = [pytest.mark.root, pytest.mark.e2e]

POD = """
apiVersion: v1
kind: Pod
metadata: {name: guest}
spec:
  dnsPolicy: Default
  terminationGracePeriodSeconds: 0
  volumes: [{name: shared, hostPath: {path: /run/shared, type: DirectoryOrCreate}}]
  containers:
  - name: main
    image: steersman.local/busybox:1
    command: [sleep, "1000"]
    securityContext: {privileged: true}
    volumeMounts: [{name: shared, mountPath: /shared, mountPropagation: Bidirectional}]
"""
RESOLVED = """
mkdir -p /run/systemd/resolve
echo nameserver 192.0.2.53 >/run/systemd/resolve/resolv.conf
echo nameserver 127.0.0.53 >/etc/resolv.conf
"""


def on_node(made: World, script: str) -> str:
    done = made.run("node", "shell", "--name", made.name, "n1", "--", "sh", "-ec", script)
    assert done.code == 0, done.err
    return done.out


@pytest.fixture(scope="module")
def lab() -> Iterator[World]:
    with world() as made:
        made.up("--nodes", "1")
        on_node(made, RESOLVED)
        made.steer("apply", "-f", "-", stdin=POD)
        made.steer("wait", "pod/guest", "--for", "condition=Ready", "--timeout", "60s")
        yield made


def test_mounts_propagate_between_a_pod_and_its_node(lab: World) -> None:
    mount = "mkdir {0} && mount -t tmpfs tmpfs {0} && echo mounted >{0}/file"
    on_node(lab, mount.format("/run/shared/node"))
    lab.steer("exec", "guest", "--", "sh", "-c", mount.format("/shared/pod"))
    assert lab.steer("exec", "guest", "--", "cat", "/shared/node/file") == "mounted\n"
    assert on_node(lab, "cat /run/shared/pod/file") == "mounted\n"


def test_a_pod_gets_the_servers_behind_systemd_resolved(lab: World) -> None:
    assert lab.steer("exec", "guest", "--", "cat", "/etc/resolv.conf").split() == ["nameserver", "192.0.2.53"]


def test_the_usage_of_a_node_includes_its_services(lab: World) -> None:
    def memory_mib() -> int:
        done = lab.run("top", "nodes", "--no-headers")
        return 0 if done.code else int(done.out.split()[3].removesuffix("Mi"))

    # The pod needs about one, and the whole computer far more.
    assert eventually_sync(memory_mib, 30) in range(20, 500)
