"""Writes a sample of each stored format with the code of a release; `tools/write_samples.py` runs it.

The working directory and PYTHONPATH are a checkout of the release. `tests/formats/` expects the values below. All keys
are made for the sample, and protect nothing.
"""

import asyncio
import base64
import gzip
import hashlib
import importlib
import inspect
import io
import json
import os
import shutil
import socket
import subprocess
import sys
import tempfile
import threading
from contextlib import contextmanager
from datetime import UTC, datetime
from pathlib import Path
from unittest import mock

import grpc
from etcd import rpc_pb2 as pb
from steersman import config
from steersman.core.v1.pod_pb2 import Pod

CHECKOUT = Path.cwd()
IS_FIRST_RELEASE = (CHECKOUT / "lab" / "record.py").exists()
HAS_UNDO = (CHECKOUT / "apiserver" / "history").exists()
PACKAGES = ("apiserver", "steersman", "steer", "store", "nodeagent", "addons", "host", "lab", "etcd", "csi")
NOW = datetime.now(UTC)
LAB_ROOT = Path("/var/lib/steersman/lab")


async def finished(result):
    """Wait for a call that not every release makes in the background."""
    return await result if inspect.isawaitable(result) else result


# --- the store ----------------------------------------------------------------------------------------------------


def free_url():
    with socket.socket() as probe:
        probe.bind(("127.0.0.1", 0))
        return f"http://127.0.0.1:{probe.getsockname()[1]}"


@contextmanager
def filled_store(data, *, with_snapshot=False, with_lease=True):
    """Run a store and write to it; yield a function that runs `steer store`. In the end the store is killed."""
    url = free_url()
    process = subprocess.Popen([sys.executable, "-m", "store", f"--data-dir={data}", f"--listen-client-urls={url}"])
    try:
        with grpc.insecure_channel(url.removeprefix("http://")) as channel:

            def call(method, request):
                rpc = channel.unary_unary(f"/etcdserverpb.{method}")
                rpc(request.SerializeToString(), timeout=120, wait_for_ready=True)

            for key, value in ((b"a", b"1"), (b"a", b"2"), (b"deleted", b"")):
                call("KV/Put", pb.PutRequest(key=key, value=value))
            call("KV/DeleteRange", pb.DeleteRangeRequest(key=b"deleted"))
            call("KV/Compact", pb.CompactionRequest(revision=3, physical=True))
            if with_lease:
                call("Lease/LeaseGrant", pb.LeaseGrantRequest(ID=7, TTL=3600))
                call("KV/Put", pb.PutRequest(key=b"leased", value=b"3", lease=7))
            if with_snapshot:
                call("Maintenance/Defragment", pb.DefragmentRequest())
            call("KV/Txn", pb.TxnRequest(success=[{"request_put": {"key": b"binary", "value": b"\x00\xff"}}]))
        later = "operations.commands.store" if (CHECKOUT / "operations").exists() else "store.maintenance.cli"
        commands = importlib.import_module("store.commands" if IS_FIRST_RELEASE else later).store
        yield lambda *words: commands.main([f"--endpoint={url}", *map(str, words)], standalone_mode=False)
    finally:
        process.kill()
        process.wait()


def store_log(out, _scratch):
    with filled_store(out / "data"):
        pass


def store_snapshot(out, _scratch):
    with filled_store(out / "data", with_snapshot=True) as steer_store:
        steer_store("snapshot", out / "saved")


def store_export(out, scratch):
    with filled_store(scratch / "data", with_lease=False) as steer_store:
        steer_store("export", out / "keys")


# --- clients ------------------------------------------------------------------------------------------------------


def client_configuration(out, _scratch):
    files = config.Context("files", "unix:/run/apiserver.sock", "apiserver", Path("/etc/steersman/pki/ca.crt"))
    config.save(out / "config", files)
    config.save(out / "config", config.Context("inline", "127.0.0.1:6443", "", b"CA", b"CERT", b"KEY", "token", "shop"))


def chart_release(out, _scratch):
    package = "helm" if (CHECKOUT / "cli/steer/helm").exists() else "packages"
    module = importlib.import_module(f"steer.{package}.release")

    manifest = "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: web}\n"
    release = module.Release(
        "web", "default", 1, module.DEPLOYED, "web-1.2.0", manifest, "3.4", '{"size": 2}', "Enjoy.", "installed"
    )
    (out / "secret.binpb").write_bytes(module.to_secret(release).SerializeToString())


# --- labs and machines --------------------------------------------------------------------------------------------


