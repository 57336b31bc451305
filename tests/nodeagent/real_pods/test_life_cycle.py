"""The start and the end of pods, with real containers."""

from __future__ import annotations

from pathlib import Path

import pytest

from tests.nodeagent.cluster import Cluster, condition
from tests.support.nodeagent.manifests import WEB

pytestmark = pytest.mark.root


async def test_a_pod_with_a_config_map_runs_and_is_removed_completely(cluster: Cluster) -> None:
    await cluster.apply(WEB)
    pod = await cluster.ready("web")
    assert pod.status.phase == "Running"
    assert pod.status.pod_ip.startswith("10.244.1.")
    assert [each.ip for each in pod.status.pod_ips] == [pod.status.pod_ip]
    assert pod.status.host_ip == "10.1.0.1"
    assert pod.status.qos_class == "BestEffort"
    assert pod.status.observed_generation == pod.metadata.generation
    for kind in ("PodScheduled", "PodReadyToStartContainers", "Initialized", "ContainersReady", "Ready"):
        assert condition(pod, kind) == "True", kind
    await cluster.serves(pod.status.pod_ip, 8080, "/index.html", "hello\n")

    uid = pod.metadata.uid
    await cluster.api.pods.delete("web")
    await cluster.gone("web")
    assert cluster.containers() == []
    root = cluster.config.root
    assert not (root / "pods" / uid).exists()
    assert list((root / "logs").iterdir()) == []
    assert str(root) not in Path("/proc/self/mountinfo").read_text()
    assert not list(Path("/sys/fs/cgroup").glob(f"*{cluster.machine.cgroup_root}/kubepods/*/pod{uid}"))


async def test_logs_that_a_removed_pod_has_left_are_removed(cluster: Cluster) -> None:
    folder = cluster.agent.folders.logs("default", "old", "u-1")
    (folder / "main").mkdir(parents=True)
    await cluster.until(lambda: not folder.exists())


async def test_init_containers_run_in_order_and_a_sidecar_beside_the_rest(cluster: Cluster) -> None:
    await cluster.apply("""
apiVersion: v1
kind: Pod
metadata: {name: job}
spec:
  restartPolicy: Never
  terminationGracePeriodSeconds: 2
  initContainers:
  - {name: one, image: "steersman.local/busybox:1", command: [sh, -c, "echo one >> /shared/order"],
     volumeMounts: [{name: work, mountPath: /shared}]}
  - name: side
    image: steersman.local/busybox:1
    restartPolicy: Always
    command: [sh, -c, 'trap "echo bye >> /shared/order; exit 0" TERM; echo side >> /shared/order; sleep 1000 & wait']
    startupProbe: {exec: {command: [grep, -q, side, /shared/order]}, periodSeconds: 1}
    volumeMounts: [{name: work, mountPath: /shared}]
  - {name: two, image: "steersman.local/busybox:1", command: [sh, -c, "echo two >> /shared/order"],
     volumeMounts: [{name: work, mountPath: /shared}]}
  containers:
  - name: main
    image: steersman.local/busybox:1
    command: [sh, -c, "echo main >> /shared/order; cat /shared/order; echo done > /dev/termination-log; exit 0"]
    volumeMounts: [{name: work, mountPath: /shared}]
  volumes: [{name: work, emptyDir: {}}]
""")
    pod = await cluster.phase("job", "Succeeded")
    main = pod.status.container_statuses[0]
    assert main.state.terminated.reason == "Completed"
    assert main.state.terminated.message == "done\n"
    assert [each.name for each in pod.status.init_container_statuses] == ["one", "side", "two"]
    assert all(each.state.HasField("terminated") for each in pod.status.init_container_statuses)
    order = cluster.config.root / "pods" / pod.metadata.uid / "volumes/kubernetes.io~empty-dir/work/order"
    assert order.read_text().split() == ["one", "side", "two", "main", "bye"]
    assert condition(pod, "Ready") == "False"


