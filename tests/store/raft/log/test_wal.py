"""The write-ahead log: synced frames survive, a torn tail is truncated, other corruption stops the start."""

from __future__ import annotations

import errno
import os
from pathlib import Path
from typing import Any

import pytest
from etcd.log_pb2 import Frame, HardState, Identity, LogEntry

from store.data_dir import DataDir
from store.raft.log import wal as wals
from store.raft.log.fsync import DataCorrupt
from store.raft.log.record import Record, read_records
from store.raft.log.snapshot import SnapshotFile
from store.raft.log.wal import RecoveredLog, WriteAheadLog

IDENTITY = Identity(cluster_id=1, member_id=2, name="one")


def new(folder: Path) -> WriteAheadLog:
    log = WriteAheadLog(folder / "wal")
    log.create(IDENTITY)
    return log


def entry(index: int, term: int = 1, command: bytes = b"command") -> LogEntry:
    return LogEntry(index=index, term=term, command=command)


def recovered(folder: Path) -> RecoveredLog:
    log = WriteAheadLog(folder / "wal")
    try:
        return log.recover()
    finally:
        log.close()


def the_file(folder: Path) -> Path:
    return max((folder / "wal").glob("*.wal"))


def filled(folder: Path, count: int = 5) -> list[int]:
    """Write a log of `count` frames with one entry each; return the size of the file after each."""
    log = new(folder)
    sizes = []
    for index in range(1, count + 1):
        log.append(Frame(entries=[entry(index)], state=HardState(term=index, voted_for="a")))
        sizes.append(the_file(folder).stat().st_size)
    log.close()
    return sizes


def test_appended_entries_are_read_back(tmp_path: Path) -> None:
    log = new(tmp_path)
    log.append(Frame(entries=[entry(1), entry(2)], state=HardState(term=3, voted_for="b", commit=1)))
    log.append(Frame(cut_from=2, entries=[entry(2, term=4, command=b"other")]))
    log.close()
    found = recovered(tmp_path)
    assert found.identity == IDENTITY
    assert found.entries == [(b"command", 1, 1), (b"other", 2, 4)]
    assert (found.state.term, found.state.voted_for, found.cut_bytes) == (3, "b", 0)


def test_a_restart_of_the_log_drops_earlier_entries(tmp_path: Path) -> None:
    log = new(tmp_path)
    log.append(Frame(entries=[entry(1), entry(2)]))
    log.append(Frame(restart=True, entries=[entry(90), entry(91)]))
    log.close()
    assert [index for _, index, _ in recovered(tmp_path).entries] == [90, 91]


def test_the_log_can_be_cut_at_every_byte_of_its_last_frames(tmp_path: Path) -> None:
    sizes = filled(tmp_path)
    path = the_file(tmp_path)
    whole = path.read_bytes()
    for size in range(sizes[-4], sizes[-1]):
        path.write_bytes(whole[:size])
        found = recovered(tmp_path)
        kept = sum(end <= size for end in sizes)
        assert len(found.entries) == kept and found.cut_bytes == size - sizes[kept - 1]
        assert path.stat().st_size == sizes[kept - 1]
        assert found.state.term == kept
    log = WriteAheadLog(tmp_path / "wal")
    log.recover()
    log.append(Frame(entries=[entry(5)]))
    log.close()
    assert len(recovered(tmp_path).entries) == 5


