"""Snapshots of the state machine: written concurrently with writes, replaced atomically, verified when read.

A snapshot file is a series of records: a head, then the versions, then a tail with their number, and nothing after it.
The head has the format version. Every future format has to keep that first record readable.
"""

from __future__ import annotations

import os
from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path

from etcd.log_pb2 import LeaseRecord, SnapshotHead, SnapshotTail, SnapshotVersions
from etcd.rpc_pb2 import AlarmMember
from google.protobuf.message import DecodeError
from google.protobuf.unknown_fields import UnknownFieldSet
from steersman._base import atomic_file, formats

from store.lease.table import Lease
from store.membership import Members
from store.mvcc.keyspace import Keyspace
from store.mvcc.version import Version
from store.raft.log.fsync import DataCorrupt, write_all
from store.raft.log.record import SECTOR_BYTES, Corruption, Record, encode_record, read_records
from store.state_machine import StateMachine

KEYS_PER_RECORD = 256
FILE_NAME = "snapshot"


def make_head(state_machine: StateMachine, cluster_id: int, term: int, previous_term: int) -> SnapshotHead:
    """Return the head of a snapshot of the current state. `iter_versions` can run later."""
    return SnapshotHead(
        format_version=formats.STORE_SNAPSHOT.version,
        cluster_id=cluster_id,
        index=state_machine.applied,
        term=term,
        previous_term=previous_term,
        revision=state_machine.keyspace.revision,
        compact_revision=state_machine.keyspace.compact_revision,
        members=state_machine.members.all(),
        removed_members=sorted(state_machine.members.removed),
        leases=[
            LeaseRecord(ID=lease.identifier, TTL=lease.ttl, remaining=lease.remaining)
            for lease in state_machine.leases.all()
        ],
        alarms=[AlarmMember(memberID=who, alarm=what) for who, what in sorted(state_machine.alarms)],
    )


def iter_versions(keyspace: Keyspace, head: SnapshotHead) -> Iterator[SnapshotVersions]:
    """Yield the versions that belong to `head`.

    Writes may go on meanwhile: versions newer than the head are left out. The caller must hold the `history` lock, so
    that nothing is swept.
    """
    keys = keyspace.all_keys()
    for position in range(0, len(keys), KEYS_PER_RECORD):
        record = SnapshotVersions()
        for key in keys[position : position + KEYS_PER_RECORD]:
            for version in keyspace.visible_versions(keyspace.history(key), head.revision, head.compact_revision):
                record.versions.add(kv=version.encoded, sub=version.sub_revision, tombstone=version.is_tombstone)
        yield record


def encode_snapshot(keyspace: Keyspace, head: SnapshotHead) -> Iterator[bytes]:
    """Yield the records of a snapshot file. See `iter_versions` for concurrent writes."""
    first = encode_record(0, head.SerializeToString())
    yield first
    sequence = 1
    count = 0
    size = len(first)
    for versions in iter_versions(keyspace, head):
        record = encode_record(sequence, versions.SerializeToString())
        yield record
        sequence += 1
        count += len(versions.versions)
        size += len(record)
    yield _tail(sequence, count, size)


def _tail(sequence: int, versions: int, size: int) -> bytes:
    """Return the last record after `size` bytes, padded so that the file ends at a sector boundary."""
    padding = 0
    while True:
        record = encode_record(sequence, SnapshotTail(versions=versions, padding=bytes(padding)).SerializeToString())
        if (size + len(record)) % SECTOR_BYTES == 0:
            return record
        padding += 1


