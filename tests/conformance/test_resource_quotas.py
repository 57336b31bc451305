"""ResourceQuotas count what a namespace uses, and refuse more."""

from __future__ import annotations

import asyncio
import json
from typing import Any

import pytest
from steersman import errors
from steersman.client import Api
from steersman.core.v1 import ConfigMap, Pod, ResourceQuota, Secret, Service
from steersman.testing import ControlPlane

from tests.conformance.behaviour import behaviour
from tests.conformance.workloads import check_life
from tests.support.conformance import pod, replica_set, replication_controller

NAME = "q"


def quota(name: str = NAME, *, scopes: tuple[str, ...] = (), **hard: str) -> ResourceQuota:
    made = ResourceQuota(metadata={"name": name, "namespace": "default"})
    for resource, amount in hard.items():
        made.spec.hard[resource] = amount
    made.spec.scopes.extend(scopes)
    return made


async def used(api: Api, name: str = NAME) -> dict[str, str]:
    """Return the usage that a quota shows when nothing changes any more."""
    await asyncio.sleep(30)
    status = (await api.resourcequotas.get(name)).status
    return {resource: amount.value for resource, amount in status.used.items()}


async def check_count(api: Api, obj: Any, resource: str) -> None:
    """Count an object while it exists."""
    wanted = ResourceQuota(metadata={"name": NAME, "namespace": "default"})
    wanted.spec.hard[resource] = "20"
    await api.resourcequotas.create(wanted)
    before = int((await used(api))[resource])
    await api.resource(type(obj)).create(obj)
    assert int((await used(api))[resource]) == before + 1
    await api.resource(type(obj)).delete(obj.metadata.name)
    assert int((await used(api))[resource]) == before


@behaviour("life of a configMap")
async def test_config_maps_are_counted(plane: ControlPlane) -> None:
    await check_count(plane.api, ConfigMap(metadata={"name": "c", "namespace": "default"}), "configmaps")


@behaviour("life of a secret")
async def test_secrets_are_counted(plane: ControlPlane) -> None:
    await check_count(plane.api, Secret(metadata={"name": "s", "namespace": "default"}), "secrets")


@behaviour("life of a service")
async def test_services_are_counted(plane: ControlPlane) -> None:
    service = Service(metadata={"name": "s", "namespace": "default"})
    service.spec.ports.add(port=80)
    await check_count(plane.api, service, "services")
    await plane.api.resourcequotas.create(quota("ports", **{"services.nodeports": "1"}))
    assert await used(plane.api, "ports") == {"services.nodeports": "0"}
    service.spec.type = "NodePort"
    await plane.api.services.create(service)
    assert await used(plane.api, "ports") == {"services.nodeports": "1"}
    service.metadata.name, service.spec.type = "balanced", "LoadBalancer"
    with pytest.raises(errors.ApiError, match="exceeds quota"):
        await plane.api.services.create(service)
    await plane.api.services.delete("s")
    assert await used(plane.api, "ports") == {"services.nodeports": "0"}


@behaviour("life of a replica set")
async def test_replica_sets_are_counted(plane: ControlPlane) -> None:
    await check_count(plane.api, replica_set(replicas=0), "count/replicasets.apps")


@behaviour("life of a replication controller")
async def test_replication_controllers_are_counted(plane: ControlPlane) -> None:
    await check_count(plane.api, replication_controller(replicas=0), "replicationcontrollers")


def sized_pod(name: str, cpu: str, memory: str) -> Pod:
    made = pod(name, "default")
    for resource, amount in {"cpu": cpu, "memory": memory, "ephemeral-storage": "1Gi", "example.com/gpu": "1"}.items():
        made.spec.containers[0].resources.requests[resource] = amount
    made.spec.containers[0].resources.limits["example.com/gpu"] = "1"
    return made


@behaviour("life of a pod")
async def test_the_requests_of_pods_are_counted(plane: ControlPlane) -> None:
    api = plane.api
    limits = {"pods": "5", "cpu": "1", "memory": "500Mi", "requests.ephemeral-storage": "50Gi"}
    wanted = quota()
    for resource, amount in {**limits, "requests.example.com/gpu": "3"}.items():
        wanted.spec.hard[resource] = amount
    await api.resourcequotas.create(wanted)
    assert set((await used(api)).values()) == {"0"}
    await api.pods.create(sized_pod("first", "500m", "252Mi"))
    after = await used(api)
    assert (after["pods"], after["cpu"], after["memory"]) == ("1", "500m", "252Mi")
    assert (after["requests.ephemeral-storage"], after["requests.example.com/gpu"]) == ("1Gi", "1")
    for cpu, memory in (("600m", "100Mi"), ("100m", "300Mi")):
        with pytest.raises(errors.ApiError, match="exceeds quota"):
            await api.pods.create(sized_pod("second", cpu, memory))
    greedy = sized_pod("second", "1m", "1Mi")
    sizes = greedy.spec.containers[0].resources
    sizes.requests["example.com/gpu"] = sizes.limits["example.com/gpu"] = "3"
    with pytest.raises(errors.ApiError, match=r"example\.com/gpu"):
        await api.pods.create(greedy)

    def grow(found: Pod) -> None:
        found.spec.containers[0].resources.requests["cpu"] = "100m"

    with pytest.raises(errors.Invalid):
        await api.pods.modify("first", grow)
    assert await used(api) == after
    await api.pods.delete("first", grace_period_s=0)
    assert set((await used(api)).values()) == {"0"}


