"""A member serves reads on a full disk, and exits on a failing one. Acknowledged writes are never lost."""

from __future__ import annotations

import contextlib
import os
from collections.abc import Iterator
from pathlib import Path

import pytest
from etcd import rpc_pb2 as pb
from etcd.log_pb2 import Frame

from host.subprocesses import CommandFailed, run
from store.maintenance import maintenance_client
from store.raft.log.record import HEADER_BYTES
from store.raft.log.wal import WriteAheadLog
from tests.store.client import Client, Refused
from tests.store.cluster import TestCluster
from tests.store.process import StoreProcess
from tests.support.eventually import eventually

pytestmark = pytest.mark.root


class Tmpfs:
    """A file system in memory whose size can be changed."""

    def __init__(self, path: Path, mebibytes: int) -> None:
        self.path = path
        path.mkdir()
        run("mount", "-t", "tmpfs", "-o", f"size={mebibytes}m", "tmpfs", path)

    def grow(self, mebibytes: int) -> None:
        run("mount", "-o", f"remount,size={mebibytes}m", self.path)

    def fill(self) -> None:
        """Take all free space, as another program would."""
        with contextlib.suppress(OSError), (self.path / "filler").open("ab", buffering=0) as file:
            while True:
                file.write(bytes(64 * 1024))

    def free(self) -> None:
        (self.path / "filler").unlink()

    def remove(self) -> None:
        run("umount", "--lazy", self.path)


class ThinDisk:
    """An ext4 file system on a thin-provisioned disk: when the real space is exhausted, writes are lost.

    The kernel accepts writes as usual, and only a sync reports that they did not arrive.
    """

    def __init__(self, folder: Path, mebibytes: int) -> None:
        self._store = Tmpfs(folder / "thin", mebibytes)
        self._image = self._store.path / "disk"
        self.path = folder / "disk"
        self.path.mkdir()
        try:
            run("truncate", "-s", "64M", self._image)
            run("mkfs.ext4", "-q", "-F", "-m", "0", "-J", "size=4", "-E", "lazy_itable_init=0", self._image)
            self.mount()
        except BaseException:
            self._store.remove()
            raise

    def mount(self) -> None:
        run("mount", "-o", "loop", self._image, self.path)

    def unmount(self) -> None:
        run("umount", self.path)

    def repair(self) -> None:
        """Provide the missing space, and check the file system as after a crash."""
        self.unmount()
        # A mount namespace that another test made meanwhile keeps the failed file system mounted, so use a copy.
        failed, self._image = self._image, self.path.with_name("repaired")
        run("cp", failed, self._image)
        with contextlib.suppress(CommandFailed):
            # Its exit code says whether there was anything to repair.
            run("e2fsck", "-p", "-f", self._image)
        self.mount()

    def remove(self) -> None:
        with contextlib.suppress(CommandFailed):
            self.unmount()
        self._store.remove()


@pytest.fixture
def tmpfs(tmp_path: Path) -> Iterator[Tmpfs]:
    made = Tmpfs(tmp_path / "full", 8)
    try:
        yield made
    finally:
        made.remove()


@pytest.fixture
def thin_disk(tmp_path: Path) -> Iterator[ThinDisk]:
    made = ThinDisk(tmp_path, 12)
    try:
        yield made
    finally:
        made.remove()


async def writes_until_it_ends(client: Client, bytes_each: int) -> list[bytes]:
    """Put keys until a put fails; return the acknowledged ones."""
    acknowledged: list[bytes] = []
    with contextlib.suppress(Refused):
        while len(acknowledged) < 20_000:
            key = b"k%05d" % len(acknowledged)
            await client.put(key, key.ljust(bytes_each, b"."), timeout=10, wait_for_server=False)
            acknowledged.append(key)
    return acknowledged


async def holds(client: Client, acknowledged: list[bytes]) -> None:
    found = {kv.key: kv.value.rstrip(b".") for kv in (await client.range(b"k", b"l")).kvs}
    lost = [key for key in acknowledged if found.get(key) != key]
    assert not lost, f"{len(lost)} of {len(acknowledged)} acknowledged writes are lost"


async def ready(process: StoreProcess, client: Client) -> None:
    async def answers() -> bool:
        with contextlib.suppress(Refused):
            await client.put(b"ready")
            return True
        return False

    process.start()
    await eventually(answers, 20)


async def test_a_file_that_may_not_grow_ends_the_member_and_loses_nothing(tmp_path: Path) -> None:
    process = StoreProcess(tmp_path / "data")
    client = Client(process.target)
    try:
        process.start(file_kib_max=300)
        await client.put(b"first")
        acknowledged = await writes_until_it_ends(client, 1000)
        assert 100 < len(acknowledged) < 1000
        assert process.wait() == 1
        assert "member failed" in process.output() and "File too large" in process.output()
        await ready(process, client)
        await holds(client, acknowledged)
    finally:
        await client.close()
        process.kill()
        # pytest shows it after a failure.
        print(process.output()[-4000:])


async def accepts(client: Client, key: bytes = b"room") -> bool:
    with contextlib.suppress(Refused):
        await client.put(key)
        return True
    return False


async def alarmed(client: Client) -> list[int]:
    return [alarm.memberID for alarm in (await client.call("Maintenance", "Alarm", pb.AlarmRequest())).alarms]


def fill_last_page(process: StoreProcess) -> None:
    """Append empty frames until the last page of the log has no room for the frame of a new term."""
    log = WriteAheadLog(process.folder / "member" / "wal")
    log.recover()
    while -log.size() % os.sysconf("SC_PAGESIZE") >= HEADER_BYTES:
        log.append(Frame())
    log.close()


