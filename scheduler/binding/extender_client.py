"""Calls extenders for several pods at a time while other decisions go on."""

from __future__ import annotations

import asyncio
from collections.abc import Callable
from typing import Any

import grpc
import structlog
from steersman._base.transport import Channel, ChannelOptions, open_channel
from steersman.clock import Clock
from steersman.scheduler.v1 import JudgeRequest, JudgeResponse
from steersman.server.tls import TLSFiles, client_context

from scheduler.binding.background_tasks import BackgroundTasks
from scheduler.binding.binder import Binder
from scheduler.binding.failure_handler import FailureHandler
from scheduler.core.results import Assignment, ExtenderQuery
from scheduler.core.scheduler import Scheduler
from scheduler.model.extender import SCORE_MAX, ExtenderResult, ExtenderSpec

log = structlog.get_logger(__name__)

METHOD = "/steersman.scheduler.v1.Extender/Judge"
QUERIES_MAX = 32


class ExtenderError(Exception):
    """An extender failed, timed out, or returned an invalid response.

    Attributes:
        extender: its name.
        reason: the cause.
    """

    def __init__(self, extender: str, reason: str) -> None:
        super().__init__(f"extender {extender}: {reason}")
        self.extender = extender
        self.reason = reason


class ExtenderClient:
    """Queries extenders and carries out the decisions that follow. Channels are opened on first use."""

    def __init__(
        self,
        scheduler: Scheduler,
        binder: Binder,
        failures: FailureHandler,
        clock: Clock,
        tls: TLSFiles | None,
        wake: Callable[[], None],
    ) -> None:
        """Create a client.

        Args:
            scheduler: selects a node from the answers.
            binder: binds the pods that got a node.
            failures: handles the pods that got none.
            clock: the clock.
            tls: client certificate for extenders, or None for plain text.
            wake: wakes the scheduling loop after each decision.
        """
        self._scheduler = scheduler
        self._binder = binder
        self._failures = failures
        self._clock = clock
        self._tls = tls
        self._wake = wake
        self._channels: dict[str, Channel] = {}
        self._slots = asyncio.Semaphore(QUERIES_MAX)
        self._tasks = BackgroundTasks()

    def start(self, query: ExtenderQuery) -> None:
        """Start a query. The decision follows when all extenders have answered or failed."""
        self._tasks.start(self._run(query))

    async def close(self) -> None:
        """Cancel the queries in progress and close all channels."""
        await self._tasks.finish(0)
        for channel in self._channels.values():
            await channel.close()

    async def _run(self, query: ExtenderQuery) -> None:
        results = await self._query(query)
        now = self._clock.monotonic()
        if isinstance(results, ExtenderError):
            self._failures.handle(self._scheduler.fail_extender_query(query, str(results), now))
            self._wake()
            return
        try:
            outcome = self._scheduler.finish_extender_query(query, results, now)
        except Exception as error:
            log.exception("scheduling attempt failed", pod=str(query.pod))
            for failure in self._scheduler.abort(now, f"the decision failed: {error}"):
                self._failures.handle(failure)
            self._wake()
            return
        if isinstance(outcome, Assignment):
            await self._binder.bind(outcome)
        elif outcome is not None:
            self._failures.handle(outcome)
        self._wake()

    async def _query(self, query: ExtenderQuery) -> list[ExtenderResult] | ExtenderError:
        """Return the answers of all extenders, or the error of one that may not be ignored."""
        async with self._slots:
            answers = await asyncio.gather(
                *(self._call(extender, query) for extender in query.extenders), return_exceptions=True
            )
        results: list[ExtenderResult] = []
        for extender, answer in zip(query.extenders, answers, strict=True):
            if isinstance(answer, ExtenderResult):
                results.append(answer)
                continue
            if not isinstance(answer, ExtenderError):
                log.error("extender call failed", extender=extender.name, error=repr(answer))
                answer = ExtenderError(extender.name, str(answer))
            if not extender.ignorable:
                return answer
            log.warning("extender ignored", extender=extender.name, error=str(answer))
        return results

    async def _call(self, extender: ExtenderSpec, query: ExtenderQuery) -> ExtenderResult:
        """Query one extender.

        Raises:
            ExtenderError: it failed, timed out, or returned an invalid response.
        """
        request = JudgeRequest(pod=query.pod.message, nodes=query.scores)
        call: Any = self._channel(extender).unary_unary(
            METHOD, request_serializer=JudgeRequest.SerializeToString, response_deserializer=JudgeResponse.FromString
        )
        try:
            answer: JudgeResponse = await call(request, timeout=extender.timeout_s)
        except grpc.aio.AioRpcError as error:
            raise ExtenderError(extender.name, error.details() or error.code().name) from error
        refusals, scores = {}, {}
        for verdict in answer.nodes:
            if verdict.node not in query.scores:
                raise ExtenderError(extender.name, f"it was not asked about node {verdict.node!r}")
            if not 0 <= verdict.score <= SCORE_MAX:
                raise ExtenderError(extender.name, f"score {verdict.score} of {verdict.node} is not from 0 to 100")
            if verdict.refusal:
                refusals[verdict.node] = verdict.refusal
            else:
                scores[verdict.node] = verdict.score
        return ExtenderResult(extender, refusals, scores)

    def _channel(self, extender: ExtenderSpec) -> Channel:
        channel = self._channels.get(extender.address)
        if channel is None:
            tls = None
            if self._tls is not None:
                tls = client_context(self._tls.authority, self._tls.certificate, self._tls.key)
            channel = open_channel(extender.address, ChannelOptions(tls=tls, server_name=extender.server_name))
            self._channels[extender.address] = channel
        return channel
