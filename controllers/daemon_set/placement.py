"""Placement: the nodes that run a DaemonSet's pod, and the pod for a node."""

from __future__ import annotations

from dataclasses import dataclass

from steersman.apps.v1.daemon_set_pb2 import DaemonSet
from steersman.core.v1.node_pb2 import Node, Taint
from steersman.core.v1.pod_pb2 import Pod, PodSpec
from steersman.core.v1.scheduling_pb2 import Toleration
from steersman.rules.pods.node_affinity import NAME_FIELD, NodeFilter
from steersman.rules.tolerations import tolerates

from controllers.ownership.template import pod_from

NO_SCHEDULE, NO_EXECUTE = "NoSchedule", "NoExecute"
# Daemon pods stay on nodes with these problems, and start on them.
TOLERATED = (
    ("node.kubernetes.io/not-ready", NO_EXECUTE),
    ("node.kubernetes.io/unreachable", NO_EXECUTE),
    ("node.kubernetes.io/disk-pressure", NO_SCHEDULE),
    ("node.kubernetes.io/memory-pressure", NO_SCHEDULE),
    ("node.kubernetes.io/pid-pressure", NO_SCHEDULE),
    ("node.kubernetes.io/unschedulable", NO_SCHEDULE),
)
TOLERATED_ON_HOST_NETWORK = ("node.kubernetes.io/network-unavailable", NO_SCHEDULE)


@dataclass(frozen=True)
class Placement:
    """The relation of a DaemonSet to a node.

    Attributes:
        runs: the node should get a pod.
        stays: an existing pod may stay.
    """

    runs: bool
    stays: bool


class NodeMatcher:
    """Decides the placement for many nodes."""

    def __init__(self, daemon_set: DaemonSet) -> None:
        spec = daemon_set.spec.template.spec
        self._node_name = spec.node_name
        self._filter = NodeFilter(spec)
        self._tolerations = [*spec.tolerations, *_tolerations(spec)]

    def place(self, node: Node) -> Placement:
        """Return the placement on a node."""
        if self._node_name not in ("", node.metadata.name) or not self._filter.matches(node):
            return Placement(runs=False, stays=False)
        refused = {taint.effect for taint in node.spec.taints if not self._is_tolerated(taint)}
        stays = NO_EXECUTE not in refused
        return Placement(runs=stays and NO_SCHEDULE not in refused, stays=stays)

    def _is_tolerated(self, taint: Taint) -> bool:
        return any(tolerates(toleration, taint) for toleration in self._tolerations)


def _tolerations(spec: PodSpec) -> list[Toleration]:
    keys = [*TOLERATED, TOLERATED_ON_HOST_NETWORK] if spec.host_network else TOLERATED
    return [Toleration(key=key, operator="Exists", effect=effect) for key, effect in keys]


def pod_for(daemon_set: DaemonSet, node: str, labels: dict[str, str]) -> Pod:
    """Return a new pod that only this node matches. The scheduler binds it when it fits."""
    pod = pod_from(daemon_set.spec.template, daemon_set.metadata.name)
    pod.metadata.labels.update(labels)
    known = [(each.key, each.effect) for each in pod.spec.tolerations]
    pod.spec.tolerations.extend(each for each in _tolerations(pod.spec) if (each.key, each.effect) not in known)
    required = pod.spec.affinity.node_affinity.required_during_scheduling_ignored_during_execution
    # The node matches the other requirements.
    required.ClearField("node_selector_terms")
    required.node_selector_terms.add().match_fields.add(key=NAME_FIELD, operator="In", values=[node])
    return pod


def node_of(pod: Pod) -> str:
    """Return the node that a daemon pod runs on or waits for; empty if it has none."""
    if pod.spec.node_name:
        return str(pod.spec.node_name)
    required = pod.spec.affinity.node_affinity.required_during_scheduling_ignored_during_execution
    for term in required.node_selector_terms:
        for field in term.match_fields:
            if field.key == NAME_FIELD and field.operator == "In" and len(field.values) == 1:
                return str(field.values[0])
    return ""
