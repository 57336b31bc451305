"""Signals, hooks and grace periods, with real containers."""

from __future__ import annotations

from pathlib import Path

import pytest

from tests.nodeagent.cluster import Cluster

pytestmark = pytest.mark.root


async def test_a_container_is_stopped_with_its_own_signal(cluster: Cluster) -> None:
    await cluster.apply("""
apiVersion: v1
kind: Pod
metadata: {name: particular}
spec:
  terminationGracePeriodSeconds: 20
  activeDeadlineSeconds: 2
  containers:
  - name: main
    image: steersman.local/busybox:1
    command: [sh, -c, 'trap "" TERM; trap "echo asked >/dev/termination-log; exit 0" USR1; while :; do sleep 0.1; done']
    lifecycle: {stopSignal: SIGUSR1}
""")
    pod = await cluster.phase("particular", "Failed")
    status = pod.status.container_statuses[0]
    assert (status.state.terminated.message, status.stop_signal) == ("asked\n", "SIGUSR1")


async def test_hooks_and_grace_when_a_pod_is_deleted(cluster: Cluster, tmp_path: Path) -> None:
    await cluster.apply(f"""
apiVersion: v1
kind: Pod
metadata: {{name: polite}}
spec:
  terminationGracePeriodSeconds: 10
  containers:
  - name: main
    image: steersman.local/busybox:1
    command: [sh, -c, 'trap "echo term >> /out/order; exit 0" TERM; sleep 1000 & wait']
    lifecycle:
      postStart: {{exec: {{command: [sh, -c, "echo start >> /out/order"]}}}}
      preStop: {{exec: {{command: [sh, -c, "echo stop >> /out/order"]}}}}
    volumeMounts: [{{name: out, mountPath: /out}}]
  volumes: [{{name: out, hostPath: {{path: {tmp_path}, type: Directory}}}}]
""")
    await cluster.ready("polite")
    await cluster.api.pods.delete("polite")
    await cluster.gone("polite", 5)
    assert (tmp_path / "order").read_text().split() == ["start", "stop", "term"]


async def test_a_container_that_ignores_sigterm_is_killed_after_the_grace_period(cluster: Cluster) -> None:
    await cluster.apply("""
apiVersion: v1
kind: Pod
metadata: {name: stubborn}
spec:
  terminationGracePeriodSeconds: 60
  containers:
  - {name: main, image: "steersman.local/busybox:1", command: [sh, -c, 'trap "" TERM; while true; do sleep 1; done']}
""")
    await cluster.ready("stubborn")
    await cluster.api.pods.delete("stubborn")
    await cluster.until(lambda: cluster.events("Killing"))
    # The second deletion is in more of a hurry, and counts.
    await cluster.api.pods.delete("stubborn", grace_period_s=1)
    await cluster.gone("stubborn", 10)
