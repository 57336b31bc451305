"""How the agent follows the ConfigMaps of its pods, with a real apiserver."""

from __future__ import annotations

import asyncio

import pytest
from steersman.clock import RealClock
from steersman.controller.informer import Key
from steersman.rules.nodes import used_objects

from apiserver import errors
from nodeagent.volumes.used_objects import UsedObjects
from tests.apiserver.objects import config_map, pod
from tests.support.eventually import eventually


class Agent:
    def __init__(self, served):
        self.api = served.as_user("admin", "system:masters")
        self.changed = []
        node = served.as_user("system:node:n1", "system:nodes")
        self.objects = UsedObjects(node.configmaps, RealClock(), self.changed.append)
        self.count_watches = served.apiserver.registries["steersman.core.v1.ConfigMaps"].cache.count_watchers

    async def write(self, name, value):
        await self.api.configmaps.apply(config_map(name, v=value), field_manager="test")

    async def run_pod(self, name, *config_maps):
        made = pod(name, node="n1")
        for each in config_maps:
            made.spec.containers[0].env_from.add().config_map_ref.local_object_reference.name = each
        await self.api.pods.create(made)
        for each in config_maps:
            self.objects.add(Key("default", each), name, "n1")
        for each in config_maps:
            await asyncio.wait_for(self.objects.read(Key("default", each), name), 30)

    def value(self, name):
        found = self.objects.get(Key("default", name))
        return found and found.data["v"]


@pytest.fixture
async def agent(served):
    made = Agent(served)
    yield made
    made.objects.close()


async def test_existing_objects_share_one_watch(agent):
    for name in "abc":
        await agent.write(name, "1")
    await agent.run_pod("web", "a", "b")
    await agent.run_pod("db", "c")
    assert [agent.value(name) for name in "abc"] == ["1"] * 3
    await eventually(lambda: agent.count_watches() == 1)
    agent.changed.clear()
    await agent.write("c", "2")
    await eventually(lambda: agent.value("c") == "2")
    assert agent.changed == ["db"]


async def test_an_object_may_be_missing_and_come_and_go(agent):
    await agent.run_pod("web", "a")
    assert agent.value("a") is None
    await agent.write("a", "1")
    await eventually(lambda: agent.value("a") == "1" and agent.count_watches() == 1)
    await agent.api.configmaps.delete("a")
    await eventually(lambda: agent.value("a") is None)
    assert agent.changed == ["web", "web"]


async def test_a_deleted_pod_keeps_the_last_version_and_a_later_pod_does_not_get_it(agent):
    for name in "ab":
        await agent.write(name, "1")
    await agent.run_pod("old", "a")
    await eventually(lambda: agent.count_watches() == 1)
    await agent.api.pods.delete("old", grace_period_s=0)
    # Its object comes after the news of the first.
    await agent.run_pod("other", "b")
    await eventually(lambda: agent.count_watches() == 1)
    assert agent.value("a") == "1"
    await agent.api.configmaps.delete("a")
    await agent.run_pod("new", "a")
    assert agent.value("a") is None


async def test_an_object_that_was_deleted_while_the_watch_was_broken_goes(agent, served):
    await agent.write("a", "1")
    await agent.run_pod("web", "a")
    await eventually(lambda: agent.count_watches() == 1)
    cache = served.apiserver.registries["steersman.core.v1.ConfigMaps"].cache
    cache.end_watches(errors.SlowWatcher(1))
    key = "/registry/configmaps/default/a"
    await served.storage.delete(key, revision=cache.get(key).revision)
    await eventually(lambda: agent.value("a") is None)


async def test_a_new_pod_gets_no_object_of_a_broken_watch(agent, served, monkeypatch):
    await agent.write("a", "1")
    await agent.run_pod("old", "a")
    await eventually(lambda: agent.count_watches() == 1)
    has_failed = asyncio.Event()

    async def stay_away(_seconds):
        has_failed.set()
        await asyncio.Event().wait()

    monkeypatch.setattr(agent.objects._clock, "sleep", stay_away)
    cache = served.apiserver.registries["steersman.core.v1.ConfigMaps"].cache
    cache.end_watches(errors.SlowWatcher(1))
    await has_failed.wait()
    await agent.write("a", "2")
    assert await cache.catch_up()
    await agent.run_pod("new", "a")
    assert agent.value("a") == "2"


async def test_objects_are_watched_by_name_if_the_apiserver_is_older(agent, monkeypatch):
    monkeypatch.setattr(used_objects, "RESOURCES", ())
    await agent.write("a", "1")
    await agent.run_pod("web", "a")
    await agent.write("a", "2")
    await eventually(lambda: agent.value("a") == "2")
