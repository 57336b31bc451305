"""`steersman.scheduler.v1.Scheduler`: explains why a pod is on its node, or on none."""

from __future__ import annotations

from typing import TYPE_CHECKING

import grpc
from steersman.clock import Clock, to_timestamp
from steersman.scheduler.v1 import (
    ExplainRequest,
    ExplainResponse,
    NodeVerdict,
    PodReference,
    QueueRequest,
    QueueStatus,
    Refusal,
)

from scheduler.core.explain import NodeVerdict as Verdict
from scheduler.core.explain import explain, explain_past, find_pod
from scheduler.core.framework import Framework
from scheduler.core.results import DecisionRecord
from scheduler.core.scheduler import Scheduler
from scheduler.model.pod import DEFAULT_SCHEDULER, PodError, PodInfo
from scheduler.model.reasons import Diagnosis, Reason

if TYPE_CHECKING:
    from grpcwire.server.call_context import CallContext

SERVICE = "steersman.scheduler.v1.Scheduler"


class ExplainService:
    """Read-only access to the scheduler's queue and decisions."""

    def __init__(self, scheduler: Scheduler, clock: Clock) -> None:
        self._state = scheduler.state
        self._clock = clock

    def handler(self) -> grpc.GenericRpcHandler:
        """Return the handler to add to a server."""
        return grpc.method_handlers_generic_handler(
            SERVICE,
            {
                "Explain": grpc.unary_unary_rpc_method_handler(
                    self.explain,
                    request_deserializer=ExplainRequest.FromString,
                    response_serializer=ExplainResponse.SerializeToString,
                ),
                "Queue": grpc.unary_unary_rpc_method_handler(
                    self.queue,
                    request_deserializer=QueueRequest.FromString,
                    response_serializer=QueueStatus.SerializeToString,
                ),
            },
        )

    async def queue(self, _request: QueueRequest, _context: CallContext) -> QueueStatus:
        """Handle Queue; see scheduler.proto."""
        return QueueStatus(pods=self._state.queue.counts(), assumed=len(self._state.assumed))

    async def explain(self, request: ExplainRequest, context: CallContext) -> ExplainResponse:
        """Handle Explain; see scheduler.proto."""
        subject = request.WhichOneof("subject")
        if subject == "pod":
            namespace, name = request.pod.namespace or "default", request.pod.name
            info = find_pod(self._state, namespace, name)
            if info is None:
                await context.abort(
                    grpc.StatusCode.NOT_FOUND, f"pod {namespace}/{name} does not wait and was not decided on lately"
                )
                raise AssertionError
            if request.past:
                decision = self._state.decisions.get(info.uid)
                if decision is None:
                    await context.abort(grpc.StatusCode.NOT_FOUND, f"no decision on {info} is remembered")
                    raise AssertionError
                return self._explain_past(decision, request.limit)
        elif subject == "hypothetical":
            try:
                info = self._state.reader.read(request.hypothetical)
            except PodError as error:
                await context.abort(grpc.StatusCode.INVALID_ARGUMENT, error.reason)
                raise
        else:
            await context.abort(grpc.StatusCode.INVALID_ARGUMENT, "pod or hypothetical: one of them is required")
            raise AssertionError
        framework = self._state.framework(info.template)
        if framework is None:
            known = ", ".join(sorted(self._state.frameworks)) or DEFAULT_SCHEDULER
            await context.abort(
                grpc.StatusCode.INVALID_ARGUMENT,
                f"spec.schedulerName: {info.template.scheduler_name} is none of this scheduler's profiles: {known}",
            )
            raise AssertionError
        return self._explain_present(framework, info, request.limit)

    def _queue_state(self, uid: str) -> str:
        queued = self._state.queue.entries.get(uid)
        return queued.state if queued else ""

    def _explain_present(self, framework: Framework, info: PodInfo, limit: int) -> ExplainResponse:
        verdicts, diagnosis = explain(self._state, framework, info)
        answer = ExplainResponse(
            pod=PodReference(namespace=info.namespace, name=info.name), state=self._queue_state(info.uid)
        )
        if verdicts and not verdicts[0].refusals:
            answer.node = verdicts[0].node
        else:
            answer.message = str(diagnosis)
        self._add_reasons(answer, diagnosis)
        answer.nodes.extend(map(verdict_message, verdicts[:limit] if limit else verdicts))
        return answer

    def _add_reasons(self, answer: ExplainResponse, diagnosis: Diagnosis) -> None:
        for reason, count in sorted(diagnosis.counts.items(), key=lambda entry: (-entry[1], entry[0])):
            answer.reasons.add(plugin=reason.plugin, code=reason.code, text=reason.text, nodes=count)
        if diagnosis.nearest is not None and not answer.node:
            node, reason = diagnosis.nearest
            answer.nearest.node = node
            answer.nearest.refusals.append(refusal_message(reason))

    def _explain_past(self, decision: DecisionRecord, limit: int) -> ExplainResponse:
        ago_s = self._clock.monotonic() - decision.at
        moment = to_timestamp(self._clock.now())
        moment.FromNanoseconds(moment.ToNanoseconds() - int(ago_s * 1e9))
        pod = decision.pod
        answer = ExplainResponse(
            pod=PodReference(namespace=pod.namespace, name=pod.name),
            node=decision.node,
            decided=moment,
            state=self._queue_state(pod.uid),
        )
        if decision.diagnosis is not None:
            answer.message = str(decision.diagnosis)
            self._add_reasons(answer, decision.diagnosis)
        verdicts = explain_past(self._state, decision) or []
        verdicts.sort(
            key=lambda verdict: (verdict.node != decision.node, bool(verdict.refusals), -verdict.total, verdict.node)
        )
        answer.nodes.extend(map(verdict_message, verdicts[:limit] if limit else verdicts))
        return answer


def refusal_message(reason: Reason) -> Refusal:
    """Convert a reason to its protobuf message."""
    return Refusal(plugin=reason.plugin, code=reason.code, text=reason.text, resolvable=reason.resolvable)


def verdict_message(verdict: Verdict) -> NodeVerdict:
    """Convert a verdict to its protobuf message."""
    return NodeVerdict(
        node=verdict.node,
        refusals=[refusal_message(reason) for _, reason in verdict.refusals],
        scores=verdict.scores,
        total=verdict.total,
        details=verdict.details,
    )
