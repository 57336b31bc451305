"""StatefulSets: order of changes, identity, partitions, rollbacks, claims and their retention."""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable
from datetime import UTC, datetime, timedelta
from typing import Any

import pytest
from steersman import testing
from steersman.apps.v1 import ControllerRevision, StatefulSet
from steersman.client import Api
from steersman.clock import to_timestamp
from steersman.controller.manager import Manager
from steersman.core.v1 import PersistentVolumeClaim, Pod
from steersman.testing import ControlPlane, run_virtual

from controllers.stateful_set import plan as planning
from controllers.stateful_set.controller import StatefulSetController
from controllers.stateful_set.plan import Revisions
from tests.support.controllers.stateful_sets import PARALLEL, images, is_rolled_out, rolling, stateful_set
from tests.support.killed_process import run_with_kills

NOW = datetime(2026, 1, 31, 12, 0, tzinfo=UTC)


# --- plan -------------------------------------------------------------------------------------------------------------


def pods_of(shown: str) -> list[Pod]:
    """Return pods from a description such as "0:new 1:old,unready 2:new,terminating"."""
    made = []
    for word in shown.split():
        ordinal, _, states = word.partition(":")
        revision, *flags = states.split(",")
        pod = Pod(metadata={"name": f"db-{ordinal}", "uid": f"uid-{ordinal}", "labels": {"app": "db"}})
        pod.metadata.labels["controller-revision-hash"] = revision
        ready = pod.status.conditions.add(type="Ready", status="False" if "unready" in flags else "True")
        ready.last_transition_time.CopyFrom(to_timestamp(NOW - timedelta(minutes=1)))
        pod.status.phase = "Failed" if "failed" in flags else "Running"
        if "terminating" in flags:
            pod.metadata.deletion_timestamp.seconds = 1
        made.append(pod)
    return made


@pytest.mark.parametrize(
    ("spec", "pods", "created", "deleted"),
    [
        ({}, "", "0:new", ""),
        ({}, "0:new,unready", "", ""),
        ({}, "0:new", "1:new", ""),
        ({}, "0:new,terminating 1:new", "", ""),
        ({}, "1:new 2:new", "0:new", ""),
        ({"ordinals": {"start": 5}}, "5:new", "6:new", ""),
        (PARALLEL, "0:new,unready", "1:new 2:new", ""),
        # Scaling down.
        ({}, "0:new 1:new 2:new 3:new 4:new", "", "4"),
        ({}, "0:new 1:new 2:new 3:new 4:new,terminating", "", ""),
        ({}, "0:new 1:new,unready 2:new 3:new", "", ""),
        (PARALLEL, "0:new 1:new,unready 2:new 3:new 4:new", "", "4 3"),
        # A finished pod does not recover: nothing waits for it.
        ({}, "0:new 1:new 2:new 3:new,unready,failed 4:new,unready,failed", "", "4"),
        ({}, "0:new 1:new 2:new 3:new,unready 4:new,unready,failed", "", ""),
        # Updates.
        ({}, "0:old 1:old 2:old", "", "2"),
        ({}, "0:old 1:old 2:new,unready", "", ""),
        ({}, "0:old 1:old 2:new", "", "1"),
        (rolling(partition=2), "0:old 1:old 2:new", "", ""),
        (rolling(partition=2), "1:old 2:new", "0:old", ""),
        (rolling(max_unavailable={"int_val": 2}), "0:old 1:old 2:old", "", "2 1"),
        ({**PARALLEL, **rolling(max_unavailable={"int_val": 2})}, "0:old 1:old 2:new,unready", "", "1"),
        ({**PARALLEL, **rolling()}, "0:old,unready 1:old 2:old", "", "0"),
        ({**PARALLEL, **rolling()}, "0:old,unready 1:old,unready 2:old,unready", "", "2 1 0"),
        # A stuck rollout does not spread to old pods that are unready for a moment.
        ({**PARALLEL, **rolling()}, "0:old,unready 1:old,unready 2:new,unready", "", ""),
        ({**PARALLEL, **rolling()}, "0:old 1:old,unready 2:old,terminating", "", ""),
        ({**PARALLEL, **rolling(max_unavailable={"int_val": 2})}, "0:old,unready 1:old,unready 2:new,unready", "", "1"),
        ({"update_strategy": {"type": "OnDelete"}}, "0:old 1:old 2:old", "", ""),
        ({"update_strategy": {"type": "OnDelete"}}, "0:old 2:old", "1:new", ""),
        # The pod of a rollout that was given up is replaced, although it never becomes ready.
        ({}, "0:old 1:old 2:broken,unready", "", "2"),
        ({"update_strategy": {"type": "OnDelete"}}, "0:old 1:old 2:broken,unready", "", ""),
    ],
)
def test_the_plan_of_a_stateful_set(spec: dict[str, Any], pods: str, created: str, deleted: str) -> None:
    made = planning.plan(stateful_set(**spec), pods_of(pods), Revisions("old", "new"), NOW)
    assert [f"{each.ordinal}:{each.revision}" for each in made.create] == created.split()
    assert [pod.metadata.name for pod in made.delete] == [f"db-{ordinal}" for ordinal in deleted.split()]


