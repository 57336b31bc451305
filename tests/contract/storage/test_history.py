"""The history of changes on every storage: several writers, bounds, and gaps."""

from __future__ import annotations

import asyncio
from datetime import UTC, datetime, timedelta
from pathlib import Path

import pytest
from steersman import kinds
from steersman.clock import RealClock
from steersman.core.v1 import ConfigMap
from steersman.history.v1.history_pb2 import Change

from apiserver.authn.user import User
from apiserver.history import recorder as recording
from apiserver.history.log import HistoryLog
from apiserver.history.recorder import HistoryRecorder
from apiserver.history.segments import DELETIONS, UPDATES
from apiserver.storage.etcd import EtcdStorage, open_channels
from apiserver.storage.interface import Storage
from tests.apiserver.objects import config_map
from tests.store.process import StoreProcess
from tests.support.eventually import eventually

USER, KIND = User("eve", ()), kinds.of(ConfigMap)
MB = 1024 * 1024


class EarlierClock(RealClock):
    def now(self) -> datetime:
        return datetime.now(UTC) - timedelta(seconds=recording.AGE_MAX_S + 60)


@pytest.fixture(autouse=True)
async def empty(storage: Storage) -> None:
    await HistoryLog(storage).purge(lambda _: True)


def delete(recorder: HistoryRecorder, name: str, size: int = 1) -> None:
    obj = config_map(name, a="x" * size)
    recorder.deleted(USER, KIND, obj, obj.SerializeToString(), 1)


async def update_often(recorder: HistoryRecorder, count: int) -> None:
    """Record updates of 20 kB each."""
    for number in range(count):
        old, new = (config_map(f"u{number}", a=letter * 10_000) for letter in "xy")
        recorder.updated(USER, KIND, old, new, (old.SerializeToString(), new.SerializeToString()), 1)
        await recorder.flush()


async def stored(storage: Storage, log: str) -> list[Change]:
    return [change async for segment in HistoryLog(storage).scan(log) for change in segment.changes]


async def size_of(storage: Storage) -> int:
    return sum(len(each.key) + len(each.value) for each in (await storage.list("/history/")).items)


async def test_several_apiservers_append_at_once(storage: Storage) -> None:
    async def write(writer: int) -> None:
        recorder = HistoryRecorder(storage, RealClock(), MB)
        for number in range(10):
            delete(recorder, f"c{writer}-{number}")
            await recorder.flush()

    await asyncio.gather(*map(write, range(4)))
    changes, log = await stored(storage, DELETIONS), HistoryLog(storage)
    assert len({change.name for change in changes}) == len({change.number for change in changes}) == 40
    for change in changes:
        segment = await log.segment_with(change.number)
        assert segment is not None
        versions = await log.versions(segment, "configmaps")
        assert ConfigMap.FromString(versions[change.number].before).metadata.name == change.name


async def test_a_burst_larger_than_a_request_is_stored_whole(storage: Storage) -> None:
    recorder = HistoryRecorder(storage, RealClock(), 64 * MB)
    for number in range(600):
        delete(recorder, f"c{number}", 1_450_000 if number == 300 else 2000)
    await recorder.flush()
    assert [change.name for change in await stored(storage, DELETIONS)] == [f"c{number}" for number in range(600)]


async def test_updates_push_out_the_oldest_updates_and_no_deletion(storage: Storage) -> None:
    recorder = HistoryRecorder(storage, RealClock(), 400_000)
    delete(recorder, "precious")
    await update_often(recorder, 30)
    assert 150_000 < await size_of(storage) < 201_000
    assert (await stored(storage, UPDATES))[-1].name == "u29"
    assert [change.name for change in await stored(storage, DELETIONS)] == ["precious"]


async def test_old_changes_expire(storage: Storage, monkeypatch: pytest.MonkeyPatch) -> None:
    for name, clock in (("old", EarlierClock()), ("new", RealClock())):
        recorder = HistoryRecorder(storage, clock, MB)
        delete(recorder, name)
        await recorder.flush()
    monkeypatch.setattr(recording, "EXPIRY_CHECK_S", 0.01)
    running = asyncio.create_task(recorder.run())

    async def has_only_new() -> bool:
        return [change.name for change in await stored(storage, DELETIONS)] == ["new"]

    try:
        await eventually(has_only_new)
    finally:
        running.cancel()
        await asyncio.wait([running])


async def test_dropped_changes_leave_a_mark(storage: Storage, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(recording, "PENDING_BYTES_MAX", 3000)
    recorder = HistoryRecorder(storage, RealClock(), MB)
    for name in ("kept", "dropped"):
        delete(recorder, name, 2000)
    await recorder.flush()
    assert [change.name for change in await stored(storage, DELETIONS)] == ["kept"]
    assert (await recorder.log.head())[0].HasField("gap_time")


@pytest.mark.parametrize("storage", ["memory"], indirect=True)
async def test_the_history_takes_a_small_share_of_a_small_quota(tmp_path: Path) -> None:
    process = StoreProcess(tmp_path / "data", "--quota-backend-bytes", str(4 * MB)).start()
    [channel] = open_channels([f"http://{process.target}"], authority=None, certificate=None, key=None)
    try:
        small = EtcdStorage([channel])
        await update_often(HistoryRecorder(small, RealClock(), 64 * MB), 20)
        assert 0 < await size_of(small) < 4 * MB / recording.QUOTA_PARTS / 2
    finally:
        await channel.close()
        process.kill()
