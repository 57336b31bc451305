"""Faults that have found mistakes, or that single guards are for. Unlike seeds, they survive changes of `draw`."""

from __future__ import annotations

import random
from collections.abc import Callable
from dataclasses import dataclass

from host.plan.common_flags import STORE_PEER_PORT
from tests.faults.control_plane import faults
from tests.faults.control_plane.cluster import Cluster
from tests.faults.control_plane.faults import Fault
from tests.faults.control_plane.processes import Machine

BOTH = "to and from"


@dataclass(frozen=True)
class Scenario:
    """A number of control planes, and a function that returns each fault with its start and duration in seconds."""

    control_planes: int
    script: Callable[[Cluster], list[tuple[float, float, Fault]]]

    def choose(self, _chance: random.Random, cluster: Cluster) -> list[Fault]:
        steps = self.script(cluster)
        for start_s, lasts_s, fault in steps:
            fault.start_s, fault.lasts_s = cluster.simulation.now + start_s, lasts_s
        return [fault for _, _, fault in steps]


def _nodes(cluster: Cluster) -> list[Machine]:
    return [node.machine for node in cluster.nodes]


def _fenced(cluster: Cluster) -> Machine:
    """Return the machine of the pod fenced-0."""
    return next(node.machine for node in cluster.nodes for pod in node.running() if pod.metadata.name == "fenced-0")


def _cut_off(cluster: Cluster) -> Fault:
    return faults.cut(cluster, _fenced(cluster), cluster.controls, BOTH)


def _all_cut_off(cluster: Cluster) -> Fault:
    return faults.cut(cluster, cluster.controls[0], _nodes(cluster), BOTH)


SCENARIOS = {
    "node-off": Scenario(1, lambda c: [(1, 20, faults.power_cut(_fenced(c)))]),
    "node-cut-off": Scenario(1, lambda c: [(1, 20, _cut_off(c))]),
    "node-returns-by-another-apiserver": Scenario(3, lambda c: [(1, 19.5, _cut_off(c))]),
    "node-returns-during-a-pause": Scenario(1, lambda c: [(1, 290, _cut_off(c)), (285, 40, faults.pause(*c.controls))]),
    "control-plane-paused": Scenario(1, lambda c: [(1, 60, faults.pause(*c.controls))]),
    "all-nodes-cut-off": Scenario(1, lambda c: [(1, 30, _all_cut_off(c))]),
    "all-nodes-cut-off-and-an-agent-dead": Scenario(
        1, lambda c: [(1, 12, faults.kill("nodeagent", _fenced(c))), (8, 25, _all_cut_off(c))]
    ),
    "all-nodes-return-one-by-one": Scenario(
        1, lambda c: [(1, 40, _all_cut_off(c)), (30, 13, faults.pause(_fenced(c)))]
    ),
    "apiserver-paused": Scenario(3, lambda c: [(1, 30, faults.stop("apiserver", c.leader()))]),
    "member-cut-off": Scenario(
        3,
        lambda c: [
            (
                1,
                45,
                faults.cut(
                    c, c.leader(), [each for each in c.controls if each is not c.leader()], BOTH, STORE_PEER_PORT
                ),
            )
        ],
    ),
    "store-full": Scenario(1, lambda c: [(1, 20, faults.full_store(c))]),
}