def test_failed_pods_are_replaced() -> None:
    made = planning.plan(stateful_set(), pods_of("0:new 1:new,failed 2:new"), Revisions("new", "new"), NOW)
    assert ([pod.metadata.name for pod in made.replace], made.create, made.delete) == (["db-1"], [], [])


def test_billions_of_replicas_cost_no_memory() -> None:
    wanted = stateful_set(2**31 - 1, **PARALLEL, ordinals={"start": 2**31 - 1})
    made = planning.plan(wanted, pods_of(f"0:new {2**31}:new"), Revisions("new", "new"), NOW)
    assert [each.ordinal - 2**31 for each in made.create] == [-1, *range(1, planning.BURST)]


# --- with an apiserver, the scheduler and fake nodes --------------------------------------------------------------


def with_claims(wanted: StatefulSet) -> StatefulSet:
    """Add a claim to the pods, which stay pending, because there are no volumes."""
    claim = PersistentVolumeClaim(metadata={"name": "data"}, spec={"access_modes": ["ReadWriteOnce"]})
    claim.spec.resources.requests["storage"] = "1Gi"
    wanted.spec.volume_claim_templates.append(claim)
    return wanted


def setup(manager: Manager) -> None:
    StatefulSetController(manager)


async def change_image(api: Api, image: str) -> None:
    def change(found: StatefulSet) -> None:
        found.spec.template.spec.containers[0].image = image

    await api.statefulsets.modify("db", change)


def in_virtual_time(scenario: Callable[[ControlPlane], Awaitable[None]]) -> None:
    async def main() -> None:
        async with testing.control_plane(seed=1) as plane:
            for name in ("n1", "n2"):
                await plane.node(name)
            await scenario(plane)

    run_virtual(main())


def test_pods_have_names_and_labels_of_their_own() -> None:
    async def scenario(plane: ControlPlane) -> None:
        await plane.api.statefulsets.create(stateful_set(2))
        await plane.api.statefulsets.wait("db", is_rolled_out, timeout_s=600)
        pod = await plane.api.pods.get("db-1")
        assert (pod.spec.hostname, pod.spec.subdomain) == ("db-1", "db")
        assert pod.metadata.labels["statefulset.kubernetes.io/pod-name"] == "db-1"
        assert pod.metadata.labels["apps.kubernetes.io/pod-index"] == "1"
        await plane.api.pods.delete("db-1")
        await asyncio.sleep(60)
        assert (await plane.api.pods.get("db-1")).metadata.uid != pod.metadata.uid

    in_virtual_time(scenario)


