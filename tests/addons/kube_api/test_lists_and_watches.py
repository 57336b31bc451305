"""Lists of any size, and watches as informers use them."""

import json

import pytest
from steersman.core.v1 import ConfigMap, ConfigMapList

from addons.kube_api.encoding import representation, wire
from addons.kube_api.encoding.bodies import PROTOBUF
from tests.apiserver.access import binding
from tests.apiserver.objects import namespace
from tests.support.apiserver.past import remove_namespace
from tests.support.kube_api import account_token

MAPS = "/api/v1/namespaces/default/configmaps"


def config_map(name, size=1):
    return ConfigMap(metadata={"name": name}, data={"text": "x" * size})


async def next_event(response):
    return json.loads(await response.content.readline())


@pytest.mark.parametrize("accept", ["application/json", PROTOBUF])
async def test_a_list_without_a_limit_has_the_objects_of_all_pages(rest, api, accept):
    names = [f"m{index}" for index in range(6)]
    for name in names:
        await api.configmaps.create(config_map(name, 900_000))
    async with rest.request("GET", MAPS, headers={"Accept": accept}) as response:
        body = await response.read()
    if accept == PROTOBUF:
        found = ConfigMapList.FromString(wire.unwrap(body)[1])
        assert ([each.metadata.name for each in found.items], found.metadata.continue_token) == (names, "")
    else:
        found = json.loads(body)
        assert ([each["metadata"]["name"] for each in found["items"]], list(found["metadata"])) == (
            names,
            ["resourceVersion"],
        )


async def test_initial_events_end_with_a_bookmark(rest, api):
    version = (await api.configmaps.create(config_map("a"))).metadata.resource_version
    query = f"watch=1&sendInitialEvents=true&resourceVersionMatch=NotOlderThan&resourceVersion={version}"
    async with rest.request("GET", f"{MAPS}?{query}&allowWatchBookmarks=true") as watch:
        added, end = await next_event(watch), await next_event(watch)
    assert (added["type"], added["object"]["metadata"]["name"]) == ("ADDED", "a")
    assert (end["type"], end["object"]["kind"]) == ("BOOKMARK", "ConfigMap")
    assert end["object"]["metadata"]["annotations"] == {"k8s.io/initial-events-end": "true"}


async def test_a_version_that_the_apiserver_does_not_have_is_an_event(rest):
    async with rest.request("GET", f"{MAPS}?watch=1&resourceVersion=999999") as watch:
        event = await next_event(watch)
    assert (watch.status, event["type"], event["object"]["code"]) == (200, "ERROR", 410)


async def test_an_event_is_encoded_once_for_all_watchers(rest, api, monkeypatch):
    encoded, of_object = [], representation.Representation.of_object
    monkeypatch.setattr(
        representation.Representation, "of_object", lambda self, raw: encoded.append(raw) or of_object(self, raw)
    )
    watches = [await rest.request("GET", f"{MAPS}?watch=1") for _ in range(5)]
    await api.configmaps.create(config_map("a"))
    for watch in watches:
        assert (await next_event(watch))["object"]["metadata"]["name"] == "a"
        watch.close()
    assert len(encoded) == 1


async def test_a_watch_in_protobuf_has_frames_with_lengths(rest, api):
    await api.configmaps.create(config_map("a"))
    async with rest.request("GET", f"{MAPS}?watch=1", headers={"Accept": PROTOBUF}) as watch:
        frame = await watch.content.readexactly(int.from_bytes(await watch.content.readexactly(4), "big"))
    kind, raw = wire.unwrap(wire.first(wire.first(frame, 2), 1))
    assert (wire.first(frame, 1), kind, ConfigMap.FromString(raw)) == (
        b"ADDED",
        "ConfigMap",
        await api.configmaps.get("a"),
    )


async def test_an_exact_list_has_the_objects_of_its_version(rest, api):
    version = (await api.configmaps.create(config_map("a"))).metadata.resource_version
    await api.configmaps.delete("a")
    _, found = await rest("GET", f"{MAPS}?resourceVersion={version}&resourceVersionMatch=Exact")
    assert (found["metadata"]["resourceVersion"], len(found["items"])) == (version, 1)
    assert (await rest("GET", f"{MAPS}?resourceVersion=999999&resourceVersionMatch=Exact"))[0] == 504


async def test_versions_of_an_earlier_namespace_are_gone_for_the_next_tenant(rest, api):
    version = (await api.namespaces.create(namespace("shop"))).metadata.resource_version
    await remove_namespace(api, "shop")
    await api.namespaces.create(namespace("shop"))
    user = "system:serviceaccount:default:next"
    await api.rolebindings.create(binding("next", "edit", user, kind="ClusterRole", namespace="shop"))
    tenant = rest.with_token(await account_token(api, "next"))
    path = f"/api/v1/namespaces/shop/secrets?resourceVersion={version}"
    assert (await tenant("GET", f"{path}&resourceVersionMatch=Exact"))[0] == 410
    async with tenant.request("GET", f"{path}&watch=1") as watch:
        assert (await next_event(watch))["object"]["code"] == 410
