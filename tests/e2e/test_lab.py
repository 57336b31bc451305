"""`steer lab` on a lab of network namespaces."""

from __future__ import annotations

from collections.abc import Iterator

import pytest

from host.machine import Machine
from tests.e2e.cluster import World, is_ready, world
from tests.support.eventually import eventually_sync

pytestmark = [pytest.mark.root, pytest.mark.e2e]

FILE = """\
name: {name}
control-planes: 1
nodes: 2     # grows
up: {{offline: true, cloud: false}}
"""


@pytest.fixture(scope="module")
def lab() -> Iterator[World]:
    """A lab of two nodes from a file, shop.yaml."""
    with world(nodes=2) as made:
        (made.folder / "shop.yaml").write_text(FILE.format(name=made.name))
        made.steer("lab", "up", "./shop.yaml")
        yield made


def ready_nodes(made: World) -> list[str]:
    return [node["metadata"]["name"] for node in made.items("nodes") if is_ready(node)]


def test_a_lab_is_made_from_a_file_and_described_by_one(lab: World) -> None:
    assert "already running" in lab.steer("lab", "up", "shop.yaml")
    assert "nodeagent" in lab.steer("lab", "status", "shop.yaml")
    shown = lab.steer("lab", "show", lab.name)
    assert "nodes: 2\n" in shown and "offline: true" in shown and "cloud: false" in shown
    assert lab.steer("lab", "ssh", "shop.yaml", "n1", "--", "hostname") == "n1\n"
    assert lab.steer("lab", "run", "shop.yaml", "--", "hostname") == "control: control\nn1: n1\nn2: n2\n"
    assert lab.steer("lab", "logs", lab.name, "n1", "nodeagent", "-n", "1").count("\n") == 1


def test_groups_of_a_partition_do_not_reach_each_other(lab: World) -> None:
    control, n1, n2 = lab.recorded_lab().machines

    def reaches(machine: Machine, other: Machine) -> bool:
        return lab.inside(machine, "busybox", "ping", "-c1", "-W1", str(other.address)).code == 0

    assert lab.steer("lab", "partition", lab.name, "n1,n2 | control") == "n1,n2 | control\n"
    assert reaches(n1, n2) and not reaches(n1, control) and not reaches(control, n1)
    lab.steer("lab", "partition", lab.name, "n2")
    assert reaches(n1, control) and not reaches(n1, n2) and not reaches(n2, control)
    lab.steer("lab", "heal", lab.name)
    eventually_sync(lambda: reaches(n2, control) and reaches(n1, n2), 10)


@pytest.mark.long
def test_a_snapshot_brings_back_the_state_after_changes_and_a_power_cut(lab: World) -> None:
    lab.steer("create", "configmap", "kept")
    refused = lab.run("lab", "snapshot", lab.name, "first")
    assert refused.code == 1 and "still running; steer lab stop" in refused.err
    lab.steer("lab", "stop", lab.name)
    lab.steer("lab", "snapshot", lab.name, "first")
    assert "exists" in lab.run("lab", "snapshot", lab.name, "first").err
    lab.steer("lab", "start", lab.name)
    lab.steer("delete", "configmap", "kept")
    lab.steer("lab", "cut", lab.name)
    lab.steer("lab", "snapshot", lab.name, "first", "--restore")
    lab.steer("lab", "start", lab.name)
    assert lab.json("configmap", "kept")
    assert lab.steer("lab", "snapshot", lab.name) == "first\n"
    lab.steer("lab", "snapshot", lab.name, "first", "--delete")
    assert lab.steer("lab", "snapshot", lab.name) == ""


def test_nodes_come_and_go_and_the_file_follows(lab: World) -> None:
    file = lab.folder / "shop.yaml"
    assert "n3 is ready" in lab.steer("lab", "add-node", "shop.yaml")
    assert "nodes: 3     # grows" in file.read_text()
    assert "n3" in ready_nodes(lab)
    # On a busy machine, the partition of an earlier test outlasts the grace period of n2.
    eventually_sync(lambda: ready_nodes(lab) == ["n1", "n2", "n3"], 60)
    refused = lab.run("lab", "remove-node", "shop.yaml", "n1")
    assert refused.code == 1 and "only the last node can be removed, which is n3" in refused.err
    lab.steer("lab", "remove-node", "shop.yaml", "n3")
    assert ready_nodes(lab) == ["n1", "n2"] and "nodes: 2     # grows" in file.read_text()
    assert "already running" in lab.steer("lab", "up", "shop.yaml")


@pytest.mark.parametrize(
    ("words", "reason"),
    [
        (("stop", "{lab}", "n9"), "no machine 'n9'; machines: control, n1, n2"),
        (("cut", "{lab}", "n1", "n9"), "no machine 'n9'"),
        (("partition", "{lab}", "n1,n1"), "twice"),
        (("partition", "{lab}", "control,n1,n2"), "two groups or more"),
        (("status", "other"), "does not exist; steer lab up other makes it"),
        (("up", "other", "--control-planes", "2"), "1, 3, 5"),
        (("up", "shop.yaml", "--nodes", "3"), "change it there"),
        (("snapshot", "{lab}", "a/b"), "still running"),
        (("snapshot", "{lab}", "none", "--delete"), "no snapshot 'none'"),
        (("add-node", "{lab}", "10.0.0.1"), "the lab makes its machines"),
        (("remove-node", "{lab}", "control"), "only the last node"),
        (("up", "{lab}", "--nodes=0"), "--nodes must be 1 or more"),
        (("logs", "{lab}", "n1", "apiserver"), "no service 'apiserver'; logs: containerd"),
    ],
)
def test_wrong_commands_are_refused_with_the_reason(lab: World, words: tuple[str, ...], reason: str) -> None:
    before = lab.recorded_lab()
    done = lab.run("lab", *(word.format(lab=lab.name) for word in words))
    assert done.code == 1 and reason in done.err, done
    assert lab.recorded_lab() == before
