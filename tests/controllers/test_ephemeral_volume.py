"""Volumes that begin and end with their pod."""

from __future__ import annotations

from steersman import errors
from steersman.client import Api
from steersman.core.v1 import Pod

from tests.apiserver.objects import pod
from tests.controllers.persistent_volume.objects import claim
from tests.support.controllers.volumes import told
from tests.support.eventually import eventually


def with_scratch(name: str) -> Pod:
    made = pod(name)
    template = made.spec.volumes.add(name="scratch").volume_source.ephemeral.volume_claim_template
    template.metadata.labels["kind"] = "scratch"
    template.spec.CopyFrom(claim("any").spec)
    return made


async def exists(api: Api, name: str) -> bool:
    try:
        await api.persistentvolumeclaims.get(name)
    except errors.NotFound:
        return False
    return True


async def test_the_claim_of_an_ephemeral_volume_ends_with_its_pod(running: Api) -> None:
    made = await running.pods.create(with_scratch("worker"))
    await eventually(lambda: exists(running, "worker-scratch"))
    created = await running.persistentvolumeclaims.get("worker-scratch")
    assert [owner.uid for owner in created.metadata.owner_references] == [made.metadata.uid]
    assert created.metadata.labels["kind"] == "scratch"
    await running.pods.delete("worker", grace_period_s=0)

    async def is_gone() -> bool:
        return not await exists(running, "worker-scratch")

    await eventually(is_gone)


async def test_the_claim_of_another_is_not_used(running: Api) -> None:
    await running.persistentvolumeclaims.create(claim("worker-scratch"))
    await running.pods.create(with_scratch("worker"))
    assert "was not created for the pod" in await eventually(lambda: told(running, "worker", "FailedCreate"))


async def test_a_claim_that_is_deleted_before_the_pod_starts_is_made_again(running: Api) -> None:
    await running.pods.create(with_scratch("worker"))
    await eventually(lambda: exists(running, "worker-scratch"))
    first = await running.persistentvolumeclaims.get("worker-scratch")
    await running.persistentvolumeclaims.delete("worker-scratch")

    async def is_another() -> bool:
        try:
            found = await running.persistentvolumeclaims.get("worker-scratch")
        except errors.NotFound:
            return False
        return found.metadata.uid != first.metadata.uid

    await eventually(is_another)
