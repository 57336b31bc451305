"""Transactions on a member of the store. Those of one turn of the event loop share a message."""

from __future__ import annotations

import asyncio
from collections.abc import Sequence
from typing import Any, NamedTuple, cast

import grpc
from etcd.rpc_pb2 import TxnRequest, TxnResponse
from etcd.transactions_pb2 import TransactionGroup, TransactionResult, TransactionResults
from steersman._base.transport import Channel

GROUP_MAX, GROUP_BYTES_MAX = 64, 512 * 1024
# A group waits no longer than its most urgent transaction, so one that has less time left goes alone.
TIMEOUT_MIN_S = 2.0
_CODES: dict[int, grpc.StatusCode] = {code.value[0]: code for code in grpc.StatusCode}


class _Transaction(NamedTuple):
    request: bytes
    timeout_s: float
    response: asyncio.Future[TxnResponse]


class Transactions:
    """Calls `Txn` like a gRPC method.

    The way to the store is half of the cost of a write, so our store has an rpc for several transactions. They stay
    separate: each has a revision of its own, so that a watch can resume between any two. A store without that rpc, such
    as real etcd, gets them one by one.
    """

    def __init__(self, channel: Channel) -> None:
        self._single: Any = channel.unary_unary("/etcdserverpb.KV/Txn", response_deserializer=TxnResponse.FromString)
        self._group: Any = channel.unary_unary(
            "/steersman.store.Transactions/RunGroup",
            request_serializer=TransactionGroup.SerializeToString,
            response_deserializer=TransactionResults.FromString,
        )
        self._takes_groups = True
        self._waiting: list[_Transaction] = []
        self._sending: set[asyncio.Task[None]] = set()

    async def __call__(self, request: TxnRequest, *, timeout: float) -> TxnResponse:
        """Run a transaction.

        Raises:
            AioRpcError: it failed, or its group did. In the second case it may have been carried out.
        """
        raw = request.SerializeToString()
        if not self._takes_groups or timeout < TIMEOUT_MIN_S or len(raw) > GROUP_BYTES_MAX:
            return cast(TxnResponse, await self._single(raw, timeout=timeout))
        loop = asyncio.get_running_loop()
        if not self._waiting:
            loop.call_soon(self._send)
        transaction = _Transaction(raw, timeout, loop.create_future())
        self._waiting.append(transaction)
        return await transaction.response

    def _send(self) -> None:
        """Send what waits, in as few messages as the limits allow."""
        waiting, self._waiting = self._waiting, []
        group: list[_Transaction] = []
        size = 0
        for transaction in waiting:
            size += len(transaction.request)
            if group and (size > GROUP_BYTES_MAX or len(group) == GROUP_MAX):
                self._start(group)
                group, size = [], len(transaction.request)
            group.append(transaction)
        self._start(group)

    def _start(self, group: list[_Transaction]) -> None:
        task = asyncio.create_task(self._run(group))
        self._sending.add(task)
        task.add_done_callback(self._sending.discard)

    async def _run(self, group: list[_Transaction]) -> None:
        timeout_s = min(transaction.timeout_s for transaction in group)
        results: Sequence[TxnResponse | Exception]
        try:
            if len(group) == 1:
                results = [await self._single(group[0].request, timeout=timeout_s)]
            else:
                message = TransactionGroup(requests=[transaction.request for transaction in group])
                results = [_decode(each) for each in (await self._group(message, timeout=timeout_s)).results]
        except grpc.aio.AioRpcError as error:
            if error.code() is grpc.StatusCode.UNIMPLEMENTED and len(group) > 1:
                self._takes_groups = False
                await asyncio.gather(*(self._run([transaction]) for transaction in group))
                return
            results = [error] * len(group)
        except Exception as error:
            # Callers wait for their results, whatever happens.
            results = [error] * len(group)
        for transaction, result in zip(group, results, strict=True):
            if transaction.response.done():
                continue  # The caller was cancelled.
            if isinstance(result, Exception):
                transaction.response.set_exception(result)
            else:
                transaction.response.set_result(result)


def _decode(result: TransactionResult) -> TxnResponse | Exception:
    if not result.code:
        return TxnResponse.FromString(result.response)
    metadata = grpc.aio.Metadata()
    return grpc.aio.AioRpcError(_CODES[result.code], metadata, metadata, result.message)
