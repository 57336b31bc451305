"""Failover: the pods of a node without power run elsewhere, and a node that stalls or is cut off keeps its own."""

from __future__ import annotations

import os
import signal
import threading
from typing import Any

import pytest

from tests.e2e.cluster import EXAMPLE, World, is_ready, processes_of_pod, world
from tests.support.eventually import eventually_sync

pytestmark = [pytest.mark.root, pytest.mark.e2e]

# Longer than the stalls of busy machines, shorter than it takes to give up a node.
STALL_S = 8
BARE = """
apiVersion: v1
kind: Pod
metadata: {name: bare}
spec:
  nodeName: n3
  volumes: [{name: data, emptyDir: {}}]
  containers:
  - name: main
    image: steersman.local/busybox:1
    command: [sh, -c, "echo started >>/data/starts; exec sleep 1000000"]
    volumeMounts: [{name: data, mountPath: /data}]
"""


def container_ids(made: World) -> set[str]:
    return {
        each.get("containerID") for pod in made.items("pods") for each in pod["status"].get("containerStatuses", ())
    }


def ready_nodes(made: World) -> set[str]:
    """Return the nodes of the example's ready pods."""
    pods = made.pods()
    return {pod["spec"]["nodeName"] for pod in pods if is_ready(pod)} if len(pods) == 3 else set()


def test_pods_move_from_a_node_without_power_and_stay_on_one_that_stalls_or_is_cut_off() -> None:
    with world(nodes=3) as made:
        made.up("--nodes", "3")
        made.steer("apply", "-f", str(EXAMPLE))
        eventually_sync(lambda: ready_nodes(made) == {"n1", "n2", "n3"}, 60)
        before = {pod["metadata"]["uid"] for pod in made.pods()}
        agent = made.running_process_of(made.lab.nodes[1], "nodeagent")
        os.kill(agent, signal.SIGSTOP)
        try:
            threading.Event().wait(STALL_S)
        finally:
            os.kill(agent, signal.SIGCONT)
        node = eventually_sync(lambda: [n for n in made.items("nodes") if n["metadata"]["name"] == "n2"])[0]
        assert {c["type"]: c["status"] for c in node["status"]["conditions"]}["Ready"] == "True"
        assert {pod["metadata"]["uid"] for pod in made.pods()} == before

        made.steer("apply", "-f", "-", stdin=BARE)
        made.steer("wait", "pod/bare", "--for", "condition=Ready", "--timeout", "60s")
        containers = container_ids(made)
        made.steer("lab", "partition", made.name, "n3")
        eventually_sync(lambda: ready_nodes(made) == {"n1", "n2"}, 60)
        made.steer("lab", "heal", made.name)
        eventually_sync(lambda: ready_nodes(made) == {"n1", "n2", "n3"} and container_ids(made) == containers, 90)
        made.steer("wait", "pod/bare", "--for", "condition=Ready", "--timeout", "60s")
        assert made.steer("exec", "bare", "--", "cat", "/data/starts") == "started\n"

        assert "will not come back" in made.run("lab", "cut", made.name, "n3").err
        eventually_sync(lambda: ready_nodes(made) == {"n1", "n2"}, 60)
        eventually_sync(lambda: "node n3 is off" in made.run("why", "pod/bare").out, 60)


FENCED = """
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: db}
spec:
  serviceName: db
  selector: {matchLabels: {app: db}}
  template:
    metadata:
      labels: {app: db}
      annotations: {steersman.io/failover: fenced}
    spec:
      terminationGracePeriodSeconds: 1
      containers:
      - {name: main, image: "steersman.local/busybox:1", command: [sleep, "1000000"]}
"""


def run_db(made: World) -> Any:
    """Return the ready pod of the StatefulSet."""
    return eventually_sync(lambda: made.pods("app=db"), 60)[0]


def wait_for_move(made: World, before: Any) -> Any:
    """Wait until the pod runs on another node; at no time may the old container run beside the new one."""

    def moved() -> Any:
        pods = made.items("pods", "-l", "app=db")
        new = [pod for pod in pods if pod["metadata"]["uid"] != before["metadata"]["uid"]]
        if new and processes_of_pod(new[0]["metadata"]["uid"]):
            assert not processes_of_pod(before["metadata"]["uid"]), "the pod runs twice"
        return [pod for pod in new if is_ready(pod)]

    [pod] = eventually_sync(moved, 60)
    assert pod["spec"]["nodeName"] != before["spec"]["nodeName"]
    return pod


@pytest.mark.long
def test_a_fenced_pod_moves_at_once_and_never_runs_twice() -> None:
    with world(nodes=3) as made:
        made.up("--nodes", "3")
        made.steer("apply", "-f", "-", stdin=FENCED)
        # The machine runs on without a network: its agent stops the pod.
        first = run_db(made)
        made.steer("lab", "partition", made.name, first["spec"]["nodeName"])
        second = wait_for_move(made, first)
        made.steer("lab", "heal", made.name)
        # The agent hangs: the watchdog stops the pod.
        machine = next(node for node in made.lab.nodes if node.name == second["spec"]["nodeName"])
        agent = made.running_process_of(machine, "nodeagent")
        os.kill(agent, signal.SIGSTOP)
        try:
            wait_for_move(made, second)
        finally:
            os.kill(agent, signal.SIGCONT)
        # Back again, neither node runs what it has lost.
        eventually_sync(lambda: len(made.pods("app=db")) == 1 and len(made.items("pods", "-l", "app=db")) == 1, 60)
        for old in (first, second):
            assert not processes_of_pod(old["metadata"]["uid"])
