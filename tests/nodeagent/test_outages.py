"""Failures of the apiserver, the runtime and the agent itself."""

from __future__ import annotations

import asyncio
import json
import random
from base64 import b64encode
from pathlib import Path

import grpc
import pytest
from steersman.core.v1 import Node

from host.runtime import images
from nodeagent.errors import RuntimeFailedError
from nodeagent.node.cgroups import Cgroups
from nodeagent.node.shutdown import announce
from nodeagent.pod.resources import BURSTABLE, CgroupLimits
from tests.nodeagent.cluster import Cluster, condition
from tests.nodeagent.machine import Machine
from tests.nodeagent.registry import registry
from tests.support.nodeagent.manifests import WEB

pytestmark = pytest.mark.root


def sleeper(name: str, image: str = images.BUSYBOX, more: str = "") -> str:
    return (
        f"{{apiVersion: v1, kind: Pod, metadata: {{name: {name}}}, spec: {{terminationGracePeriodSeconds: 1, {more}"
        f' containers: [{{name: main, image: "{image}", command: [sleep, "1000"]}}]}}}}'
    )


async def create_task(machine: Machine, container_id: str) -> None:
    """Create the task of a container without starting it, as containerd does in the first half of StartContainer."""

    def field(number: int, value: bytes) -> bytes:
        assert len(value) < 1 << 14
        return bytes([number << 3 | 2, len(value) & 127 | 128, len(value) >> 7]) + value

    # mount -t overlay overlay TARGET -o OPTIONS
    words = machine.ctr("snapshots", "mounts", "/target", container_id).split()
    mount = (
        field(1, b"overlay") + field(2, b"overlay") + b"".join(field(4, each.encode()) for each in words[6].split(","))
    )
    async with grpc.aio.insecure_channel(
        f"unix:{machine.socket}", [("grpc.default_authority", "localhost")]
    ) as channel:
        create = channel.unary_unary("/containerd.services.tasks.v1.Tasks/Create")
        await create(field(1, container_id.encode()) + field(3, mount), metadata=[("containerd-namespace", "k8s.io")])


async def test_containers_are_restarted_during_an_apiserver_outage(cluster: Cluster) -> None:
    await cluster.apply(WEB)
    pod = await cluster.ready("web")
    first = pod.status.container_statuses[0].container_id
    await cluster.api.go_away()
    worker = cluster.agent.pods.worker(pod.metadata.uid)
    await asyncio.to_thread(
        cluster.machine.ctr, "tasks", "kill", "--signal", "SIGKILL", first.removeprefix("containerd://")
    )
    await cluster.until(lambda: len(worker.runtime.alive) == 1 and worker.runtime.alive[0].attempt == 1)
    cluster.api.come_back()

    async def told() -> bool:
        status = await cluster.status_of("web")
        return status.restart_count == 1 and status.ready

    await cluster.until(told)


async def test_a_deletion_is_finished_after_an_apiserver_outage(cluster: Cluster) -> None:
    await cluster.apply(sleeper("left"))
    await cluster.ready("left")
    await cluster.api.go_away()
    cluster.api.pods.objects.clear()
    assert len(cluster.containers()) == 2
    cluster.api.come_back()
    await cluster.until(lambda: cluster.containers() == [])


async def test_leftovers_of_unknown_pods_are_removed(cluster: Cluster) -> None:
    folders = cluster.agent.folders
    (folders.pod("lost") / "volumes").mkdir(parents=True)
    folders.logs("default", "web", "lost").mkdir(parents=True)
    await cluster.until(lambda: not folders.pod("lost").exists())
    assert not folders.logs("default", "web", "lost").exists()


async def test_cgroups_of_unknown_pods_are_removed(cluster: Cluster) -> None:
    cgroups = Cgroups(cluster.machine.cgroup_root)
    # As by a runtime that completes a cancelled start.
    cgroups.create(f"{cgroups.parent_of('lost', BURSTABLE)}/container", CgroupLimits(2))
    assert cgroups.known() == {"lost"}
    await cluster.until(lambda: not cgroups.known())


async def test_pods_wait_while_the_node_network_is_not_ready(inside: Machine) -> None:
    cluster = Cluster(inside)
    (inside.base / "cni" / "10-steersman.conflist").unlink(missing_ok=True)

    async def unready() -> bool:
        node = await cluster.api.nodes.get("n1")
        return any(
            (each.type, each.status) == ("Ready", "False") and "no pod CIDR" in each.message
            for each in node.status.conditions
        )

    cluster.start_without_waiting()
    try:
        await cluster.until(cluster.agent.node.registered.is_set)
        await cluster.until(unready)
        await cluster.apply(sleeper("waits"))
        await cluster.apply(sleeper("host", more="hostNetwork: true,"))
        await cluster.until(lambda: cluster.events("NetworkNotReady"))
        await cluster.ready("host")
        assert (await cluster.status_of("waits")).state.waiting.reason == "ContainerCreating"
        await cluster.assign_network()
        await cluster.ready("waits")
        node = await cluster.api.nodes.get("n1")
        assert any((each.type, each.status) == ("Ready", "True") for each in node.status.conditions)
    finally:
        await cluster.close()


