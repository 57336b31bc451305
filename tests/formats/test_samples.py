"""Every stored format: what each release wrote opens and takes writes, and what a later one writes is refused.

Each function in `USES` opens a sample as the product does, checks its content, changes it, and reads the change.
"""

from __future__ import annotations

import asyncio
import re
import tempfile
from contextlib import asynccontextmanager
from dataclasses import replace
from datetime import timedelta
from hashlib import sha256
from pathlib import Path
from unittest import mock

import grpc
import pytest
from cryptography import x509
from etcd import rpc_pb2 as pb
from steer.helm import release_history
from steer.helm.release import SUPERSEDED
from steersman import config, testing
from steersman._base import formats
from steersman._base.formats import Format, UnsupportedFormat
from steersman.config import ConfigError, Context
from steersman.core.v1.secret_pb2 import Secret
from steersman.server.run import StartError

from addons.image_cache.images import Images
from addons.image_cache.pushed import PushedImages
from addons.image_cache.references import Reference
from addons.image_cache.upstream import Unreachable
from addons.local_volumes import pool
from addons.local_volumes.records import id_of
from host import archive, settings
from host import backup as machine_backup
from host.progress import Progress
from lab import backup as lab_backup
from lab import certificates, state_file
from lab.drivers import virtual
from lab.drivers.uml import UmlDriver
from lab.layout import ROOT_VARIABLE, Lab
from nodeagent.bootstrap import lock_root
from nodeagent.devices.allocations import Allocations
from nodeagent.devices.manager import FILE as ALLOCATIONS
from nodeagent.log_export.exporter import Exporter
from nodeagent.paths import NodePaths
from nodeagent.sources.checkpoints import Checkpoints
from nodeagent.volumes.persistent import records
from store.bootstrap import open_store
from store.maintenance import transfer
from store.maintenance.restore import restore
from tests.store.client import Client, Refused
from tests.support import store_config
from tests.support.format_samples import as_next_release, contents, refusal, sample
from tests.support.node_logs import NodeLogs
from tools.releases import ROOT, releases

FORMATS = [each for each in vars(formats).values() if isinstance(each, Format)]
KEYS = {b"a": b"2", b"binary": b"\x00\xff", b"leased": b"3"}

# --- the store --------------------------------------------------------------------------------------------------------


@asynccontextmanager
async def running_store(data):
    store = await open_store(store_config.config(data))
    await store.start()
    target = f"127.0.0.1:{store.client_ports[0]}"
    client = Client(target)
    try:
        yield client, target
    finally:
        await client.close()
        await store.stop()


async def keys_of(client):
    return {each.key: each.value for each in (await client.range(b"\0", b"\0")).kvs}


async def check_store(data):
    async with running_store(data) as (client, _):
        assert await keys_of(client) == KEYS
        assert list((await client.time_to_live(7, keys=True)).keys) == [b"leased"]


async def use_store(data, *, takes_snapshot):
    await check_store(data)
    async with running_store(data) as (client, _):
        assert await client.get(b"deleted", revision=4) == b""
        with pytest.raises(Refused, match="compacted"):
            await client.get(b"a", revision=2)
        await client.put(b"new", b"4")
        if takes_snapshot:
            await client.call("Maintenance", "Defragment", pb.DefragmentRequest())
    async with running_store(data) as (client, _):
        assert await keys_of(client) == KEYS | {b"new": b"4"}


async def use_store_log(folder, _release):
    await use_store(folder / "data", takes_snapshot=False)


async def use_store_snapshot(folder, _release):
    await use_store(folder / "data", takes_snapshot=True)
    cluster = {"default": ("http://127.0.0.1:2380",)}
    restore(folder / "saved", folder / "restored", name="default", cluster=cluster, token="sample")
    await check_store(folder / "restored")


async def use_store_export(folder, _release):
    async with running_store(Path(tempfile.mkdtemp(dir=folder.parent))) as (client, target):
        with grpc.insecure_channel(target) as channel:
            await asyncio.to_thread(transfer.import_keys, channel, folder / "keys")
            assert await keys_of(client) == {b"a": b"2", b"binary": b"\x00\xff"}
            (folder / "keys").unlink()
            assert await asyncio.to_thread(transfer.export, channel, folder / "keys") == 2