async def test_a_pod_runs_with_the_handler_of_its_runtime_class(cluster: Cluster) -> None:
    pod = (
        "{{apiVersion: v1, kind: Pod, metadata: {{name: {name}}}, spec: {{runtimeClassName: {name},"
        " containers: [{{name: main, image: 'steersman.local/busybox:1', command: [sleep, '1000']}}]}}}}"
    )
    classes = "{{apiVersion: node.k8s.io/v1, kind: RuntimeClass, metadata: {{name: {name}}}, handler: {handler}}}"
    await cluster.apply(classes.format(name="plain", handler="runc"))
    await cluster.apply(classes.format(name="absent", handler="kata"))
    for name in ("plain", "absent", "deleted"):
        await cluster.apply(pod.format(name=name))
    await cluster.ready("plain")

    async def explained() -> bool:
        events = [*await cluster.events("FailedCreatePodSandBox"), *await cluster.events("FailedMount")]
        text = " ".join(event.message for event in events)
        return '"kata"' in text and "RuntimeClass 'deleted' does not exist" in text

    await cluster.until(explained)


async def test_a_missing_image_is_reported_in_the_status(cluster: Cluster) -> None:
    await cluster.apply("""
apiVersion: v1
kind: Pod
metadata: {name: never}
spec:
  containers: [{name: main, image: "steersman.local/nothing:1", imagePullPolicy: Never}]
---
apiVersion: v1
kind: Pod
metadata: {name: pulls}
spec:
  containers: [{name: main, image: "localhost:1/nothing:1"}]
""")

    async def reasons() -> bool:
        never = await cluster.status_of("never")
        pulls = await cluster.status_of("pulls")
        return (never.state.waiting.reason, pulls.state.waiting.reason) == ("ErrImageNeverPull", "ImagePullBackOff")

    await cluster.until(reasons)
    assert (await cluster.pod("pulls")).status.phase == "Pending"
    assert await cluster.events("Failed")


async def test_a_pod_that_is_active_for_too_long_fails(cluster: Cluster) -> None:
    await cluster.apply("""
apiVersion: v1
kind: Pod
metadata: {name: slow}
spec:
  activeDeadlineSeconds: 1
  terminationGracePeriodSeconds: 1
  containers: [{name: main, image: "steersman.local/busybox:1", command: [sleep, "1000"]}]
""")
    pod = await cluster.phase("slow", "Failed")
    assert pod.status.reason == "DeadlineExceeded"


async def test_a_log_that_is_too_large_is_moved_aside(cluster: Cluster) -> None:
    await cluster.stop()
    cluster.configure(log_bytes_max=2000, log_files_max=2)
    await cluster.start()
    await cluster.apply("""
apiVersion: v1
kind: Pod
metadata: {name: talks}
spec:
  terminationGracePeriodSeconds: 1
  containers:
  - {name: main, image: "steersman.local/busybox:1", command: [sh, -c, "while true; do echo talking; sleep 0.01; done"]}
""")
    pod = await cluster.ready("talks")
    folder = cluster.agent.folders.logs("default", "talks", pod.metadata.uid) / "main"
    await cluster.until(lambda: len(list(folder.iterdir())) == 2, 10)
    await cluster.until(lambda: (folder / "0.log").stat().st_size > 0)


async def test_an_ephemeral_container_sees_the_processes_of_its_target(cluster: Cluster) -> None:
    await cluster.apply(WEB)
    pod = await cluster.ready("web")
    ephemeral = pod.spec.ephemeral_containers.add(target_container_name="web")
    ephemeral.ephemeral_container_common.name = "look"
    ephemeral.ephemeral_container_common.image = "steersman.local/busybox:1"
    ephemeral.ephemeral_container_common.command.extend(["sh", "-c", "ps; sleep 1000"])
    await cluster.api.pods.update(pod)

    async def runs() -> bool:
        pod = await cluster.pod("web")
        return any(each.state.HasField("running") for each in pod.status.ephemeral_container_statuses)

    await cluster.until(runs)
    log = cluster.agent.folders.log("default", "web", pod.metadata.uid, "look", 0)
    await cluster.until(lambda: "httpd -f" in log.read_text())


async def test_a_pod_that_does_not_fit_fails_and_uses_nothing(cluster: Cluster) -> None:
    await cluster.apply("""
apiVersion: v1
kind: Pod
metadata: {name: large}
spec:
  containers:
  - {name: main, image: "steersman.local/busybox:1", resources: {requests: {cpu: "1000"}}}
""")
    pod = await cluster.phase("large", "Failed")
    assert pod.status.reason == "OutOfcpu"
    assert cluster.containers() == []
