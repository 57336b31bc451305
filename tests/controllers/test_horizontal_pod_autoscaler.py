"""HorizontalPodAutoscalers: arithmetic, policies, conditions, and whole clusters under load."""

from __future__ import annotations

import asyncio
from collections.abc import AsyncIterator, Awaitable, Callable, Mapping, Sequence
from contextlib import asynccontextmanager
from datetime import UTC, datetime, timedelta
from fractions import Fraction
from typing import Any

import pytest
from steersman import errors, testing
from steersman._base.transport import ChannelOptions, open_channel
from steersman.autoscaling.v1 import Scale
from steersman.autoscaling.v2 import HorizontalPodAutoscaler, MetricSpec
from steersman.client import Api
from steersman.clock import to_timestamp
from steersman.controller.informer import Informer
from steersman.controller.manager import Manager
from steersman.core.v1 import Pod
from steersman.metrics.v1 import (
    GetExternalMetricRequest,
    GetObjectMetricRequest,
    GetPodsMetricRequest,
    MetricValue,
    PodsMetricValue,
)
from steersman.metrics_provider import SERVICE, MetricsProvider, handler
from steersman.rules.conditions import condition, is_ready
from steersman.rules.defaults.autoscaling import autoscaler as set_defaults
from steersman.server.grpc_server import GrpcServer
from steersman.testing import ControlPlane, run_virtual
from typing_extensions import override

from controllers.deployment.controller import DeploymentController
from controllers.horizontal_pod_autoscaler import plan as planning
from controllers.horizontal_pod_autoscaler.behavior import ReplicaCount, ScalingHistory, limit, stabilize
from controllers.horizontal_pod_autoscaler.controller import HorizontalPodAutoscalerController
from controllers.horizontal_pod_autoscaler.metrics import MetricsError, Reading, Sample
from controllers.horizontal_pod_autoscaler.plan import AutoscalerPlan, AutoscalerSettings, Observed
from controllers.horizontal_pod_autoscaler.provider_client import MetricsProviderClient
from controllers.horizontal_pod_autoscaler.queried_metrics import expression
from controllers.replica_set.controller import ReplicaSetController
from tests.support.deployments import deployment
from tests.support.killed_process import run_with_kills

NOW = datetime(2026, 1, 31, 12, 0, tzinfo=UTC)


def autoscaler(least: int = 1, most: int = 10, **behavior: Any) -> HorizontalPodAutoscaler:
    """Return an autoscaler for 50% of the requested CPU."""
    made = HorizontalPodAutoscaler(metadata={"name": "web", "namespace": "default", "generation": 2})
    made.spec.scale_target_ref.api_version, made.spec.scale_target_ref.kind = "apps/v1", "Deployment"
    made.spec.scale_target_ref.name = "web"
    made.spec.min_replicas, made.spec.max_replicas = least, most
    add_metric(made, "Resource", name="cpu", target={"type": "Utilization", "average_utilization": 50})
    if behavior:
        made.spec.behavior.MergeFrom(type(made.spec.behavior)(**behavior))
    set_defaults(made)
    return made


def add_metric(made: HorizontalPodAutoscaler, kind: str, **source: Any) -> None:
    field = "container_resource" if kind == "ContainerResource" else kind.lower()
    made.spec.metrics.add(**{"type": kind, field: source})


def pods_of(shown: str) -> tuple[list[Pod], dict[str, Sample]]:
    """Return pods that request a core, from their millicores: "800 800 missing unready failed"."""
    pods, samples = [], {}
    for index, word in enumerate(shown.split()):
        pod = Pod(metadata={"name": f"p{index}", "labels": {"app": "web"}})
        pod.spec.containers.add(name="main").resources.requests["cpu"] = "1"
        pod.status.phase = {"failed": "Failed", "pending": "Pending"}.get(word, "Running")
        pod.status.start_time.CopyFrom(to_timestamp(NOW - timedelta(hours=1)))
        ready = pod.status.conditions.add(type="Ready", status="False" if word == "unready" else "True")
        ready.last_transition_time.CopyFrom(to_timestamp(NOW - timedelta(hours=1)))
        pods.append(pod)
        if word not in ("missing", "pending"):
            value = Fraction(int(word) if word.isdigit() else 900, 1000)
            samples[pod.metadata.name] = Sample(value, NOW, timedelta(seconds=15))
    return pods, samples


