"""Persistent volumes of pods, with containerd and the driver for local volumes."""

from __future__ import annotations

import asyncio
import contextlib
import shutil
from collections.abc import AsyncIterator, Iterator
from pathlib import Path
from typing import Any

import csi
import pytest
from steersman.core.v1 import PersistentVolume, PersistentVolumeClaim, Secret
from steersman.rules.volumes.csi_volumes import attachment_name
from steersman.storage.v1 import CSIDriver, VolumeAttachment

from component_base import mounts
from tests.nodeagent.cluster import Cluster
from tests.nodeagent.machine import Machine
from tests.support.csi_driver import StubDriver
from tests.support.eventually import eventually_sync
from tests.support.local_volumes import BLOCK, MIB, Driver, devices_of, mounted

pytestmark = pytest.mark.root

LOCAL = "local.steersman"
POD = """
apiVersion: v1
kind: Pod
metadata: {{name: {name}}}
spec:
  terminationGracePeriodSeconds: 1
  restartPolicy: {restart}
  securityContext: {security}
  containers:
  - name: main
    image: steersman.local/busybox:1
    command: [sh, -c, {command!r}]
    {mounts}
  volumes:
  - name: data
    persistentVolumeClaim: {{claimName: {claim}}}
"""
SLEEP = "trap 'exit 0' TERM; while :; do sleep 0.1; done"
MOUNTED = "volumeMounts: [{name: data, mountPath: /data}]"


def manifest(name: str, claim: str, command: str = SLEEP, **values: str) -> str:
    """Return a pod with a claim."""
    return POD.format(
        name=name,
        claim=claim,
        command=command,
        mounts=values.get("mounts", MOUNTED),
        security=values.get("security", "{}"),
        restart=values.get("restart", "Never"),
    )


@pytest.fixture(scope="module")
def shared(node: Machine) -> Iterator[Driver]:
    """The driver, which finds the agent of each test."""
    driver = Driver(node.base / "local", registrations=node.base / "agent" / "plugins_registry")
    driver.folder.mkdir()
    try:
        driver.start()
        yield driver
    finally:
        driver.clean_up()
        shutil.rmtree(driver.folder)


class Storage:
    """Does what the controllers do for claims."""

    def __init__(self, cluster: Cluster, driver: Driver) -> None:
        self.cluster = cluster
        self.driver = driver
        self.api: Any = cluster.api

    async def bind(self, name: str, source: dict[str, Any], *, size: int, mode: str, block: bool = False) -> None:
        """Create a claim that is bound to a volume."""
        volume = PersistentVolume(metadata={"name": f"pv-{name}"})
        volume.spec.capacity["storage"] = str(size)
        volume.spec.access_modes.append(mode)
        volume.spec.volume_mode = "Block" if block else "Filesystem"
        for field, value in source.items():
            getattr(volume.spec.persistent_volume_source, field).MergeFrom(value)
        claim = PersistentVolumeClaim(metadata={"name": name, "namespace": "default"})
        claim.spec.volume_name = volume.metadata.name
        claim.status.phase = "Bound"
        claim.status.capacity["storage"] = str(size)
        made = await self.api.persistentvolumeclaims.create(claim)
        volume.spec.claim_ref.uid = made.metadata.uid
        await self.api.persistentvolumes.create(volume)

    async def claim(self, name: str, mib: int = 300, *, block: bool = False, mode: str = "ReadWriteOnce") -> str:
        """Create a volume of the driver with its claim; return its ID."""
        made = await asyncio.to_thread(self.driver.create, name, mib, BLOCK if block else mounted())
        source = PersistentVolume().spec.persistent_volume_source
        source.csi.driver, source.csi.volume_handle = LOCAL, made.volume_id
        await self.bind(name, {"csi": source.csi}, size=made.capacity_bytes, mode=mode, block=block)
        return str(made.volume_id)

    async def delete(self, volume: str) -> None:
        """Delete a volume, as soon as no pod uses it."""
        await asyncio.to_thread(self.driver.call, "Controller", "DeleteVolume", volume_id=volume)


