"""Restarts of containers, sandboxes, the node agent and the runtime, with real containers."""

from __future__ import annotations

import asyncio

import pytest

from tests.nodeagent.cluster import Cluster, condition
from tests.support.nodeagent.manifests import WEB

pytestmark = pytest.mark.root


async def test_a_killed_container_is_back_at_once_and_then_later_each_time(cluster: Cluster) -> None:
    await cluster.apply(WEB)
    before = await cluster.ready("web")
    await cluster.kill_container("web")

    async def back() -> bool:
        status = await cluster.status_of("web")
        return status.restart_count == 1 and status.state.HasField("running")

    await cluster.until(back, 5)
    after = await cluster.ready("web")
    status = after.status.container_statuses[0]
    assert status.last_state.terminated.exit_code == 137
    assert status.last_state.terminated.reason == "Error"
    assert status.last_state.terminated.container_id == before.status.container_statuses[0].container_id
    assert after.status.pod_ip == before.status.pod_ip

    await cluster.kill_container("web")

    async def waits() -> bool:
        status = await cluster.status_of("web")
        return status.state.waiting.reason == "CrashLoopBackOff" and "back-off 10s" in status.state.waiting.message

    await cluster.until(waits, 5)
    assert condition(await cluster.pod("web"), "Ready") == "False"
    assert await cluster.events("BackOff")


async def test_a_restarted_agent_adopts_running_containers(cluster: Cluster) -> None:
    await cluster.apply(WEB)
    before = await cluster.ready("web")
    await cluster.kill()
    await cluster.start()
    await cluster.until(lambda: cluster.agent.pods.find("default", "web") is not None)
    worker = cluster.agent.pods.find("default", "web")
    await cluster.until(lambda: worker.runtime.containers)
    after = await cluster.ready("web")
    assert after.status.container_statuses[0] == before.status.container_statuses[0]
    assert after.status == before.status

    await cluster.kill_container("web")

    async def back() -> bool:
        status = await cluster.status_of("web")
        return status.restart_count == 1 and status.state.HasField("running")

    await cluster.until(back, 5)


async def test_pods_deleted_during_an_agent_restart_are_removed(cluster: Cluster) -> None:
    await cluster.apply(WEB)
    await cluster.ready("web")
    await cluster.kill()
    await cluster.api.pods.delete("web", grace_period_s=0)
    await cluster.start()
    await cluster.until(lambda: cluster.containers() == [], 20)
    await cluster.until(lambda: not list((cluster.config.root / "pods").iterdir()), 20)


async def test_a_pod_that_must_not_restart_fails_with_its_exit_code(cluster: Cluster) -> None:
    await cluster.apply("""
apiVersion: v1
kind: Pod
metadata: {name: bad}
spec:
  restartPolicy: Never
  containers:
  - {name: main, image: "steersman.local/busybox:1", command: [sh, -c, "echo oh no; exit 3"],
     terminationMessagePolicy: FallbackToLogsOnError}
""")
    pod = await cluster.phase("bad", "Failed")
    ended = pod.status.container_statuses[0].state.terminated
    assert (ended.exit_code, ended.reason, ended.message) == (3, "Error", "oh no")


async def test_a_container_that_starts_again_at_once_says_later_why_it_ended(cluster: Cluster) -> None:
    await cluster.apply("""
apiVersion: v1
kind: Pod
metadata: {name: restarts}
spec:
  terminationGracePeriodSeconds: 0
  containers:
  - name: main
    image: steersman.local/busybox:1
    command: [sh, -c, "while [ ! -e /tmp/go ]; do sleep 0.05; done; echo grows >/dev/termination-log; tail /dev/zero"]
    resources: {limits: {memory: 24Mi}}
""")
    await cluster.phase("restarts", "Running")
    await cluster.exec("restarts", "touch", "/tmp/go")

    async def is_explained() -> bool:
        status = await cluster.status_of("restarts")
        ended = status.last_state.terminated
        details = (ended.reason, ended.exit_code, ended.message.strip())
        return status.restart_count == 1 and status.state.HasField("running") and details == ("OOMKilled", 137, "grows")

    await cluster.until(is_explained, 30)


async def test_a_container_that_waits_for_its_next_start_says_why_it_ended(cluster: Cluster) -> None:
    await cluster.apply("""
apiVersion: v1
kind: Pod
metadata: {name: crashes}
spec:
  terminationGracePeriodSeconds: 0
  containers:
  - {name: main, image: "steersman.local/busybox:1", command: [sh, -c, "echo broken >/dev/termination-log; exit 3"]}
""")

    async def is_explained() -> bool:
        status = await cluster.status_of("crashes")
        ended = status.last_state.terminated
        waits = status.state.waiting.reason == "CrashLoopBackOff" and status.restart_count == 1
        return waits and (ended.exit_code, ended.message.strip()) == (3, "broken")

    # The next start comes after ten seconds, and would bring the message too.
    await cluster.until(is_explained, 9)


async def test_a_failed_sandbox_is_recreated(cluster: Cluster) -> None:
    await cluster.apply(WEB)
    before = await cluster.ready("web")
    worker = cluster.agent.pods.worker(before.metadata.uid)
    cluster.machine.ctr("tasks", "kill", "--signal", "SIGKILL", worker.runtime.sandboxes[0].id)

    async def back() -> bool:
        pod = await cluster.pod("web")
        return condition(pod, "Ready") == "True" and pod.status.container_statuses[0].restart_count == 1

    await cluster.until(back, 20)
    pod = await cluster.pod("web")
    await cluster.serves(pod.status.pod_ip, 8080, "/index.html", "hello\n")


async def test_pods_survive_a_restart_of_the_runtime(cluster: Cluster) -> None:
    await cluster.apply(WEB)
    before = await cluster.ready("web")
    cluster.machine.processes[0].kill()
    cluster.machine.processes[0].wait()

    async def node_unready() -> bool:
        node = await cluster.api.nodes.get("n1")
        return any(each.type == "Ready" and "runtime is down" in each.message for each in node.status.conditions)

    await cluster.stop()
    cluster.configure(status_update_s=0.2, runtime_grace_s=0)
    agent = cluster.start_without_waiting()
    await cluster.until(node_unready)
    (cluster.machine.base / "containerd.sock").unlink()
    process = await asyncio.to_thread(cluster.machine.start_containerd)
    cluster.machine.processes.remove(process)
    cluster.machine.processes[0] = process
    await cluster.until(agent.node.network_ready.is_set)
    after = await cluster.ready("web")
    assert after.status.container_statuses[0].container_id == before.status.container_statuses[0].container_id
    await cluster.kill_container("web")

    async def back() -> bool:
        status = await cluster.status_of("web")
        return status.restart_count == 1 and status.state.HasField("running")

    await cluster.until(back, 10)