def scale(desired: int, existing: int | None = None) -> Scale:
    made = Scale()
    made.spec.replicas, made.status.replicas = desired, desired if existing is None else existing
    made.status.selector = "app=web"
    return made


def decide(
    made: HorizontalPodAutoscaler,
    current: int,
    pods: Sequence[Pod],
    *readings: Reading,
    history: ScalingHistory | None = None,
    now_s: float = 10_000,
) -> AutoscalerPlan:
    """Plan without stabilization from the beginning, unless there is a history."""
    known = history or ScalingHistory([ReplicaCount(0, 0)])
    return planning.plan(Observed(made, scale(current), pods, readings, known), AutoscalerSettings(), NOW, now_s)


def reasons(decided: AutoscalerPlan) -> dict[str, str]:
    return {each.type: each.reason for each in decided.status.conditions}


# --- plan -------------------------------------------------------------------------------------------------------------


@pytest.mark.parametrize(
    ("current", "usage", "replicas"),
    [
        (4, "500 500 500 500", 4),
        (4, "540 560 550 550", 4),
        (4, "800 800 800 800", 7),
        (4, "200 200 200 200", 2),
        (4, "460 460 460 460", 4),
        (4, "440 440 440 440", 4),
        (5, "400 400 400 400 400", 4),
        # Exactly 1.1 * 10: binary fractions would round it up to 12.
        (10, "560 " * 10, 10),
        (3, "1000 1000 missing", 4),
        (3, "600 600 missing", 3),
        (4, "100 100 missing missing", 4),
        (4, "100 100 100 missing", 3),
        (4, "1000 1000 unready unready", 4),
        (4, "2000 2000 unready pending", 8),
        (4, "2000 2000 2000 failed", 8),
        (6, "300 300 300 unready unready unready", 2),
        # Pods that are yet to be created do not turn a scale-up into a scale-down.
        (8, "700 700 700", 8),
    ],
)
def test_replicas_follow_the_usage_of_pods(current: int, usage: str, replicas: int) -> None:
    pods, samples = pods_of(usage)
    assert decide(autoscaler(), current, pods, samples).replicas == replicas


def test_the_status_shows_the_measured_value_and_the_arithmetic() -> None:
    pods, samples = pods_of("800 700 missing")
    decided = decide(autoscaler(), 3, pods, samples)
    [metric] = decided.status.current_metrics
    assert (metric.type, metric.resource.name) == ("Resource", "cpu")
    assert metric.resource.current.average_utilization == 75
    assert metric.resource.current.average_value.value == "750m"
    active = condition(type("", (), {"status": decided.status}), "ScalingActive")
    assert active is not None
    assert active.message == "cpu: 75% / 50% * 2 pods, 1 pod without metrics as idle = 3, within tolerance"


VALUE = {"type": "Value", "value": {"value": "30"}}
AVERAGE = {"type": "AverageValue", "average_value": {"value": "30"}}


