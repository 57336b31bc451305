"""An etcd client for operators: backup, history of a key, and the members."""

from __future__ import annotations

import hashlib
import threading
from collections.abc import Generator, Iterator
from pathlib import Path
from typing import TypeVar
from urllib.parse import urlsplit

import grpc
from etcd.kv_pb2 import Event
from etcd.rpc_pb2 import (
    Member,
    MemberAddRequest,
    MemberAddResponse,
    MemberListRequest,
    MemberListResponse,
    MemberPromoteRequest,
    MemberPromoteResponse,
    MemberRemoveRequest,
    MemberRemoveResponse,
    MemberUpdateRequest,
    MemberUpdateResponse,
    RangeRequest,
    RangeResponse,
    SnapshotRequest,
    SnapshotResponse,
    StatusRequest,
    StatusResponse,
    WatchCreateRequest,
    WatchProgressRequest,
    WatchRequest,
    WatchResponse,
)
from google.protobuf.message import Message
from steersman._base import atomic_file

from store.maintenance.alarms import describe_alarms
from store.raft.log.fsync import DataCorrupt

_OPTIONS = [("grpc.max_receive_message_length", -1), ("grpc.enable_http_proxy", 0)]
M = TypeVar("M", bound=Message)

TIMEOUT_S = 10.0
STATUS_TIMEOUT_S = 3.0


def _serialize(message: Message) -> bytes:
    return message.SerializeToString()


def channel(target: str, credentials: grpc.ChannelCredentials | None) -> grpc.Channel:
    """Open a channel to the client port of a member."""
    if credentials is None:
        return grpc.insecure_channel(target, options=_OPTIONS)
    return grpc.secure_channel(target, credentials, options=_OPTIONS)


def save(member: grpc.Channel, path: Path) -> int:
    """Save a backup of a member to `path` and return its size in bytes. The file appears when it is complete.

    Raises:
        grpc.RpcError: the member does not respond.
        DataCorrupt: the received data does not match its checksum.
        OSError: the file cannot be written.
    """
    call = member.unary_stream(
        "/etcdserverpb.Maintenance/Snapshot",
        request_serializer=_serialize,
        response_deserializer=SnapshotResponse.FromString,
    )
    with atomic_file.writing(path, mode=atomic_file.PRIVATE) as file:
        digest = hashlib.sha256()
        last = b""
        size = 0
        for response in call(SnapshotRequest()):
            digest.update(last)
            last = response.blob
            size += len(last)
            file.write(last)
        if digest.digest() != last:
            raise DataCorrupt(path, size, "the received data does not match its SHA-256")
    return size


def history(member: grpc.Channel, key: bytes) -> Iterator[Event]:
    """Yield the events of `key` since the last compaction, oldest first, each with the previous value.

    Raises:
        grpc.RpcError: the member does not respond.
    """
    read = member.unary_unary(
        "/etcdserverpb.KV/Range", request_serializer=_serialize, response_deserializer=RangeResponse.FromString
    )
    newest = read(RangeRequest(key=key, keys_only=True), timeout=TIMEOUT_S).header.revision
    start = 1
    while start:
        start = yield from _watch_history(member, key, start, newest)


def _watch_history(member: grpc.Channel, key: bytes, start: int, newest: int) -> Generator[Event, None, int]:
    """Yield the events of `key` from `start` to `newest`. Return 0, or where to restart if `start` was compacted."""
    create = WatchCreateRequest(key=key, start_revision=start, prev_kv=True)
    requests = [WatchRequest(create_request=create), WatchRequest(progress_request=WatchProgressRequest())]
    call = member.stream_stream(
        "/etcdserverpb.Watch/Watch", request_serializer=_serialize, response_deserializer=WatchResponse.FromString
    )(_open_ended(requests), timeout=TIMEOUT_S)
    try:
        for response in call:
            if response.canceled:
                return int(response.compact_revision)
            for event in response.events:
                if event.kv.mod_revision > newest:
                    return 0
                yield event
            # A progress response means that the watch has caught up.
            if response.watch_id < 0 and response.header.revision >= newest:
                return 0
    finally:
        call.cancel()
    return 0


def _open_ended(requests: list[WatchRequest]) -> Iterator[WatchRequest]:
    """Yield the requests and keep the stream open until the call is cancelled."""
    yield from requests
    threading.Event().wait(TIMEOUT_S)


def members(member: grpc.Channel) -> list[Member]:
    """Return the members of the cluster. Raises grpc.RpcError."""
    return list(_cluster(member, "MemberList", MemberListRequest(linearizable=True), MemberListResponse).members)


def known_members(member: grpc.Channel) -> list[Member]:
    """Return the members that one member knows. Needs no quorum. Raises grpc.RpcError."""
    return list(_cluster(member, "MemberList", MemberListRequest(), MemberListResponse).members)


def status(member: grpc.Channel, timeout_s: float = STATUS_TIMEOUT_S) -> StatusResponse:
    """Return the status of one member. Needs no quorum. Raises grpc.RpcError."""
    call = member.unary_unary(
        "/etcdserverpb.Maintenance/Status",
        request_serializer=_serialize,
        response_deserializer=StatusResponse.FromString,
    )
    return call(StatusRequest(), timeout=timeout_s)


def alarms(member: grpc.Channel) -> list[str]:
    """Return the alarms that a member knows, with cause and remedy. Needs no quorum. Raises grpc.RpcError."""
    errors = status(member).errors
    return describe_alarms(errors, {each.ID: _name(each) for each in known_members(member)}) if errors else []


def _name(member: Member) -> str:
    hosts = [urlsplit(url).hostname for url in member.clientURLs]
    return f"{member.name} at {hosts[0]}" if hosts else member.name


def add_member(member: grpc.Channel, peer_url: str, *, is_learner: bool) -> Member:
    """Add a member, to be started afterwards, and return it. Raises grpc.RpcError."""
    request = MemberAddRequest(peerURLs=[peer_url], isLearner=is_learner)
    added: Member = _cluster(member, "MemberAdd", request, MemberAddResponse).member
    return added


def promote_member(member: grpc.Channel, identifier: int) -> None:
    """Make a learner a voter. Raises grpc.RpcError, also while the learner has not caught up."""
    _cluster(member, "MemberPromote", MemberPromoteRequest(ID=identifier), MemberPromoteResponse)


def update_member(member: grpc.Channel, identifier: int, peer_url: str) -> None:
    """Change the peer URL of a member. Raises grpc.RpcError."""
    _cluster(member, "MemberUpdate", MemberUpdateRequest(ID=identifier, peerURLs=[peer_url]), MemberUpdateResponse)


def remove_member(member: grpc.Channel, identifier: int) -> None:
    """Remove a member. Raises grpc.RpcError."""
    _cluster(member, "MemberRemove", MemberRemoveRequest(ID=identifier), MemberRemoveResponse)


def _cluster(member: grpc.Channel, method: str, request: Message, answer: type[M]) -> M:
    call = member.unary_unary(
        f"/etcdserverpb.Cluster/{method}", request_serializer=_serialize, response_deserializer=answer.FromString
    )
    return call(request, timeout=TIMEOUT_S)
