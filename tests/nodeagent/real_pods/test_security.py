"""Security contexts and namespaces, with real containers."""

from __future__ import annotations

import json

import pytest

from tests.nodeagent.cluster import Cluster

pytestmark = pytest.mark.root


async def test_a_security_context_is_enforced(cluster: Cluster) -> None:
    await cluster.apply("""
apiVersion: v1
kind: Pod
metadata: {name: secure}
spec:
  securityContext: {runAsUser: 1000, runAsGroup: 3000, fsGroup: 2000, runAsNonRoot: true}
  containers:
  - name: main
    image: steersman.local/busybox:1
    command: [sleep, "1000"]
    securityContext: {readOnlyRootFilesystem: true, allowPrivilegeEscalation: false, capabilities: {drop: [ALL]}}
    volumeMounts: [{name: scratch, mountPath: /scratch}]
  volumes: [{name: scratch, emptyDir: {medium: Memory, sizeLimit: 1Mi}}]
---
apiVersion: v1
kind: Pod
metadata: {name: rooted}
spec:
  containers:
  - {name: main, image: "steersman.local/busybox:1", command: [sleep, "1000"], securityContext: {runAsNonRoot: true}}
""")
    await cluster.ready("secure")
    assert await cluster.exec("secure", "id") == "uid=1000 gid=3000 groups=2000,3000\n"
    assert "Read-only" in await cluster.exec("secure", "touch", "/x")
    await cluster.exec("secure", "touch", "/scratch/mine")
    assert await cluster.exec("secure", "stat", "-c", "%g", "/scratch/mine") == "2000\n"
    assert "CapEff:\t0000000000000000" in await cluster.exec("secure", "cat", "/proc/self/status")

    async def refused() -> bool:
        return (await cluster.status_of("rooted")).state.waiting.reason == "CreateContainerConfigError"

    await cluster.until(refused)


async def test_a_container_has_the_seccomp_profile_of_its_node(cluster: Cluster) -> None:
    folder = cluster.agent.folders.seccomp_profiles
    folder.mkdir(exist_ok=True)
    rule = {"names": ["mkdir", "mkdirat"], "action": "SCMP_ACT_ERRNO"}
    (folder / "no-mkdir.json").write_text(json.dumps({"defaultAction": "SCMP_ACT_ALLOW", "syscalls": [rule]}))
    await cluster.apply("""
apiVersion: v1
kind: Pod
metadata: {name: filtered}
spec:
  securityContext: {seccompProfile: {type: Localhost, localhostProfile: no-mkdir.json}}
  containers: [{name: main, image: "steersman.local/busybox:1", command: [sleep, "1000"]}]
---
apiVersion: v1
kind: Pod
metadata: {name: strict}
spec:
  securityContext: {supplementalGroupsPolicy: Strict}
  containers: [{name: main, image: "steersman.local/busybox:1", command: [sleep, "1000"]}]
""")
    await cluster.ready("filtered")
    assert "Operation not permitted" in await cluster.exec("filtered", "mkdir", "/folder")

    async def decided() -> bool:
        refused = "needs containerd 2.0" in "".join(
            each.message for each in await cluster.events("FailedCreatePodSandBox")
        )
        return refused != await cluster.agent.runtime.has_strict_groups()

    await cluster.until(decided)


async def test_namespaces_and_kernel_settings_of_a_pod(cluster: Cluster) -> None:
    await cluster.apply("""
apiVersion: v1
kind: Pod
metadata: {name: shared}
spec:
  terminationGracePeriodSeconds: 1
  shareProcessNamespace: true
  securityContext: {sysctls: [{name: net.ipv4.ip_unprivileged_port_start, value: "7"}]}
  containers:
  - {name: main, image: "steersman.local/busybox:1", command: [sleep, "1000"]}
  - {name: other, image: "steersman.local/busybox:1", command: [sleep, "2000"]}
---
apiVersion: v1
kind: Pod
metadata: {name: host}
spec:
  terminationGracePeriodSeconds: 1
  hostPID: true
  containers:
  - {name: main, image: "steersman.local/busybox:1", command: [sleep, "3000"], securityContext: {privileged: true}}
""")
    await cluster.ready("shared")
    processes = await cluster.exec("shared", "ps", "-o", "args")
    assert "catatonit" in processes
    assert "sleep 2000" in processes
    assert await cluster.exec("shared", "cat", "/proc/sys/net/ipv4/ip_unprivileged_port_start") == "7\n"
    await cluster.ready("host")
    assert "containerd" in await cluster.exec("host", "ps", "-o", "args")
    assert await cluster.exec("host", "sh", "-c", "echo 1 > /proc/sys/net/ipv4/ip_forward && echo may") == "may\n"