@pytest.mark.parametrize(
    ("kind", "target", "reading", "current", "replicas"),
    [
        ("Resource", {"type": "AverageValue", "average_value": {"value": "400m"}}, None, 2, 4),
        ("Pods", {"type": "AverageValue", "average_value": {"value": "300m"}}, None, 2, 6),
        ("External", VALUE, Fraction(60), 2, 4),
        ("External", VALUE, Fraction(60), 0, 2),
        ("External", VALUE, Fraction(0), 2, 0),
        ("External", AVERAGE, Fraction(95), 2, 4),
        ("External", AVERAGE, Fraction(62), 2, 2),
        ("External", AVERAGE, Fraction(1), 0, 1),
        ("Object", VALUE, Fraction(60), 2, 4),
    ],
)
def test_metrics_of_every_type(
    kind: str, target: dict[str, Any], reading: Reading | None, current: int, replicas: int
) -> None:
    made = autoscaler(least=0)
    del made.spec.metrics[:]
    add_metric(made, kind, target=target, **({"name": "cpu"} if kind == "Resource" else {"metric": {"name": "m"}}))
    pods, samples = pods_of("800 800")
    decided = decide(made, current, pods, samples if reading is None else reading)
    assert (decided.replicas, len(decided.status.current_metrics)) == (replicas, 1)


def test_overload_that_makes_pods_unready_does_not_remove_them() -> None:
    made = autoscaler()
    del made.spec.metrics[:]
    add_metric(made, "External", metric={"name": "queue"}, target=VALUE)
    pods, _ = pods_of("unready unready unready")
    assert decide(made, 3, pods, Fraction(60)).replicas == 3


def test_absurd_values_do_not_break_the_calculation() -> None:
    pods, samples = pods_of("800 800")
    for each in pods:
        each.spec.containers[0].resources.requests["cpu"] = "1n"
    assert decide(autoscaler(), 2, pods, samples).replicas == 6
    for each in pods:
        each.spec.resources.requests["cpu"] = "0"
    assert decide(autoscaler(), 2, pods, samples).replicas == 6


def test_the_highest_recommendation_wins_and_a_missing_metric_prevents_only_scaling_down() -> None:
    made = autoscaler()
    target = {"type": "Value", "value": {"value": "10"}}
    add_metric(made, "External", metric={"name": "queue"}, target=target)
    pods, busy = pods_of("800 800")
    _, idle = pods_of("100 100")
    assert decide(made, 2, pods, idle, Fraction(40)).replicas == 6
    unreadable = MetricsError("no source")
    up = decide(made, 2, pods, busy, unreadable)
    assert (up.replicas, up.warnings) == (4, [("FailedGetExternalMetric", "queue: no source")])
    down = decide(made, 2, pods, idle, unreadable)
    assert (down.replicas, reasons(down)["ScalingActive"]) == (2, "FailedGetExternalMetric")


@pytest.mark.parametrize(
    ("least", "most", "current", "replicas", "reason"),
    [(1, 5, 0, 0, "ScalingDisabled"), (1, 5, 9, 5, None), (3, 5, 1, 3, None)],
)
def test_replicas_outside_the_limits_need_no_metrics(
    least: int, most: int, current: int, replicas: int, reason: str | None
) -> None:
    made = autoscaler(least, most)
    assert not planning.needs_metrics(made, scale(current))
    decided = decide(made, current, [])
    assert (decided.replicas, reasons(decided).get("ScalingActive")) == (replicas, reason)


def test_a_pod_without_requests_is_named() -> None:
    pods, samples = pods_of("800 800")
    pods[1].spec.containers[0].ClearField("resources")
    [(reason, message), _] = decide(autoscaler(), 2, pods, samples).warnings
    assert reason == "FailedGetResourceMetric"
    assert message == "cpu: container main of pod p1 has no request for cpu"


def rules(select: str, *policies: tuple[str, int, int], **more: Any) -> dict[str, Any]:
    made = [{"type": kind, "value": value, "period_seconds": period_s} for kind, value, period_s in policies]
    return {"select_policy": select, "policies": made, **more}


