"""Informers that watch through the relay of another service of their node. All tests run on virtual time."""

from __future__ import annotations

import asyncio
import functools
import stat
import tempfile
from contextlib import aclosing, asynccontextmanager
from pathlib import Path

import pytest
from steersman import errors
from steersman.client import BOOKMARK
from steersman.controller.informer import Informer
from steersman.testing import control_plane, run_virtual

from component_base.watch_relay import server, socket_of
from component_base.watch_relay.client import RELAY_SILENCE_MAX_S, RETRY_MAX_S, connect_to_relay, through_relay
from component_base.watch_relay.server import WatchRelay
from tests.apiserver.objects import config_map

# Time in which a client returns to a relay that works.
RETURN_S = 3 * RETRY_MAX_S


class Upstream:
    """The apiserver's ConfigMaps for an informer. It counts the open watches, and can hold back or end them."""

    def __init__(self, api):
        self.api, self.kind = api, api.configmaps.kind
        self.open = 0
        self.is_flowing = asyncio.Event()
        self.is_flowing.set()
        self.next_error = None

    async def watch(self, **arguments):
        self.open += 1
        try:
            async with aclosing(self.api.configmaps.watch(**arguments | {"silence_max_s": 30})) as events:
                async for event in events:
                    await self.is_flowing.wait()
                    if error := self.next_error:
                        self.next_error = None
                        raise error
                    yield event
        finally:
            self.open -= 1


class Node:
    """A service with a relay, and another one that watches through it."""

    def __init__(self, plane, directory):
        self.api, self.clock, self.directory = plane.api, plane.clock, directory
        self.tasks = []
        self.upstream, self.direct = Upstream(plane.api), Upstream(plane.api)
        self.source = Informer(self.upstream)
        self.relay = WatchRelay(self.source, plane.clock)
        self.start(self.source.run())
        self.seen = []

    def start(self, work):
        self.tasks.append(asyncio.create_task(work))
        return self.tasks[-1]

    async def start_relay(self):
        await self.source.synced()
        task = self.start(self.relay.run(self.directory))
        await asyncio.sleep(0.01)
        return task

    async def start_client(self, **selection):
        self.client = Informer(through_relay(self.direct, self.directory), **selection)
        self.client.on_change(lambda _, new: new and self.seen.append(new.data.get("v")))
        self.start(self.client.run())
        await self.client.synced()

    def connect_to_relay(self):
        return connect_to_relay(socket_of(self.directory, self.direct.kind))

    async def write(self, name, value):
        await self.api.configmaps.apply(config_map(name, v=value), field_manager="test")
        await asyncio.sleep(0.01)

    def values(self):
        return {each.metadata.name: each.data["v"] for each in self.client.list()}


@asynccontextmanager
async def running_node():
    with tempfile.TemporaryDirectory() as name:
        async with control_plane("apiserver") as plane:
            node = Node(plane, Path(name) / "relays")
            try:
                yield node
            finally:
                for task in node.tasks:
                    task.cancel()
                outcomes = await asyncio.gather(*node.tasks, return_exceptions=True)
                assert all(isinstance(each, asyncio.CancelledError) for each in outcomes), outcomes


def with_node(test):
    async def main():
        async with running_node() as node:
            await test(node)

    def run():
        run_virtual(main())

    functools.update_wrapper(run, test)
    del run.__wrapped__
    return run


@with_node
async def test_a_client_gets_all_changes_without_a_watch_of_its_own(node):
    await node.write("kept", "1")
    await node.write("deleted", "2")
    await node.start_relay()
    await node.start_client()
    await node.write("kept", "3")
    await node.api.configmaps.delete("deleted")
    await node.write("new", "4")
    assert node.values() == {"kept": "3", "new": "4"}
    assert node.client.resource_version == node.source.resource_version
    await asyncio.sleep(RETURN_S)
    assert node.direct.open == 0


@with_node
async def test_only_the_owner_can_reach_the_socket(node):
    await node.start_relay()
    assert socket_of(node.directory, node.direct.kind).is_socket()
    assert stat.S_IMODE(node.directory.stat().st_mode) == 0o700


