"""Watches, lists in pages, and the version of the server."""

from __future__ import annotations

import asyncio
from contextlib import aclosing

from steersman._client import versions
from steersman.client import ADDED, DELETED, MODIFIED, Api
from steersman.core.v1 import ConfigMap, ConfigMapList
from steersman.meta.v1 import ListRequest
from steersman.testing import ControlPlane

from tests.conformance.behaviour import behaviour
from tests.conformance.history import recorded
from tests.support.apiserver.server import Served, identities, served

__all__ = ["identities", "served"]


def config_map(name: str = "c", **labels: str) -> ConfigMap:
    return ConfigMap(metadata={"name": name, "namespace": "default", "labels": labels})


async def events(api: Api, count: int, **options: str) -> list[tuple[int, str]]:
    """Return the types and data of so many events of ConfigMaps with the label `watch`."""
    found: list[tuple[int, str]] = []
    watch = api.configmaps.watch(namespace="default", label_selector="watch=yes", **options)
    async with asyncio.timeout(60), aclosing(watch):
        async for event in watch:
            if event.object is not None:
                found.append((event.type, event.object.data.get("step", "")))
            if len(found) == count:
                break
    return found


async def write(api: Api, *steps: str) -> list[str]:
    """Create a ConfigMap and change it; return its resource versions."""
    versions = [(await api.configmaps.create(config_map(watch="yes"))).metadata.resource_version]
    for step in steps:
        changed = await api.configmaps.modify("c", lambda found, value=step: found.data.update({"step": value}))
        versions.append(changed.metadata.resource_version)
    return versions


@behaviour("observe add, update, and delete watch notifications on configmaps")
async def test_watchers_see_the_events_of_their_selector(plane: ControlPlane) -> None:
    client = plane.api.configmaps
    async with (
        recorded(client, label_selector="watch=a") as a,
        recorded(client, label_selector="watch=b") as b,
        recorded(client, label_selector="watch in (a,b)") as both,
    ):
        for name in "ab":
            await client.create(config_map(name, watch=name))
            await client.modify(name, lambda found: found.data.update(step="1"))
            await client.delete(name)
    for name, history in (("a", a), ("b", b)):
        seen = [(kind, obj.metadata.name, dict(obj.data)) for kind, obj in history]
        assert seen == [(ADDED, name, {}), (MODIFIED, name, {"step": "1"}), (DELETED, name, {"step": "1"})]
    assert both == a + b


@behaviour("start watching from a specific resource version")
async def test_a_watch_starts_after_a_version(plane: ControlPlane) -> None:
    versions = await write(plane.api, "1", "2")
    await plane.api.configmaps.delete("c")
    assert await events(plane.api, 2, resource_version=versions[1]) == [(MODIFIED, "2"), (DELETED, "2")]


@behaviour("restart watching from the last resource version")
async def test_a_watch_resumes_without_a_gap(plane: ControlPlane) -> None:
    versions = await write(plane.api, "1")
    assert await events(plane.api, 1, resource_version=versions[0]) == [(MODIFIED, "1")]
    await plane.api.configmaps.modify("c", lambda found: found.data.update({"step": "2"}))
    await plane.api.configmaps.delete("c")
    assert await events(plane.api, 2, resource_version=versions[1]) == [(MODIFIED, "2"), (DELETED, "2")]


@behaviour("observe an object deletion if it stops meeting ... selector")
async def test_an_object_that_leaves_the_selector_is_deleted_for_its_watchers(plane: ControlPlane) -> None:
    seen = asyncio.create_task(events(plane.api, 4))
    await asyncio.sleep(1)
    await write(plane.api)
    for value in ("no", "yes"):
        await plane.api.configmaps.modify("c", lambda found, label=value: found.metadata.labels.update(watch=label))
        if value == "no":
            await plane.api.configmaps.modify("c", lambda found: found.data.update(step="unseen"))
    await plane.api.configmaps.delete("c")
    assert [kind for kind, _ in await seen] == [ADDED, DELETED, ADDED, DELETED]


@behaviour("receive events on concurrent watches in same order")
async def test_concurrent_watches_agree(plane: ControlPlane) -> None:
    client = plane.api.configmaps

    async def live(name: str) -> None:
        await client.create(config_map(name, watch="yes"))
        await client.modify(name, lambda found: found.data.update(step=name))
        await client.delete(name)

    async with recorded(client, label_selector="watch=yes") as history:
        await asyncio.gather(*(live(f"c{number}") for number in range(7)))
    seen = [(kind, obj.data.get("step", "")) for kind, obj in history]
    versions = [obj.metadata.resource_version for _, obj in history]
    assert (len(set(versions)), versions) == (21, sorted(versions, key=int))
    later = [events(plane.api, 20 - index, resource_version=version) for index, version in enumerate(versions[:-1])]
    assert await asyncio.gather(*later) == [seen[index:] for index in range(1, 21)]


@behaviour("return chunks of results for list calls")
async def test_lists_come_in_pages_of_one_revision(plane: ControlPlane) -> None:
    for number in range(40):
        await plane.api.configmaps.create(config_map(f"c{number:02}", page="yes"))
    everything = [each.metadata.name for each in await plane.api.configmaps.list(namespace="default")]
    names: list[str] = []
    token, versions = "", set()
    while True:
        found = await page(plane.api, token)
        # The pages show the revision of the first one.
        await plane.api.configmaps.create(config_map(f"later-{len(names)}"))
        names += [each.metadata.name for each in found.items]
        versions.add(found.metadata.resource_version)
        assert len(found.items) <= 17
        token = found.metadata.continue_token
        if not token:
            break
        assert found.metadata.remaining_item_count == len(everything) - len(names)
    assert (names, len(versions)) == (everything, 1)


@behaviour("continue listing from the last key if ... compacted away", real=True)
async def test_a_list_continues_at_the_present_when_its_revision_is_compacted(served: Served) -> None:
    api = served.as_user("admin", "system:masters")
    for number in range(40):
        await api.configmaps.create(config_map(f"c{number:02}"))
    first = await page(api, "")
    newest = await api.configmaps.create(config_map("later"))
    second = await page(api, first.metadata.continue_token)
    # The pages show one revision, which is older than the newest object.
    assert second.metadata.resource_version == first.metadata.resource_version
    await served.storage.compact(int(newest.metadata.resource_version))
    names, token = [each.metadata.name for each in first.items], first.metadata.continue_token
    while token:
        found = await page(api, token)
        names += [each.metadata.name for each in found.items]
        token = found.metadata.continue_token
    assert names == [each.metadata.name for each in await api.configmaps.list(namespace="default")]
    assert "later" in names


@behaviour("should find the server version")
async def test_the_server_has_a_version(plane: ControlPlane) -> None:
    major, minor, *_ = (await versions.of_server(plane.api)).version.split(".")
    assert (major.isdigit(), minor.isdigit()) == (True, True)


async def page(api: Api, token: str) -> ConfigMapList:
    """Return one page; the SDK's `list` returns all of them."""
    method = api.channel.unary_unary(
        "/steersman.core.v1.ConfigMaps/List",
        request_serializer=ListRequest.SerializeToString,
        response_deserializer=ConfigMapList.FromString,
    )
    answer = await api.unary(method, ListRequest(namespace="default", limit=17, continue_token=token))
    assert isinstance(answer, ConfigMapList)
    return answer