@pytest.mark.parametrize(
    ("current", "rules_", "changes", "up", "wanted"),
    [
        (4, rules("Max", ("Pods", 4, 15), ("Percent", 100, 15)), [], True, 8),
        (10, rules("Max", ("Pods", 4, 15), ("Percent", 100, 15)), [], True, 20),
        (10, rules("Min", ("Pods", 4, 15), ("Percent", 100, 15)), [], True, 14),
        (8, rules("Max", ("Pods", 4, 15)), [(95, 4)], True, 8),
        (8, rules("Max", ("Pods", 4, 15)), [(80, 4)], True, 12),
        (8, rules("Max", ("Pods", 4, 60)), [(95, 3), (50, 1)], True, 8),
        (4, rules("Disabled", ("Pods", 4, 60)), [], True, 4),
        (10, rules("Max", ("Percent", 10, 60)), [], False, 9),
        (3, rules("Max", ("Percent", 10, 60)), [], False, 2),
        (10, rules("Max", ("Percent", 10, 60), ("Pods", 5, 60)), [], False, 5),
        (10, rules("Min", ("Percent", 10, 60), ("Pods", 5, 60)), [], False, 9),
        (8, rules("Max", ("Pods", 2, 60)), [(70, -2)], False, 8),
        (2, rules("Max", ("Pods", 5, 60)), [], False, 0),
    ],
)
def test_policies_limit_the_change_in_their_period(
    current: int, rules_: dict[str, Any], changes: list[tuple[float, int]], up: bool, wanted: int
) -> None:
    made = autoscaler(scale_up=rules_).spec.behavior.scale_up
    history = ScalingHistory(changes=[ReplicaCount(*change) for change in changes])
    assert limit(current, made, history, 100, up=up).replicas == wanted


@pytest.mark.parametrize(
    ("current", "wanted", "past", "stable"),
    [
        (5, 2, [(50, 4)], 4),
        (5, 2, [(50, 9)], 5),
        (5, 2, [(-300, 9)], 2),
        (5, 9, [(95, 6)], 6),
        (5, 9, [(95, 3)], 5),
        (5, 9, [(50, 3)], 9),
    ],
)
def test_the_smallest_change_within_a_window_is_used(
    current: int, wanted: int, past: list[tuple[float, int]], stable: int
) -> None:
    history = ScalingHistory([ReplicaCount(*entry) for entry in past])
    assert stabilize(current, wanted, history, up_s=30, down_s=300, now_s=100) == stable


def test_conditions_name_the_limit() -> None:
    pods, samples = pods_of("2000 2000")
    decided = decide(autoscaler(), 2, pods, samples)
    assert (decided.replicas, reasons(decided)["ScalingLimited"]) == (6, "ScaleUpLimit")
    assert "8 replicas limited to 6 by ScaleUp policy 4 Pods per 15 s" in str(decided.status)
    decided = decide(autoscaler(most=3), 2, pods, samples)
    assert (decided.replicas, reasons(decided)["ScalingLimited"]) == (3, "TooManyReplicas")
    pods, samples = pods_of("1 1 1 1")
    decided = decide(autoscaler(least=2), 4, pods, samples)
    assert (decided.replicas, reasons(decided)["ScalingLimited"]) == (2, "TooFewReplicas")
    recent = ScalingHistory([ReplicaCount(9_900, 3)])
    decided = decide(autoscaler(), 4, pods, samples, history=recent)
    assert (decided.replicas, reasons(decided)["AbleToScale"]) == (3, "SucceededRescale")
    tolerant = autoscaler(scale_up={"tolerance": {"value": "0.7"}})
    assert decide(tolerant, 4, *(pods_of("800 800 800 800"))).replicas == 4


# --- with an apiserver, the scheduler and fake nodes --------------------------------------------------------------


class Load:
    """Work that all running pods share.

    Attributes:
        cores: CPU usage of all pods together.
    """

    def __init__(self, api: Api, cores: float) -> None:
        self.cores = cores
        self._pods = Informer(api.pods)
        self._watch = asyncio.create_task(self._pods.run())

    def usage(self, _pod: Pod, _container: str) -> Mapping[str, str]:
        """Return the usage of one pod."""
        running = sum(map(is_ready, self._pods.shared.list()))
        return {"cpu": f"{self.cores / running:.9f}"}