@pytest.fixture
async def storage(cluster: Cluster, shared: Driver) -> AsyncIterator[Storage]:
    about = CSIDriver(metadata={"name": LOCAL})
    about.spec.attach_required, about.spec.fs_group_policy = False, "File"
    await cluster.api.csidrivers.create(about)
    made = Storage(cluster, shared)
    yield made
    for pod in await cluster.api.pods.list():
        with contextlib.suppress(Exception):
            await cluster.api.pods.delete(pod.metadata.name, namespace="default", grace_period_s=1)

    async def empty() -> bool:
        return not await cluster.api.pods.list()

    await cluster.until(empty, 30)
    root = cluster.config.root
    # A volume that the killed agent had not unstaged is released by the next one.
    await cluster.until(lambda: not mounts.below(root) and not list((root / "plugins" / "csi").glob("*")))
    for entry in shared.call("Controller", "ListVolumes").entries:
        shared.call("Controller", "DeleteVolume", volume_id=entry.volume.volume_id)
    eventually_sync(lambda: devices_of(shared) == ["pool.img"])


async def test_files_outlive_their_pod_and_a_full_volume_says_so(storage: Storage) -> None:
    cluster = storage.cluster
    await storage.claim("data")
    write = "echo kept >/data/file; sync; dd if=/dev/zero of=/data/large bs=1M count=400 2>/data/said; exit 0"
    await cluster.apply(manifest("writer", "data", write))
    await cluster.phase("writer", "Succeeded")
    # The volume is free although the pod's object is still there.
    await cluster.apply(manifest("reader", "data", f"cat /data/file /data/said; {SLEEP}"))
    await cluster.ready("reader")
    assert await cluster.exec("reader", "cat", "/data/file") == "kept\n"
    assert "No space left on device" in await cluster.exec("reader", "cat", "/data/said")


async def test_a_volume_of_another_node_is_not_mounted(storage: Storage) -> None:
    cluster = storage.cluster

    async def require(node: str) -> None:
        volume = await storage.api.persistentvolumes.get("pv-data")
        term = volume.spec.node_affinity.required.node_selector_terms.add()
        term.match_expressions.add(key="kubernetes.io/hostname", operator="In", values=[node])
        await storage.api.persistentvolumes.update(volume)

    async def is_refused() -> bool:
        return any(
            each.reason == "FailedMount" and "nodeAffinity" in each.message for each in await storage.api.events.list()
        )

    await storage.claim("data", 8)
    await require("elsewhere")
    await cluster.apply(manifest("user", "data"))
    await cluster.until(is_refused)
    await require(cluster.config.node_name)
    await cluster.ready("user")


async def test_the_data_of_deleted_volumes_goes_under_disk_pressure(storage: Storage) -> None:
    cluster, driver = storage.cluster, storage.driver
    made = await asyncio.to_thread(driver.create, "deleted", 4)
    driver.call("DeletedVolumes", "Keep", volume_id=made.volume_id, origin=csi.Origin(uid="u"), keep_seconds=3600)
    kept = driver.root / "pool" / "deleted"
    assert list(kept.iterdir())
    await cluster.stop()
    # Less than everything is always available.
    cluster.configure(eviction_hard="nodefs.available<100%")
    try:
        await cluster.start()
        await cluster.until(lambda: not list(kept.iterdir()), 30)
    finally:
        await cluster.stop()
        cluster.configure(eviction_hard="")
        await cluster.start()