def test_a_partition_updates_some_pods_and_holds_when_one_dies() -> None:
    async def scenario(plane: ControlPlane) -> None:
        api = plane.api
        await api.statefulsets.create(stateful_set(3, **rolling(partition=2)))
        await api.statefulsets.wait("db", is_rolled_out, timeout_s=600)
        await change_image(api, "db:2")
        await asyncio.sleep(60)
        assert await images(api) == {"db-0": "db:1", "db-1": "db:1", "db-2": "db:2"}
        for name in ("db-0", "db-2"):
            await api.pods.delete(name)
            await asyncio.sleep(60)
        assert await images(api) == {"db-0": "db:1", "db-1": "db:1", "db-2": "db:2"}
        status = (await api.statefulsets.get("db")).status
        assert (status.current_replicas, status.updated_replicas) == (2, 1)
        assert status.current_revision != status.update_revision

        def lift(found: StatefulSet) -> None:
            found.spec.update_strategy.rolling_update.partition = 0

        await api.statefulsets.modify("db", lift)
        await api.statefulsets.wait("db", is_rolled_out, timeout_s=600)
        assert set((await images(api)).values()) == {"db:2"}

    in_virtual_time(scenario)


@pytest.mark.slow
def test_a_broken_update_is_rolled_back_without_help() -> None:
    async def scenario(plane: ControlPlane) -> None:
        api = plane.api
        await api.statefulsets.create(stateful_set(3))
        await api.statefulsets.wait("db", is_rolled_out, timeout_s=600)
        before = {pod.metadata.name: pod.metadata.uid for pod in await api.pods.list()}

        def break_template(found: StatefulSet) -> None:
            found.spec.template.spec.containers[0].resources.requests["cpu"] = "1000"

        await api.statefulsets.modify("db", break_template)
        await asyncio.sleep(600)
        assert (await api.statefulsets.get("db")).status.ready_replicas == 2

        def mend(found: StatefulSet) -> None:
            del found.spec.template.spec.containers[0].resources.requests["cpu"]

        await api.statefulsets.modify("db", mend)
        await api.statefulsets.wait("db", is_rolled_out, timeout_s=600)
        after = {pod.metadata.name: pod.metadata.uid for pod in await api.pods.list()}
        assert {name for name in after if after[name] == before[name]} == {"db-0", "db-1"}

    in_virtual_time(scenario)


@pytest.mark.parametrize(
    ("when_deleted", "when_scaled", "after_scaling", "after_deletion"),
    [
        ("Retain", "Retain", 3, 3),
        ("Retain", "Delete", 1, 1),
        ("Delete", "Retain", 3, 0),
        ("Delete", "Delete", 1, 0),
    ],
)
@pytest.mark.slow
def test_claims_follow_the_retention_policy(
    when_deleted: str, when_scaled: str, after_scaling: int, after_deletion: int
) -> None:
    async def scenario(plane: ControlPlane) -> None:
        api = plane.api
        policy = {"when_deleted": when_deleted, "when_scaled": when_scaled}
        # The pods stay pending, so they may not wait for each other.
        wanted = stateful_set(3, persistent_volume_claim_retention_policy=policy, **PARALLEL)
        await api.statefulsets.create(with_claims(wanted))
        await asyncio.sleep(60)
        claims = {found.metadata.name for found in await api.persistentvolumeclaims.list()}
        assert claims == {"data-db-0", "data-db-1", "data-db-2"}
        pod = await api.pods.get("db-1")
        assert "data-db-1" in {each.volume_source.persistent_volume_claim.claim_name for each in pod.spec.volumes}
        await api.statefulsets.scale("db", 1)
        await asyncio.sleep(120)
        assert len(await api.persistentvolumeclaims.list()) == after_scaling
        await api.statefulsets.delete("db")
        await asyncio.sleep(120)
        assert len(await api.persistentvolumeclaims.list()) == after_deletion

    in_virtual_time(scenario)


