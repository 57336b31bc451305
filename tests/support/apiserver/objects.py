"""Objects for tests of the apiserver."""

from __future__ import annotations

from collections.abc import AsyncIterator, Iterable

from steersman.client import Api
from steersman.coordination.v1 import Lease
from steersman.core.v1 import (
    PersistentVolumeClaim,
    Pod,
    PodBindManyRequest,
    PodBindManyResponse,
    PodBindRequest,
)
from steersman.meta.v1 import IntOrString
from steersman.policy.v1 import PodDisruptionBudget

from tests.apiserver import access
from tests.apiserver.objects import pod
from tests.support.apiserver.server import Served
from tests.support.eventually import eventually


async def seen(served: Served, service: str, count: int) -> None:
    """Wait until the cache of a kind, which admission reads, has `count` objects."""
    cache = served.apiserver.registries[service].cache
    await eventually(lambda: len(cache) >= count)


async def with_limits(served: Served, api: Api, type: str = "Container", **parts: dict[str, str]) -> None:
    await api.limitranges.create(access.limit_range(type=type, **parts))
    await seen(served, "steersman.core.v1.LimitRanges", 1)


def claim(name: str, size: str = "1Gi") -> PersistentVolumeClaim:
    made = PersistentVolumeClaim()
    made.metadata.name, made.metadata.namespace = name, "default"
    made.spec.access_modes.append("ReadWriteOnce")
    made.spec.resources.requests["storage"] = size
    return made


def lease(name: str, namespace: str = "kube-node-lease") -> Lease:
    made = Lease()
    made.metadata.name, made.metadata.namespace = name, namespace
    return made


async def running(api: Api, name: str, *, ready: bool = True, app: str = "web") -> Pod:
    made = await api.pods.create(pod(name, node="n1", app=app))
    made.status.phase = "Running"
    made.status.conditions.add(type="Ready", status="True" if ready else "False")
    return await api.pods.update_status(made)


async def budget(api: Api, name: str = "b", *, allowed: int, app: str = "web", policy: str = "") -> PodDisruptionBudget:
    made = PodDisruptionBudget()
    made.metadata.name, made.metadata.namespace = name, "default"
    made.spec.selector.match_labels["app"] = app
    made.spec.max_unavailable.CopyFrom(IntOrString(int_val=1))
    if policy:
        made.spec.unhealthy_pod_eviction_policy = policy
    made = await api.poddisruptionbudgets.create(made)
    return await observed(api, made, allowed)


async def observed(api: Api, made: PodDisruptionBudget, allowed: int, *, healthy: int = 2) -> PodDisruptionBudget:
    """Write the status as the disruption controller does."""
    made.status.observed_generation = made.metadata.generation
    made.status.disruptions_allowed = allowed
    made.status.current_healthy, made.status.desired_healthy, made.status.expected_pods = healthy, 2, 3
    return await api.poddisruptionbudgets.update_status(made)


async def requests(pairs: Iterable[tuple[int, PodBindRequest]]) -> AsyncIterator[PodBindManyRequest]:
    for number, bind in pairs:
        yield PodBindManyRequest(id=number, bind=bind)


def binding(name: str, node: str = "n1", uid: str = "") -> PodBindRequest:
    return PodBindRequest(namespace="default", name=name, node_name=node, uid=uid)


async def bound(api: Api, pairs: list[tuple[int, PodBindRequest]]) -> list[PodBindManyResponse]:
    return [response async for response in api.pods.rpc.bind_many(requests(pairs))]
