"""Volumes that the node agent fills, with real containers."""

from __future__ import annotations

import pytest

from tests.nodeagent.cluster import Cluster
from tests.support.nodeagent.manifests import WEB

pytestmark = pytest.mark.root


async def test_a_change_of_a_config_map_reaches_the_files_at_once(cluster: Cluster) -> None:
    await cluster.apply(WEB)
    pod = await cluster.ready("web")
    page = await cluster.api.configmaps.get("page")
    page.data["index.html"] = "changed\n"
    del page.data["other"]
    await cluster.api.configmaps.update(page)
    await cluster.serves(pod.status.pod_ip, 8080, "/index.html", "changed\n")
    assert "other" not in (await cluster.exec("web", "ls", "/www")).split()
    assert "Read-only" in await cluster.exec("web", "rm", "/www/..data")


async def test_a_volume_waits_for_a_secret_that_is_missing(cluster: Cluster) -> None:
    await cluster.apply("""
apiVersion: v1
kind: Pod
metadata: {name: mounts}
spec:
  containers:
  - name: main
    image: steersman.local/busybox:1
    command: [sleep, "1000"]
    volumeMounts: [{name: s, mountPath: /s, readOnly: true}]
  volumes: [{name: s, secret: {secretName: later, defaultMode: 0400}}]
""")
    await cluster.until(lambda: cluster.events("FailedMount"))
    assert (await cluster.status_of("mounts")).state.waiting.reason == "ContainerCreating"
    await cluster.apply("{apiVersion: v1, kind: Secret, metadata: {name: later}, data: {key: c2VjcmV0}}")
    await cluster.ready("mounts", 3)
    assert await cluster.exec("mounts", "cat", "/s/key") == "secret"
    assert await cluster.exec("mounts", "stat", "-L", "-c", "%a", "/s/key") == "400\n"
    assert "tmpfs" in await cluster.exec("mounts", "grep", " /s ", "/proc/mounts")


async def test_a_volume_has_the_files_of_an_image(cluster: Cluster) -> None:
    await cluster.apply("""
apiVersion: v1
kind: Pod
metadata: {name: reads}
spec:
  terminationGracePeriodSeconds: 0
  volumes: [{name: tools, image: {reference: "steersman.local/busybox:1"}}]
  containers:
  - name: main
    image: steersman.local/busybox:1
    command: [sleep, "1000"]
    volumeMounts: [{name: tools, mountPath: /tools}, {name: tools, mountPath: /etc2, subPath: etc}]
""")
    await cluster.ready("reads")
    assert "root:x:0" in await cluster.exec("reads", "cat", "/tools/etc/group", "/etc2/group")
    assert "Read-only" in await cluster.exec("reads", "touch", "/tools/x")
    snapshots = cluster.machine.ctr("snapshots", "ls")
    assert "kubernetes.io~image/tools" in snapshots
    await cluster.api.pods.delete("reads", grace_period_s=0)
    await cluster.until(lambda: "kubernetes.io~image/tools" not in cluster.machine.ctr("snapshots", "ls"))


async def test_a_user_without_root_rights_writes_to_a_folder_of_a_volume(cluster: Cluster) -> None:
    await cluster.apply("""
apiVersion: v1
kind: Pod
metadata: {name: plain}
spec:
  containers:
  - name: main
    image: steersman.local/busybox:1
    command: [sleep, "1000"]
    securityContext: {runAsUser: 1000}
    volumeMounts: [{name: scratch, mountPath: /scratch, subPath: some/folder}]
  - name: group
    image: steersman.local/busybox:1
    command: [sleep, "1000"]
    securityContext: {runAsGroup: 3000}
  volumes: [{name: scratch, emptyDir: {}}]
""")
    await cluster.ready("plain")
    assert await cluster.exec("plain", "sh", "-c", "echo mine >/scratch/file; cat /scratch/file") == "mine\n"


async def test_a_subpath_cannot_leave_its_volume(cluster: Cluster) -> None:
    await cluster.apply("""
apiVersion: v1
kind: ConfigMap
metadata: {name: parts}
data: {a: "only a"}
---
apiVersion: v1
kind: Pod
metadata: {name: parts}
spec:
  restartPolicy: Never
  initContainers:
  - name: link
    image: steersman.local/busybox:1
    command: [sh, -c, "mkdir -p /v/etc; echo inside > /v/etc/passwd; ln -s /etc /v/out"]
    volumeMounts: [{name: v, mountPath: /v}]
  containers:
  - name: main
    image: steersman.local/busybox:1
    command: [sleep, "1000"]
    volumeMounts:
    - {name: v, mountPath: /sub, subPath: out}
    - {name: v, mountPath: /fresh, subPath: deep/er}
    - {name: c, mountPath: /file, subPath: a}
  volumes: [{name: v, emptyDir: {}}, {name: c, configMap: {name: parts}}]
""")
    await cluster.ready("parts")
    assert await cluster.exec("parts", "cat", "/sub/passwd") == "inside\n"
    assert await cluster.exec("parts", "cat", "/file") == "only a"
    assert await cluster.exec("parts", "ls", "/fresh") == ""


async def test_labels_and_annotations_that_change_reach_their_files(cluster: Cluster) -> None:
    await cluster.apply("""
apiVersion: v1
kind: Pod
metadata: {name: told, labels: {a: "1"}}
spec:
  terminationGracePeriodSeconds: 1
  containers:
  - name: main
    image: steersman.local/busybox:1
    command: [sleep, "1000"]
    volumeMounts: [{name: info, mountPath: /info}]
  volumes:
  - name: info
    downwardAPI: {items: [{path: labels, fieldRef: {fieldPath: metadata.labels}}]}
""")
    pod = await cluster.ready("told")
    assert await cluster.exec("told", "cat", "/info/labels") == 'a="1"'
    pod.metadata.labels["a"] = "2"
    await cluster.api.pods.update(pod)

    async def changed() -> bool:
        return await cluster.exec("told", "cat", "/info/labels") == 'a="2"'

    await cluster.until(changed)