# --- clients ----------------------------------------------------------------------------------------------------------


async def use_client_configuration(folder, _release):
    path, added = folder / "config", Context("added", "127.0.0.1:1")
    inline = Context("inline", "127.0.0.1:6443", "", b"CA", b"CERT", b"KEY", "token", "shop")
    assert config.load(path) == inline
    config.save(path, added)
    assert (config.load(path), config.load(path, "inline")) == (added, inline)
    assert config.load(path, "files").authority == Path("/etc/steersman/pki/ca.crt")


async def use_chart_release(folder, _release):
    file = folder / "secret.binpb"
    async with testing.control_plane() as plane:
        api = plane.api
        await api.secrets.create(Secret.FromString(file.read_bytes()))
        [found] = await release_history.read(api, "web")
        assert (found.revision, found.status, found.chart, found.app_version) == (1, "deployed", "web-1.2.0", "3.4")
        assert (found.values, found.notes) == ('{"size": 2}', "Enjoy.") and "kind: ConfigMap" in found.manifest
        await release_history.set_status(api, found, SUPERSEDED, found.description)
        assert await release_history.read(api, "web") == [replace(found, status=SUPERSEDED)]
        stored = await api.secrets.get("release.web.v1")
    stored.metadata.ClearField("resource_version")
    file.write_bytes(stored.SerializeToString())


# --- labs and machines ------------------------------------------------------------------------------------------------


async def use_lab_state(folder, release):
    lab, found = state_file.read(Lab("shop", base=folder))
    assert state_file.format_version(lab.state) == min(release.format_version, formats.LAB_STATE.version)
    assert (lab.count, lab.control_planes, found.etcd) == (1, 1, False)
    assert (found.node_grace_s, found.log_level, found.offline, found.has_registry) == (20.0, "debug", True, False)
    if release.format_version == 0:
        assert (found.cloud, found.proxy_mode, found.addons) == (False, "iptables", ())
        assert state_file.read(Lab("etcd", base=folder))[1] == replace(found, etcd=True)
    else:
        assert (found.cloud, found.addons) == (True, ("ingress",))
    larger = replace(lab, count=2)
    state_file.write(larger, found)
    assert state_file.read(lab) == (larger, found)
    assert state_file.format_version(lab.state) == formats.LAB_STATE.version

    keys = {name: (lab.pki / name).read_bytes() for name in ("ca.crt", "ca.key", "sa.key", "encryption.yaml")}
    authority = x509.load_pem_x509_certificate(keys["ca.crt"])
    certificates.ensure(larger, authority.not_valid_before_utc + timedelta(days=2))
    assert {name: (lab.pki / name).read_bytes() for name in keys} == keys
    for identity in (lab.pki / "apiserver.pem", larger.nodes[1].pki / "nodeagent.pem"):
        x509.load_pem_x509_certificate(identity.read_bytes()).verify_directly_issued_by(authority)


async def use_virtual_lab(folder, _release):
    with mock.patch.dict("os.environ", {ROOT_VARIABLE: str(folder)}):
        found = virtual.recorded("shop")
        assert (found.driver, found.control_planes, found.nodes) == ("uml", 3, 2)
        assert found.flags == ("--proxy-mode=iptables",)
        UmlDriver(replace(found, nodes=3), folder / "config", Progress())._record()
        assert virtual.recorded("shop") == replace(found, nodes=3)


async def use_machine_settings(folder, _release):
    file = folder / "machine.json"
    found = settings.read(file)
    assert (found.name, found.address, found.members, found.is_complete) == ("a", "127.0.0.1", {"a": "127.0.0.1"}, True)
    assert found.cluster == settings.ClusterSettings("shop", proxy_mode="ipvs", run_mode="self-hosted")
    settings.write(replace(found, apiservers=("127.0.0.2",)), file)
    assert settings.read(file) == replace(found, apiservers=("127.0.0.2",))


