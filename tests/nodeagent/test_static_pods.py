"""Static pods: pods from files of the node, with mirrors in the apiserver."""

from __future__ import annotations

import json
import os
from collections.abc import AsyncIterator
from pathlib import Path

import pytest
from steersman.clock import RealClock
from steersman.core.v1.pod_pb2 import Pod
from steersman.rules.pods.static_pods import HASH, MIRROR

from nodeagent.sources.manifest_folder import ManifestFolder
from tests.nodeagent.cluster import NODE, Cluster
from tests.nodeagent.machine import Machine
from tests.support.nodeagent.manifests import manifest


class Folder:
    """A source on a folder, read once for each call of `names`."""

    def __init__(self, path: Path) -> None:
        self.path = path
        self.problems: list[str] = []
        self.source = ManifestFolder(path, "n1", RealClock(), period_s=1, on_problem=self.problems.append)

    def write(self, name: str, text: str) -> None:
        # A new inode, as an editor makes it: sizes and times may be equal.
        fresh = self.path / f".{name}"
        fresh.write_text(text)
        fresh.replace(self.path / name)

    def names(self) -> list[str]:
        self.source._replace(self.source._read())
        return sorted(pod.metadata.name for pod in self.source.list())


@pytest.fixture
def folder(tmp_path: Path) -> Folder:
    return Folder(tmp_path)


def test_every_valid_pod_of_a_folder_runs_whatever_the_other_files_are(folder: Folder) -> None:
    folder.write("good.yaml", manifest("good"))
    folder.write("bad.yaml", "kind: Pod\n  metadata: {")
    folder.write("typo.yaml", manifest("typo").replace("command", "comand"))
    folder.write("service.yaml", "{apiVersion: v1, kind: Service, metadata: {name: s}, spec: {ports: [{port: 1}]}}")
    folder.write("secret.yaml", manifest("secret", more="volumes: [{name: v, secret: {secretName: s}}]"))
    folder.write("notes.txt", "not a manifest")
    folder.write("deep.yaml", "a: " + "[" * 100_000)
    (folder.path / "binary.yaml").write_bytes(b"\xff\x00")
    assert folder.names() == ["good-n1"]
    problems = "\n".join(folder.problems)
    assert f"{folder.path}/bad.yaml:2" in problems
    assert f"{folder.path}/typo.yaml:8" in problems
    assert "only pods can run without the apiserver" in problems
    assert "a static pod cannot use Secret 's'" in problems
    assert "notes.txt" not in problems
    assert f"{folder.path}/deep.yaml:1: nested deeper" in problems
    assert f"{folder.path}/binary.yaml: not UTF-8 text" in problems


def test_the_pods_of_a_file_that_becomes_invalid_run_on(folder: Folder) -> None:
    folder.write("a.yaml", manifest("a"))
    assert folder.names() == ["a-n1"]
    folder.write("a.yaml", "half of a ma: [")
    assert folder.names() == ["a-n1"]
    assert len(folder.problems) == 1
    assert folder.names() == ["a-n1"]
    assert len(folder.problems) == 1, "a problem is reported once"
    (folder.path / "a.yaml").unlink()
    assert folder.names() == []


def test_a_pod_in_two_files_runs_once(folder: Folder) -> None:
    folder.write("a.yaml", manifest("same"))
    folder.write("b.yaml", manifest("same", "sleep 5"))
    assert folder.names() == ["same-n1"]
    assert "is in another file, too" in folder.problems[0]


@pytest.fixture
async def static(inside: Machine, tmp_path: Path) -> AsyncIterator[Cluster]:
    cluster = Cluster(inside)
    cluster.configure(pod_manifest_path=tmp_path, file_check_s=0.1)
    await cluster.start()
    try:
        yield cluster
    finally:
        for path in tmp_path.iterdir():
            path.unlink()
        await cluster.close()


async def shown(cluster: Cluster, name: str) -> Pod:
    """Wait until the mirror exists and is ready."""

    async def listed() -> bool:
        return any(pod.metadata.name == name for pod in await cluster.api.pods.list())

    await cluster.until(listed)
    return await cluster.ready(name)


