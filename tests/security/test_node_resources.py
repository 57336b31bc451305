"""Pods that use more resources of their node than they may."""

from __future__ import annotations

import pytest

from tests.nodeagent.cluster import Cluster
from tests.support.nodeagent.fixtures import cluster, inside, node

__all__ = ["cluster", "inside", "node"]

pytestmark = pytest.mark.root

WRITER = """
apiVersion: v1
kind: Pod
metadata: {{name: writer}}
spec:
  terminationGracePeriodSeconds: 600
  containers:
  - name: main
    image: steersman.local/busybox:1
    command: [sh, -c, 'trap "" TERM; {command}; while true; do sleep 1; done']
    resources: {{limits: {limits}}}
    volumeMounts: [{{name: work, mountPath: /work}}]
  volumes:
  - {{name: work, emptyDir: {volume}}}
"""

CASES = {
    "an emptyDir volume": ("dd if=/dev/zero of=/work/a bs=1M count=3", "{}", "{sizeLimit: 1Mi}", '"work"'),
    "its own layer": ("dd if=/dev/zero of=/a bs=1M count=3", "{ephemeral-storage: 1Mi}", "{}", "pod exceeds"),
    "its termination message": (
        "yes | head -c 3000000 > /dev/termination-log",
        "{ephemeral-storage: 1Mi}",
        "{}",
        "pod",
    ),
    "its log": ("yes | head -c 3000000", "{ephemeral-storage: 1Mi}", "{}", "pod exceeds"),
}


SLOW = "its own layer"


@pytest.mark.parametrize("case", [pytest.param(case, marks=pytest.mark.long if case == SLOW else ()) for case in CASES])
async def test_a_pod_that_fills_the_disk_through(cluster: Cluster, case: str) -> None:
    command, limits, volume, words = CASES[case]
    await cluster.stop()
    cluster.configure(storage_check_s=0.2)
    await cluster.start()
    await cluster.apply(WRITER.format(command=command, limits=limits, volume=volume))
    pod = await cluster.phase("writer", "Failed", 60)
    assert pod.status.reason == "Evicted"
    assert words in pod.status.message
    assert await cluster.events("Evicted")


async def test_a_fork_bomb_is_limited_to_its_pod(cluster: Cluster) -> None:
    await cluster.stop()
    cluster.configure(pod_pids_max=30)
    await cluster.start()
    await cluster.apply("""
apiVersion: v1
kind: Pod
metadata: {name: bomb}
spec:
  restartPolicy: Never
  containers:
  - name: main
    image: steersman.local/busybox:1
    command: [sh, -c, 'i=0; while [ $i -lt 60 ]; do sleep 60 & i=$((i+1)); done']
    terminationMessagePolicy: FallbackToLogsOnError
""")
    pod = await cluster.phase("bomb", "Failed")
    assert "fork" in pod.status.container_statuses[0].state.terminated.message