@with_node
async def test_a_directory_that_others_can_enter_is_neither_used_nor_changed(node):
    node.directory.mkdir()
    node.directory.chmod(0o755)
    await node.start_relay()
    assert (list(node.directory.iterdir()), stat.S_IMODE(node.directory.stat().st_mode)) == ([], 0o755)


@with_node
async def test_a_client_uses_the_apiserver_while_the_relay_is_down_and_then_returns(node):
    await node.start_client()
    for value in "12":
        await node.write("a", value)
        assert (node.values(), node.direct.open) == ({"a": value}, 1)
        relay = await node.start_relay()
        await asyncio.sleep(RETURN_S)
        assert node.direct.open == 0
        relay.cancel()
    assert node.seen == ["1", "2"]


@with_node
async def test_a_client_leaves_a_relay_that_hangs(node):
    await node.start_relay()
    await node.start_client()
    node.relay._wait_for_changes = lambda _: asyncio.Event().wait()
    await asyncio.sleep(server.BOOKMARK_S)
    await node.write("a", "1")
    assert node.values() == {}
    await asyncio.sleep(RELAY_SILENCE_MAX_S + 1)
    assert node.values() == {"a": "1"}


@with_node
async def test_a_client_stays_through_a_short_outage_of_the_relay_s_watch_and_leaves_in_a_long_one(node):
    await node.start_relay()
    await node.start_client()
    node.upstream.is_flowing.clear()
    await node.write("a", "1")
    await asyncio.sleep(server.STALE_AFTER_S - 10)
    assert (node.values(), node.direct.open) == ({}, 0)
    await asyncio.sleep(20)
    assert node.values() == {"a": "1"}


@with_node
async def test_a_client_does_not_return_to_an_older_state(node):
    await node.write("a", "1")
    await node.start_client()
    node.upstream.is_flowing.clear()
    await node.write("a", "2")
    await node.start_relay()
    await asyncio.sleep(server.STALE_AFTER_S / 2)
    assert node.seen == ["1", "2"]


@with_node
async def test_a_client_follows_when_the_relay_lists_again(node):
    await node.write("deleted", "1")
    await node.start_relay()
    await node.start_client()
    node.upstream.is_flowing.clear()
    await node.api.configmaps.delete("deleted")
    await node.write("new", "2")
    node.upstream.next_error = errors.Expired("compacted")
    node.upstream.is_flowing.set()
    await asyncio.sleep(1)
    assert (node.values(), node.direct.open) == ({"new": "2"}, 0)
    assert node.client.resource_version == node.source.resource_version


@with_node
async def test_a_client_with_other_selectors_uses_the_apiserver(node):
    await node.write("a", "1")
    await node.write("b", "2")
    await node.start_relay()
    await node.start_client(field_selector="metadata.name=b")
    assert node.values() == {"b": "2"}


@with_node
async def test_a_watch_that_breaks_within_a_batch_resumes_before_the_batch(node):
    await node.start_relay()
    async with node.connect_to_relay() as relay, aclosing(relay.configmaps.watch()) as events:
        before = (await anext(events)).resource_version
        node.upstream.is_flowing.clear()
        for name, value in ("a1", "b2", "a3"):
            await node.write(name, value)
        node.upstream.is_flowing.set()
        batch = [await anext(events), await anext(events)]
    assert BOOKMARK not in [each.type for each in batch]
    assert [(each.object.data["v"], each.resource_version) for each in batch] == [
        ("2", before),
        ("3", node.source.resource_version),
    ]


def test_a_watch_with_too_many_unsent_changes_ends(monkeypatch):
    monkeypatch.setattr(server, "UNSENT_MAX", 2)

    async def main():
        async with running_node() as node:
            await node.start_relay()
            async with node.connect_to_relay() as relay, aclosing(relay.configmaps.watch()) as events:
                await anext(events)
                node.upstream.is_flowing.clear()
                for name in "abc":
                    await node.write(name, "1")
                node.upstream.is_flowing.set()
                with pytest.raises(errors.Unavailable, match="behind the apiserver"):
                    await anext(events)

    run_virtual(main())


@with_node
async def test_a_relay_without_a_socket_does_not_end_its_service(node):
    node.directory.write_text("")
    relay = await node.start_relay()
    await node.write("a", "1")
    await node.start_client()
    assert (node.values(), relay.done()) == ({"a": "1"}, False)
