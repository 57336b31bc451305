"""Plans of ReplicaSets, nodes and the garbage collector."""

from __future__ import annotations

from datetime import timedelta

import pytest
from steersman.apps.v1 import ReplicaSet
from steersman.clock import to_timestamp
from steersman.core.v1 import Node, Pod, Taint

from controllers.garbage_collector import plan as garbage
from controllers.garbage_collector.plan import Disposition, OwnerState
from controllers.node import ipam, lifecycle, zones
from controllers.node.ipam import PodNetwork
from controllers.node.lifecycle import Evictions
from controllers.node.zones import EvictionRates
from controllers.ownership.deletion_rank import rank_for_deletion
from controllers.replica_set import plan as replicas
from tests.support.controllers.pods import NOW, pod


def replica_set(count: int) -> ReplicaSet:
    made = ReplicaSet()
    made.metadata.name, made.metadata.namespace, made.metadata.uid = "rs", "ns", "uid-rs"
    made.spec.replicas = count
    made.spec.selector.match_labels["app"] = "web"
    made.spec.template.metadata.labels["app"] = "web"
    return made


def decided(rs: ReplicaSet, pods: list[Pod]) -> tuple[int, list[str]]:
    """Return the number of pods to create and the names of those to delete."""
    made = replicas.plan(rs, pods, NOW)
    return made.create, [one.metadata.name for one in made.delete]


def test_missing_pods_are_created() -> None:
    rs = replica_set(3)
    assert decided(rs, []) == (3, [])
    assert decided(rs, [pod("a", owner=rs)]) == (2, [])
    pods = [pod("a", owner=rs), pod("b", owner=rs, going=True), pod("c", owner=rs, phase="Failed")]
    assert decided(rs, pods) == (2, [])


def test_a_billion_replicas_do_not_fill_the_store() -> None:
    rs = replica_set(10**9)
    pending = [pod(f"p{number}", owner=rs, node="") for number in range(replicas.PENDING_MAX)]
    made = replicas.plan(rs, pending, NOW)
    assert made.create == 0
    assert f"{replicas.PENDING_MAX} pods wait for a node" in made.held_back
    [condition] = replicas.status(rs, pending, "", NOW, held_back=made.held_back).conditions
    assert (condition.type, condition.reason) == ("ReplicaFailure", "TooManyPendingPods")


@pytest.mark.parametrize(
    ("replicas_", "ages_s", "wait_s"),
    [
        (1, [0], 1),
        (1, [1], None),
        (1, [0, 1, 3, 7], 8),
        (1, [299, *range(300, 3500, 300)], 1),
        (1, [7200], None),
        (4, [0, 0, 0, 0], 1),
        (4, [0, 0, 0, 0, 1], 2),
        (1, [-5], None),
    ],
)
def test_replacements_of_pods_that_fail_at_once_wait_longer_each_time(
    replicas_: int, ages_s: list[int], wait_s: int | None
) -> None:
    rs = replica_set(replicas_)
    failed = [pod(f"f{index}", owner=rs, phase="Failed", age_s=age_s) for index, age_s in enumerate(ages_s)]
    made = replicas.plan(rs, failed, NOW)
    assert (made.look_again_s, made.create > 0) == (wait_s, wait_s is None)


def test_too_many_pods_go_in_the_order_that_hurts_least() -> None:
    rs = replica_set(0)
    pods = [
        pod("ready-old", owner=rs, age_s=900),
        pod("ready-young", owner=rs, age_s=30),
        pod("unready", owner=rs, ready=False),
        pod("pending", owner=rs, phase="Pending", ready=False),
        pod("nowhere", owner=rs, node="", phase="Pending", ready=False),
        pod("crowded", owner=rs, node="n2", age_s=900),
        pod("crowded-too", owner=rs, node="n2", age_s=901),
        pod("crowded-three", owner=rs, node="n2", age_s=902),
    ]
    order = [one.metadata.name for one in rank_for_deletion(pods)]
    assert order[:3] == ["nowhere", "pending", "unready"]
    assert order.index("ready-young") < order.index("ready-old")
    rs.spec.replicas = 7
    assert decided(rs, pods) == (0, ["nowhere"])


def test_availability_needs_time_and_time_is_watched() -> None:
    rs = replica_set(1)
    rs.spec.min_ready_seconds = 10
    young = pod("a", owner=rs, ready_s=4)
    assert replicas.status(rs, [young], "", NOW).available_replicas == 0
    assert replicas.plan(rs, [young], NOW).look_again_s == pytest.approx(6, abs=0.1)
    assert replicas.status(rs, [young], "", NOW + timedelta(seconds=7)).available_replicas == 1
    failed = replicas.status(rs, [], "quota", NOW)
    assert [(c.type, c.message) for c in failed.conditions] == [("ReplicaFailure", "quota")]


# --- nodes ----------------------------------------------------------------------------------------------------------


def test_ranges_are_given_out_once() -> None:
    assert ipam.next_free(PodNetwork("10.244.0.0/16"), []) == "10.244.0.0/24"
    assert ipam.next_free(PodNetwork("10.244.0.0/16"), ["10.244.0.0/24", "10.244.1.0/25"]) == "10.244.2.0/24"
    with pytest.raises(ipam.RangesExhausted):
        ipam.next_free(PodNetwork("10.244.0.0/23"), ["10.244.0.0/24", "10.244.1.0/24"])


