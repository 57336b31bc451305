"""NodeLatency: nodes near to the pods that a pod talks to."""

from __future__ import annotations

import numpy as np
import pytest
from steersman.core.v1 import Node, Pod, Service
from steersman.rules.nodes.round_trips import ANNOTATION, TALKS_TO

from scheduler.plugins.node_latency import NodeLatency
from tests.scheduler.objects import node, pod
from tests.scheduler.parity.harness import Case


def measured(number: int, times: str) -> Node:
    made = node(f"n{number}")
    made.status.addresses.add(type="InternalIP", address=f"10.0.0.{number}")
    made.metadata.annotations[ANNOTATION] = times
    return made


# n1 and n2 are in one place, n3 far away; n4 was not measured.
NODES = [measured(1, "10.0.0.2=0.2,10.0.0.3=24"), measured(2, "10.0.0.1=0.2,10.0.0.3=26"), measured(3, ""), node("n4")]
DATABASE = pod("db-0", labels={"app": "db"}, on="n3")
SERVICE = Service(metadata={"name": "db", "namespace": "default"}, spec={"selector": {"app": "db"}})


def talking_to(services: str) -> Pod:
    made = pod()
    made.metadata.annotations[TALKS_TO] = services
    return made


def near(kind: str) -> Pod:
    term = {"labelSelector": {"matchLabels": {"app": "db"}}, "topologyKey": "zone"}
    weighted = [{"weight": 1, "podAffinityTerm": term}]
    return pod(affinity={kind: {"preferredDuringSchedulingIgnoredDuringExecution": weighted}})


@pytest.mark.parametrize("client", [talking_to("db"), talking_to("none, default/db"), near("podAffinity")])
def test_nodes_near_to_partners_are_preferred(client: Pod) -> None:
    case = Case(NodeLatency, NODES, [DATABASE], services=[SERVICE])
    # A node without measurements counts as average.
    assert case.scores(client) == {"n1": 7, "n2": 0, "n3": 100, "n4": 35}


def test_an_explanation_has_the_round_trip_time() -> None:
    case = Case(NodeLatency, NODES, [DATABASE], services=[SERVICE])
    template = case.reader.read(talking_to("db")).template
    assert case.plugin.describe(template, case.cluster, 0) == "24.0 ms to the pods that it talks to"
    assert case.plugin.describe(case.reader.read(pod()).template, case.cluster, 0) == ""


@pytest.mark.parametrize("client", [pod(), talking_to("other/db"), near("podAntiAffinity")])
def test_others_are_not_affected(client: Pod) -> None:
    case = Case(NodeLatency, NODES, [DATABASE], services=[SERVICE])
    assert set(case.scores(client).values()) <= {0}


def test_small_differences_are_noise() -> None:
    plugin = Case(NodeLatency, []).plugin
    assert plugin.normalize(np.array([24_000, 12_000, 0])).tolist() == [0, 50, 100]
    assert plugin.normalize(np.array([400, 100, 0])).tolist() == [0, 0, 0]
