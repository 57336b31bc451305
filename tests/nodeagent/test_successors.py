"""A pod whose name goes to a pod of another node, as in a StatefulSet."""

import pytest
from steersman import errors

from tests.nodeagent.cluster import Cluster

pytestmark = pytest.mark.root

POD = """
apiVersion: v1
kind: Pod
metadata: {name: db-0}
spec:
  terminationGracePeriodSeconds: 2
  containers: [{name: main, image: "steersman.local/busybox:1", command: [sleep, inf]}]
"""


async def test_a_pod_is_cleaned_up_although_its_node_may_not_read_its_successor(cluster: Cluster, monkeypatch) -> None:
    await cluster.apply(POD)
    pod = await cluster.ready("db-0", 60)
    logs = cluster.agent.folders.logs("default", "db-0", pod.metadata.uid)
    assert logs.exists()

    phases = []

    async def conflict(written):
        phases.append(written.status.phase)
        raise errors.Conflict("it has another uid")

    async def refuse(*_, **__):
        raise errors.Forbidden("no relationship between the node and the pod")

    # The apiserver answers so while the node's watch does not show the successor yet.
    monkeypatch.setattr(cluster.api.pods, "update_status", conflict)
    monkeypatch.setattr(cluster.api.pods, "get", refuse)
    await cluster.api.pods.delete("db-0", namespace="default")
    # By then the worker waits for its last write.
    await cluster.until(lambda: phases.count("Failed") > 4, 60)
    await cluster.api.pods.delete("db-0", namespace="default", grace_period_s=0)
    await cluster.until(lambda: not logs.exists(), 30)