def under_load(cores: float, scenario: Callable[[ControlPlane, Load], Awaitable[None]]) -> None:
    """Run a scenario with an autoscaled Deployment of two pods, which request a core each."""

    async def main() -> None:
        async with testing.control_plane(seed=1) as plane:
            load = Load(plane.api, cores)
            node = await plane.node("n1", cpu="100")
            await node.report_usage(load.usage)
            web = deployment("web", 2)
            web.spec.template.spec.containers[0].resources.requests["cpu"] = "1"
            await plane.api.deployments.create(web)
            await ready(plane.api, 2)
            await scenario(plane, load)

    run_virtual(main())


async def ready(api: Api, replicas: int) -> None:
    """Wait until the Deployment has exactly this number of pods, and all are ready."""

    def reached(web: Any) -> bool:
        return web is not None and web.spec.replicas == web.status.replicas == web.status.ready_replicas == replicas

    await api.deployments.wait("web", reached, timeout_s=3600)


async def events_of(api: Api) -> set[str]:
    found = await api.events.list(namespace="default")
    return {event.reason for event in found if event.involved_object.kind == "HorizontalPodAutoscaler"}


@pytest.mark.slow
def test_a_deployment_grows_at_once_and_shrinks_after_five_minutes() -> None:
    async def scenario(plane: ControlPlane, load: Load) -> None:
        api = plane.api
        await api.horizontalpodautoscalers.create(autoscaler())
        began = plane.clock.monotonic()
        await ready(api, 8)
        # 4 pods once the first usage is known, the rest when that of the new pods is.
        assert plane.clock.monotonic() - began < 60

        def shows_the_effect(found: Any) -> bool:
            usage = found.status.current_metrics[0].resource.current.average_utilization
            return bool(found.status.current_replicas == 8 and usage == 48)

        await api.horizontalpodautoscalers.wait("web", shows_the_effect, timeout_s=60)
        load.cores, began = 1.4, plane.clock.monotonic()
        await ready(api, 3)
        assert 290 < plane.clock.monotonic() - began < 360
        assert "SuccessfulRescale" in await events_of(api)

    under_load(3.9, scenario)


def test_what_prevents_scaling_is_a_condition_and_an_event() -> None:
    async def scenario(plane: ControlPlane, load: Load) -> None:
        api = plane.api

        async def explains(name: str, condition_: str, reason: str) -> None:
            def reached(found: Any) -> bool:
                known = condition(found, condition_)
                return known is not None and (known.status, known.reason) == ("False", reason)

            await api.horizontalpodautoscalers.wait(name, reached, timeout_s=60)

        for name, kind, target in (("absent", "Deployment", "none"), ("fixed", "DaemonSet", "web")):
            made = autoscaler()
            made.metadata.name = name
            made.spec.scale_target_ref.kind, made.spec.scale_target_ref.name = kind, target
            await api.horizontalpodautoscalers.create(made)
            await explains(name, "AbleToScale", "FailedGetScale")
        made = autoscaler()
        del made.spec.metrics[:]
        add_metric(made, "Pods", metric={"name": "rps"}, target=AVERAGE)
        await api.horizontalpodautoscalers.create(made)
        await explains("web", "ScalingActive", "FailedGetPodsMetric")
        made.metadata.name = "rival"
        await api.horizontalpodautoscalers.create(made)
        await explains("web", "ScalingActive", "AmbiguousSelector")
        await api.horizontalpodautoscalers.delete("rival")
        await explains("web", "ScalingActive", "FailedGetPodsMetric")
        assert await events_of(api) == {
            "FailedGetScale",
            "FailedGetPodsMetric",
            "FailedComputeMetricsReplicas",
            "AmbiguousSelector",
        }

    under_load(4, scenario)


class Broker(MetricsProvider):
    """A provider with a queue of 100 messages, and 60 requests per second to every pod or object."""

    @override
    async def get_pods_metric(self, request: GetPodsMetricRequest) -> PodsMetricValue:
        assert request.pod_selector == "app=web"
        return PodsMetricValue(pods={f"web-{index}": MetricValue(value={"value": "60"}) for index in range(2)})

    @override
    async def get_object_metric(self, request: GetObjectMetricRequest) -> MetricValue:
        raise errors.NotFound(f"no {request.object.kind} {request.object.name}")

    @override
    async def get_external_metric(self, request: GetExternalMetricRequest) -> MetricValue:
        return MetricValue(value={"value": "100" if request.metric.name == "queue" else "many"})


