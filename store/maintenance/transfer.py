"""Moves all keys of a store to another one, in a file: between this store and real etcd, in both directions.

Revisions have a meaning for clients: the version of an object is the revision of its last change. The new store gets
other revisions, all of them higher than the old ones, and forgets the time before. So a client that goes on with an old
revision is told that it is too old, and reads everything again; it never takes old data for new.

    steer store export FILE     header (revision, number of keys), keys with values, SHA-256 of it all
    steer store import FILE     into an empty store
"""

from __future__ import annotations

import hashlib
import struct
from collections import deque
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any, BinaryIO

import grpc
from etcd.kv_pb2 import KeyValue
from etcd.rpc_pb2 import (
    CompactionRequest,
    CompactionResponse,
    DeleteRangeRequest,
    DeleteRangeResponse,
    PutRequest,
    PutResponse,
    RangeRequest,
    RangeResponse,
)
from google.protobuf.message import Message
from steersman._base import atomic_file, formats

from store.raft.log.fsync import DataCorrupt

# The first line is this and the format version.
MAGIC = b"steersman store export "
FIRST_LINE_BYTES_MAX = 64
ALL = b"\0"
PAGE_KEYS = 500
# Requests that are sent before the first is answered.
CONCURRENT = 64
TIMEOUT_S = 30.0
# Written and deleted to raise the revision of an empty store.
COUNTER = b"steersman-import"
VALUE_BYTES_MAX = 64 * 1024 * 1024

_HEAD, _LENGTH = struct.Struct(">QQ"), struct.Struct(">I")


class TransferRefused(Exception):
    """The keys cannot be moved; the message says why. The store was not changed."""


def _call(member: grpc.Channel, method: str, response: type[Message]) -> Any:
    def serialize(message: Message) -> bytes:
        return message.SerializeToString()

    return member.unary_unary(
        f"/etcdserverpb.KV/{method}", request_serializer=serialize, response_deserializer=response.FromString
    )


def export(member: grpc.Channel, path: Path) -> int:
    """Write all keys of a store to a file, as they are at one revision; return their number.

    Raises:
        grpc.RpcError: the member does not respond.
        TransferRefused: a key has a lease, which would end with the old store.
        OSError: the file cannot be written, or exists.
    """
    read = _call(member, "Range", RangeResponse)
    start = read(RangeRequest(key=ALL, range_end=ALL, count_only=True), timeout=TIMEOUT_S)
    revision, count = start.header.revision, start.count
    with atomic_file.writing(path, mode=atomic_file.PRIVATE, replace=False) as file:
        digest = hashlib.sha256()

        def write(data: bytes) -> None:
            digest.update(data)
            file.write(data)

        write(MAGIC + b"%d\n" % formats.STORE_EXPORT.version + _HEAD.pack(revision, count))
        for pair in _pairs(read, revision):
            if pair.lease:
                raise TransferRefused(f"the key {pair.key!r} has a lease, which cannot be moved")
            data = KeyValue(key=pair.key, value=pair.value).SerializeToString()
            write(_LENGTH.pack(len(data)) + data)
        file.write(digest.digest())
    return int(count)


def _pairs(read: Any, revision: int) -> Iterator[KeyValue]:
    """Yield all keys with their values at a revision."""
    key = ALL
    while True:
        page = read(RangeRequest(key=key, range_end=ALL, limit=PAGE_KEYS, revision=revision), timeout=TIMEOUT_S)
        yield from page.kvs
        if not page.more:
            return
        key = page.kvs[-1].key + b"\0"


def _read(file: BinaryIO, size: int, digest: hashlib._Hash, path: Path) -> bytes:
    data = file.read(size)
    if len(data) < size:
        raise DataCorrupt(path, file.tell(), "the file ends too early")
    digest.update(data)
    return data