async def use_backup(folder, _release):
    described, lab_settings = lab_backup.describe(folder / "lab.backup")
    assert (described.name, described.count, lab_settings.addons) == ("shop", 1, ("ingress",))
    lab, _ = lab_backup.unpack(folder / "lab.backup", Lab("again", base=folder))
    await check_store(lab.control.home / "store")

    cluster = machine_backup.describe(folder / "machine.backup")
    assert cluster.run_mode == "self-hosted"
    places = {"PKI": folder / "pki", "RESTORING": folder / "restoring", "REGISTRIES": folder / "registries.yaml"}
    with mock.patch.multiple(machine_backup, **places), mock.patch.object(settings, "HOME", folder / "home"):
        chosen = settings.MachineSettings("b", "127.0.0.1", cluster, members={"b": "127.0.0.1"})
        machine_backup.unpack(folder / "machine.backup", chosen)
    await check_store(folder / "home" / "store")
    assert (folder / "pki" / "ca.key").read_bytes() == (lab.pki / "ca.key").read_bytes()

    (folder / "lab.backup").unlink()
    archive.write(folder / "lab.backup", {"lab.json": lab.state}, lab_backup.describe)


# --- nodes ------------------------------------------------------------------------------------------------------------


def agent_root(folder):
    """Open the root directory of a node agent as the agent does first."""
    lock_root(NodePaths(folder)).close()
    return NodePaths(folder)


async def use_checkpoints(folder, _release):
    checkpoints = Checkpoints(agent_root(folder).checkpoints)
    [old] = checkpoints.read()
    assert (old.metadata.name, old.spec.containers[0].image) == ("store-x", "steersman")
    [new] = checkpoints.read()
    new.spec.containers[0].image = "other"
    checkpoints.note(old, new)
    await checkpoints.flush()
    assert checkpoints.read() == [new]


async def use_device_allocations(folder, _release):
    file = agent_root(folder).device_plugins / ALLOCATIONS
    [found] = Allocations(file).of_container("uid-web", "main")
    assert (found.resource, found.devices, dict(found.response.envs)) == ("a.test/gpu", ("0", "1"), {"GPUS": "0,1"})
    await Allocations(file).add(replace(found, pod_uid="uid-new", devices=("2",)))
    assert Allocations(file).used("a.test/gpu") == {"0", "1", "2"}


async def use_volume_records(folder, _release):
    paths = agent_root(folder)
    record = records.VolumeRecord("local.steersman", "disk-1", True, False, True, True, True, "shop", "data", "pv-1")
    assert list(records.of_pods(paths)) == [("uid-web", "data", record)]
    assert records.read(paths.staged_volumes / record.key) == record
    records.write(paths.volume("uid-web", "csi", "data"), replace(record, is_complete=False))
    records.remove(paths.staged_volumes / record.key, "staging")
    assert list(records.of_pods(paths)) == [("uid-web", "data", replace(record, is_complete=False))]
    assert list(records.staged(paths)) == []


async def use_log_archive(folder, _release):
    node = NodeLogs(agent_root(folder).root)

    def lines(name):
        text = b"".join(block for file in node.files.files(name) for block in node.files.blocks(file))
        return [line.split(b" ", 3)[3] for line in text.splitlines()]

    pod = node.pod("new")
    node.write(pod, "hello")
    node.remove(pod)
    assert node.files.labels("shop_web_uid-web") == {"app": "web"}
    assert lines("shop_web_uid-web") == [b"started", b"payment received"]
    assert lines("default_new_uid-default-new") == [b"hello"]


async def use_log_export_positions(folder, _release):
    node = NodeLogs(agent_root(folder).root)

    async def exported():
        requests = []
        send = mock.AsyncMock(side_effect=requests.append)
        exporter = Exporter(node.files, folder / "log-export.json", "n1", send)
        while await exporter.export_new():
            pass
        scopes = [scope for request in requests for logs in request.resource_logs for scope in logs.scope_logs]
        return [record.body.string_value for scope in scopes for record in scope.log_records]

    assert await exported() == []
    with node.folders.log("shop", "web", "uid-web", "main", 0).open("a") as log:
        log.write("2026-01-01T00:00:03.000000000Z stdout F shipped\n")
    assert (await exported(), await exported()) == (["shipped"], [])


