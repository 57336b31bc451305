"""The next tenant of a namespace's name gets no object of the earlier one."""

from __future__ import annotations

from contextlib import suppress
from dataclasses import replace

import pytest
from steer.describe.timeline_reader import read_timeline
from steersman import errors, kinds
from steersman.client import Api
from steersman.core.v1 import Namespace
from steersman.meta.v1.list_meta_pb2 import ListMeta
from steersman.meta.v1.requests_pb2 import ListRequest
from steersman.rules.tenants import EARLIER_UIDS, RESTORED_FROM, earlier_uids
from steersman.server.tls import TLSFiles

from apiserver.bootstrap import Apiserver
from apiserver.config import ApiserverSettings
from component_base.node_channels import node_channels
from tests.apiserver.access import binding, cluster_binding, cluster_role
from tests.apiserver.objects import config_map, namespace
from tests.support.apiserver.past import list_page, next_change, remove_namespace, restore_namespace
from tests.support.apiserver.server import Served


@pytest.fixture
async def page(api: Api) -> ListMeta:
    """Hand the namespace shop to the user next, and return the metadata of a first page of the earlier tenant."""
    await api.namespaces.create(namespace("shop"))
    for name in "ab":
        await api.configmaps.create(config_map(name, "shop"))
    first = await list_page(api, ListRequest(namespace="shop", limit=1))
    await api.configmaps.delete_collection(namespace="shop")
    await remove_namespace(api, "shop")
    await api.namespaces.create(namespace("shop"))
    await api.rolebindings.create(binding("next", "edit", "next", kind="ClusterRole", namespace="shop"))
    await api.configmaps.create(config_map("own", "shop"))
    return first.metadata


async def test_a_watch_reaches_back_to_the_creation_of_the_namespace(served: Served, api: Api, page: ListMeta) -> None:
    tenant = served.as_user("next")
    await api.namespaces.modify("shop", lambda found: found.metadata.labels.update(a="b"))
    with pytest.raises(errors.Expired) as refused:
        await next_change(tenant, "shop", page.resource_version)
    assert await next_change(tenant, "shop", refused.value.facts["oldest"]) == "own"
    assert await next_change(api, "shop", page.resource_version) == "a"
    for watch in (
        tenant.namespaces.watch(name="shop", resource_version=page.resource_version),
        tenant.events.watch(namespace="shop", resource_version=page.resource_version),
    ):
        with pytest.raises(errors.Expired):
            await anext(watch)


async def test_an_apiserver_that_starts_later_hides_the_earlier_tenant(served: Served, page: ListMeta) -> None:
    tls = TLSFiles.of(served.folder / "apiserver.pem", served.ca)
    later = Apiserver(ApiserverSettings(["localhost:0"], tls), served.storage, node_channel=node_channels(tls))
    await later.start()
    try:
        await later.ready()
        with pytest.raises(errors.Expired):
            await next_change(replace(served, apiserver=later).as_user("next"), "shop", page.resource_version)
    finally:
        await later.stop(grace_s=0)


async def test_an_exact_list_does_not_reach_the_earlier_tenant(served: Served, api: Api, page: ListMeta) -> None:
    request = ListRequest(namespace="shop", resource_version=page.resource_version, is_exact=True)
    assert len((await list_page(api, request)).items) == 2
    with pytest.raises(errors.Expired):
        await list_page(served.as_user("next"), request)


async def test_an_old_continue_token_lists_current_objects(served: Served, page: ListMeta) -> None:
    found = await list_page(served.as_user("next"), ListRequest(namespace="shop", continue_token=page.continue_token))
    assert [each.metadata.name for each in found.items] == ["own"]


@pytest.mark.usefixtures("page")
async def test_the_timeline_has_only_the_tenants_own_objects(served: Served) -> None:
    tenant = served.as_user("next")
    kind = kinds.by_name("configmaps")
    with pytest.raises(errors.NotFound):
        await read_timeline(tenant, kind, "a", "shop")
    assert [each.what for each in (await read_timeline(tenant, kind, "own", "shop")).entries] == ["created"]


@pytest.mark.parametrize("key", [RESTORED_FROM, EARLIER_UIDS])
async def test_an_owner_of_namespaces_cannot_name_an_earlier_one(served: Served, api: Api, key: str) -> None:
    await api.clusterroles.create(cluster_role("owner", "*", "namespaces namespaces/status"))
    await api.clusterrolebindings.create(cluster_binding("owner", "owner", user="next"))
    client = served.as_user("next").namespaces
    with pytest.raises(errors.Forbidden, match=key):
        await client.create(Namespace(metadata={"name": "shop", "annotations": {key: "earlier"}}))
    await api.namespaces.create(Namespace(metadata={"name": "shop", "annotations": {RESTORED_FROM: "own"}}))
    await client.modify("shop", lambda found: found.metadata.annotations.update(note="allowed"))
    for status in (False, True):
        with suppress(errors.Forbidden):
            await client.modify("shop", lambda found: found.metadata.annotations.update({key: "other"}), status=status)
    assert earlier_uids(await client.get("shop")) == ["own"]


async def test_objects_that_outlive_their_namespace_do_not_pass_to_the_next_one(api: Api) -> None:
    await api.namespaces.create(namespace("shop"))
    await api.configmaps.create(config_map("left", "shop"))
    with pytest.raises(errors.AlreadyExists):
        await api.namespaces.create(namespace("shop"))
    await restore_namespace(api, await remove_namespace(api, "shop"))
    await remove_namespace(api, "shop")
    with pytest.raises(errors.FailedPrecondition, match="configmaps/left"):
        await api.namespaces.create(namespace("shop"))
    await api.configmaps.delete_collection(namespace="shop")
    await api.namespaces.create(namespace("shop"))