@pytest.mark.root
async def test_a_static_pod_runs_while_its_file_exists_and_is_shown_by_a_mirror(
    static: Cluster, tmp_path: Path
) -> None:
    (tmp_path / "web.yaml").write_text(manifest("web"))
    mirror = await shown(static, f"web-{NODE}")
    assert mirror.metadata.annotations[MIRROR] == mirror.metadata.annotations[HASH]
    assert [(owner.kind, owner.name) for owner in mirror.metadata.owner_references] == [("Node", NODE)]
    # Whoever deletes the mirror gets a new one; the container goes on.
    container = mirror.status.container_statuses[0].container_id
    await static.api.pods.delete(f"web-{NODE}", grace_period_s=1)

    async def again() -> bool:
        found = [pod for pod in await static.api.pods.list() if pod.metadata.uid != mirror.metadata.uid]
        return bool(found) and found[0].status.container_statuses[0].container_id == container

    await static.until(again)
    # A changed file is a new pod, which starts when the old one has ended.
    (tmp_path / "web.yaml").write_text(manifest("web", "sleep 2000"))

    async def changed() -> bool:
        old = mirror.metadata.annotations[HASH]
        pods = await static.api.pods.list()
        return any(pod.metadata.annotations[HASH] != old and pod.status.phase == "Running" for pod in pods)

    await static.until(changed)
    assert len(static.containers()) == 2
    (tmp_path / "web.yaml").unlink()
    await static.until(lambda: static.containers() == [])
    await static.gone(f"web-{NODE}")


@pytest.mark.root
async def test_a_static_pod_that_cannot_be_shown_is_reported(static: Cluster, tmp_path: Path) -> None:
    await static.apply(manifest(f"web-{NODE}"))
    await static.ready(f"web-{NODE}")
    (tmp_path / "web.yaml").write_text(manifest("web"))
    [event] = await static.until(lambda: static.events("FailedMirrorPod"))
    assert event.involved_object.name == NODE
    assert "has the name of a static pod" in event.message


@pytest.mark.root
async def test_a_static_pod_starts_on_a_full_node(static: Cluster, tmp_path: Path) -> None:
    cpus = len(os.sched_getaffinity(0))
    asking = f"resources: {{requests: {{cpu: '{cpus}'}}}}, command:"
    await static.apply(manifest("other").replace("command:", asking))
    await static.ready("other")
    (tmp_path / "one.yaml").write_text(manifest("one").replace("command:", asking))
    await shown(static, f"one-{NODE}")
    (tmp_path / "two.yaml").write_text(manifest("two").replace("command:", asking))
    await static.until(lambda: static.events("OutOfcpu"))


@pytest.mark.root
async def test_a_static_pod_stays_on_a_node_under_pressure(static: Cluster, tmp_path: Path) -> None:
    (tmp_path / "old.yaml").write_text(manifest("old", more="priorityClassName: system-node-critical"))
    assert (await shown(static, f"old-{NODE}")).spec.priority == 2_000_001_000
    await static.stop()
    # Less than everything is always available.
    static.configure(eviction_hard="memory.available<100%")
    try:
        await static.start()
        (tmp_path / "new.yaml").write_text(manifest("new"))
        await static.apply(manifest("other"))
        refused = await static.phase("other", "Failed")
        assert refused.status.message == "The node had condition MemoryPressure"
        for name in ("old", "new"):
            assert (await shown(static, f"{name}-{NODE}")).status.phase == "Running"
    finally:
        static.configure(eviction_hard="")


@pytest.mark.root
async def test_a_static_pod_needs_no_apiserver(static: Cluster, tmp_path: Path) -> None:
    await static.stop()
    await static.api.go_away()
    (tmp_path / "alone.yaml").write_text(manifest("alone", more="hostNetwork: true"))
    agent = static.start_without_waiting()

    def runs() -> bool:
        worker = agent.pods.find("default", f"alone-{NODE}")
        return worker is not None and len(worker.runtime.alive) == 1

    await static.until(runs)
    static.api.come_back()
    await shown(static, f"alone-{NODE}")
    # A file that is removed while no agent runs ends its pod, too.
    await static.stop()
    (tmp_path / "alone.yaml").unlink()
    await static.start()
    await static.until(lambda: static.containers() == [])
    await static.gone(f"alone-{NODE}")


@pytest.mark.root
async def test_a_node_without_a_cluster_runs_the_pods_in_a_folder(inside: Machine, tmp_path: Path) -> None:
    cluster = Cluster(inside)
    cluster.configure(pod_manifest_path=tmp_path, file_check_s=0.1, standalone=True, pod_cidrs=["10.244.9.0/24"])
    await cluster.api.go_away()
    agent = cluster.start_without_waiting()
    try:
        (tmp_path / "web.yaml").write_text(manifest("web", "httpd -f -p 8080 -h /etc"))

        def ready() -> str:
            """Return the address of the pod when it is ready."""
            for pod in json.loads(agent.pods_page())["items"]:
                status = pod.get("status", {})
                if status.get("phase") == "Running" and status["containerStatuses"][0]["ready"]:
                    return str(status["podIP"])
            return ""

        address = await cluster.until(ready)
        assert address.startswith("10.244.9.")
        await cluster.serves(address, 8080, "/group", "root:x:0:\nnogroup:x:65534:\n")
        (tmp_path / "web.yaml").unlink()
        await cluster.until(lambda: cluster.containers() == [])
    finally:
        await cluster.stop()
