"""Waits that follow the progress of the machine."""

from __future__ import annotations

from itertools import count

import pytest
from steersman.core.v1 import Node

from host.deadline import STRETCH_MAX, Deadline, Usage, idle_s, parse_usage, read_usage
from host.services.program import ProgramState
from host.services.readiness import CrashLoops, why_not_ready


@pytest.mark.parametrize(
    ("busy_cores", "own_cores", "cores", "waited_s"),
    [(0, 0, 1, 10), (0.5, 0, 1, 20), (1, 0, 1, 10 * STRETCH_MAX), (1, 1, 1, 10), (4, 0, 16, 20)],
)
def test_only_idle_time_counts_towards_a_deadline(
    busy_cores: float, own_cores: float, cores: int, waited_s: float
) -> None:
    samples = (Usage(second, second * busy_cores, second * own_cores, cores) for second in count())
    deadline = Deadline(10, lambda: next(samples))
    while not deadline.has_passed():
        pass
    assert deadline.waited_s == waited_s


def test_the_usage_of_this_machine_includes_that_of_this_process() -> None:
    before = read_usage()
    while (after := read_usage()).own_s < before.own_s + 0.5:
        pass
    # Both are rounded to ticks.
    assert after.busy_s - before.busy_s >= 0.4
    assert after.cores >= 1


def test_a_busy_virtual_machine_that_misses_ticks_makes_progress() -> None:
    before = parse_usage("cpu  0 0 0 0 0 0 0 0\ncpu0 0\ncpu1 0\n", at_s=0, own_s=0)
    # In ten seconds neither core was idle, and the kernel counted 3 s of work.
    after = parse_usage("cpu  200 0 100 0 0 0 0 0\ncpu0 0\ncpu1 0\n", at_s=10, own_s=4)
    assert idle_s(before, after) == 0


def test_a_service_keeps_failing_when_it_was_started_several_times() -> None:
    loops = CrashLoops(list)
    found = [
        loops.observe(
            ProgramState(name, "RUNNING", 7, since, is_failing=False)
            for name, since in (("store", second), ("apiserver", 1), ("dns", second))
        )
        for second in range(1, 5)
    ]
    assert found == [[], [], [], ["store"]]


def test_a_node_that_is_not_ready_is_explained_by_its_condition() -> None:
    node = Node()
    assert "has not reported" in why_not_ready(node)
    ready = node.status.conditions.add(type="Ready", status="False", message="br_netfilter cannot be loaded")
    assert why_not_ready(node) == "br_netfilter cannot be loaded"
    ready.status = "True"
    assert not why_not_ready(node)