def test_a_file_without_its_first_frame_is_damage(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """A file gets its final name when its first frame is durable, so no crash leaves a shorter one."""
    monkeypatch.setattr(wals, "SEGMENT_BYTES", 300)
    filled(tmp_path, 20)
    path = the_file(tmp_path)
    whole = path.read_bytes()
    first = next(piece for piece in read_records(whole) if isinstance(piece, Record))
    for size in range(first.end):
        path.write_bytes(whole[:size])
        with pytest.raises(DataCorrupt) as refused:
            recovered(tmp_path)
        assert refused.value.path == path
    path.write_bytes(whole[: first.end])
    assert recovered(tmp_path).identity == IDENTITY


def test_sectors_that_never_arrived_are_a_torn_write(tmp_path: Path) -> None:
    log = new(tmp_path)
    log.append(Frame(entries=[entry(1)]))
    size = the_file(tmp_path).stat().st_size
    log.append(Frame(entries=[entry(2, command=os.urandom(4000))]))
    log.close()
    path = the_file(tmp_path)
    data = bytearray(path.read_bytes())
    data[1024:2048] = bytes(1024)
    path.write_bytes(data)
    found = recovered(tmp_path)
    assert len(found.entries) == 1 and found.cut_bytes == len(data) - size


def test_every_flipped_bit_is_noticed(tmp_path: Path) -> None:
    """Also in the last frame: it was acknowledged, and a flipped bit does not look like a torn write."""
    sizes = filled(tmp_path, 3)
    path = the_file(tmp_path)
    whole = path.read_bytes()
    assert len(whole) == sizes[-1]
    for place in range(len(whole)):
        for bit in range(8):
            data = bytearray(whole)
            data[place] ^= 1 << bit
            path.write_bytes(data)
            with pytest.raises(DataCorrupt) as refused:
                recovered(tmp_path)
            assert refused.value.path == path
            assert refused.value.offset <= place
            assert str(path) in str(refused.value) and "steer store restore" in str(refused.value)


def test_a_missing_segment_is_noticed(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(wals, "SEGMENT_BYTES", 300)
    filled(tmp_path, 20)
    segments = sorted((tmp_path / "wal").glob("*.wal"))
    assert len(segments) > 3
    segments[1].unlink()
    with pytest.raises(DataCorrupt, match="expected record"):
        recovered(tmp_path)


def test_a_torn_write_in_an_earlier_segment_is_damage(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(wals, "SEGMENT_BYTES", 300)
    filled(tmp_path, 20)
    first = min((tmp_path / "wal").glob("*.wal"))
    first.write_bytes(first.read_bytes()[:-3])
    with pytest.raises(DataCorrupt):
        recovered(tmp_path)


def test_deleting_old_segments_keeps_term_and_vote(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(wals, "SEGMENT_BYTES", 300)
    log = new(tmp_path)
    log.append(Frame(state=HardState(term=9, voted_for="c")))
    for index in range(1, 40):
        log.append(Frame(entries=[entry(index)]))
    before = log.size()
    log.remove_before(30)
    assert log.size() < before
    log.close()
    found = recovered(tmp_path)
    assert found.entries[0][1] <= 30 and found.entries[-1][1] == 39
    assert (found.state.term, found.state.voted_for) == (9, "c")
    assert found.identity == IDENTITY


def test_an_unfinished_segment_is_ignored(tmp_path: Path) -> None:
    filled(tmp_path, 2)
    (tmp_path / "wal" / "0000000000000002.wal-new").write_bytes(b"half")
    assert len(recovered(tmp_path).entries) == 2


def test_after_a_failed_sync_the_log_is_not_used_again(tmp_path: Path) -> None:
    """After a failed fsync the kernel drops the dirty pages, so a retry would report success for lost data."""
    failing = False

    def sync(descriptor: int) -> None:
        if failing:
            raise OSError(errno.EIO, "the disk says no")
        os.fdatasync(descriptor)

    log = WriteAheadLog(tmp_path / "wal", sync)
    log.create(IDENTITY)
    log.append(Frame(entries=[entry(1)]))
    failing = True
    with pytest.raises(OSError, match="the disk says no"):
        log.append(Frame(entries=[entry(2)]))
    failing = False
    with pytest.raises(OSError, match="unusable after a failed"):
        log.append(Frame(entries=[entry(3)]))
    log.close()


@pytest.mark.parametrize("code", [errno.ENOSPC, errno.EIO])
def test_a_frame_whose_sync_failed_is_neither_retried_nor_recovered(tmp_path: Path, code: int) -> None:
    failures: list[OSError] = []

    def sync(descriptor: int) -> None:
        if failures:
            raise failures.pop()
        os.fdatasync(descriptor)

    log = WriteAheadLog(tmp_path / "wal", sync)
    log.create(IDENTITY)
    log.append(Frame(entries=[entry(1)]))
    failures.append(OSError(code, os.strerror(code)))
    for _ in range(2):
        with pytest.raises(OSError) as raised:
            log.append(Frame(entries=[entry(2)]))
        assert not isinstance(raised.value, wals.FrameRefused)
    log.close()
    assert [index for _, index, _ in recovered(tmp_path).entries] == [1]


class Steps:
    """Records the operations on the disk, in order."""

    def __init__(self, monkeypatch: pytest.MonkeyPatch) -> None:
        self.done: list[str] = []
        monkeypatch.setattr(os, "fsync", self._noting("sync {}", os.fsync))
        monkeypatch.setattr(WriteAheadLog.__init__, "__defaults__", (self._noting("sync {}", os.fdatasync),))
        monkeypatch.setattr(os, "replace", self._noting("name {}", os.replace))

    def _noting(self, text: str, call: Any) -> Any:
        def noted(what: int | Path, *rest: Path) -> None:
            path = Path(f"/proc/self/fd/{what}").readlink() if isinstance(what, int) else Path(what)
            self.done.append(text.format(path.name))
            call(what, *rest)

        return noted


def test_files_and_frames_are_synced_before_they_are_used(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    steps = Steps(monkeypatch)
    directory = DataDir(tmp_path / "new" / "data")
    directory.create(IDENTITY)
    directory.close()
    file = "0000000000000001.wal-new"
    # The file, its name, and the folders up to one that existed before.
    assert steps.done[:4] == [f"sync {file}", f"name {file}", "sync wal", "sync member"]
    assert {"sync data", "sync new"} <= set(steps.done[4:])
    steps.done.clear()
    log = WriteAheadLog(tmp_path / "new" / "data" / "member" / "wal")
    log.recover()
    log.append(Frame(entries=[entry(1)]))
    assert steps.done == ["sync 0000000000000001.wal"]
    steps.done.clear()
    log.rotate()
    file = "0000000000000002.wal-new"
    assert steps.done == [f"sync {file}", f"name {file}", "sync wal"]
    log.close()
    steps.done.clear()
    SnapshotFile(tmp_path).write(iter([b"whole"]))
    assert steps.done == ["sync snapshot.new", "name snapshot.new", f"sync {tmp_path.name}"]