async def use_local_volumes(folder, _release):
    def opened():
        # The sample has the content of the pool's XFS in its mount point.
        with mock.patch.object(pool.Pool, "_open"), mock.patch.object(pool, "_check_requirements"):
            made = pool.Pool(folder, 0)
        made.close()
        return made

    before = opened()
    [volume], [snapshot] = before.volumes.every(), before.snapshots.every()
    assert (volume.id, volume.bytes, volume.kind, snapshot.source) == (id_of("pv-1"), 2**20, "ext4", volume.id)
    before.volumes.update(volume.id, bytes=2**21)
    before.snapshots.delete(snapshot.id)
    after = opened()
    assert (after.volumes.every(), after.snapshots.every()) == ([replace(volume, bytes=2**21)], [])
    assert (after.owner, after.volumes.image(volume.id).read_text()) == (before.owner, "volume")


async def use_image_cache(folder, _release):
    upstream = mock.MagicMock()
    images = Images(folder, 2**20, upstream, PushedImages(folder / "pushed"))
    old, new = (Reference("registry.test", "web", "manifests", tag) for tag in "12")
    digest = f"sha256:{sha256(b'{}').hexdigest()}"
    upstream.open.return_value.__enter__.return_value.headers = {"Docker-Content-Digest": digest}
    images.digest(new)
    upstream.open.side_effect = Unreachable("the registry is away")
    assert images.digest(old) == images.digest(new) == digest
    assert b"".join(images.blob(old.at(digest)).chunks) == b"{}"


# By format: the position of its first release in releases.txt, and its use.
USES = {
    formats.BACKUP: (1, use_backup),
    formats.CHART_RELEASE: (1, use_chart_release),
    formats.CHECKPOINTS: (1, use_checkpoints),
    formats.CLIENT_CONFIGURATION: (0, use_client_configuration),
    formats.DEVICE_ALLOCATIONS: (1, use_device_allocations),
    formats.IMAGE_CACHE: (1, use_image_cache),
    formats.LAB_STATE: (0, use_lab_state),
    formats.LOCAL_VOLUMES: (1, use_local_volumes),
    formats.LOG_ARCHIVE: (1, use_log_archive),
    formats.LOG_EXPORT_POSITIONS: (1, use_log_export_positions),
    formats.MACHINE_SETTINGS: (1, use_machine_settings),
    formats.STORE_EXPORT: (1, use_store_export),
    formats.STORE_LOG: (0, use_store_log),
    formats.STORE_SNAPSHOT: (0, use_store_snapshot),
    formats.VIRTUAL_LAB: (1, use_virtual_lab),
    formats.VOLUME_RECORDS: (1, use_volume_records),
}
RELEASED = [
    pytest.param(stored, release, id=f"{release.name}-{stored.name}")
    for stored in USES
    for release in releases()[USES[stored][0] :]
]


@pytest.mark.parametrize(("stored", "release"), RELEASED)
async def test_a_sample_of_a_release_opens_whole_and_takes_writes(stored, release):
    with sample(stored, release) as folder:
        await USES[stored][1](folder, release)


@pytest.mark.parametrize("stored", [each for each in USES if USES[each][0] < len(releases())], ids=lambda x: x.name)
async def test_what_the_next_release_writes_is_refused_and_left_unchanged(stored):
    use, last = USES[stored][1], releases()[-1]
    with sample(stored) as folder:
        with as_next_release(stored):
            await use(folder, last)
        before = contents(folder)
        with pytest.raises((UnsupportedFormat, ConfigError, StartError), match=refusal(stored)) as refused:
            await use(folder, last)
        assert contents(folder) == before
    assert str(folder) in str(refused.value) or "secret/release.web.v1 in namespace default" in str(refused.value)


def test_every_format_has_a_use():
    # test_backups_and_history.py has that one, because restic is slow.
    assert set(FORMATS) - set(USES) == {formats.BACKUP_REPOSITORY}


def test_the_page_lists_every_format_with_its_version():
    rows = re.findall(r"^\| ([a-z ]+) \| (\d+) \|", (ROOT / "docs" / "formats.md").read_text(), re.MULTILINE)
    assert sorted(rows) == sorted((each.name, str(each.version)) for each in FORMATS)
