"""Steps that several workloads' tests share."""

from __future__ import annotations

import asyncio
import json
from collections.abc import Callable
from typing import Any

import pytest
from steersman import errors, until
from steersman.client import ADDED, DELETED, MODIFIED, Api
from steersman.core.v1 import Pod
from steersman.resource import ResourceClient
from steersman.rules.conditions import condition, is_active

from tests.conformance.history import recorded


def image_of(obj: Any) -> str:
    """Return the image in a workload's template."""
    return str(obj.spec.template.spec.containers[0].image)


def set_image(image: str) -> Callable[[Any], None]:
    """Return a change of the image in a workload's template."""

    def change(found: Any) -> None:
        found.spec.template.spec.containers[0].image = image

    return change


async def active_pods(api: Api, selector: str = "") -> list[Pod]:
    """Return the pods that run or will run."""
    return [pod for pod in await api.pods.list(namespace="default", label_selector=selector) if is_active(pod)]


async def check_scale(client: ResourceClient[Any], name: str) -> None:
    """Read, update and patch the scale subresource of a workload with one replica; the pods follow."""
    await client.wait(name, lambda found: found.status.ready_replicas == 1, timeout_s=60)
    scale = await client.get_scale(name)
    assert (scale.spec.replicas, scale.status.replicas) == (1, 1)
    scale.spec.replicas = 2
    assert (await client.update_scale(scale)).spec.replicas == (await client.get(name)).spec.replicas == 2
    patched = await client.patch(name, b'{"spec":{"replicas":4}}', subresource="scale")
    assert (patched.spec.replicas, (await client.get(name)).spec.replicas) == (4, 4)
    await client.wait(name, lambda found: found.status.ready_replicas == 4, timeout_s=60)
    assert (await client.get_scale(name)).status.replicas == 4


async def check_status(client: ResourceClient[Any], name: str) -> None:
    """Update and patch the status subresource; a watch sees both, and the spec stays."""
    await asyncio.sleep(30)
    before = await client.get(name)

    def add_condition(found: Any) -> None:
        found.status.conditions.add(type="StatusUpdate", status="True", reason="Test")

    async with recorded(client, namespace=before.metadata.namespace, name=name) as history:
        updated = await client.modify(name, add_condition, status=True)
        patch = {"status": {"conditions": [{"type": "StatusPatched", "status": "True", "reason": "Test"}]}}
        patched = await client.patch(name, json.dumps(patch).encode(), subresource="status")
    for written, type in ((updated, "StatusUpdate"), (patched, "StatusPatched")):
        assert condition(written, type) is not None
        assert (MODIFIED, written) in history
        assert written.spec == before.spec


async def check_collection(client: ResourceClient[Any], make: Callable[[str], Any], count: int = 3) -> None:
    """Create labelled objects, list them in all namespaces, and delete them as a collection; another one stays."""
    namespace = (await client.create(make("unlisted"))).metadata.namespace
    names = [f"listed-{number}" for number in range(count)]
    for name in names:
        obj = make(name)
        obj.metadata.labels["collection"] = "yes"
        await client.create(obj)
    assert [each.metadata.name for each in await client.list(label_selector="collection=yes")] == names
    await client.delete_collection(namespace=namespace, label_selector="collection=yes")
    await asyncio.sleep(60)
    assert await client.list(label_selector="collection=yes") == []
    await client.get("unlisted")


async def check_life(client: ResourceClient[Any], obj: Any, patch: dict[str, Any]) -> Any:
    """Create, read, patch, list, update and delete an object under a watch, then a collection; return it as updated."""

    def named(name: str) -> Any:
        made = type(obj)()
        made.CopyFrom(obj)
        made.metadata.name = name
        return made

    name = obj.metadata.name
    async with recorded(client, namespace=obj.metadata.namespace, name=name) as history:
        created = await client.create(obj)
        assert (await client.get(name)).metadata.uid == created.metadata.uid
        patched = await client.patch(name, json.dumps({"metadata": {"labels": {"patched": "yes"}}, **patch}).encode())
        assert (await client.get(name)).metadata.labels["patched"] == "yes"
        assert [each.metadata.uid for each in await client.list(label_selector="patched=yes")] == [created.metadata.uid]
        updated = await client.modify(name, lambda found: found.metadata.labels.update(updated="yes"))
        assert (await client.get(name)).metadata.labels == {**obj.metadata.labels, "patched": "yes", "updated": "yes"}
        await client.delete(name)
        await client.wait(name, until.deleted(), timeout_s=60)
    assert (history[0], history.types()[-1]) == ((ADDED, created), DELETED)
    assert history.index((MODIFIED, patched)) < history.index((MODIFIED, updated))
    await check_collection(client, named)
    return updated


async def check_adoption(api: Api, workload: Any, create: Callable[[], Any]) -> None:
    """Let a workload adopt a pod that matches, and release it when its labels no longer do."""
    labels = dict(workload.spec.template.metadata.labels)
    orphan = Pod(
        metadata={"name": "orphan", "namespace": "default", "labels": labels}, spec=workload.spec.template.spec
    )
    await api.pods.create(orphan)
    await create()
    await asyncio.sleep(30)
    adopted = await api.pods.get("orphan")
    assert [owner.name for owner in adopted.metadata.owner_references] == [workload.metadata.name]
    assert [pod.metadata.name for pod in await active_pods(api)] == ["orphan"]
    await api.pods.modify("orphan", lambda pod: pod.metadata.labels.clear())
    await asyncio.sleep(30)
    assert not (await api.pods.get("orphan")).metadata.owner_references


async def expect_missing(client: ResourceClient[Any], name: str) -> None:
    """Assert that an object does not exist."""
    with pytest.raises(errors.NotFound):
        await client.get(name)