def make_lab(base):
    from lab import certificates, state_file
    from lab.layout import BALANCER_NETWORK, Lab

    lab = Lab("shop", 1, base)
    certificates.ensure(lab, NOW)
    settings = getattr(state_file, "LabSettings", None) or state_file.ClusterSettings
    state_file.write(
        lab, settings(node_grace_s=20.0, log_level="debug", offline=True, registry_port=0, addons=("ingress",))
    )
    if (CHECKOUT / "lab/cloud/address_pool.py").exists():
        from lab.cloud.address_pool import AddressPool

        AddressPool(BALANCER_NETWORK, lab.home / "load-balancers.json").take("web", "198.18.0.200")
    return lab


def make_first_labs(base):
    from lab import certificates, record, supervision, up
    from lab.layout import Lab

    for lab in (Lab("shop", 1, base), Lab("etcd", 1, base)):
        lab.control.home.mkdir(parents=True)
        record.write(lab, complete=True)
        with mock.patch("sys.executable", "python"):
            programs = supervision.control_programs(lab, node_grace_s=20.0, etcd=lab.name == "etcd")
            up._supervise(lab.control, programs, up.Options(base / "config", log_level="debug"))
    certificates.issue(Lab("shop", 1, base), NOW)


def lab_state(out, scratch):
    (make_first_labs if IS_FIRST_RELEASE else make_lab)(scratch)
    # As if the lab were in its usual place.
    for path in (*scratch.rglob("*.config"), *scratch.rglob("*.conf")):
        path.write_text(path.read_text().replace(str(scratch), str(LAB_ROOT)))
    shutil.copytree(scratch, out, dirs_exist_ok=True)


def virtual_lab(out, scratch):
    from host.progress import Progress
    from lab.drivers.description import UML, Description
    from lab.drivers.uml import UmlDriver

    with mock.patch.dict("os.environ", STEERSMAN_LAB_ROOT=str(scratch)):
        driver = UmlDriver(Description("shop", UML, 3, 2, ("--proxy-mode=iptables",)), scratch / "config", Progress())
        if hasattr(driver, "_record"):
            driver._record()
        else:
            # These two lines are in the middle of its `up`, which boots machines.
            (scratch / "shop").mkdir()
            (scratch / "shop" / "lab.yaml").write_text(driver.describe())
    shutil.copytree(scratch, out, dirs_exist_ok=True)


def write_machine(file):
    from host import settings

    cluster = settings.ClusterSettings("shop", proxy_mode="ipvs", run_mode="self-hosted")
    chosen = settings.MachineSettings("a", "127.0.0.1", cluster, members={"a": "127.0.0.1"}, is_complete=True)
    settings.write(chosen, file)
    return chosen


def machine_settings(out, _scratch):
    write_machine(out / "machine.json")


def backup(out, scratch):
    import host.backup
    import lab.backup

    made, file = make_lab(scratch), scratch / "machine.json"
    with (
        filled_store(scratch / "data") as steer_store,
        # The store of a sample has no TLS and no network namespace, and the machine's files are not in /etc.
        mock.patch("host.archive.snapshot_store", lambda snapshot, *_: steer_store("snapshot", snapshot)),
        mock.patch.multiple(host.backup, FILE=file, PKI=made.pki, REGISTRIES=scratch / "registries.yaml"),
    ):
        takes_settings = "settings" in inspect.signature(lab.backup.save).parameters
        lab.backup.save(*(lab.state_file.read(made) if takes_settings else [made]), out / "lab.backup")
        host.backup.save(write_machine(file), out / "machine.backup")


# --- nodes --------------------------------------------------------------------------------------------------------


def agent_root(out):
    from nodeagent.bootstrap import lock_root
    from nodeagent.paths import NodePaths

    lock_root(NodePaths(out)).close()
    return NodePaths(out)


async def checkpoints(out, _scratch):
    from nodeagent.sources.checkpoints import ANNOTATION, Checkpoints

    pod = Pod(
        metadata={
            "name": "store-x",
            "namespace": "kube-system",
            "uid": "uid-store",
            "annotations": {ANNOTATION: "true"},
        },
        spec={"priority": 2_000_001_000, "containers": [{"name": "main", "image": "steersman"}]},
    )
    files = Checkpoints(agent_root(out).checkpoints)
    files.note(None, pod)
    if hasattr(files, "flush"):
        await files.flush()


async def device_allocations(out, _scratch):
    from csi.device_plugin_pb2 import ContainerAllocateResponse

    from nodeagent.devices.allocations import Allocation, Allocations
    from nodeagent.devices.manager import FILE

    folder = agent_root(out).device_plugins
    folder.mkdir()
    response = ContainerAllocateResponse(envs={"GPUS": "0,1"})
    await finished(Allocations(folder / FILE).add(Allocation("uid-web", "main", "a.test/gpu", ("0", "1"), response)))


