"""Nodes with the requests and the pods on them."""

from __future__ import annotations

from collections import Counter
from collections.abc import AsyncIterator, Iterable, Mapping
from datetime import datetime
from typing import TYPE_CHECKING, NamedTuple

from steersman import quantity
from steersman.dashboard.v1 import Health, NodesResponse, NodeSummary, SummaryRequest
from steersman.rules.conditions import FINISHED
from steersman.rules.quota import pod_amounts

from steer.dashboard.data import health, summaries
from steer.dashboard.data.groups import Groups, itself
from steer.dashboard.data.live_kinds import Changes, LiveKinds
from steer.why.facts import Facts
from steer.why.registry import diagnose

if TYPE_CHECKING:
    from steersman.core.v1 import Node, Pod

ZONE = "topology.kubernetes.io/zone"


async def nodes(live: LiveKinds, _: SummaryRequest) -> AsyncIterator[NodesResponse]:
    """Yield the nodes, then those that change."""
    async with live.follow_readable({"nodes": "", "pods": ""}) as followed:
        async for response in summaries.stream(
            followed,
            NodeSummaries(followed),
            lambda changed, removed: NodesResponse(nodes=changed, removed=removed),
            lambda: NodesResponse(complete=True),
        ):
            yield response


class _Pod(NamedTuple):
    health: Health
    cpu: float
    memory: float


def _pod(pod: Pod) -> _Pod:
    asked = pod_amounts(pod.spec, "requests")
    return _Pod(health.of(pod)[0], float(asked.get("cpu", 0)), float(asked.get("memory", 0)))


def _node_of(pod: Pod) -> list[str]:
    """Return the node on which a pod takes space."""
    return [pod.spec.node_name] if pod.spec.node_name and pod.status.phase not in FINISHED else []


class NodeSummaries:
    """Nodes by name. Without the right to read all pods, it is unknown what they request."""

    def __init__(self, followed: Mapping[str, Changes]) -> None:
        self._nodes = Groups(followed.get("nodes"), lambda node: [node.metadata.name], itself)
        self._pods = Groups(followed.get("pods"), _node_of, _pod)
        self._knows_pods = "pods" in followed

    def update(self) -> Iterable[str]:
        """Take in the changes."""
        return self._nodes.update() | self._pods.update()

    def summary(self, key: str, now: datetime) -> NodeSummary | None:
        """Return a node."""
        node = next(iter(self._nodes[key].values()), None)
        if node is None:
            return None
        level, text = health.of(node)
        has = node.status.allocatable if self._knows_pods else {}
        amounts = {name: float(quantity.parse(has[name].value)) for name in ("cpu", "memory", "pods") if name in has}
        pods = self._pods[key].values()
        count = Counter(pod.health for pod in pods)
        return NodeSummary(
            name=key,
            health=level,
            text=text,
            pods=len(pods),
            pods_progressing=count[Health.HEALTH_PROGRESSING],
            pods_bad=count[Health.HEALTH_BAD],
            pods_max=int(amounts.get("pods", 0)),
            cpu=sum(pod.cpu for pod in pods),
            cpu_max=amounts.get("cpu", 0),
            memory=sum(pod.memory for pod in pods),
            memory_max=amounts.get("memory", 0),
            problems=[each.text for each in diagnose("Node", Facts(node, now)).findings if not each.good],
            properties=_properties(node),
            created=node.metadata.creation_timestamp.seconds,
        )


def _properties(node: Node) -> list[str]:
    """Return the role, the zone and other properties that matter for pods."""
    prefix = "node-role.kubernetes.io/"
    labels = node.metadata.labels
    taints = [taint.key for taint in node.spec.taints if not taint.key.startswith("node.kubernetes.io/")]
    return [
        *(["cordoned"] if node.spec.unschedulable else []),
        *sorted(key.removeprefix(prefix) for key in labels if key.startswith(prefix)),
        *([f"zone {labels[ZONE]}"] if ZONE in labels else []),
        *(f"taint {key}" for key in taints),
        *([node.status.node_info.kubelet_version] if node.status.node_info.kubelet_version else []),
    ]
