"""Watches and heartbeats when an apiserver starts on the store of a running cluster."""

from __future__ import annotations

import asyncio
from contextlib import aclosing, asynccontextmanager

import pytest
from steersman import errors
from steersman.client import ADDED, BOOKMARK, DELETED, MODIFIED
from steersman.clock import RealClock
from steersman.core.v1 import Node
from steersman.server.tls import TLSFiles
from steersman.streams.heartbeats import HeartbeatStream

from apiserver import errors as server_errors
from apiserver.bootstrap import Apiserver
from apiserver.config import ApiserverSettings
from apiserver.rpc import pacer
from apiserver.watchcache import backfill, cache
from component_base.node_channels import node_channels
from tests.apiserver.objects import config_map, pod
from tests.support.apiserver.server import Served


@asynccontextmanager
async def restarted(served):
    """Start another apiserver on the same store, and do not wait until it is ready."""
    tls = TLSFiles(served.folder / "apiserver.pem", served.folder / "apiserver.pem", served.ca)
    settings = ApiserverSettings(addresses=["localhost:0"], tls=tls)
    apiserver = Apiserver(settings, served.storage, node_channel=node_channels(tls))
    await apiserver.start()
    try:
        yield Served(apiserver, served.storage, served.folder, served.authority, served.opened)
    finally:
        await apiserver.stop(grace_s=0)


def admin(served):
    return served.as_user("admin", "system:masters")


async def changes(api, count, since, **selection):
    found = []
    async with aclosing(api.configmaps.watch(resource_version=since, **selection)) as events:
        async for event in events:
            if event.type != BOOKMARK:
                found.append((event.type, event.object.metadata.name, event.resource_version))
            if len(found) == count:
                return found
    raise AssertionError(found)


async def label(api, name, app):
    return await api.configmaps.modify(name, lambda stored: stored.metadata.labels.update({"app": app}))


async def test_a_watch_resumes_with_the_changes_that_it_has_missed(served, api):
    for name in ("leaves", "goes", "comes", "changes"):
        await api.configmaps.create(config_map(name))
        since = (await label(api, name, "db" if name == "comes" else "web")).metadata.resource_version
    await label(api, "leaves", "db")
    await api.configmaps.delete("goes")
    await label(api, "comes", "web")
    await api.configmaps.modify("changes", lambda stored: stored.data.update({"a": "new"}))
    await api.configmaps.delete("comes")
    async with restarted(served) as second:
        await second.apiserver.ready()
        await label(api, "leaves", "web")
        found = await changes(admin(second), 6, since, label_selector="app=web")
    assert [each[:2] for each in found] == [
        *[(DELETED, "leaves"), (DELETED, "goes"), (ADDED, "comes")],
        *[(MODIFIED, "changes"), (DELETED, "comes"), (ADDED, "leaves")],
    ]
    assert found == await changes(api, 6, since, label_selector="app=web")


@pytest.mark.parametrize("limit", ["compaction", "bytes"])
async def test_a_watch_resumes_as_far_back_as_the_changes_are_complete(served, api, monkeypatch, limit):
    made = [await api.configmaps.create(config_map(f"c{number}")) for number in range(4)]
    versions = [each.metadata.resource_version for each in made]
    if limit == "compaction":
        await served.storage.compact(int(versions[1]))
    else:
        monkeypatch.setattr(backfill, "BYTES_MAX", int(2.5 * made[0].ByteSize()))
    async with restarted(served) as second:
        assert await changes(admin(second), 2, versions[1]) == [(ADDED, "c2", versions[2]), (ADDED, "c3", versions[3])]
        with pytest.raises(errors.Expired):
            await changes(admin(second), 1, versions[0])


async def test_a_watch_lists_again_if_the_store_does_not_report_exact_progress(served, api, monkeypatch):
    since = (await api.configmaps.create(config_map("first"))).metadata.resource_version
    await api.configmaps.create(config_map("second"))
    monkeypatch.setattr(served.storage, "reports_exact_progress", lambda: asyncio.sleep(0, False))
    async with restarted(served) as second:
        with pytest.raises(errors.Expired):
            await changes(admin(second), 1, since)


async def test_heartbeats_are_confirmed_while_the_pods_are_still_being_read(served, api, monkeypatch):
    await api.nodes.create(Node(metadata={"name": "n1"}))
    await api.pods.create(pod("web", node="n1"))
    may_read, read = asyncio.Event(), served.storage.list

    async def delayed(prefix, **options):
        if prefix in ("/registry/pods/", "/registry/events/"):
            await may_read.wait()
        return await read(prefix, **options)

    monkeypatch.setattr(served.storage, "list", delayed)
    async with restarted(served) as second:
        node = second.as_user("system:node:n1", "system:nodes")
        # The node's right to read its pod is not known yet.
        own_pod = asyncio.create_task(node.pods.get("web"))
        stream = HeartbeatStream(node, "n1", RealClock()).open()
        try:
            await stream.open()
            assert await stream.read() is not None
        finally:
            stream.close()
        assert not own_pod.done()
        may_read.set()
        assert (await own_pod).metadata.name == "web"


async def test_a_watch_that_bears_a_long_silence_gets_few_bookmarks(served, monkeypatch):
    monkeypatch.setattr(cache, "BOOKMARK_S", 0.01)
    async with restarted(served) as second:
        rare = admin(second).configmaps.watch(silence_max_s=360)
        frequent = admin(second).configmaps.watch(silence_max_s=5.9)
        async with aclosing(rare), aclosing(frequent):
            assert (await anext(rare)).initial_state_end
            next_rare = asyncio.ensure_future(anext(rare))
            assert [(await anext(frequent)).type for _ in range(10)] == [BOOKMARK] * 10
            await admin(second).configmaps.create(config_map("new"))
            assert (await next_rare).type == ADDED


async def test_few_watches_start_in_each_turn_and_no_client_waits_behind_another():
    paced = pacer.Pacer()
    many = [paced.enter("node") for _ in range(10 * pacer.STARTS_PER_TURN)]
    one = paced.enter("scheduler")
    await asyncio.sleep(0)
    assert not any(turn.done() for turn in (*many, one))
    paced.open()
    await asyncio.sleep(0)
    assert one.done()
    assert sum(turn.done() for turn in many) == pacer.STARTS_PER_TURN - 1
    await asyncio.gather(*many)


async def test_the_number_of_waiting_watches_is_bounded(monkeypatch):
    monkeypatch.setattr(pacer, "WAITING_MAX", 2)
    paced = pacer.Pacer()
    turns = [paced.enter("flood") for _ in range(2)]
    with pytest.raises(server_errors.Overloaded):
        paced.enter("flood")
    paced.leave("other", paced.enter("other"))
    paced.leave("flood", turns[0])
    assert not paced.enter("flood").done()
