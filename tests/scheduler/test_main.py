"""`python -m scheduler` with an apiserver: pods get nodes, or a reason."""

from __future__ import annotations

import signal
from collections import Counter
from collections.abc import AsyncIterator
from pathlib import Path

import grpc
import pytest
from steersman import until
from steersman.coordination.v1 import Lease
from steersman.core.v1 import Node, Taint
from steersman.rbac.v1 import ClusterRole
from steersman.scheduler.v1 import ExplainRequest, PodReference
from steersman.scheduling.v1 import PriorityClass
from steersman.testing import ControlPlane

from tests.scheduler.objects import pod
from tests.scheduler.running_scheduler import RunningScheduler, node_of, scheduled_condition, wait_for_bindings
from tests.support.eventually import eventually


@pytest.fixture
async def scheduler(plane: ControlPlane, tmp_path: Path) -> AsyncIterator[RunningScheduler]:
    running = RunningScheduler(plane, tmp_path)
    await running.start()
    try:
        yield running
    finally:
        await running.end(signal.SIGKILL)


async def event_counts(plane: ControlPlane) -> Counter[str]:
    """Return the number of events by reason."""
    counts: Counter[str] = Counter()
    for event in await plane.api.events.list(namespace="default"):
        counts[event.reason] += event.count
    return counts


async def wait_for_nodes(scheduler: RunningScheduler, message: str) -> None:
    """Wait until the scheduler refuses a huge pod with a message. It may see a new pod before an earlier node."""

    async def is_known() -> bool:
        return (await scheduler.explain(ExplainRequest(hypothetical=pod("huge", cpu="999")))).message == message

    await eventually(lambda: "caches synced" in scheduler.log.read_text())
    await eventually(is_known)


async def test_pods_are_spread_over_the_nodes_that_have_room(plane: ControlPlane, scheduler: RunningScheduler) -> None:
    def cordon(node: Node) -> None:
        node.spec.unschedulable = True

    for name in ("n0", "n1", "n2", "cordoned"):
        await plane.node(name, cpu="1")
    await plane.api.nodes.modify("cordoned", cordon)
    await wait_for_nodes(scheduler, "0/4 nodes are available: 1 node(s) were unschedulable, 3 Insufficient cpu.")
    for number in range(30):
        await plane.api.pods.create(pod(f"p{number}", cpu="100m"))
    assert Counter((await wait_for_bindings(plane.api, 30)).values()) == {"n0": 10, "n1": 10, "n2": 10}
    assert (await event_counts(plane)).keys() <= {"Scheduled"}


async def test_an_unschedulable_pod_has_a_reason_and_is_bound_to_a_new_node(
    plane: ControlPlane, scheduler: RunningScheduler
) -> None:
    def taint(node: Node) -> None:
        node.spec.taints.append(Taint(key="dedicated", value="db", effect="NoSchedule"))

    await plane.node("small", cpu="1")
    for name in ("tainted", "tainted-too"):
        await plane.node(name, cpu="4")
        await plane.api.nodes.modify(name, taint)
    refusal = "0/3 nodes are available: 1 Insufficient cpu, 2 node(s) had untolerated taint {dedicated: db}."
    await wait_for_nodes(scheduler, refusal)
    await plane.api.pods.create(pod("big", cpu="2"))
    written = await eventually(lambda: scheduled_condition(plane.api, "big"))
    assert (written.status, written.reason) == ("False", "Unschedulable")
    assert written.message == (
        f"{refusal} preemption: 0/3 nodes are available: 3 Preemption is not helpful for scheduling."
    )
    await plane.node("large", cpu="4")
    assert await eventually(lambda: node_of(plane.api, "big")) == "large"

    async def is_recorded() -> bool:
        return {"FailedScheduling", "Scheduled"} <= (await event_counts(plane)).keys()

    await eventually(is_recorded)
    # Registration writes the new node three times, and each write may cause one more attempt.
    assert (await event_counts(plane))["FailedScheduling"] <= 4


