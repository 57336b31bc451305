"""A PostgreSQL in a StatefulSet under load: whatever is killed, no committed row is lost."""

from __future__ import annotations

import os
import signal
from collections.abc import Callable
from functools import partial

import pytest

from tests.e2e.cluster import Done, World, processes_of_pod, world
from tests.faults.cluster.database import node_of_database, start_database
from tests.faults.cluster.faults import PowerCut, PowerCutOfAll
from tests.support.postgres import Writer, check_rows

pytestmark = [pytest.mark.root, pytest.mark.e2e, pytest.mark.long, pytest.mark.timeout(1200)]


def kill_pod(cluster: World) -> None:
    cluster.steer("delete", "pod", "db-0", "--grace-period", "0", "--force")


def kill_postgres(cluster: World) -> None:
    for pid in processes_of_pod(cluster.json("pod", "db-0")["metadata"]["uid"]):
        os.kill(pid, signal.SIGKILL)


def kill_agent(cluster: World) -> None:
    for node in cluster.lab.nodes:
        os.kill(cluster.running_process_of(node, "nodeagent"), signal.SIGKILL)
    kill_postgres(cluster)


def cut_node(cluster: World) -> None:
    name = node_of_database(cluster)
    fault = PowerCut(next(node for node in cluster.lab.nodes if node.name == name))
    fault.inject(cluster)
    fault.heal(cluster)


def cut_all(cluster: World) -> None:
    fault = PowerCutOfAll((cluster.lab.control, *cluster.lab.nodes))
    fault.inject(cluster)
    fault.heal(cluster)


FAULTS: tuple[Callable[[World], None], ...] = (kill_pod, kill_postgres, kill_agent, cut_node, cut_all)


def test_no_committed_row_is_lost() -> None:
    with world(nodes=2) as made:
        made.up("--nodes", "2")
        start_database(made)
        # The control plane has no proxy, and the database's node will lose its power.
        client = next(node for node in made.lab.nodes if node.name != node_of_database(made))
        writer = Writer(made, partial(made.inside, client))
        check_rows(writer, [(fault.__name__, partial(fault, made)) for fault in FAULTS], 180)


@pytest.mark.timeout(3600)
def test_machines_that_lose_unsynced_data_lose_no_committed_row() -> None:
    """A power cut of a virtual machine loses everything that the database, the file system or the pool did not sync."""
    with world() as made:

        def lab(*words: str) -> Done:
            return made.run("lab", *words, timeout_s=1200)

        def cut(*machines: str) -> None:
            lab("cut", made.name, *machines)
            assert lab("start", made.name).code == 0

        started = lab("up", made.name, "--driver", "uml", "--nodes", "1")
        assert started.code == 0, started.err
        start_database(made)
        node = node_of_database(made)
        [client] = {"control", "n1"} - {node}
        writer = Writer(made, lambda *command: lab("ssh", made.name, client, "--", *command))
        check_rows(writer, [(f"power cut of {node}", partial(cut, node)), ("power cut of all", cut)], 900)
        lab("down", made.name, "--yes")