def _read_first_line(file: BinaryIO, path: Path) -> bytes:
    line = file.readline(FIRST_LINE_BYTES_MAX)
    if not line.startswith(MAGIC) or not line.endswith(b"\n"):
        raise DataCorrupt(path, 0, "this is not a file of steer store export")
    formats.STORE_EXPORT.check(line[len(MAGIC) : -1].decode(errors="replace"), path)
    return line


def _revision(path: Path) -> int:
    """Return the revision in a file."""
    with path.open("rb") as file:
        _read_first_line(file, path)
        revision, _ = _HEAD.unpack(_read(file, _HEAD.size, hashlib.sha256(), path))
    return int(revision)


def _exported(path: Path) -> Iterator[KeyValue]:
    """Yield the keys in a file with their values. The last one comes before the checksum is compared."""
    with path.open("rb") as file:
        digest = hashlib.sha256(_read_first_line(file, path))
        _, count = _HEAD.unpack(_read(file, _HEAD.size, digest, path))
        for _ in range(count):
            [length] = _LENGTH.unpack(_read(file, _LENGTH.size, digest, path))
            if length > VALUE_BYTES_MAX:
                raise DataCorrupt(path, file.tell(), "a value is too long")
            yield KeyValue.FromString(_read(file, length, digest, path))
        if file.read(digest.digest_size + 1) != digest.digest():
            raise DataCorrupt(path, file.tell(), "the content does not match its SHA-256")


def import_keys(member: grpc.Channel, path: Path, *, report: Callable[[int], None] = lambda _count: None) -> int:
    """Write the keys of a file into an empty store; return their number.

    Args:
        member: a member of the store.
        path: the file.
        report: called with the number of keys that are written.

    Raises:
        grpc.RpcError: the member does not respond. The store has to be emptied before another attempt.
        TransferRefused: the store is not empty.
        DataCorrupt: the file is damaged. Then nothing was written.
        UnsupportedFormat: a newer release has written the file.
        OSError: it cannot be read.
    """
    revision = _revision(path)
    for _ in _exported(path):
        pass
    read, put = _call(member, "Range", RangeResponse), _call(member, "Put", PutResponse)
    now = read(RangeRequest(key=ALL, range_end=ALL, count_only=True), timeout=TIMEOUT_S)
    if now.count:
        raise TransferRefused(f"the store has {now.count} keys already; keys can only be imported into an empty one")
    _add_revisions(member, revision - now.header.revision)
    written = _send(put, (PutRequest(key=pair.key, value=pair.value) for pair in _exported(path)), report)
    _compact(member)
    return written


def advance(member: grpc.Channel, revision: int) -> None:
    """Raise the revision of a store above a number, with a write for each, and compact it. Raises grpc.RpcError."""
    _add_revisions(member, max(1, revision - _current_revision(member)))
    _compact(member)


def _current_revision(member: grpc.Channel) -> int:
    return int(_call(member, "Range", RangeResponse)(RangeRequest(key=COUNTER), timeout=TIMEOUT_S).header.revision)


def _add_revisions(member: grpc.Channel, count: int) -> None:
    _send(_call(member, "Put", PutResponse), (PutRequest(key=COUNTER) for _ in range(count)))
    _call(member, "DeleteRange", DeleteRangeResponse)(DeleteRangeRequest(key=COUNTER), timeout=TIMEOUT_S)


def _compact(member: grpc.Channel) -> None:
    """Make watches from a revision of the old store fail."""
    request = CompactionRequest(revision=_current_revision(member), physical=True)
    _call(member, "Compact", CompactionResponse)(request, timeout=TIMEOUT_S)


def _send(put: Any, requests: Iterator[PutRequest], report: Callable[[int], None] = lambda _count: None) -> int:
    """Send requests, some at a time; each gets a revision of its own. Return their number."""
    waiting: deque[Any] = deque()
    count = 0
    for request in requests:
        if len(waiting) >= CONCURRENT:
            waiting.popleft().result()
        waiting.append(put.future(request, timeout=TIMEOUT_S))
        count += 1
        if count % PAGE_KEYS == 0:
            report(count)
    for each in waiting:
        each.result()
    return count