def volume_records(out, _scratch):
    from nodeagent.volumes.persistent import records

    paths = agent_root(out)
    record = records.VolumeRecord("local.steersman", "disk-1", True, False, True, True, True, "shop", "data", "pv-1")
    records.write(paths.volume("uid-web", "csi", "data"), record)
    records.write(paths.staged_volumes / record.key, record)


def write_logs(out):
    """Write the logs of a pod as containerd does, with a line that a rotation has split; return their archive."""
    from steersman.clock import RealClock

    from nodeagent.config import AgentConfig
    from nodeagent.log_archive.archive import LogArchive
    from nodeagent.metrics import Metrics

    log = agent_root(out).log("shop", "web", "uid-web", "main", 0)
    archive = LogArchive(AgentConfig("n1", ["127.0.0.1"], "", out, out, out), RealClock(), Metrics())
    archive.record_labels(
        Pod(metadata={"name": "web", "namespace": "shop", "uid": "uid-web", "labels": {"app": "web"}})
    )
    log.parent.mkdir()
    log.with_name("0.log.20260101-000002").write_text(
        "2026-01-01T00:00:00.000000000Z stdout F started\n2026-01-01T00:00:01.000000000Z stdout P pay\n"
    )
    log.write_text("2026-01-01T00:00:02.000000000Z stdout F ment received\n")
    return archive


def log_archive(out, _scratch):
    archive = write_logs(out)
    archive.keep_pod("uid-web")
    archive.tidy()


async def log_export_positions(out, _scratch):
    from nodeagent.log_archive.log_files import LogFiles
    from nodeagent.log_export.exporter import Exporter

    write_logs(out)
    for log in out.glob("logs/*/main/*"):
        # The exporter waits with a file that was written a moment ago.
        os.utime(log, (1, 1))
    exporter = Exporter(LogFiles(out / "logs", out / "log-archive"), out / "log-export.json", "n1", mock.AsyncMock())
    while await exporter.export_new():
        pass


def local_volumes(out, _scratch):
    """Write the pool's own files, and the content of its XFS, which is too large for a sample."""
    from addons.local_volumes.pool import Pool
    from addons.local_volumes.records import Record, id_of

    with mock.patch.object(Pool, "_open"), mock.patch("addons.local_volumes.pool._check_requirements"):
        pool = Pool(out, 0)
    volume = Record(id_of("pv-1"), "pv-1", 2**20, "ext4", 2**20, "", 1.5, 2**20)
    pool.volumes.create(volume, lambda image: image.write_text("volume"))
    snapshot = Record(id_of("monday"), "monday", 2**20, "ext4", 2**20, volume.id, 2.5, 2**20)
    pool.snapshots.create(snapshot, lambda image: image.write_text("snapshot"))
    pool.close()


def image_cache(out, _scratch):
    from addons.image_cache.images import Images
    from addons.image_cache.references import Reference

    class Response(io.BytesIO):
        length = 2
        headers = {"Docker-Content-Digest": f"sha256:{hashlib.sha256(b'{}').hexdigest()}"}  # noqa: RUF012

    images = Images(out, 2**20, mock.Mock(open=lambda *_: Response(b"{}")), mock.Mock())
    tag = Reference("registry.test", "web", "manifests", "1")
    list(images.blob(tag.at(images.digest(tag))).chunks)
    for thread in threading.enumerate():
        if thread.daemon and "_fetch" in thread.name:
            thread.join()


# --- backups and undo ---------------------------------------------------------------------------------------------


def deleted_volumes(out, _scratch):
    from addons.local_volumes.deleted import DeletedVolumes
    from addons.local_volumes.records import Record, Records, id_of

    volumes = Records(out / "volumes")
    volume = Record(id_of("pv-1"), "pv-1", 2**20, "ext4", 2**20, "", 1.5, 2**20)
    volumes.create(volume, lambda image: image.write_text("volume"))
    DeletedVolumes(out / "deleted", volumes).keep(volume.id, "shop", "data", "uid-data", now_s=2.5, keep_s=1e10)


async def fill_shop(api):
    """Create the namespace shop with a Secret that was changed, a Service, and a claim that is bound."""
    await api.namespaces.apply({"metadata": {"name": "shop"}}, field_manager="steer")
    place = {"name": "data", "namespace": "shop"}
    for password in ("first", "second"):
        await api.secrets.apply({"metadata": place, "stringData": {"password": password}}, field_manager="steer")
    service = {"clusterIP": "10.96.0.78", "ports": [{"port": 80}]}
    await api.services.apply({"metadata": place, "spec": service}, field_manager="steer")
    common = {"accessModes": ["ReadWriteOnce"], "storageClassName": "local"}
    volume = {**common, "capacity": {"storage": "48Mi"}, "hostPath": {"path": "/srv/data"}}
    await api.persistentvolumes.apply({"metadata": {"name": "pv-1"}, "spec": volume}, field_manager="steer")
    claim = {**common, "resources": {"requests": {"storage": "50M"}}}
    await api.persistentvolumeclaims.apply({"metadata": place, "spec": claim}, field_manager="steer")
    return await api.persistentvolumeclaims.wait("data", lambda it: it.status.phase == "Bound", namespace="shop")