@asynccontextmanager
async def broker() -> AsyncIterator[MetricsProviderClient]:
    """Serve a `Broker` on the loopback interface."""
    server = GrpcServer([handler(Broker())], services=[SERVICE])
    port = server.listen("127.0.0.1:0", None)
    await server.start()
    client = MetricsProviderClient(open_channel(f"127.0.0.1:{port}", ChannelOptions()))
    try:
        yield client
    finally:
        await client.close()
        await server.stop(0)


async def test_a_metrics_provider_answers_for_what_nodes_do_not_measure() -> None:
    made = autoscaler()
    del made.spec.metrics[:]
    add_metric(made, "Pods", metric={"name": "rps"}, target=AVERAGE)
    add_metric(
        made, "Object", metric={"name": "rps"}, described_object={"kind": "Ingress", "name": "site"}, target=VALUE
    )
    add_metric(made, "External", metric={"name": "queue"}, target=VALUE)
    add_metric(made, "External", metric={"name": "broken"}, target=VALUE)
    async with broker() as client:
        pods, of_object, queue, broken = await client.read(list(made.spec.metrics), "default", "app=web")
    assert isinstance(pods, Mapping)
    assert {name: sample.value for name, sample in pods.items()} == {"web-0": 60, "web-1": 60}
    assert "no Ingress site" in str(of_object)
    assert queue == 100
    assert "'many' is not a quantity" in str(broken)


@pytest.mark.parametrize(
    ("type_", "fields", "expected"),
    [
        ("External", {"metric": {"name": "sum(rate(orders_total[1m]))"}}, "sum(sum(rate(orders_total[1m])))"),
        ("External", {"metric": {"name": "jobs", "selector": {"matchLabels": {"q": 'a"b'}}}}, 'sum(jobs{q="a\\"b"})'),
        ("Pods", {"metric": {"name": "sessions"}}, "sum by (pod) (sessions)"),
        (
            "Object",
            {"metric": {"name": "rps"}, "described_object": {"kind": "Ingress", "name": "web"}},
            'sum(rps{ingress="web"})',
        ),
    ],
)
def test_metrics_become_expressions_for_the_database(type_: str, fields: dict[str, Any], expected: str) -> None:
    made = autoscaler()
    del made.spec.metrics[:]
    add_metric(made, type_, **fields, target=VALUE)
    assert expression(made.spec.metrics[0]) == expected


class Queue:
    """A source with a queue of 100 messages."""

    async def read(self, metrics: Sequence[MetricSpec], namespace: str, selector: str) -> Sequence[Reading]:
        return [Fraction(100) for _ in metrics]


@pytest.mark.slow
def test_scaling_survives_a_kill_after_any_write(kill_every: int) -> None:
    def setup(manager: Manager) -> None:
        ReplicaSetController(manager)
        DeploymentController(manager)
        HorizontalPodAutoscalerController(manager, AutoscalerSettings(), {"External": Queue()})

    async def scenario(api: Api, namespace: str) -> tuple[int, int]:
        web = deployment("web", 1)
        web.metadata.namespace = namespace
        await api.deployments.create(web)
        made = autoscaler()
        made.metadata.namespace = namespace
        del made.spec.metrics[:]
        add_metric(made, "External", metric={"name": "queue"}, target=AVERAGE)
        await api.horizontalpodautoscalers.create(made)
        await asyncio.sleep(120)
        found = await api.horizontalpodautoscalers.get("web", namespace=namespace)
        return found.status.current_replicas, len(await api.pods.list(namespace=namespace))

    assert run_with_kills(setup, scenario, every=kill_every) == (4, 4)
