"""The replicated state machine: keys, leases, members and alarms.

`StateMachine.apply` is a function of the state and the entry, without clock, randomness or I/O. Members that have
applied the same entries hold the same state.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Sequence
from typing import Any

from etcd.log_pb2 import LeaseExpiry, MemberAttributes, MembershipChange, Proposal
from etcd.rpc_pb2 import (
    NONE,
    NOSPACE,
    AlarmMember,
    AlarmRequest,
    AlarmResponse,
    AlarmType,
    CompactionRequest,
    CompactionResponse,
    DeleteRangeRequest,
    DeleteRangeResponse,
    LeaseCheckpointRequest,
    LeaseCheckpointResponse,
    LeaseGrantRequest,
    LeaseGrantResponse,
    LeaseRevokeRequest,
    LeaseRevokeResponse,
    MemberListResponse,
    PutRequest,
    PutResponse,
    RangeRequest,
    RangeResponse,
    ResponseOp,
    TxnRequest,
    TxnResponse,
)
from google.protobuf.message import Message

from store.errors import KeyNotFound, NoSpace, StoreError, UnknownRequest
from store.lease.table import LeaseTable
from store.membership import Members
from store.mvcc import ranges
from store.mvcc.key_range import KeyRange
from store.mvcc.keyspace import Keyspace
from store.mvcc.txn import ResolvedTxn
from store.mvcc.version import Change

# The response to most puts. Responses are only read.
_PUT_RESPONSE = PutResponse()


class ApplyResult:
    """Result of one proposal: a response whose header has a revision only, or an error.

    Attributes:
        kind: name of the request's field in `Proposal`; empty after an error.
    """

    __slots__ = ("changes", "error", "kind", "response", "revision")

    def __init__(
        self, response: Any, error: StoreError | None, revision: int, changes: Sequence[Change] = (), kind: str = ""
    ) -> None:
        self.response = response
        self.error = error
        self.revision = revision
        self.changes = changes
        self.kind = kind


class StateMachine:
    """The replicated state. `applied` is the index of the last log entry that was applied."""

    def __init__(self, members: Members | None = None, first_revision: int = 1) -> None:
        self.applied = 0
        self.keyspace = Keyspace(first_revision)
        self.leases = LeaseTable()
        self.members = members or Members()
        self.alarms: set[tuple[int, AlarmType]] = set()
        self._handlers: dict[str, Callable[[Any, int, list[Change]], Message]] = {
            "put": self._put,
            "delete_range": self._delete_range,
            "txn": self._txn,
            "compaction": self._compact,
            "lease_grant": self._grant,
            "lease_revoke": self._revoke,
            "lease_checkpoint": self._checkpoint,
            "lease_expiry": self._revoke_expired,
            "alarm": self._alarm,
            "member_attributes": self._publish_attributes,
        }

    def apply(self, index: int, term: int, proposals: Iterable[Proposal]) -> list[ApplyResult]:
        """Apply the proposals of log entry `index`, in order."""
        results = [self._apply_one(term, proposal) for proposal in proposals]
        self.applied = index
        return results

    def apply_membership(self, index: int, change: MembershipChange) -> ApplyResult:
        """Apply the membership change in log entry `index`."""
        error = self.members.apply(change)
        self.applied = index
        response = None if error else MemberListResponse(members=self.members.all())
        return ApplyResult(response, error, self.keyspace.revision)

    def skip(self, index: int) -> None:
        """Record that log entry `index` is applied; it has no effect on the state."""
        self.applied = index

    def _apply_one(self, term: int, proposal: Proposal) -> ApplyResult:
        kind = proposal.WhichOneof("request")
        if kind is None:
            return ApplyResult(None, UnknownRequest(), self.keyspace.revision)
        changes: list[Change] = []
        try:
            response = self._handlers[kind](getattr(proposal, kind), term, changes)
        except StoreError as error:
            return ApplyResult(None, error, self.keyspace.revision)
        if changes:
            self.keyspace.commit_revision(changes)
        revision = self.keyspace.revision
        return ApplyResult(response, None, revision, changes, kind)

    # -- keys --------------------------------------------------------------------------------------------------

    def _put(self, request: PutRequest, _term: int, changes: list[Change]) -> PutResponse:
        self._check_alarms()
        self._check_put(request)
        return self._run_put(request, changes)

    def _delete_range(self, request: DeleteRangeRequest, _term: int, changes: list[Change]) -> DeleteRangeResponse:
        return self._run_delete(request, changes)

    def _txn(self, request: TxnRequest, _term: int, changes: list[Change]) -> TxnResponse:
        txn = ResolvedTxn(self.keyspace, request)
        # Check all operations before running any, so that a rejected transaction changes nothing.
        for step in txn.flatten():
            if isinstance(step, PutRequest):
                self._check_alarms()
                self._check_put(step)
            elif isinstance(step, RangeRequest):
                self.keyspace.check_revision(step.revision, self.keyspace.revision)
        return self._run_txn(txn, changes)

    def read_txn(self, request: TxnRequest) -> TxnResponse:
        """Run a read-only transaction without a log entry.

        Raises:
            FutureRevision, Compacted: a range in it cannot be read.
        """
        return self._txn(request, 0, [])

    def _run_txn(self, txn: ResolvedTxn, changes: list[Change]) -> TxnResponse:
        response = TxnResponse(succeeded=txn.succeeded)
        for step in txn.steps:
            answer: ResponseOp = response.responses.add()
            inner: Any
            result: Message
            if isinstance(step, PutRequest):
                inner, result = answer.response_put, self._run_put(step, changes)
            elif isinstance(step, RangeRequest):
                inner, result = answer.response_range, self._run_range(step, changes)
            elif isinstance(step, ResolvedTxn):
                inner, result = answer.response_txn, self._run_txn(step, changes)
            else:
                inner, result = answer.response_delete_range, self._run_delete(step, changes)
            if result is not _PUT_RESPONSE:
                inner.CopyFrom(result)
            inner.header.revision = self.keyspace.revision + bool(changes)
        return response

    def _check_put(self, request: PutRequest) -> None:
        if request.lease:
            self.leases.get(request.lease)
        if (request.ignore_value or request.ignore_lease) and self.keyspace.get(request.key) is None:
            raise KeyNotFound

    def _run_put(self, request: PutRequest, changes: list[Change]) -> PutResponse:
        key, value, lease = request.key, request.value, request.lease
        if request.ignore_value or request.ignore_lease:
            previous = self.keyspace.get(key)
            if previous is None:
                raise KeyNotFound
            if request.ignore_value:
                value = previous.value
            if request.ignore_lease:
                lease = previous.lease
        change = self.keyspace.put(key, value, lease, self.keyspace.revision + 1, len(changes))
        changes.append(change)
        before = change.before
        self.leases.move(key, before.lease if before is not None else 0, lease)
        if request.prev_kv and before is not None:
            return PutResponse(prev_kv=before.message())
        return _PUT_RESPONSE

    def _run_range(self, request: RangeRequest, changes: list[Change]) -> RangeResponse:
        newest = self.keyspace.revision + bool(changes)
        return ranges.read(self.keyspace, request, newest).message()

    def _run_delete(self, request: DeleteRangeRequest, changes: list[Change]) -> DeleteRangeResponse:
        keys = [version.key for version in self.keyspace.select(KeyRange(request.key, request.range_end))]
        response = DeleteRangeResponse(deleted=len(keys))
        for key in keys:
            before = self._delete(key, changes)
            if request.prev_kv and before is not None:
                response.prev_kvs.append(before.message())
        return response

    def _delete(self, key: bytes, changes: list[Change]) -> Any:
        change = self.keyspace.delete(key, self.keyspace.revision + 1, len(changes))
        if change is None or change.before is None:
            return None
        changes.append(change)
        self.leases.move(key, change.before.lease, 0)
        return change.before

    def _compact(self, request: CompactionRequest, _term: int, _changes: list[Change]) -> CompactionResponse:
        self.keyspace.compact(request.revision)
        return CompactionResponse()

    # -- leases ------------------------------------------------------------------------------------------------

    def _grant(self, request: LeaseGrantRequest, _term: int, _changes: list[Change]) -> LeaseGrantResponse:
        self._check_alarms()
        lease = self.leases.grant(request.ID, request.TTL)
        return LeaseGrantResponse(ID=lease.identifier, TTL=lease.ttl)

    def _revoke(self, request: LeaseRevokeRequest, _term: int, changes: list[Change]) -> LeaseRevokeResponse:
        for key in self.leases.remove(request.ID):
            self._delete(key, changes)
        return LeaseRevokeResponse()

    def _checkpoint(
        self, request: LeaseCheckpointRequest, _term: int, _changes: list[Change]
    ) -> LeaseCheckpointResponse:
        for checkpoint in request.checkpoints:
            self.leases.checkpoint(checkpoint.ID, checkpoint.remaining_TTL)
        return LeaseCheckpointResponse()

    def _revoke_expired(self, request: LeaseExpiry, term: int, changes: list[Change]) -> LeaseRevokeResponse:
        # Ignore expiries of a deposed leader: its clock no longer counts.
        if request.term == term:
            for identifier in request.IDs:
                try:
                    keys = self.leases.remove(identifier)
                except StoreError:
                    continue
                for key in keys:
                    self._delete(key, changes)
        return LeaseRevokeResponse()

    # -- alarms and members ------------------------------------------------------------------------------------

    def _alarm(self, request: AlarmRequest, _term: int, _changes: list[Change]) -> AlarmResponse:
        member, alarm = request.memberID, request.alarm
        touched: set[tuple[int, AlarmType]]
        if request.action == AlarmRequest.ACTIVATE:
            touched = {(member, alarm)} - self.alarms if alarm != NONE else set()
            self.alarms |= touched
        elif request.action == AlarmRequest.DEACTIVATE:
            touched = {
                known for known in self.alarms if (not member or known[0] == member) and alarm in (NONE, known[1])
            }
            self.alarms -= touched
        else:
            touched = {known for known in self.alarms if alarm in (NONE, known[1])}
        return AlarmResponse(alarms=[AlarmMember(memberID=who, alarm=what) for who, what in sorted(touched)])

    def _publish_attributes(self, request: MemberAttributes, _term: int, _changes: list[Change]) -> MemberListResponse:
        self.members.set_attributes(request)
        return MemberListResponse(members=self.members.all())

    def _check_alarms(self) -> None:
        if self.alarms and any(alarm == NOSPACE for _, alarm in self.alarms):
            raise NoSpace