async def test_a_waiting_pod_gets_the_capacity_of_a_deleted_one(
    plane: ControlPlane, scheduler: RunningScheduler
) -> None:
    await plane.node("n1", cpu="1")
    await plane.api.pods.create(pod("first", cpu="1"))
    await eventually(lambda: node_of(plane.api, "first"))
    await plane.api.pods.create(pod("second", cpu="1"))
    await eventually(lambda: scheduled_condition(plane.api, "second"))
    await plane.api.pods.delete("first")
    assert await eventually(lambda: node_of(plane.api, "second")) == "n1"


async def test_a_failed_binding_is_retried(plane: ControlPlane, scheduler: RunningScheduler) -> None:
    await plane.node("n1", cpu="1")
    allowed = await plane.api.clusterroles.get("system:kube-scheduler")

    def forbid_bindings(role: ClusterRole) -> None:
        for rule in [rule for rule in role.rules if "pods/binding" in rule.resources]:
            role.rules.remove(rule)

    def allow_bindings(role: ClusterRole) -> None:
        role.CopyFrom(allowed)
        role.metadata.resource_version = ""

    await plane.api.clusterroles.modify("system:kube-scheduler", forbid_bindings)
    await plane.api.pods.create(pod("p", cpu="1"))

    async def is_rejected() -> bool:
        events = await plane.api.events.list(namespace="default")
        return any("binding rejected" in event.message for event in events)

    await eventually(is_rejected)
    assert not await node_of(plane.api, "p")
    await plane.api.clusterroles.modify("system:kube-scheduler", allow_bindings)
    assert await eventually(lambda: node_of(plane.api, "p")) == "n1"


async def test_a_pod_preempts_one_of_lower_priority(plane: ControlPlane, scheduler: RunningScheduler) -> None:
    await plane.node("n1", cpu="1")
    for name, value in (("high", 1000), ("low", 1)):
        await plane.api.priorityclasses.create(PriorityClass(metadata={"name": name}, value=value))
    await plane.api.pods.create(pod("victim", cpu="1", priorityClassName="low"))
    await eventually(lambda: node_of(plane.api, "victim"))
    await plane.api.pods.create(pod("preemptor", cpu="1", priorityClassName="high"))
    assert await eventually(lambda: node_of(plane.api, "preemptor")) == "n1"
    await plane.api.pods.wait("victim", until.deleted(), timeout_s=120)

    async def is_recorded() -> bool:
        return "Preempted" in await event_counts(plane)

    await eventually(is_recorded)


async def test_gated_pods_and_pods_of_other_schedulers_are_not_scheduled(
    plane: ControlPlane, scheduler: RunningScheduler
) -> None:
    await plane.node("n1")
    await plane.api.pods.create(pod("foreign", schedulerName="other"))
    await plane.api.pods.create(pod("gated", schedulingGates=[{"name": "wait"}]))
    assert (await eventually(lambda: scheduled_condition(plane.api, "gated"))).reason == "SchedulingGated"
    await plane.api.pods.create(pod("ours"))
    await eventually(lambda: node_of(plane.api, "ours"))
    assert not await node_of(plane.api, "foreign")
    assert not await node_of(plane.api, "gated")
    await plane.api.pods.modify("gated", lambda gated: gated.spec.ClearField("scheduling_gates"))
    assert await eventually(lambda: node_of(plane.api, "gated")) == "n1"


async def test_a_restarted_scheduler_counts_the_pods_that_are_bound(
    plane: ControlPlane, scheduler: RunningScheduler
) -> None:
    for name in ("n0", "n1"):
        await plane.node(name, cpu="1")
    for number in range(10):
        await plane.api.pods.create(pod(f"p{number}", cpu="100m"))
    await wait_for_bindings(plane.api, 10)
    await scheduler.end(signal.SIGKILL)
    for number in range(10, 21):
        await plane.api.pods.create(pod(f"p{number}", cpu="100m"))
    await scheduler.start()
    assert Counter((await wait_for_bindings(plane.api, 20)).values()) == {"n0": 10, "n1": 10}

    async def unschedulable() -> list[str]:
        conditions = {f"p{number}": await scheduled_condition(plane.api, f"p{number}") for number in range(21)}
        return [name for name, condition in conditions.items() if condition and condition.status == "False"]

    assert len(await eventually(unschedulable)) == 1
    assert await scheduler.end(signal.SIGTERM) == 0


