"""`steer up` is idempotent and changes nothing outside of the lab."""

from __future__ import annotations

import re
import subprocess
import sys
from pathlib import Path

import pytest

from lab import network
from tests.e2e.cluster import REPOSITORY, World, world
from tests.support.eventually import eventually_sync

pytestmark = [pytest.mark.root, pytest.mark.e2e]

ASK = (sys.executable, "-c", "import sys,urllib.request as r; print(r.urlopen(sys.argv[1], timeout=5).read().decode())")


def of_the_machine() -> dict[str, str]:
    """Return the host's network settings that a lab could change."""
    commands = {
        "links": ["ip", "-o", "link"],
        "addresses": ["ip", "-o", "address"],
        "routes": ["ip", "route", "show", "table", "all"],
        "rules": ["iptables-save"],
    }
    seen = {}
    for name, command in commands.items():
        text = subprocess.run(command, capture_output=True, text=True, check=True).stdout
        # Counters and times of generation change by themselves.
        seen[name] = re.sub(r"^#.*\n|\[\d+:\d+\]|valid_lft \S+|preferred_lft \S+|expires \S+", "", text, flags=re.M)
    return seen


def test_up_shows_nodes_pods_and_answers_of_different_pods_on_different_nodes(started: tuple[World, str]) -> None:
    _, printed = started
    for node in ("n1", "n2", "n3"):
        assert re.search(rf"^{node} +Ready ", printed, re.M)
    answers = re.findall(r"Hello from (\S+) on (\S+)", printed)
    assert len(answers) >= 6
    assert len({pod for pod, _ in answers}) >= 2
    assert len({node for _, node in answers}) >= 2
    for pod, node in answers:
        assert re.search(rf"^{pod} +1/1 +Running .* {node} ", printed, re.M)
    assert "Next:" in printed


def test_a_second_up_changes_nothing(started: tuple[World, str]) -> None:
    made, _ = started
    before = [made.process_of(machine, "nodeagent") for machine in made.lab.nodes]
    printed = made.up().out
    assert "already running; nothing was changed" in printed
    assert [made.process_of(machine, "nodeagent") for machine in made.lab.nodes] == before


def test_status_shows_every_service_running(started: tuple[World, str]) -> None:
    made, _ = started
    rows = made.steer("status", "--name", made.name).splitlines()[1:]
    services = [(row.split()[0], row.split()[2], row.split()[3]) for row in rows]
    expected = [("control", s) for s in ("apiserver", "cloud-controllers", "cloud-provider", "controllers")]
    expected += [("control", s) for s in ("scheduler", "store")]
    on_nodes = ("containerd", "dns", "netproxy", "nodeagent", "volumes")
    expected += [(node, s) for node in ("n1", "n2", "n3") for s in on_nodes]
    assert services == [(machine, service, "RUNNING") for machine, service in expected]


def test_down_cleans_up_after_a_crash_during_up() -> None:
    mounts = Path("/proc/self/mountinfo")
    with world(nodes=2) as made:
        command = [sys.executable, "-m", "steer.main", "up", "--name", made.name, "--nodes", "2", "--offline"]
        starting = subprocess.Popen(
            command, env=made.environment, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL, cwd=REPOSITORY
        )
        try:
            eventually_sync(lambda: made.process_of(made.lab.nodes[1], "containerd"), 30)
        finally:
            starting.kill()
            starting.wait()
        assert made.steer("down", "--name", made.name) == ""
        assert not made.lab.base.exists()
        assert made.name not in mounts.read_text()
        assert "does not exist" in made.steer("down", "--name", made.name)


def reboot(made: World) -> None:
    """Simulate a reboot: remove all processes, namespaces, mounts, and the content of /run."""
    from lab.machines import process_tree

    process_tree.end_lab(made.lab, grace_s=0)
    for machine in made.lab.machines:
        network.remove(machine.namespace)
    assert not network.namespaces(made.lab.namespace_prefix)


def test_a_cluster_survives_a_reboot_with_every_object() -> None:
    with world(nodes=2) as made:
        made.up("--nodes", "2", "--demo")
        made.steer("create", "configmap", "kept", "--from-literal=a=b")
        before = {pod["metadata"]["uid"] for pod in made.pods()}
        identity = (made.lab.pki / "ca.crt").read_bytes()
        reboot(made)
        said = made.up()
        assert "is up again" in said.err and "with its objects and data" in said.err
        assert made.json("configmap", "kept")["data"] == {"a": "b"}
        assert (made.lab.pki / "ca.crt").read_bytes() == identity
        assert {node["metadata"]["name"] for node in made.items("nodes")} == {"n1", "n2"}
        eventually_sync(lambda: {pod["metadata"]["uid"] for pod in made.pods()} == before, 60)
        eventually_sync(lambda: "Hello from" in made.inside(made.lab.nodes[0], *ASK, made.service_url()).out, 30)