async def test_pods_get_addresses_of_a_changed_pod_cidr(cluster: Cluster) -> None:
    await cluster.stop()
    node = await cluster.api.nodes.get("n1")
    node.spec.pod_cidr = "10.244.9.0/24"
    node.spec.pod_cidrs[:] = ["10.244.9.0/24"]
    await cluster.api.nodes.update(node)
    await cluster.apply(sleeper("new"))
    cluster.start_without_waiting()
    try:
        pod = await cluster.ready("new")
        assert pod.status.pod_ip.startswith("10.244.9.")
    finally:
        await cluster.api.pods.delete("new", grace_period_s=1)
        await cluster.gone("new")
        cluster.machine.run("ip", "link", "delete", "steer0")


async def test_a_late_response_does_not_overwrite_a_newer_node(inside: Machine) -> None:
    cluster = Cluster(inside)
    nodes = cluster.api.nodes
    write = nodes.update_status
    assigned = asyncio.Event()

    async def late(node: Node) -> Node:
        answer = await write(node)
        if not assigned.is_set():
            assigned.set()
            await cluster.assign_network()
            # The agent hears of the network before it gets this answer, which does not know of it.
            await cluster.until(lambda: cluster.agent.node.pod_cidrs())
        return answer

    nodes.update_status = late
    node = Node()
    node.metadata.name = "n1"
    await nodes.create(node)
    cluster.start_without_waiting()
    try:
        await cluster.until(assigned.is_set)
        await cluster.until(cluster.agent.node.network_ready.is_set)
    finally:
        await cluster.close()


async def test_a_deleted_node_object_is_recreated(cluster: Cluster) -> None:
    await cluster.stop()
    cluster.configure(lease_renew_s=0.05, status_update_s=0.2)
    await cluster.start()
    lease = await cluster.api.leases.get("n1", namespace="kube-node-lease")

    async def renewed() -> bool:
        now = await cluster.api.leases.get("n1", namespace="kube-node-lease")
        return now.spec.renew_time.ToNanoseconds() > lease.spec.renew_time.ToNanoseconds()

    await cluster.until(renewed)
    assert lease.spec.holder_identity == "n1"
    assert lease.metadata.owner_references[0].kind == "Node"
    await cluster.api.nodes.delete("n1")

    async def back() -> bool:
        return bool(await cluster.api.nodes.list())

    await cluster.until(back)
    await cluster.assign_network()


async def test_an_agent_finishes_container_starts_before_its_shutdown(cluster: Cluster) -> None:
    names = [f"p{number}" for number in range(4)]
    for name in names:
        await cluster.apply(sleeper(name))
    worker = await cluster.until(lambda: cluster.agent.pods.find("default", "p0"))
    await cluster.until(lambda: worker.runtime.sandboxes)
    await cluster.stop()
    await cluster.start()
    for name in names:
        pod = await cluster.ready(name)
        assert pod.status.container_statuses[0].restart_count == 0


async def test_an_agent_that_is_killed_again_and_again_gets_everything_right_in_the_end(cluster: Cluster) -> None:
    chance = random.Random(7)
    names = [f"p{number}" for number in range(6)]
    for name in names:
        await cluster.apply(sleeper(name, more="initContainers: [{name: i, image: 'steersman.local/busybox:1'}],"))
    for _ in range(6):
        # Do not wait for a condition: the agent must survive a crash at any time.
        await asyncio.sleep(chance.uniform(0.01, 0.4))
        await cluster.kill()
        await cluster.start()
    for name in names:
        await cluster.ready(name, 40)
    running = [line for line in cluster.machine.ctr("tasks", "ls").splitlines() if "RUNNING" in line]
    assert len(running) == 2 * len(names)
    for name in names:
        pod = await cluster.pod(name)
        assert pod.status.phase == "Running"
        status = pod.status.container_statuses[0]
        # Nothing that ran was restarted; a start that the agent's death cut off is repeated.
        assert status.restart_count == 0 or status.last_state.terminated.reason == "StartError", str(status)