@behaviour("ensure its status is promptly calculated")
async def test_the_status_is_filled(plane: ControlPlane) -> None:
    await plane.api.resourcequotas.create(quota(pods="5", resourcequotas="2"))
    found = await plane.api.resourcequotas.wait(
        NAME, lambda each: set(each.status.hard) == {"pods", "resourcequotas"}, timeout_s=5
    )
    assert found is not None
    assert (found.status.used["pods"].value, found.status.used["resourcequotas"].value) == ("0", "1")


@behaviour("update and delete ResourceQuota")
async def test_hard_limits_change(plane: ControlPlane) -> None:
    await plane.api.resourcequotas.create(quota(cpu="1", memory="500Mi"))

    def change(found: ResourceQuota) -> None:
        found.spec.hard["cpu"], found.spec.hard["memory"] = "2", "1Gi"

    await plane.api.resourcequotas.modify(NAME, change)
    hard = (await plane.api.resourcequotas.get(NAME)).spec.hard
    assert (hard["cpu"].value, hard["memory"].value) == ("2", "1Gi")
    await plane.api.resourcequotas.delete(NAME)
    with pytest.raises(errors.NotFound):
        await plane.api.resourcequotas.get(NAME)


@behaviour("manage the lifecycle of a ResourceQuota")
async def test_the_life_of_a_quota(plane: ControlPlane) -> None:
    found = await check_life(plane.api.resourcequotas, quota(pods="5"), {"spec": {"hard": {"pods": "7"}}})
    assert found.spec.hard["pods"].value == "7"


@behaviour("apply changes to a resourcequota status")
async def test_writes_of_the_status_keep_the_spec(plane: ControlPlane) -> None:
    await plane.api.resourcequotas.create(quota(cpu="1"))
    await asyncio.sleep(10)

    def lower(found: ResourceQuota) -> None:
        found.status.hard["cpu"] = "700m"

    assert (await plane.api.resourcequotas.modify(NAME, lower, status=True)).status.hard["cpu"].value == "700m"
    patch = {"spec": {"hard": {"cpu": "9"}}, "status": {"hard": {"cpu": "500m"}}}
    patched = await plane.api.resourcequotas.patch(NAME, json.dumps(patch).encode(), subresource="status")
    assert (patched.spec.hard["cpu"].value, patched.status.hard["cpu"].value) == ("1", "500m")
    await asyncio.sleep(30)
    assert (await plane.api.resourcequotas.get(NAME)).status.hard["cpu"].value == "1"


@behaviour("with best effort scope")
async def test_scopes_by_quality_of_service(plane: ControlPlane) -> None:
    api = plane.api
    await api.resourcequotas.create(quota("best", scopes=("BestEffort",), pods="5"))
    await api.resourcequotas.create(quota("rest", scopes=("NotBestEffort",), pods="5"))
    await api.pods.create(pod("besteffort", "default"))
    assert (await used(api, "best"), await used(api, "rest")) == ({"pods": "1"}, {"pods": "0"})
    burstable = pod("burstable", "default")
    burstable.spec.containers[0].resources.requests["cpu"] = "100m"
    await api.pods.create(burstable)
    assert (await used(api, "best"), await used(api, "rest")) == ({"pods": "1"}, {"pods": "1"})
    await api.pods.delete_collection(namespace="default")
    assert (await used(api, "best"), await used(api, "rest")) == ({"pods": "0"}, {"pods": "0"})


@behaviour("with terminating scopes")
async def test_scopes_by_deadline(plane: ControlPlane) -> None:
    api = plane.api
    counted = {"pods": "1", "requests.cpu": "500m", "limits.memory": "400Mi"}
    nothing = dict.fromkeys(counted, "0")
    await api.resourcequotas.create(quota("ending", scopes=("Terminating",), **counted))
    await api.resourcequotas.create(quota("lasting", scopes=("NotTerminating",), **counted))
    for name, other in (("lasting", "ending"), ("ending", "lasting")):
        made = sized_pod(name, "500m", "200Mi")
        made.spec.containers[0].resources.limits["memory"] = "400Mi"
        if name == "ending":
            made.spec.active_deadline_seconds = 3600
        assert await used(api, name) == nothing
        await api.pods.create(made)
        assert (await used(api, name), await used(api, other)) == (counted, nothing)
        await api.pods.delete(name, grace_period_s=0)
        assert await used(api, name) == nothing
