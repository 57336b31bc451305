"""StatefulSets for tests."""

from __future__ import annotations

from typing import Any

from steersman.apps.v1 import StatefulSet
from steersman.client import Api


def stateful_set(replicas: int = 3, **spec: Any) -> StatefulSet:
    made = StatefulSet(metadata={"name": "db", "namespace": "default"}, spec=spec)
    made.spec.replicas = replicas
    made.spec.service_name = "db"
    made.spec.selector.match_labels["app"] = "db"
    made.spec.template.metadata.labels["app"] = "db"
    made.spec.template.spec.containers.add(name="main", image="db:1")
    return made


PARALLEL = {"pod_management_policy": "Parallel"}


def rolling(**limits: Any) -> dict[str, Any]:
    return {"update_strategy": {"type": "RollingUpdate", "rolling_update": limits}}


def is_rolled_out(found: StatefulSet) -> bool:
    status = found.status
    return (
        status.observed_generation == found.metadata.generation
        and found.spec.replicas == status.replicas == status.updated_replicas == status.available_replicas
        and status.current_revision == status.update_revision
    )


async def images(api: Api, namespace: str = "default") -> dict[str, str]:
    return {pod.metadata.name: pod.spec.containers[0].image for pod in await api.pods.list(namespace=namespace)}
