"""Extenders filter and score nodes, and cannot block scheduling when they fail or hang."""

from __future__ import annotations

import asyncio
import signal
from collections.abc import AsyncIterator, Awaitable, Callable
from pathlib import Path
from typing import Any

import grpc
import pytest
import yaml
from steersman.scheduler.v1 import JudgeRequest, JudgeResponse
from steersman.server.grpc_server import GrpcServer
from steersman.testing import ControlPlane

from tests.scheduler.objects import pod
from tests.scheduler.running_scheduler import RunningScheduler, node_of, scheduled_condition, wait_for_bindings
from tests.support.eventually import eventually

SERVICE = "steersman.scheduler.v1.Extender"
Judge = Callable[[JudgeRequest], Awaitable[JudgeResponse]]


class RunningExtender:
    """An extender whose behaviour a test sets.

    Attributes:
        judge: answers the requests.
        requests: all requests so far.
    """

    def __init__(self) -> None:
        self.judge: Judge = accept
        self.requests: list[JudgeRequest] = []

    def handler(self) -> grpc.GenericRpcHandler:
        method = grpc.unary_unary_rpc_method_handler(
            self._answer,
            request_deserializer=JudgeRequest.FromString,
            response_serializer=JudgeResponse.SerializeToString,
        )
        return grpc.method_handlers_generic_handler(SERVICE, {"Judge": method})

    async def _answer(self, request: JudgeRequest, context: Any) -> JudgeResponse:
        self.requests.append(request)
        try:
            return await self.judge(request)
        except RuntimeError as error:
            await context.abort(grpc.StatusCode.INTERNAL, str(error))
            raise AssertionError("abort raises") from error


async def extend(plane: ControlPlane, folder: Path, **configured: Any) -> AsyncIterator[RunningExtender]:
    """Run three nodes and a scheduler with one extender."""
    address = f"unix:{folder / 'extender.sock'}"
    configuration = {
        "apiVersion": "kubescheduler.config.k8s.io/v1",
        "kind": "KubeSchedulerConfiguration",
        "profiles": [{}],
        "extenders": [{"name": "planner", "address": address, "serverName": "scheduler", **configured}],
    }
    profiles = folder / "profiles.yaml"
    profiles.write_text(yaml.safe_dump(configuration))
    scheduler = RunningScheduler(plane, folder, "scheduler", "--profiles", str(profiles))
    extender = RunningExtender()
    server = GrpcServer([extender.handler()], services=[])
    server.listen(address, scheduler.tls)
    await server.start()
    for name in ("n1", "n2", "n3"):
        await plane.node(name, cpu="2", **{"example.com/special": "5"})
    await scheduler.start()
    try:
        yield extender
    finally:
        await scheduler.end(signal.SIGKILL)
        await server.stop(0)


@pytest.fixture
async def extender(plane: ControlPlane, tmp_path: Path) -> AsyncIterator[RunningExtender]:
    async for running in extend(plane, tmp_path, weight=100, timeoutSeconds=1):
        yield running


@pytest.fixture
async def ignorable_extender(plane: ControlPlane, tmp_path: Path) -> AsyncIterator[RunningExtender]:
    managed = ["example.com/special"]
    async for running in extend(plane, tmp_path, ignorable=True, timeoutSeconds=3, managedResources=managed):
        yield running


async def test_refusals_and_scores_of_an_extender_decide(plane: ControlPlane, extender: RunningExtender) -> None:
    async def judge(request: JudgeRequest) -> JudgeResponse:
        answer = JudgeResponse()
        answer.nodes.add(node="n1", refusal="node(s) are too hot")
        if "n3" in request.nodes:
            answer.nodes.add(node="n3", score=100)
        return answer

    extender.judge = judge
    for number in range(20):
        await plane.api.pods.create(pod(f"p{number}", cpu="100m"))
    nodes = set((await wait_for_bindings(plane.api, 20)).values())
    assert nodes == {"n3"}, "the extender's weight exceeds that of all plugins"
    assert set(extender.requests[0].nodes) == {"n1", "n2", "n3"}
    assert extender.requests[0].pod.spec.containers
    await plane.api.pods.create(pod("one-more", cpu="100m"))
    assert await eventually(lambda: node_of(plane.api, "one-more")) == "n2"


async def test_refusals_of_an_extender_are_in_the_pod_condition(plane: ControlPlane, extender: RunningExtender) -> None:
    async def judge(request: JudgeRequest) -> JudgeResponse:
        answer = JudgeResponse()
        for name in request.nodes:
            answer.nodes.add(node=name, refusal="node(s) are too hot")
        return answer

    extender.judge = judge
    await plane.node("full", cpu="0")
    await plane.api.pods.create(pod("p", cpu="1"))
    written = await eventually(lambda: scheduled_condition(plane.api, "p"))
    assert written.message == "0/4 nodes are available: 1 Insufficient cpu, 3 node(s) are too hot."
    extender.judge = accept
    await plane.node("cool", cpu="1")
    await eventually(lambda: node_of(plane.api, "p"))


async def accept(request: JudgeRequest) -> JudgeResponse:
    return JudgeResponse()


async def nonsense(request: JudgeRequest) -> JudgeResponse:
    answer = JudgeResponse()
    answer.nodes.add(node="no-such-node", score=5)
    return answer


async def out_of_range(request: JudgeRequest) -> JudgeResponse:
    answer = JudgeResponse()
    answer.nodes.add(node="n1", score=101)
    return answer


async def failing(request: JudgeRequest) -> JudgeResponse:
    raise RuntimeError("out of order")


async def hanging(request: JudgeRequest) -> JudgeResponse:
    await asyncio.Event().wait()
    raise AssertionError


@pytest.mark.parametrize(
    ("judge", "words"),
    [
        (nonsense, "it was not asked about node 'no-such-node'"),
        (out_of_range, "score 101 of n1 is not from 0 to 100"),
        (failing, "out of order"),
        (hanging, "Deadline Exceeded"),
    ],
)
@pytest.mark.slow
async def test_a_pod_waits_until_its_extender_returns_a_valid_answer(
    plane: ControlPlane, extender: RunningExtender, judge: Judge, words: str
) -> None:
    extender.judge = judge
    await plane.api.pods.create(pod("p"))
    written = await eventually(lambda: scheduled_condition(plane.api, "p"))
    assert written.reason == "SchedulerError"
    assert "extender planner" in written.message
    assert words in written.message
    extender.judge = accept
    await eventually(lambda: node_of(plane.api, "p"))


@pytest.mark.parametrize("judge", [nonsense, failing, hanging])
async def test_a_failing_ignorable_extender_delays_no_pod(
    plane: ControlPlane, ignorable_extender: RunningExtender, judge: Judge
) -> None:
    ignorable_extender.judge = judge
    container = {"name": "c", "image": "pause", "resources": {"limits": {"example.com/special": "1"}}}
    await plane.api.pods.create(pod("special", containers=[container]))
    await plane.api.pods.create(pod("ordinary"))
    await wait_for_bindings(plane.api, 2)
    names = [request.pod.metadata.name for request in ignorable_extender.requests]
    assert names == ["special"], "an extender is asked about pods with its resources only"
