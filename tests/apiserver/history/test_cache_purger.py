"""A purge reaches the watch caches of all apiservers, and the store's own history."""

from __future__ import annotations

from pathlib import Path

import pytest
from steer.undo import history_client
from steersman import errors
from steersman.client import Api
from steersman.history.v1.history_pb2 import PurgeRequest
from steersman.meta.v1.requests_pb2 import ListRequest
from steersman.server.pki import Authority

from tests.apiserver.objects import config_map
from tests.support.apiserver.encryption import serving
from tests.support.apiserver.filling_storage import FillingStorage
from tests.support.apiserver.past import list_page, next_change
from tests.support.eventually import eventually


async def is_expired(api: Api, since: str) -> bool:
    try:
        await next_change(api, "default", since)
    except errors.Expired:
        return True
    return False


@pytest.mark.parametrize("is_full", [False, True])
async def test_no_apiserver_serves_purged_versions(identities: tuple[Path, Authority], is_full: bool) -> None:
    storage = FillingStorage()
    async with serving(storage, *identities, None) as api, serving(storage, *identities, None) as other:
        since = (await api.configmaps.create(config_map(a="1"))).metadata.resource_version
        await api.configmaps.delete("c")
        assert not await is_expired(other, since)
        storage.is_full = is_full
        await history_client.purge(api, PurgeRequest(namespace="default"))
        assert await is_expired(api, since)
        await eventually(lambda: is_expired(other, since))
        with pytest.raises(errors.Expired):
            await list_page(other, ListRequest(namespace="default", resource_version=since, is_exact=True))
        storage.is_full = False
    async with serving(storage, *identities, None) as restarted:
        assert await is_expired(restarted, since)


async def test_a_purge_leaves_later_changes_of_other_objects(api: Api) -> None:
    since = (await api.configmaps.create(config_map("purged"))).metadata.resource_version
    await api.configmaps.create(config_map("spared"))
    await history_client.purge(api, PurgeRequest(namespace="default", resource="configmaps", name="purged"))
    assert await next_change(api, "default", since) == "spared"
