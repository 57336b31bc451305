"""DaemonSets for tests."""

from __future__ import annotations

from typing import Any

from steersman.apps.v1 import DaemonSet
from steersman.client import Api

from controllers.daemon_set.placement import node_of


def daemon_set(**strategy: Any) -> DaemonSet:
    made = DaemonSet(metadata={"name": "agent", "namespace": "default"})
    made.spec.selector.match_labels["app"] = "agent"
    made.spec.template.metadata.labels["app"] = "agent"
    made.spec.template.spec.containers.add(name="main", image="agent:1")
    for name, value in strategy.items():
        if name == "type":
            made.spec.update_strategy.type = value
        else:
            getattr(made.spec.update_strategy.rolling_update, name).int_val = value
    return made


async def images(api: Api, namespace: str = "default") -> dict[str, str]:
    """Return the images of all running pods by node."""
    pods = [pod for pod in await api.pods.list(namespace=namespace) if not pod.metadata.HasField("deletion_timestamp")]
    assert len({node_of(pod) for pod in pods}) == len(pods), "two pods on one node"
    return {node_of(pod): pod.spec.containers[0].image for pod in pods}


def is_rolled_out(found: DaemonSet) -> bool:
    wanted, status = found.status.desired_number_scheduled, found.status
    return (
        status.observed_generation == found.metadata.generation
        and wanted == status.updated_number_scheduled == status.number_available
    )