class SnapshotFile:
    """The snapshot in a data directory. There is at most one, and it is always complete."""

    def __init__(self, folder: Path) -> None:
        self.path = folder / FILE_NAME
        self._unfinished = folder / f"{FILE_NAME}.new"

    def begin(self) -> int:
        """Open a new file beside the current one and return its descriptor. Raises OSError."""
        return os.open(self._unfinished, os.O_WRONLY | os.O_CREAT | os.O_TRUNC | os.O_CLOEXEC, 0o600)

    def commit(self, descriptor: int) -> None:
        """Sync the new file and replace the current one with it. Raises OSError."""
        try:
            os.fsync(descriptor)
        except OSError:
            self.abort_write(descriptor)
            raise
        os.close(descriptor)
        atomic_file.rename(self._unfinished, self.path)

    def abort_write(self, descriptor: int) -> None:
        """Delete the new file."""
        os.close(descriptor)
        self._unfinished.unlink(missing_ok=True)

    def write(self, records: Iterator[bytes]) -> None:
        """Write all records and commit. Raises OSError; then the current file stays."""
        descriptor = self.begin()
        try:
            for record in records:
                write_all(descriptor, record)
        except BaseException:
            self.abort_write(descriptor)
            raise
        self.commit(descriptor)

    def exists(self) -> bool:
        """Return whether there is a snapshot."""
        return self.path.exists()

    def load(self) -> tuple[SnapshotHead, StateMachine]:
        """Read the snapshot. Raises DataCorrupt, UnsupportedFormat or OSError."""
        return load(self.path)


def _records(path: Path, data: bytes) -> Iterator[Record]:
    for sequence, record in enumerate(read_records(data)):
        if isinstance(record, Corruption):
            raise DataCorrupt(path, record.offset, record.reason)
        if record.sequence != sequence:
            raise DataCorrupt(path, record.start, f"expected record {sequence}, found {record.sequence}")
        yield record


def check_format(data: bytes, path: Path) -> None:
    """Raise UnsupportedFormat if a newer release has written `data`. Corruption is left to `parse`."""
    first = next(read_records(data), None)
    if isinstance(first, Record):
        with suppress(DecodeError):
            formats.STORE_SNAPSHOT.check(SnapshotHead.FromString(first.payload).format_version or None, path)


def load(path: Path) -> tuple[SnapshotHead, StateMachine]:
    """Read and verify a snapshot file.

    Raises:
        DataCorrupt: the file is corrupt or incomplete.
        UnsupportedFormat: a newer release has written it.
        OSError: the file cannot be read.
    """
    return parse(path.read_bytes(), path)


def parse(data: bytes, path: Path) -> tuple[SnapshotHead, StateMachine]:
    """Parse and verify `data`, the content of `path`. Raises DataCorrupt or UnsupportedFormat."""
    check_format(data, path)
    records = list(_records(path, data))
    if len(records) < 2:
        raise DataCorrupt(path, 0, "the snapshot is incomplete")
    record = records[0]
    versions: list[Version] = []
    try:
        head = SnapshotHead.FromString(record.payload)
        for record in records[1:-1]:
            for stored in SnapshotVersions.FromString(record.payload).versions:
                versions.append(Version.decode(stored.kv, stored.sub))
        record = records[-1]
        tail = SnapshotTail.FromString(record.payload)
    except DecodeError as error:
        raise DataCorrupt(path, record.start, "the record cannot be decoded") from error
    if len(UnknownFieldSet(tail)):
        raise DataCorrupt(path, record.end, "the file ends before its tail")
    if tail.versions != len(versions):
        raise DataCorrupt(path, record.start, f"expected {tail.versions} versions, found {len(versions)}")
    return head, _restore_state_machine(head, versions)


def _restore_state_machine(head: SnapshotHead, versions: list[Version]) -> StateMachine:
    state_machine = StateMachine(Members(head.members, head.removed_members))
    state_machine.applied = head.index
    state_machine.keyspace.load(versions, head.revision, head.compact_revision)
    for record in head.leases:
        state_machine.leases.restore(Lease(record.ID, record.TTL, record.remaining))
    for version in state_machine.keyspace.live.values():
        state_machine.leases.move(version.key, 0, version.lease)
    state_machine.alarms = {(alarm.memberID, alarm.alarm) for alarm in head.alarms}
    return state_machine