@pytest.mark.long
def test_a_machine_keeps_its_data_when_it_is_restarted() -> None:
    with world(nodes=2) as made:
        made.up("--nodes", "2")
        before = made.process_of(made.lab.nodes[0], "nodeagent")
        made.steer("node", "stop", "n2", "--name", made.name)
        assert made.process_of(made.lab.nodes[1], "nodeagent") == 0
        status = made.run("status", "--name", made.name)
        assert status.code == 1 and re.search(r"^n2 .* DOWN ", status.out, re.M)
        made.steer("node", "start", "n2", "--name", made.name)
        assert made.process_of(made.lab.nodes[1], "nodeagent")
        made.steer("node", "stop", "control", "--name", made.name)
        said = made.up()
        assert "is up again" in said.err
        assert made.process_of(made.lab.nodes[0], "nodeagent") == before, "machines that run are left alone"
        assert len(made.items("nodes")) == 2
        refused = made.run("node", "stop", "n9", "--name", made.name)
        assert refused.code == 1 and "machines: control, n1, n2" in refused.err


def test_a_service_that_fails_is_named(cluster: World) -> None:
    machine, name = cluster.lab.nodes[2], ("--name", cluster.name)
    identity = machine.pki / "netproxy.pem"
    kept = identity.read_bytes()
    try:
        cluster.steer("node", "stop", machine.name, *name)
        # Without its key. A start would replace a damaged certificate.
        identity.write_bytes(kept[: kept.rindex(b"-----BEGIN")])
        cluster.steer("node", "start", machine.name, *name)
        # It may not have failed yet when the node is ready.
        eventually_sync(lambda: "warning: a service fails: n3/netproxy: " in cluster.up().err, 30)
    finally:
        cluster.steer("node", "stop", machine.name, *name)
        identity.write_bytes(kept)
        assert "warning" not in cluster.run("node", "start", machine.name, *name).err


@pytest.mark.long
def test_a_running_cluster_gets_more_nodes_and_never_fewer() -> None:
    with world(nodes=2) as made:
        made.up("--nodes", "1")
        made.up("--nodes", "2")
        assert len(made.items("nodes")) == 2
        fewer = made.run("up", "--name", made.name, "--nodes", "1")
        assert fewer.code == 1 and "steer node stop n2" in fewer.err


@pytest.mark.long
def test_a_running_cluster_moves_to_etcd_and_back() -> None:
    with world(nodes=1) as made:
        made.up("--nodes", "1", "--demo")
        made.steer("create", "secret", "generic", "kept", "--from-literal", "word=abc")

        def state() -> tuple[set[tuple[str, int]], int]:
            """Return the running containers, and the version of an object."""
            pods = made.pods()
            ids = {(pod["metadata"]["uid"], pod["status"]["containerStatuses"][0]["restartCount"]) for pod in pods}
            return ids, int(made.json("secret", "kept")["metadata"]["resourceVersion"])

        pods, version = state()
        for store, program in (("etcd", "etcd"), ("steersman", "python")):
            made.up("--store", store)
            again, newer = state()
            assert again == pods and newer > version
            version = newer
            assert program in made.inside(made.lab.control, "ss", "-ltnp", "sport = 2379").out
            assert made.json("secret", "kept")["data"]["word"] == "YWJj"
            made.steer("scale", "deploy/web", "--replicas", "4")
            eventually_sync(lambda: len(made.pods()) == 4, 60)
            made.steer("scale", "deploy/web", "--replicas", "3")
            eventually_sync(lambda: len(made.items("pods", "-l", "app=web")) == 3, 60)
            pods, version = state()


def test_up_deletes_data_only_with_fresh_and_never_changes_the_network_of_the_host() -> None:
    before = of_the_machine()
    with world(nodes=1) as made:
        made.up("--nodes", "1")
        assert of_the_machine() == before
        made.steer("create", "configmap", "kept")
        declined = made.run("up", "--name", made.name, "--fresh", "--offline", stdin="n\n")
        assert declined.code != 0 and "with all of its objects" in declined.out + declined.err
        assert made.json("configmap", "kept")
        made.up("--fresh", "--yes", "--nodes", "1")
        assert made.run("get", "configmap", "kept").code == 4
        made.steer("down", "--name", made.name)
        assert of_the_machine() == before
