"""The decision when a node is unreachable, from heartbeat streams and Leases."""

from __future__ import annotations

from steersman.coordination.v1 import Lease
from steersman.rules.nodes.heartbeats import CONNECTED, EXPIRE_S, FENCED_AFTER_S, INTERVAL, LOST

from controllers.node.heartbeats import HeartbeatMonitor

LEASE_GRACE_S, LOST_GRACE_S = 40.0, 6.5


def monitor() -> HeartbeatMonitor:
    return HeartbeatMonitor(lease_grace_s=LEASE_GRACE_S, lost_grace_s=LOST_GRACE_S)


def apiserver(renewal: int, *, connected: str = "", lost: str = "") -> Lease:
    lease = Lease(metadata={"annotations": {CONNECTED: connected, LOST: lost}})
    lease.spec.renew_time.seconds = renewal
    return lease


def node_lease(renewal: int) -> Lease:
    lease = Lease()
    lease.spec.renew_time.seconds = renewal
    return lease


def test_a_connected_node_is_never_unreachable() -> None:
    seen = monitor()
    for second in range(0, 600, 3):
        seen.observe_apiserver("a", apiserver(second, connected="n1"), second)
        assert seen.remaining_s("n1", second + 2.9) > 0
        assert seen.is_fresh("n1", second + 2.9)


def test_a_silent_node_is_lost_after_its_grace_period() -> None:
    seen = monitor()
    seen.observe_apiserver("a", apiserver(1, connected="n1 n2"), 7)
    assert seen.observe_apiserver("a", apiserver(2, connected="n2", lost="n1"), 10) == {"n1"}
    assert seen.remaining_s("n1", 10 + LOST_GRACE_S - 0.1) > 0
    assert seen.remaining_s("n1", 10 + LOST_GRACE_S) <= 0
    assert not seen.is_fresh("n1", 10)
    assert seen.fenced_in_s("n1", 10) == FENCED_AFTER_S
    assert seen.fenced_in_s("n2", 10) is None


def test_a_lost_node_that_connects_elsewhere_or_renews_its_lease_is_back() -> None:
    for is_back_by_lease in (False, True):
        seen = monitor()
        seen.observe_node("n1", node_lease(1), None, 0)
        seen.observe_apiserver("a", apiserver(1, lost="n1"), 0)
        assert seen.is_lost("n1", 5)
        if is_back_by_lease:
            seen.observe_node("n1", node_lease(2), None, 5)
        else:
            assert seen.observe_apiserver("b", apiserver(1, connected="n1"), 5) == {"n1"}
        assert not seen.is_lost("n1", 5)
        assert seen.remaining_s("n1", 5) > 0


def test_the_nodes_of_a_failed_apiserver_are_lost_unless_they_connect_to_another() -> None:
    seen = monitor()
    seen.observe_apiserver("a", apiserver(1, connected="n1 n2"), 0)
    seen.observe_apiserver("b", apiserver(1), 4)
    seen.observe_apiserver("b", apiserver(2, connected="n2"), EXPIRE_S + 0.5)
    assert seen.is_lost("n1", EXPIRE_S + 1)
    assert not seen.is_lost("n2", EXPIRE_S + 1)


def test_without_a_stream_the_lease_counts() -> None:
    seen = monitor()
    seen.observe_node("n1", node_lease(1), None, 0)
    seen.observe_node("n1", node_lease(1), None, 39)
    assert seen.remaining_s("n1", 39) == 1
    seen.observe_node("n1", node_lease(2), None, 39)
    assert seen.remaining_s("n1", 78) == 1


def test_an_outage_restarts_every_grace_period() -> None:
    seen = monitor()
    seen.observe_apiserver("a", apiserver(1, lost="n1"), 0)
    seen.reset()
    seen.observe_apiserver("a", apiserver(2), 100)
    assert seen.remaining_s("n1", 100) == LEASE_GRACE_S


def test_no_node_is_lost_while_no_apiserver_is_heard_and_all_get_their_grace_afterwards() -> None:
    seen = monitor()
    seen.observe_node("by-lease", node_lease(1), None, 0)
    seen.observe_apiserver("a", apiserver(1, connected="connected", lost="lost"), 0)
    for node in ("connected", "lost", "by-lease"):
        assert seen.remaining_s(node, 500) > 0
        assert seen.fenced_in_s(node, 500) is None
    # After its pause, the apiserver has missed heartbeats.
    seen.observe_apiserver("a", apiserver(2, lost="connected lost"), 500)
    remaining_s = [seen.remaining_s(node, 500) for node in ("connected", "lost", "by-lease")]
    assert remaining_s == [LOST_GRACE_S, LOST_GRACE_S, LEASE_GRACE_S]