@pytest.mark.slow
def test_claims_of_pods_below_a_new_first_ordinal_are_deleted_as_after_scaling() -> None:
    async def scenario(plane: ControlPlane) -> None:
        api = plane.api
        policy = {"when_scaled": "Delete"}
        await api.statefulsets.create(
            with_claims(stateful_set(1, persistent_volume_claim_retention_policy=policy, **PARALLEL))
        )
        await asyncio.sleep(60)

        def move(found: StatefulSet) -> None:
            found.spec.ordinals.start = 1

        await api.statefulsets.modify("db", move)
        await asyncio.sleep(120)
        assert [found.metadata.name for found in await api.persistentvolumeclaims.list()] == ["data-db-1"]

    in_virtual_time(scenario)


@pytest.mark.slow
def test_a_deleted_claim_of_a_waiting_pod_is_created_again() -> None:
    async def scenario(plane: ControlPlane) -> None:
        await plane.api.statefulsets.create(with_claims(stateful_set(1)))
        await asyncio.sleep(60)
        before = await plane.api.persistentvolumeclaims.get("data-db-0")
        await plane.api.persistentvolumeclaims.delete("data-db-0")
        await asyncio.sleep(600)
        assert (await plane.api.persistentvolumeclaims.get("data-db-0")).metadata.uid != before.metadata.uid

    in_virtual_time(scenario)


def test_a_current_revision_without_a_template_is_reported() -> None:
    async def scenario(plane: ControlPlane) -> None:
        api = plane.api
        await api.statefulsets.create(stateful_set(1, **rolling(partition=1)))
        await api.statefulsets.wait("db", is_rolled_out, timeout_s=600)
        await change_image(api, "db:2")
        await asyncio.sleep(60)
        odd = ControllerRevision(metadata={"name": "db-odd", "labels": {"app": "db"}}, revision=1)
        odd.data.raw = b'{"spec": {"template": ' + b"[" * 400 + b"]" * 400 + b"}}"
        await api.controllerrevisions.create(odd)

        def refer(found: StatefulSet) -> None:
            found.status.current_revision = "db-odd"

        await api.statefulsets.modify("db", refer, status=True)
        await api.pods.delete("db-0")
        await asyncio.sleep(60)
        [event] = [each for each in await api.events.list() if each.reason == "FailedCreate"]
        assert event.message == "controllerrevision/db-odd contains no pod template; delete it"
        await api.controllerrevisions.delete("db-odd")
        await asyncio.sleep(60)
        assert await images(api) == {"db-0": "db:2"}

    in_virtual_time(scenario)


def test_a_name_that_another_pod_has_is_reported() -> None:
    async def scenario(plane: ControlPlane) -> None:
        taken = Pod(metadata={"name": "db-0", "namespace": "default"}, spec=stateful_set().spec.template.spec)
        await plane.api.pods.create(taken)
        await plane.api.statefulsets.create(stateful_set(1))
        await asyncio.sleep(60)
        [event] = [each for each in await plane.api.events.list() if each.reason == "FailedCreate"]
        assert "db-0" in event.message
        assert "not controlled by this StatefulSet" in event.message
        await plane.api.pods.delete("db-0")
        await plane.api.statefulsets.wait("db", is_rolled_out, timeout_s=1200)

    in_virtual_time(scenario)


def test_an_update_survives_a_kill_after_any_write(kill_every: int) -> None:
    async def scenario(api: Api, namespace: str) -> dict[str, str]:
        wanted = stateful_set(2)
        wanted.metadata.namespace = namespace
        await api.statefulsets.create(wanted)
        await api.statefulsets.wait("db", is_rolled_out, namespace=namespace, timeout_s=60)

        def change(found: StatefulSet) -> None:
            found.spec.template.spec.containers[0].image = "db:2"

        await api.statefulsets.modify("db", change, namespace=namespace)
        await api.statefulsets.wait("db", is_rolled_out, namespace=namespace, timeout_s=60)
        return await images(api, namespace)

    assert run_with_kills(setup, scenario, every=kill_every) == {"db-0": "db:2", "db-1": "db:2"}