async def test_a_volume_grows_while_its_pod_runs(storage: Storage) -> None:
    cluster, api = storage.cluster, storage.api
    volume = await storage.claim("data")
    await cluster.apply(manifest("user", "data"))
    await cluster.ready("user")
    before = int((await cluster.exec("user", "df", "-m", "/data")).split()[-5])
    size = csi.CapacityRange(required_bytes=600 * MIB)
    await asyncio.to_thread(
        storage.driver.call, "Controller", "ControllerExpandVolume", volume_id=volume, capacity_range=size
    )
    changed = await api.persistentvolumes.get("pv-data")
    changed.spec.capacity["storage"] = "600Mi"
    await api.persistentvolumes.update(changed)
    claim = await api.persistentvolumeclaims.get("data")
    claim.status.allocated_resource_statuses["storage"] = "NodeResizePending"
    claim.status.conditions.add(type="FileSystemResizePending", status="True")
    await api.persistentvolumeclaims.update_status(claim)

    async def grown() -> bool:
        status = (await api.persistentvolumeclaims.get("data")).status
        return status.capacity["storage"].value == "600Mi"

    await cluster.until(grown)
    status = (await api.persistentvolumeclaims.get("data")).status
    assert not status.conditions and not status.allocated_resource_statuses
    assert int((await cluster.exec("user", "df", "-m", "/data")).split()[-5]) > before + 250
    assert (await cluster.status_of("user")).restart_count == 0


async def test_metrics_have_the_space_of_claims(storage: Storage) -> None:
    cluster = storage.cluster
    await storage.claim("data")
    await cluster.apply(manifest("user", "data"))
    await cluster.ready("user")
    assert cluster.agent is not None
    registry = cluster.agent.metrics.registry
    labels = {"namespace": "default", "persistentvolumeclaim": "data"}

    def value(name: str) -> float | None:
        return registry.get_sample_value(f"kubelet_volume_stats_{name}", labels)

    capacity = await cluster.until(lambda: value("capacity_bytes"))
    assert 200 * MIB < capacity < 300 * MIB
    assert (value("used_bytes") or 0) + (value("available_bytes") or 0) == capacity
    await cluster.api.pods.delete("user", namespace="default", grace_period_s=1)
    await cluster.until(lambda: value("capacity_bytes") is None)


async def test_many_pods_leave_nothing_behind(storage: Storage) -> None:
    cluster = storage.cluster
    names = [f"p{number}" for number in range(12)]
    for name in names:
        await storage.claim(name, 20)
        await cluster.apply(manifest(name, name, f"echo {name} >/data/file"))
    for name in names:
        await cluster.phase(name, "Succeeded", 60)


@pytest.mark.parametrize("delay_s", [0.02, 0.06, 0.1, 0.15])
async def test_a_driver_killed_at_any_moment_delays_a_pod(storage: Storage, delay_s: float) -> None:
    cluster = storage.cluster
    await storage.claim("data")
    await cluster.apply(manifest("user", "data"))
    await asyncio.sleep(delay_s)
    storage.driver.kill()
    await asyncio.to_thread(storage.driver.start)
    await cluster.ready("user", 30)
    assert await cluster.exec("user", "sh", "-c", "echo x >/data/file; cat /data/file") == "x\n"


async def test_a_container_has_a_block_device(storage: Storage) -> None:
    cluster = storage.cluster
    await storage.claim("raw", 10, block=True)
    devices = "volumeDevices: [{name: data, devicePath: /dev/xvda}]"
    write = "test -b /dev/xvda && printf raw >/dev/xvda && sync"
    await cluster.apply(manifest("writer", "raw", write, mounts=devices))
    await cluster.phase("writer", "Succeeded")
    text = manifest("reader", "raw", mounts=devices).replace("{claimName: raw}", "{claimName: raw, readOnly: true}")
    await cluster.apply(text)
    await cluster.ready("reader")
    assert await cluster.exec("reader", "head", "-c", "3", "/dev/xvda") == "raw"
    assert "not permitted" in await cluster.exec("reader", "sh", "-c", "echo >/dev/xvda")
    await cluster.apply(manifest("wrong", "raw"))
    await cluster.until(lambda: waits(cluster, "wrong", "use volumeDevices"))


