"""Comparisons and branches of transactions."""

from __future__ import annotations

from etcd.rpc_pb2 import Compare, DeleteRangeRequest, PutRequest, RangeRequest, RequestOp, TxnRequest

from store.errors import KeyNotFound
from store.mvcc.key_range import KeyRange
from store.mvcc.keyspace import Keyspace
from store.mvcc.version import Version

Operation = PutRequest | RangeRequest | DeleteRangeRequest


def request_of(step: RequestOp) -> Operation | TxnRequest:
    """Return the request in an operation. Raises KeyNotFound if it has none, as etcd does."""
    kind = step.WhichOneof("request")
    if kind is None:
        raise KeyNotFound
    request: Operation | TxnRequest = getattr(step, kind)
    return request


class ResolvedTxn:
    """The branch that a transaction takes, and the branches of its nested transactions.

    All comparisons, nested ones too, see the state before the first operation.
    """

    __slots__ = ("steps", "succeeded")

    def __init__(self, keyspace: Keyspace, request: TxnRequest) -> None:
        # Slices, because protobuf's lists end an iteration by an exception, which costs more than their few items.
        self.succeeded = all(evaluate_compare(keyspace, compare) for compare in request.compare[:])
        branch = request.success if self.succeeded else request.failure
        self.steps: list[Operation | ResolvedTxn] = [
            ResolvedTxn(keyspace, step) if isinstance(step, TxnRequest) else step for step in map(request_of, branch[:])
        ]

    def flatten(self) -> list[Operation]:
        """Return all operations that will run, in order, with nested transactions expanded."""
        steps: list[Operation] = []
        for step in self.steps:
            if isinstance(step, ResolvedTxn):
                steps += step.flatten()
            else:
                steps.append(step)
        return steps


def evaluate_compare(keyspace: Keyspace, compare: Compare) -> bool:
    """Return whether the comparison holds, for each key of its range; for a single key also if it does not exist."""
    if not compare.range_end:
        return _evaluate_for_version(keyspace.get(compare.key), compare)
    key_range = KeyRange(compare.key, compare.range_end)
    return all(_evaluate_for_version(version, compare) for version in keyspace.select(key_range)) and (
        keyspace.count(key_range) > 0 or _evaluate_for_version(None, compare)
    )


def _evaluate_for_version(version: Version | None, compare: Compare) -> bool:
    actual: int | bytes
    expected: int | bytes
    target = compare.target
    if target == Compare.VALUE:
        # A missing key has no value to compare with, not even an empty one.
        if version is None:
            return False
        actual, expected = version.value, compare.value
    elif target == Compare.VERSION:
        actual, expected = version.version if version else 0, compare.version
    elif target == Compare.CREATE:
        actual, expected = version.create_revision if version else 0, compare.create_revision
    elif target == Compare.MOD:
        actual, expected = version.mod_revision if version else 0, compare.mod_revision
    else:
        actual, expected = version.lease if version else 0, compare.lease
    if compare.result == Compare.EQUAL:
        return actual == expected
    if compare.result == Compare.NOT_EQUAL:
        return actual != expected
    if compare.result == Compare.GREATER:
        return actual > expected  # type: ignore[operator]
    return actual < expected  # type: ignore[operator]