def lose_reserve(process: StoreProcess) -> None:
    """Leave the log as an older release does, or a file system that cannot allocate in advance."""
    for file in (process.folder / "member" / "wal").iterdir():
        os.truncate(file, file.stat().st_size)


@pytest.mark.parametrize("has_reserve", [True, False])
async def test_a_member_serves_reads_on_a_full_disk_and_resumes(tmpfs: Tmpfs, has_reserve: bool) -> None:
    # Its output goes to the full disk too.
    process = StoreProcess(tmpfs.path / "data")
    client = Client(process.target)
    try:
        await ready(process, client)
        watch = await client.watch(b"room")
        if not has_reserve:
            lose_reserve(process)
        tmpfs.fill()
        with process.log.open("ab", buffering=0) as log, contextlib.suppress(OSError):
            while True:
                log.write(b" ")
        acknowledged = await writes_until_it_ends(client, 300)
        with pytest.raises(Refused, match="database space exceeded: the disk is full"):
            await client.put(b"refused")
        await holds(client, acknowledged)
        assert await alarmed(client) == [(await client.status()).header.member_id]
        with maintenance_client.channel(process.target, None) as channel:
            [line] = maintenance_client.alarms(channel)
        assert "the disk of the member default at 127.0.0.1 is full" in line

        tmpfs.free()
        await eventually(lambda: accepts(client))
        assert not await alarmed(client)
        assert len(await watch.events(1)) == 1

        # The last write before a crash is committed, but the log does not say so yet.
        await client.put(b"k-last", b"k-last")
        process.kill()
        if not has_reserve:
            fill_last_page(process)
            lose_reserve(process)
        tmpfs.fill()
        process.start()
        await holds(client, [*acknowledged, b"k-last"])
        assert await client.get(b"refused") is None
        acknowledged += await writes_until_it_ends(client, 30_000)
        assert await alarmed(client)
        tmpfs.free()
        await eventually(lambda: accepts(client))
        process.kill()
        await ready(process, client)
        await holds(client, [*acknowledged, b"k-last"])
    finally:
        await client.close()
        process.kill()
        # pytest shows it after a failure.
        print(process.output()[-4000:])


async def test_a_sync_that_fails_ends_the_member_and_loses_nothing(tmp_path: Path, thin_disk: ThinDisk) -> None:
    process = StoreProcess(thin_disk.path / "data")
    process.log = tmp_path / "store.log"
    client = Client(process.target)
    try:
        await ready(process, client)
        acknowledged = await writes_until_it_ends(client, 20_000)
        assert len(acknowledged) > 50
        assert process.wait() == 1
        assert "member failed" in process.output()
        # The file system has free space; only the disk below it has not.
        usage = run("df", "--output=avail", "-k", thin_disk.path)
        assert int(usage.split()[1]) > 10_000
        thin_disk.repair()
        await ready(process, client)
        await holds(client, acknowledged)
    finally:
        await client.close()
        process.kill()
        # pytest shows it after a failure.
        print(process.output()[-4000:])


async def leads(cluster: TestCluster, name: str) -> bool:
    """Transfer leadership to the member; return whether it leads."""
    leader = await cluster.leader()
    if leader != name:
        request = pb.MoveLeaderRequest(targetID=(await cluster.ids())[name])
        with contextlib.suppress(Refused):
            await cluster.client(leader).call("Maintenance", "MoveLeader", request)
    return leader == name


@pytest.mark.slow
async def test_one_full_disk_of_three_stops_nothing_and_two_stop_writes_only(tmp_path: Path, tmpfs: Tmpfs) -> None:
    cluster = TestCluster(tmp_path)
    second = Tmpfs(tmp_path / "second", 32)
    try:
        for name, disk in (("b", tmpfs), ("c", second)):
            cluster.members[name].folder = disk.path / "data"
        cluster.start()
        await eventually(lambda: leads(cluster, "b"), 20)
        ids, client = await cluster.ids(), cluster.client("a")
        acknowledged: list[bytes] = []

        async def write(size: int) -> None:
            key = b"k%05d" % len(acknowledged)
            # An election may fail a write.
            with contextlib.suppress(Refused):
                await client.put(key, key.ljust(size, b"."))
                acknowledged.append(key)

        async def has_handed_over() -> bool:
            if not (status := await client.status()).errors:
                await write(50_000)
            return status.leader in (ids["a"], ids["c"]) and f"memberID:{ids['b']} disk is full" in status.errors

        async def is_blocked() -> bool:
            await write(500_000)
            try:
                await cluster.client("b").get(b"room")
            except Refused as refused:
                return "the disk of this member is full" in str(refused.text)
            return False

        async def is_refused() -> bool:
            try:
                await client.put(b"more", bytes(50_000))
            except Refused as refused:
                return refused.code.name == "RESOURCE_EXHAUSTED"
            return False

        async def is_readable(name: str) -> bool:
            with contextlib.suppress(Refused):
                await holds(cluster.client(name), acknowledged)
                return True
            return False

        tmpfs.fill()
        await eventually(has_handed_over, 30)
        # The others write on, beyond the reserve of the full member.
        await eventually(is_blocked, 60)
        await eventually(lambda: accepts(client), 20)
        second.fill()
        await eventually(is_refused, 30)
        await eventually(lambda: is_readable("a"), 20)
        second.free()
        tmpfs.grow(50)
        await eventually(lambda: accepts(cluster.client("b")), 30)
        await eventually(lambda: is_readable("b"), 20)
        assert all(process.is_up for process in cluster.members.values())
    finally:
        await cluster.close()
        second.remove()
