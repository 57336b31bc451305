"""Validation of requests before they are proposed."""

from __future__ import annotations

from collections.abc import Iterable

from etcd.rpc_pb2 import DeleteRangeRequest, PutRequest, RangeRequest, RequestOp, TxnRequest

from store.errors import (
    DuplicateKey,
    EmptyKey,
    InvalidSortOption,
    LeaseProvided,
    TooManyOperations,
    ValueProvided,
)
from store.mvcc.key_range import KeyRange
from store.mvcc.txn import Operation, request_of

_SORT_ORDERS = frozenset(RangeRequest.SortOrder.values())
_SORT_TARGETS = frozenset(RangeRequest.SortTarget.values())


def check_range(request: RangeRequest) -> None:
    """Raise EmptyKey or InvalidSortOption."""
    if not request.key:
        raise EmptyKey
    if request.sort_order not in _SORT_ORDERS or request.sort_target not in _SORT_TARGETS:
        raise InvalidSortOption


def check_put(request: PutRequest) -> None:
    """Raise EmptyKey, ValueProvided or LeaseProvided."""
    if not request.key:
        raise EmptyKey
    if request.ignore_value and request.value:
        raise ValueProvided
    if request.ignore_lease and request.lease:
        raise LeaseProvided


def check_delete(request: DeleteRangeRequest) -> None:
    """Raise EmptyKey."""
    if not request.key:
        raise EmptyKey


def check_txn(request: TxnRequest, operations_max: int) -> list[Operation]:
    """Validate a transaction and its nested transactions; return the operations of all their branches.

    Raises:
        TooManyOperations: more than `operations_max` operations; nested ones count on top of those around them.
        DuplicateKey: two operations that both run would change one key.
        EmptyKey, ValueProvided, LeaseProvided, InvalidSortOption, KeyNotFound: as for single requests.
    """
    operations = _check_steps(request, operations_max)
    if _may_overlap(operations):
        _check_overlaps(request.success)
        _check_overlaps(request.failure)
    return operations


def _check_steps(request: TxnRequest, operations_max: int) -> list[Operation]:
    compares, success, failure = request.compare, request.success, request.failure
    count = max(len(compares), len(success), len(failure))
    if count > operations_max:
        raise TooManyOperations
    for compare in compares[:]:
        if not compare.key:
            raise EmptyKey
    operations: list[Operation] = []
    for step in map(request_of, success[:] + failure[:]):
        if isinstance(step, PutRequest):
            check_put(step)
        elif isinstance(step, RangeRequest):
            check_range(step)
        elif isinstance(step, DeleteRangeRequest):
            check_delete(step)
        else:
            operations += _check_steps(step, operations_max - count)
            continue
        operations.append(step)
    return operations


def _may_overlap(operations: list[Operation]) -> bool:
    """Return False if the only changes are puts of different keys, as in most transactions."""
    keys = [operation.key for operation in operations if isinstance(operation, PutRequest)]
    return len(set(keys)) < len(keys) or DeleteRangeRequest in map(type, operations)


def _check_overlaps(steps: Iterable[RequestOp]) -> tuple[set[bytes], list[KeyRange]]:
    """Return the keys that `steps` put and the ranges that they delete. Raises DuplicateKey."""
    steps = list(steps)
    deletes = [
        KeyRange(step.request_delete_range.key, step.request_delete_range.range_end)
        for step in steps
        if step.HasField("request_delete_range")
    ]
    puts: set[bytes] = set()

    def add(key: bytes) -> None:
        if key in puts or any(key in key_range for key_range in deletes):
            raise DuplicateKey
        puts.add(key)

    for step in steps:
        if not step.HasField("request_txn"):
            continue
        then_puts, then_deletes = _check_overlaps(step.request_txn.success)
        else_puts, else_deletes = _check_overlaps(step.request_txn.failure)
        # Only one of the two branches runs, so a key may be in both.
        for key in then_puts | else_puts:
            add(key)
        deletes += then_deletes + else_deletes
    for step in steps:
        if step.HasField("request_put"):
            add(step.request_put.key)
    return puts, deletes