async def test_a_pod_without_root_and_fs_group_writes_to_a_new_volume(storage: Storage) -> None:
    cluster = storage.cluster
    await storage.claim("data")
    await cluster.apply(manifest("user", "data", security="{runAsUser: 1000, runAsGroup: 1000}"))
    await cluster.ready("user")
    assert await cluster.exec("user", "sh", "-c", "touch /data/new; stat -c %u /data/new") == "1000\n"


async def test_a_process_without_root_rights_can_write(storage: Storage) -> None:
    cluster = storage.cluster
    await storage.claim("data")
    await cluster.apply(
        manifest("root", "data", "mkdir -p /data/a/b; echo x >/data/a/b/c; ln -s /etc/passwd /data/link")
    )
    await cluster.phase("root", "Succeeded")
    before = Path("/etc/passwd").stat()
    security = "{runAsUser: 1000, runAsGroup: 1000, fsGroup: 2000, fsGroupChangePolicy: OnRootMismatch}"
    write = "echo y >>/data/a/b/c && echo z >/data/new && stat -c %g /data/a/b/c /data/new"
    await cluster.apply(manifest("user", "data", f"{write} && {SLEEP}", security=security))
    await cluster.ready("user")
    assert await cluster.exec("user", "cat", "/data/a/b/c", "/data/new") == "x\ny\nz\n"
    assert await cluster.exec("user", "stat", "-c", "%g", "/data/a/b/c", "/data/new") == "2000\n2000\n"
    after = Path("/etc/passwd").stat()
    assert (before.st_gid, before.st_mode) == (after.st_gid, after.st_mode)


async def test_sub_paths_and_read_only_claims(storage: Storage) -> None:
    cluster = storage.cluster
    await storage.claim("data")
    sub = "volumeMounts: [{name: data, mountPath: /part, subPath: a/b}]"
    await cluster.apply(manifest("writer", "data", "echo part >/part/file", mounts=sub))
    await cluster.phase("writer", "Succeeded")
    text = manifest("reader", "data").replace("{claimName: data}", "{claimName: data, readOnly: true}")
    await cluster.apply(text)
    await cluster.ready("reader")
    assert await cluster.exec("reader", "cat", "/data/a/b/file") == "part\n"
    assert "Read-only" in await cluster.exec("reader", "touch", "/data/file")


async def waits(cluster: Cluster, name: str, message: str) -> bool:
    """Return whether an event or the status of a pod has a message."""
    events = [each.message for each in await cluster.api.events.list() if each.involved_object.name == name]
    status = await cluster.status_of(name)
    return any(message in each for each in (*events, status.state.waiting.message))


async def test_a_pod_says_why_it_cannot_have_a_volume(storage: Storage) -> None:
    cluster, api = storage.cluster, storage.api
    await storage.claim("single", 20, mode="ReadWriteOncePod")
    await cluster.apply(manifest("first", "single"))
    await cluster.ready("first")
    await cluster.apply(manifest("second", "single"))
    await cluster.until(lambda: waits(cluster, "second", "ReadWriteOncePod, and another pod"))
    await cluster.apply(manifest("missing", "nothing"))
    await cluster.until(lambda: waits(cluster, "missing", 'persistentvolumeclaim "nothing" not found'))
    await storage.claim("open", 20)
    claim = await api.persistentvolumeclaims.get("open")
    claim.status.phase = "Pending"
    await api.persistentvolumeclaims.update_status(claim)
    await cluster.apply(manifest("early", "open"))
    await cluster.until(lambda: waits(cluster, "early", "not bound to a volume yet"))
    claim.metadata.resource_version = ""
    claim.status.phase = "Bound"
    await api.persistentvolumeclaims.update_status(claim)
    await cluster.ready("early", 30)


async def test_a_volume_of_the_nfs_driver_cannot_name_a_directory_outside_its_export(storage: Storage) -> None:
    source = PersistentVolume().spec.persistent_volume_source
    source.csi.driver, source.csi.volume_handle = "nfs.steersman", "a"
    source.csi.volume_attributes.update(server="127.0.0.1", share="/srv", subDir="../etc")
    await storage.bind("shared", {"csi": source.csi}, size=MIB, mode="ReadWriteMany")
    await storage.cluster.apply(manifest("user", "shared"))
    await storage.cluster.until(lambda: waits(storage.cluster, "user", "'../etc' is not a directory name"))