def node(ready: str, *taints: Taint, unschedulable: bool = False) -> Node:
    made = Node()
    made.metadata.name = "n1"
    made.status.conditions.add(type="Ready", status=ready)
    made.spec.taints.extend(taints)
    made.spec.unschedulable = unschedulable
    return made


def test_taints_follow_conditions_and_leave_others_alone() -> None:
    own = Taint(key="example.org/gpu", effect="NoSchedule")

    def keys(made: Node, evictions: Evictions = Evictions.ALLOWED) -> list[tuple[str, str]]:
        return [(t.key.rpartition("/")[2], t.effect) for t in lifecycle.taints(made, evictions, NOW)]

    assert keys(node("True", own)) == [("gpu", "NoSchedule")]
    assert keys(node("False")) == [("not-ready", "NoSchedule"), ("not-ready", "NoExecute")]
    assert keys(node("Unknown")) == [("unreachable", "NoSchedule"), ("unreachable", "NoExecute")]
    assert keys(node("True", unschedulable=True)) == [("unschedulable", "NoSchedule")]
    before = lifecycle.taints(node("Unknown"), Evictions.ALLOWED, NOW)
    later = lifecycle.taints(node("Unknown", *before), Evictions.ALLOWED, NOW + timedelta(seconds=60))
    assert later == before, "the time of the taint is the time it began"
    assert keys(node("Unknown"), Evictions.BEGUN_ONLY) == [("unreachable", "NoSchedule")]
    assert len(keys(node("Unknown", *before), Evictions.BEGUN_ONLY)) == 2
    assert keys(node("Unknown", *before), Evictions.STOPPED) == [("unreachable", "NoSchedule")]


def test_pods_leave_when_their_patience_ends() -> None:
    taint = Taint(key=lifecycle.UNREACHABLE, effect="NoExecute", time_added=to_timestamp(NOW))
    stays, leaves, wait_for_server = pod("a"), pod("b"), pod("c")
    stays.spec.tolerations.add(operator="Exists")
    wait_for_server.spec.tolerations.add(key=taint.key, operator="Exists", effect="NoExecute", toleration_seconds=30)
    assert lifecycle.evict_in_s(stays, [taint], lambda _: 9) is None
    assert lifecycle.evict_in_s(leaves, [taint], lambda _: 9) == 0
    assert lifecycle.evict_in_s(wait_for_server, [taint], lambda _: 9) == 21
    assert lifecycle.evict_in_s(wait_for_server, [taint], lambda _: 99) == 0
    assert lifecycle.evict_in_s(leaves, [], lambda _: 9) is None


ZONES = [
    ({"a": (3, 0)}, {"a": 0.1}),
    ({"a": (1, 2)}, {"a": 0.1}),
    ({"a": (2, 3)}, {"a": 0.0}),
    ({"a": (24, 30)}, {"a": 0.01}),
    ({"a": (4, 3)}, {"a": 0.1}),
    ({"a": (0, 1)}, {}),
    ({"a": (0, 9), "b": (0, 1)}, {}),
    ({"a": (0, 9), "b": (1, 0)}, {"a": 0.1, "b": 0.1}),
]


@pytest.mark.parametrize(("zones_", "wanted"), ZONES)
def test_evictions_by_how_much_of_a_zone_is_lost(zones_: dict[str, tuple[int, int]], wanted: dict[str, float]) -> None:
    nodes = [(name, True) for name, (ready, _) in zones_.items() for _ in range(ready)]
    nodes += [(name, False) for name, (_, lost) in zones_.items() for _ in range(lost)]
    assert zones.evictions_per_s(nodes, EvictionRates()) == wanted


def test_a_silent_node_is_unknown_once() -> None:
    made = node("True")
    status = lifecycle.unknown_status(made, NOW)
    assert status is not None
    assert {c.status for c in status.conditions} == {"Unknown"}
    made.status.CopyFrom(status)
    assert lifecycle.unknown_status(made, NOW) is None


# --- garbage --------------------------------------------------------------------------------------------------------

P, W, A = OwnerState.PRESENT, OwnerState.WAITING, OwnerState.ABSENT


@pytest.mark.parametrize(
    ("states", "fate"),
    [
        ([], Disposition.KEEP),
        ([P], Disposition.KEEP),
        ([A], Disposition.DELETE),
        ([W], Disposition.DELETE_FOREGROUND),
        ([P, A], Disposition.DROP_REFERENCES),
        ([P, W], Disposition.DROP_REFERENCES),
        ([A, W], Disposition.DELETE_FOREGROUND),
        ([A, A], Disposition.DELETE),
    ],
)
def test_one_real_owner_keeps_an_object(states: list[OwnerState], fate: Disposition) -> None:
    made = Pod()
    for index in range(len(states)):
        made.metadata.owner_references.add(uid=str(index))
    assert garbage.decide(made, lambda reference: states[int(reference.uid)]) is fate
