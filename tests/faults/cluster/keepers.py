"""Pods with data, which no short fault may cost them: in emptyDirs, and in a local volume."""

from __future__ import annotations

import json
from collections.abc import Collection, Sequence
from typing import Any

from tests.e2e.cluster import World, is_ready
from tests.faults.cluster.checks import assert_holds

REPLICAS = 2


def _pod_spec(**more: object) -> dict[str, object]:
    mounts = [{"name": "data", "mountPath": "/data"}]
    container = {"name": "main", "image": "steersman.local/busybox:1", "command": ["sleep", "1000000"]}
    return {"terminationGracePeriodSeconds": 0, "containers": [{**container, "volumeMounts": mounts}], **more}


def _manifests(nodes: Sequence[str]) -> str:
    def workload(kind: str, name: str, pod: dict[str, object], **spec: object) -> dict[str, object]:
        labels = {"app": name}
        spec |= {"selector": {"matchLabels": labels}, "template": {"metadata": {"labels": labels}, "spec": pod}}
        return {"apiVersion": "apps/v1", "kind": kind, "metadata": {"name": name}, "spec": spec}

    scratch = [{"name": "data", "emptyDir": {}}]
    claim = {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "16Mi"}}}
    claims = [{"metadata": {"name": "data"}, "spec": claim}]
    objects = [
        workload("Deployment", "cache", _pod_spec(volumes=scratch), replicas=REPLICAS),
        workload("StatefulSet", "db", _pod_spec(), serviceName="db", volumeClaimTemplates=claims),
    ]
    for node in nodes:
        spec = _pod_spec(nodeName=node, volumes=scratch)
        objects.append({"apiVersion": "v1", "kind": "Pod", "metadata": {"name": f"bare-{node}"}, "spec": spec})
    return "\n---\n".join(map(json.dumps, objects))


class Keepers:
    """A Deployment, a StatefulSet, and on each node a pod without a controller. Each pod has its uid in a file."""

    def __init__(self, cluster: World, namespace: str, timeout_s: float) -> None:
        """Start the pods in a new namespace, and write their data."""
        self._cluster, self._namespace = cluster, namespace
        nodes = [node["metadata"]["name"] for node in cluster.items("nodes")]
        self._count = REPLICAS + 1 + len(nodes)
        cluster.steer("create", "namespace", namespace)
        assert_holds(lambda: self._failure("apply", "-f", "-", stdin=_manifests(nodes)), timeout_s)
        assert_holds(lambda: self._unready(self._pods()), timeout_s)
        self._before = self._pods()
        for name, pod in self._before.items():
            write = (
                "exec",
                name,
                "--",
                "sh",
                "-c",
                f"echo {pod['metadata']['uid']} >/data/uid && sync /data/uid /data",
            )
            assert_holds(lambda write=write: self._failure(*write), timeout_s)

    def _failure(self, *words: str, stdin: str = "") -> list[str]:
        try:
            self._cluster.steer("-n", self._namespace, *words, stdin=stdin)
        except AssertionError as error:
            return [str(error)]
        return []

    def _pods(self) -> dict[str, Any]:
        return {pod["metadata"]["name"]: pod for pod in self._cluster.items("pods", "-n", self._namespace)}

    def _unready(self, pods: dict[str, Any]) -> list[str]:
        ready = [name for name, pod in pods.items() if is_ready(pod)]
        return [] if len(ready) == len(pods) == self._count else [f"of {sorted(pods)}, only {ready} are ready"]

    def differences(self, *, rebooted: Collection[str], filled: Collection[str]) -> list[str]:
        """Compare the pods and their data with the start. No gap may have lasted for 300 s.

        Args:
            rebooted: nodes that have lost their power, and so have restarted their containers.
            filled: nodes whose disks were full, and which may have evicted pods. Only the volume has to be whole.
        """
        pods = self._pods()
        found = [] if filled else self._unready(pods)
        for name, before in self._before.items():
            node, uid, pod = before["spec"]["nodeName"], before["metadata"]["uid"], pods.get(name)
            if node in filled and name != "db-0":
                continue
            if pod is None or (pod["metadata"]["uid"] != uid and node not in filled):
                found.append(f"{name} on {node} was deleted")
            elif node not in {*rebooted, *filled} and _restarts(pod) != _restarts(before):
                found.append(f"{name} on {node} was restarted: {pod['status']['containerStatuses']}")
            elif failure := self._failure("exec", name, "--", "grep", uid, "/data/uid"):
                found.append(f"{name} on {node} has lost its data: {failure[0]}")
        return found

    def delete(self) -> None:
        self._cluster.steer("delete", "namespace", self._namespace, "--wait=false")


def _restarts(pod: Any) -> int:
    return sum(each.get("restartCount", 0) for each in pod["status"].get("containerStatuses", []))