async def history(out, _scratch):
    """Write the store of a cluster whose namespace shop was deleted."""
    from steer.undo import history_client
    from steersman import testing
    from steersman.history.v1.history_pb2 import ListChangesRequest

    from apiserver.storage.memory import MemoryStorage

    storage = MemoryStorage()
    with mock.patch("apiserver.testing.MemoryStorage", lambda **_: storage):
        async with testing.control_plane("apiserver", "controllers") as plane:
            await fill_shop(plane.api)
            await plane.api.namespaces.delete("shop")
            await plane.api.namespaces.wait("shop", lambda it: it is None)
            await history_client.list_changes(plane.api, ListChangesRequest(wait_for_others=True))
            items = sorted((await storage.list("/")).items, key=lambda item: item.revision)
            store = {item.key: base64.b64encode(item.value).decode() for item in items}
            text = json.dumps({"time": plane.clock.now().isoformat(), "store": store})
    (out / "store.json.gz").write_bytes(gzip.compress(text.encode(), mtime=0))


async def backup_repository(out, scratch):
    """Write a repository with the backup monday of the namespace shop, and the status of its Backup."""
    from steersman import testing

    from addons.backup import plan
    from addons.backup.model import MoverPaths
    from addons.backup.mover import tasks

    paths = MoverPaths(out / "secret", out / "repository", scratch)
    data = scratch / "shop" / "data"
    for directory in (paths.secret, paths.repository, data):
        directory.mkdir(parents=True)
    (paths.secret / "password").write_text("sample")
    (data / "rows").write_text("committed")
    (data / "link").symlink_to("rows")
    with (data / "sparse").open("wb") as file:
        file.seek(64 * 2**20)
        file.write(b"end")

    async def move(action, **fields):
        repository = {"secretName": "restic", "directory": "/mnt/backups"}
        task = {"action": action, "repository": repository, "backup": "monday", "uid": "uid-monday", **fields}
        result = await asyncio.to_thread(tasks.perform, task, paths)
        assert "error" not in result, result
        return result

    loop = asyncio.get_running_loop()
    async with testing.control_plane("apiserver", "controllers") as plane:
        [claim] = plan.claims_to_back_up([await fill_shop(plane.api)], [])

        def with_api(work):
            return asyncio.run_coroutine_threadsafe(work(plane.api), loop).result()

        with mock.patch.object(tasks, "_with_api", with_api):
            objects = (await move("save-objects", namespaces=["shop"]))["objects"]
    claims = (await move("backup", claims=[{**claim, "method": "Snapshot", "phase": "Completed"}]))["claims"]
    await move("write-index", claims=claims, objects=objects["snapshot"])
    (out / "status.json").write_text(json.dumps({"phase": "Completed", "objects": objects, "claims": claims}))


FIRST_WRITERS = (store_log, store_snapshot, client_configuration, lab_state)
LATER_WRITERS = (
    *(store_export, chart_release, virtual_lab, machine_settings, backup, checkpoints, device_allocations),
    *(volume_records, log_archive, log_export_positions, local_volumes, image_cache),
    *((deleted_volumes, history, backup_repository) if HAS_UNDO else ()),
)


def check_origin():
    """Fail if a module that the release lacks was found in the working tree."""
    for name, module in list(sys.modules.items()):
        file = getattr(module, "__file__", None) if name.partition(".")[0] in PACKAGES else None
        assert file is None or Path(file).is_relative_to(CHECKOUT), f"{file} is not part of the release"


async def main(target):
    for write in FIRST_WRITERS + (() if IS_FIRST_RELEASE else LATER_WRITERS):
        sample = target / write.__name__.replace("_", "-")
        if sample.exists():
            continue
        # Short, because of the sockets of a lab.
        with tempfile.TemporaryDirectory() as out, tempfile.TemporaryDirectory(dir="/tmp") as scratch:
            await finished(write(Path(out), Path(scratch)))
            check_origin()
            shutil.copytree(out, sample, ignore=shutil.ignore_patterns("lock"))
        print(f"wrote {sample.name}")


if __name__ == "__main__":
    asyncio.run(main(Path(sys.argv[1])))