async def test_an_idle_scheduler_binds_each_new_pod(plane: ControlPlane, scheduler: RunningScheduler) -> None:
    await plane.node("n1")
    for number in range(10):
        name = f"p{number}"
        await plane.api.pods.create(pod(name))
        assert await eventually(lambda name=name: node_of(plane.api, name)) == "n1"


async def test_explain_returns_the_verdict_of_every_plugin_on_every_node(
    plane: ControlPlane, scheduler: RunningScheduler
) -> None:
    await plane.node("full", cpu="1")
    await plane.api.pods.create(pod("filler", cpu="1", on="full"))
    await plane.node("free", cpu="2")
    await plane.node("free-larger", cpu="8")
    await wait_for_nodes(scheduler, "0/3 nodes are available: 3 Insufficient cpu.")
    await plane.api.pods.create(pod("web", cpu="500m", memory="1Gi"))
    assert await eventually(lambda: node_of(plane.api, "web")) == "free-larger"

    past = await scheduler.explain(ExplainRequest(pod=PodReference(name="web"), past=True))
    assert past.node == "free-larger"
    assert [verdict.node for verdict in past.nodes] == ["free-larger", "free", "full"]
    assert past.nodes[2].refusals[0].code == "INSUFFICIENT_RESOURCES"
    assert past.decided.seconds

    answer = await scheduler.explain(ExplainRequest(hypothetical=pod("wish", cpu="3")))
    assert answer.node == "free-larger"
    assert set(answer.nodes[0].scores) >= {"NodeResourcesFit", "TaintToleration", "PodTopologySpread"}
    assert answer.nodes[0].total == sum(answer.nodes[0].scores.values())
    assert [(reason.text, reason.nodes) for reason in answer.reasons] == [("Insufficient cpu", 2)]

    too_large = await scheduler.explain(ExplainRequest(hypothetical=pod("wish", cpu="100")))
    assert not too_large.node
    assert too_large.message == "0/3 nodes are available: 3 Insufficient cpu."
    assert too_large.nearest.refusals[0].resolvable is False

    with pytest.raises(grpc.aio.AioRpcError) as failure:
        await scheduler.explain(ExplainRequest(hypothetical=pod("wish", cpu="lots")))
    assert failure.value.code() is grpc.StatusCode.INVALID_ARGUMENT
    assert "'lots' is not a quantity" in (failure.value.details() or "")


async def test_a_standby_scheduler_takes_over_from_the_leader(plane: ControlPlane, tmp_path: Path) -> None:
    # So long that no leader loses its lease on a busy machine.
    flags = ["--leader-elect", "--leader-elect-lease-duration=3600", "--leader-elect-renew-deadline=3000"]
    both = [RunningScheduler(plane, tmp_path, f"s{n}", *flags, "--leader-elect-retry-period=0.1") for n in range(2)]
    leases = plane.api.leases

    def expire(lease: Lease) -> None:
        lease.spec.lease_duration_seconds = 1

    try:
        for scheduler in both:
            await scheduler.start()
        for number in range(4):
            await plane.node(f"n{number}", cpu="1")
        for number in range(20):
            await plane.api.pods.create(pod(f"p{number}", cpu="100m"))
        await wait_for_bindings(plane.api, 20)
        holder = (await leases.get("kube-scheduler", namespace="kube-system")).spec.holder_identity
        (leader,) = [scheduler for scheduler in both if "became leader" in scheduler.log.read_text()]
        (standby,) = [scheduler for scheduler in both if scheduler is not leader]
        assert holder in leader.log.read_text()

        await leader.end(signal.SIGKILL)
        await leases.modify("kube-scheduler", expire, namespace="kube-system")
        await plane.api.pods.create(pod("after-a-crash", cpu="100m"))
        await eventually(lambda: node_of(plane.api, "after-a-crash"))
        assert (await leases.get("kube-scheduler", namespace="kube-system")).spec.lease_transitions == 1

        # A regular shutdown releases the lease at once.
        await leader.start()
        await eventually(lambda: leader.log.read_text().count("caches synced") == 2)
        assert await standby.end(signal.SIGTERM) == 0
        await plane.api.pods.create(pod("after-a-shutdown", cpu="100m"))
        await eventually(lambda: node_of(plane.api, "after-a-shutdown"))
    finally:
        for scheduler in both:
            await scheduler.end(signal.SIGKILL)