async def test_folders_of_the_node(storage: Storage, tmp_path: Path) -> None:
    source = PersistentVolume().spec.persistent_volume_source
    (tmp_path / "local").mkdir()
    source.local.path = str(tmp_path / "local")
    source.host_path.path, source.host_path.type = str(tmp_path / "host"), "DirectoryOrCreate"
    await storage.bind("local", {"local": source.local}, size=MIB, mode="ReadWriteOnce")
    await storage.bind("host", {"host_path": source.host_path}, size=MIB, mode="ReadWriteOnce")
    for name in ("local", "host"):
        await storage.cluster.apply(manifest(name, name, "echo here >/data/file"))
        await storage.cluster.phase(name, "Succeeded")
        assert (tmp_path / name / "file").read_text() == "here\n"
        text = manifest(f"{name}-reader", name).replace(
            f"{{claimName: {name}}}", f"{{claimName: {name}, readOnly: true}}"
        )
        await storage.cluster.apply(text)
        await storage.cluster.ready(f"{name}-reader")
        assert "Read-only" in await storage.cluster.exec(f"{name}-reader", "touch", "/data/file")


@pytest.mark.parametrize("delay_s", [0.02, 0.1, 0.2, 0.3, 0.5])
async def test_an_agent_killed_at_any_moment_finds_its_mounts(storage: Storage, delay_s: float) -> None:
    cluster = storage.cluster
    await storage.claim("data")
    await cluster.apply(manifest("user", "data", f"echo x >>/data/file; {SLEEP}", restart="Always"))
    await asyncio.sleep(delay_s)
    await cluster.kill()
    await cluster.start()
    await cluster.ready("user")
    assert (await cluster.exec("user", "cat", "/data/file")).startswith("x\n")
    await cluster.api.pods.delete("user", namespace="default", grace_period_s=1)
    await asyncio.sleep(delay_s)
    await cluster.kill()
    await cluster.start()
    await cluster.gone("user")


async def test_a_pod_goes_on_while_the_driver_is_killed(storage: Storage) -> None:
    cluster = storage.cluster
    await storage.claim("data")
    await cluster.apply(manifest("user", "data"))
    await cluster.ready("user")
    storage.driver.kill()
    await cluster.exec("user", "sh", "-c", "echo x >/data/file")
    await cluster.api.pods.delete("user", namespace="default", grace_period_s=1)
    await cluster.until(lambda: waits(cluster, "user", "cannot unmount it"), 30)
    await asyncio.to_thread(storage.driver.start)
    await cluster.gone("user", 30)


@pytest.mark.parametrize(("hangs", "message"), [(True, "DEADLINE_EXCEEDED"), (False, "reported a mount")])
async def test_a_driver_that_hangs_or_lies_harms_only_its_pods(storage: Storage, *, hangs: bool, message: str) -> None:
    cluster = storage.cluster
    await cluster.stop()
    cluster.configure(volume_timeout_s=2.0)
    await cluster.start()
    stub = StubDriver(cluster.config.root / "plugins_registry")
    if hangs:
        stub.hangs.add("NodePublishVolume")
    await stub.start()
    try:
        about = CSIDriver(metadata={"name": stub.name})
        about.spec.attach_required = False
        await cluster.api.csidrivers.create(about)
        source = PersistentVolume().spec.persistent_volume_source
        source.csi.driver, source.csi.volume_handle = stub.name, "v1"
        await storage.bind("bad", {"csi": source.csi}, size=MIB, mode="ReadWriteOnce")
        await storage.claim("good", 20)
        await cluster.apply(manifest("bad", "bad"))
        await cluster.until(lambda: any(method == "NodePublishVolume" for method, _ in stub.calls))
        await cluster.apply(manifest("good", "good"))
        await cluster.ready("good")
        await cluster.until(lambda: waits(cluster, "bad", message))
        await cluster.api.pods.delete("bad", namespace="default", grace_period_s=1)
        await cluster.gone("bad")
        assert stub.calls[-1][0] == "NodeUnpublishVolume"
    finally:
        await stub.stop()