async def test_a_pod_whose_agent_was_killed_during_the_start_of_a_container_can_be_deleted(cluster: Cluster) -> None:
    created = asyncio.Event()

    async def start_half(container_id: str) -> None:
        await create_task(cluster.machine, container_id)
        created.set()
        await asyncio.Event().wait()

    cluster.agent.runtime.start_container = start_half
    await cluster.apply(sleeper("half"))
    await asyncio.wait_for(created.wait(), 20)
    await cluster.kill()
    await cluster.api.pods.delete("half", grace_period_s=1)
    await cluster.start()
    await cluster.until(lambda: cluster.containers() == [], 20)
    await cluster.gone("half")


@pytest.mark.parametrize("removed", ["container", "sandbox"])
async def test_a_task_that_a_failed_start_has_left_does_not_prevent_a_removal(cluster: Cluster, removed: str) -> None:
    runtime = cluster.agent.runtime
    start = runtime.start_container
    failed: asyncio.Future[str] = asyncio.get_running_loop().create_future()

    async def fail_with_task(container_id: str) -> None:
        await create_task(cluster.machine, container_id)
        with pytest.raises(RuntimeFailedError):
            await start(container_id)
        failed.set_result(container_id)
        await asyncio.Event().wait()

    runtime.start_container = fail_with_task
    await cluster.apply(sleeper("failed"))
    container_id = await asyncio.wait_for(failed, 20)
    assert container_id in cluster.machine.ctr("tasks", "ls")

    if removed == "container":
        await runtime.remove_container(container_id)
    else:
        spec = json.loads(cluster.machine.ctr("containers", "info", "--spec", container_id))
        sandbox_id = spec["annotations"]["io.kubernetes.cri.sandbox-id"]
        await runtime.stop_sandbox(sandbox_id)
        await runtime.remove_sandbox(sandbox_id)

    assert container_id not in cluster.machine.ctr("tasks", "ls")
    await cluster.kill()


async def test_pods_end_before_the_machine_shuts_down_the_critical_ones_last(cluster: Cluster, tmp_path: Path) -> None:
    file = tmp_path / "shutdown"
    await cluster.stop()
    cluster.configure(shutdown_file=file, shutdown_grace_s=8, shutdown_grace_critical_s=4)
    await cluster.start()
    await cluster.apply(sleeper("plain"))
    await cluster.apply(sleeper("vital", more="priority: 2000000000,"))
    for name in ("plain", "vital"):
        await cluster.ready(name)
    assert await asyncio.to_thread(announce, file, 60)
    ended = []
    for name in ("plain", "vital"):
        pod = await cluster.phase(name, "Failed")
        assert pod.status.reason == "Terminated" and condition(pod, "DisruptionTarget") == "True"
        ended.append(pod.status.container_statuses[0].state.terminated.finished_at.seconds)
    assert ended == sorted(ended)
    await cluster.apply(sleeper("late"))
    assert (await cluster.phase("late", "Failed")).status.reason == "NodeShutdown"
    node = await cluster.api.nodes.get("n1")
    assert "shutting down" in next(each.message for each in node.status.conditions if each.type == "Ready")


async def test_an_image_is_fetched_with_the_pod_s_credentials(cluster: Cluster) -> None:
    # Another name, that is: other content than the image that is there already.
    fresh = images.layout(
        "test/image:1",
        [images.layer({"bin/fresh": images.File(b"x")}), images_layer_of_busybox()],
        images.ImageConfig(),
    )
    with registry(fresh) as served:
        served.password = "s3cret"
        await cluster.apply(sleeper("pulls", served.image, "imagePullSecrets: [{name: pull}],"))

        async def backs_off() -> bool:
            status = await cluster.status_of("pulls")
            return status.state.waiting.reason in ("ErrImagePull", "ImagePullBackOff")

        await cluster.until(backs_off)
        auth = b64encode(b"puller:s3cret").decode()
        document = b64encode(json.dumps({"auths": {served.host: {"auth": auth}}}).encode()).decode()
        await cluster.apply(
            "{apiVersion: v1, kind: Secret, metadata: {name: pull}, type: kubernetes.io/dockerconfigjson,"
            f" data: {{.dockerconfigjson: {document}}}}}"
        )
        pod = await cluster.ready("pulls", 20)
        assert await cluster.events("Pulling")
        assert condition(pod, "Ready") == "True"
    cluster.machine.ctr("images", "rm", served.image)


def images_layer_of_busybox() -> bytes:
    """Return the file system of the busybox image."""
    import io
    import tarfile

    with tarfile.open(fileobj=io.BytesIO(images.busybox())) as archive:
        blobs = [
            archive.extractfile(each) for each in archive if each.name.startswith("blobs/sha256/") and each.isfile()
        ]
        contents = [each.read() for each in blobs if each is not None]
    return max(contents, key=len)
