"""kube-scheduler's preemption cases: eligibility, candidate nodes, victims, and the selected node."""

from __future__ import annotations

import random
from typing import Any

import numpy as np
import pytest
from steersman.messages import codec
from steersman.policy.v1 import PodDisruptionBudget

from scheduler.core.framework import SelectedNode
from scheduler.core.results import SchedulingFailure
from scheduler.core.scheduler import Scheduler
from scheduler.model.reasons import Reasons
from scheduler.plugins import default_preemption
from scheduler.profiles import make_scheduler
from tests.scheduler.parity.rows import Row, a_node, a_pod, rows

CASES = rows("preemption")


def schedule_of(row: Row, seed: int) -> Scheduler:
    """Return the row's cluster."""
    scheduler = make_scheduler(("default-scheduler",), Reasons(), random.Random(seed))
    for data in row["nodes"]:
        scheduler.events.node_changed(None, a_node(data), 0)
    for data in row.get("pods", ()):
        scheduler.events.pod_changed(None, a_pod(data), 0)
    for data in row.get("budgets", ()):
        made: Any = codec.decode(
            PodDisruptionBudget, {"apiVersion": "policy/v1", "kind": "PodDisruptionBudget", **data}
        )
        scheduler.events.budget_changed(None, made)
    return scheduler


def ids(kind: str) -> list[Any]:
    """Return the rows of a kind, each under its number."""
    return [pytest.param(row, id=f"preemption-{number}") for number, row in enumerate(CASES) if row["kind"] == kind]


@pytest.mark.parametrize("by_resources", [False, True])
@pytest.mark.parametrize("row", ids("victims"))
def test_victims(row: Row, by_resources: bool) -> None:
    scheduler = schedule_of(row, 1)
    framework, cluster = scheduler.state.frameworks["default-scheduler"], scheduler.state.cluster
    info = scheduler.state.reader.read(a_pod(row["pod"]))
    if by_resources and framework.depends_on_others(info.template):
        # These cases need other filters than resources, which the fast path does not run.
        return
    for name, expected in row["on"].items():
        number = cluster.rows.get(name)
        assert number is not None
        found = default_preemption.plan(
            info.template,
            cluster,
            np.array([number], np.intp),
            passes=lambda one: framework.passes_filters(info.template, one, cluster_wide=True),
            by_resources_alone=by_resources,
            is_protected=lambda _: False,
        )
        if expected is None:
            assert found is None, (row["row"], name)
        else:
            assert found is not None, (row["row"], name)
            assert {victim.name for victim in found.victims} == set(expected["pods"]), (row["row"], name)
            assert found.violations == expected["violations"]


@pytest.mark.parametrize("seed", range(3))
@pytest.mark.parametrize("row", ids("best"))
def test_node(row: Row, seed: int) -> None:
    scheduler = schedule_of(row, seed)
    framework = scheduler.state.frameworks["default-scheduler"]
    info = scheduler.state.reader.read(a_pod(row["pod"]))
    assert not isinstance(framework.decide(info), SelectedNode), row["row"]
    found, _ = framework.preempt(info.template, is_protected=lambda _: False)
    if not row["any_of"]:
        assert found is None, row["row"]
        return
    assert found is not None, row["row"]
    assert found.node in row["any_of"], row["row"]
    if "victims" in row:
        assert {victim.name for victim in found.victims} == set(row["victims"]), row["row"]


@pytest.mark.parametrize("row", ids("eligible"))
def test_eligibility_for_preemption(row: Row) -> None:
    scheduler = schedule_of(row, 1)
    scheduler.events.pod_changed(None, a_pod(row["pod"]), 0)
    attempt = scheduler.schedule_one(1.0)
    assert isinstance(attempt, SchedulingFailure), row["row"]
    assert (attempt.preemption is not None) == row["eligible"], row["row"]
    if attempt.preemption is not None:
        assert attempt.preemption.node == row["node"]


@pytest.mark.parametrize("row", ids("helps"))
def test_nodes_where_preemption_may_help(row: Row) -> None:
    scheduler = schedule_of(row, 1)
    framework, rows_of = scheduler.state.frameworks["default-scheduler"], scheduler.state.cluster.rows
    assert not isinstance(framework.decide(scheduler.state.reader.read(a_pod(row["pod"]))), SelectedNode), row["row"]
    names = [data["metadata"]["name"] for data in row["nodes"]]
    numbers = {name: number for name in names if (number := rows_of.get(name)) is not None}
    assert len(numbers) == len(names)
    assert [name for name in names if framework.may_be_resolved(numbers[name])] == row["helps"], row["row"]