async def test_a_driver_gets_the_secrets_of_an_inline_volume(storage: Storage) -> None:
    cluster, api = storage.cluster, storage.api
    stub = StubDriver(cluster.config.root / "plugins_registry")
    await stub.start()
    try:
        about = CSIDriver(metadata={"name": stub.name})
        about.spec.pod_info_on_mount = about.spec.requires_republish = True
        about.spec.volume_lifecycle_modes.append("Ephemeral")
        await api.csidrivers.create(about)
        await api.secrets.create(Secret(metadata={"name": "key"}, data={"password": b"1234"}))
        source = f"csi: {{driver: {stub.name}, nodePublishSecretRef: {{name: key}}}}"
        await cluster.apply(manifest("user", "").replace("persistentVolumeClaim: {claimName: }", source))
        await cluster.ready("user")
        assert await cluster.exec("user", "cat", "/data/password") == "1234"
        published = [request for method, request in stub.calls if method == "NodePublishVolume"]
        assert published[0].volume_context["csi.storage.k8s.io/pod.name"] == "user"
        secret = await api.secrets.get("key")
        secret.data["password"] = b"5678"
        await api.secrets.update(secret)

        async def renewed() -> bool:
            return await cluster.exec("user", "cat", "/data/password") == "5678"

        await cluster.until(renewed)
        await api.pods.delete("user", namespace="default", grace_period_s=1)
        await cluster.gone("user")
    finally:
        await stub.stop()


async def test_a_pod_has_a_claim_of_its_own(storage: Storage) -> None:
    cluster, api = storage.cluster, storage.api
    await storage.claim("user-data", 20)
    text = manifest("user", "").replace("persistentVolumeClaim: {claimName: }", "ephemeral: {volumeClaimTemplate: {}}")
    await cluster.apply(text)
    await cluster.until(lambda: waits(cluster, "user", "was not created for this pod"))
    claim = await api.persistentvolumeclaims.get("user-data")
    claim.metadata.owner_references.add(kind="Pod", name="user", uid=(await cluster.pod("user")).metadata.uid)
    await api.persistentvolumeclaims.update(claim)
    await cluster.ready("user", 30)


async def test_mounts_of_a_pod_that_was_deleted_meanwhile_are_released(storage: Storage) -> None:
    cluster = storage.cluster
    volume = await storage.claim("data", 20)
    await cluster.apply(manifest("user", "data"))
    await cluster.ready("user")
    await cluster.kill()
    await cluster.api.pods.delete("user", namespace="default", grace_period_s=0)
    await cluster.start()
    await cluster.until(lambda: not mounts.below(cluster.config.root / "pods"))
    await storage.delete(volume)


async def test_a_volume_is_used_only_while_it_is_attached(storage: Storage) -> None:
    """A driver without a CSIDriver object needs attaching, as in Kubernetes."""
    cluster, api = storage.cluster, storage.api
    await api.csidrivers.delete(LOCAL)
    volume = await storage.claim("data", 20)
    await cluster.apply(manifest("user", "data"))
    in_use = f"kubernetes.io/csi/{LOCAL}^{volume}"

    async def reported() -> bool:
        return in_use in (await api.nodes.get("n1")).status.volumes_in_use

    await cluster.until(reported)
    attachment = VolumeAttachment(metadata={"name": attachment_name(LOCAL, volume, "n1")})
    attachment.status.attached = True
    await api.volumeattachments.create(attachment)
    await cluster.ready("user")
    await api.pods.delete("user", namespace="default", grace_period_s=1)
    await cluster.gone("user")

    async def released() -> bool:
        return not (await api.nodes.get("n1")).status.volumes_in_use

    await cluster.until(released)