def test_a_node_that_reconnects_is_not_lost_because_an_apiserver_failed_before() -> None:
    seen = monitor()
    seen.observe_node("n1", node_lease(1), None, 0)
    seen.observe_apiserver("failed", apiserver(1, connected="n1"), 0)
    for second in range(1, 20, 3):
        seen.observe_apiserver("b", apiserver(second, connected="n1"), second)
    # Its agent closes the connection, and opens another one a moment later.
    seen.observe_apiserver("b", apiserver(20), 20)
    assert seen.remaining_s("n1", 20) > LOST_GRACE_S
    assert seen.fenced_in_s("n1", 20) is None


def test_a_node_that_was_lost_once_is_not_lost_when_its_agent_restarts() -> None:
    seen = monitor()
    seen.observe_node("n1", node_lease(1), None, 0)
    seen.observe_apiserver("a", apiserver(1, lost="n1"), 0)
    seen.observe_apiserver("b", apiserver(1, connected="n1"), 1)
    seen.observe_apiserver("b", apiserver(2), 2)
    seen.observe_apiserver("a", apiserver(2, lost="n1"), 3)
    assert not seen.is_lost("n1", 3)
    # Silence counts again.
    seen.observe_apiserver("b", apiserver(3, lost="n1"), 4)
    assert seen.is_lost("n1", 4)


def test_a_node_that_renews_its_lease_after_the_failure_of_its_apiserver_is_not_lost() -> None:
    seen = monitor()
    seen.observe_node("n1", node_lease(1), None, 0)
    seen.observe_apiserver("failed", apiserver(1, connected="n1"), 0)
    seen.observe_apiserver("b", apiserver(1), 6)
    assert seen.is_lost("n1", EXPIRE_S + 1)
    seen.observe_node("n1", node_lease(2), None, 12)
    assert not seen.is_lost("n1", 12)
    assert seen.remaining_s("n1", 13) == 12 + LEASE_GRACE_S - 13


def test_a_longer_interval_extends_the_leases_of_apiservers_and_the_fence() -> None:
    seen = HeartbeatMonitor(lease_grace_s=LEASE_GRACE_S, lost_grace_s=LOST_GRACE_S, interval_s=5)
    seen.observe_apiserver("a", apiserver(1, connected="n1"), 0)
    assert seen.is_connected("n1", 5 * EXPIRE_S)
    seen.observe_apiserver("a", apiserver(2, lost="n1"), 30)
    assert seen.fenced_in_s("n1", 30) == 5 * FENCED_AFTER_S


def test_a_node_whose_agent_has_died_does_not_show_that_nodes_can_be_heard() -> None:
    seen = monitor()
    seen.observe_node("n1", node_lease(1), None, 0)
    seen.observe_apiserver("a", apiserver(1, connected="n1"), 0)
    seen.observe_apiserver("a", apiserver(2), 1)
    assert seen.remaining_s("n1", 2) > LOST_GRACE_S
    assert not seen.is_fresh("n1", 2)
    seen.observe_node("n1", node_lease(2), None, 3)
    assert seen.is_fresh("n1", 3)


def test_a_controller_waits_for_the_fence_of_a_node_that_is_more_patient() -> None:
    seen = monitor()
    seen.observe_node("n1", Lease(metadata={"annotations": {INTERVAL: "5"}}), None, 0)
    seen.observe_apiserver("a", apiserver(1, lost="n1"), 1)
    assert seen.fenced_in_s("n1", 1) == 5 * FENCED_AFTER_S


def test_the_nodes_of_a_more_patient_apiserver_are_not_lost_between_its_renewals() -> None:
    seen = monitor()
    patient = apiserver(1, connected="n1")
    patient.spec.lease_duration_seconds = 35
    seen.observe_apiserver("a", patient, 0)
    for second in range(0, 39, 3):
        seen.observe_apiserver("b", apiserver(second), second)
        assert seen.is_lost("n1", second) == (second > 35)
