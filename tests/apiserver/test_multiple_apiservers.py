"""Several apiservers on one store, and the failover of clients."""

from __future__ import annotations

import asyncio
from collections.abc import AsyncIterator
from datetime import UTC, datetime
from pathlib import Path

import pytest
from steersman.client import Api, connect
from steersman.config import Context
from steersman.controller.informer import Informer, Key
from steersman.server.pki import Authority
from steersman.server.tls import TLSFiles

from apiserver.bootstrap import Apiserver
from apiserver.config import ApiserverSettings
from apiserver.storage.memory import MemoryStorage
from component_base.node_channels import node_channels
from tests.apiserver.custom_resources import definitions as custom_resources
from tests.apiserver.objects import config_map
from tests.support.eventually import eventually


class Pair:
    """Two apiservers, and clients of one or both."""

    def __init__(self, folder: Path, authority: Authority) -> None:
        self._folder = folder
        self._authority = authority
        tls = TLSFiles(folder / "apiserver.pem", folder / "apiserver.pem", folder / "ca.crt")
        settings = ApiserverSettings(addresses=["localhost:0"], tls=tls)
        storage = MemoryStorage()
        self.servers = [Apiserver(settings, storage, node_channel=node_channels(tls)) for _ in range(2)]
        self.opened: list[Api] = []

    def client(self, *numbers: int) -> Api:
        certificate, key = self._authority.issue("admin", groups=["system:masters"], now=datetime.now(UTC))
        server = ",".join(f"localhost:{self.servers[number].ports[0]}" for number in numbers)
        context = Context("t", server, "", self._folder / "ca.crt", certificate, key)
        self.opened.append(connect(context))
        return self.opened[-1]


@pytest.fixture
async def pair(identities: tuple[Path, Authority]) -> AsyncIterator[Pair]:
    made = Pair(*identities)
    for server in made.servers:
        await server.start()
    try:
        for server in made.servers:
            await server.ready()
        yield made
    finally:
        for api in made.opened:
            await api.close()
        for server in made.servers:
            await server.stop(grace_s=0)


async def test_a_custom_kind_is_served_by_all_apiservers_at_once(pair: Pair) -> None:
    first, second = pair.client(0), pair.client(1)
    for number in range(10):
        tabs = await custom_resources.create(first, custom_resources.definition(kind=f"Tab{number}"))
        await second.resource(tabs.kind).create(custom_resources.custom(tabs, "a"))
        assert (await tabs.get("a")).metadata.name == "a"


async def test_a_write_through_one_apiserver_is_visible_on_the_other(pair: Pair) -> None:
    first, second = pair.client(0), pair.client(1)
    for turn in range(20):
        made = await first.configmaps.create(config_map(f"c{turn}"))
        seen = await asyncio.gather(*(second.configmaps.get(f"c{turn}") for _ in range(5)))
        assert {found.metadata.resource_version for found in seen} == {made.metadata.resource_version}
        assert len(await second.configmaps.list(namespace="default")) == turn + 1
        first, second = second, first


async def test_a_client_fails_over_to_another_apiserver(pair: Pair) -> None:
    both, second = pair.client(0, 1), pair.client(1)
    informer = Informer(both.configmaps, namespace="default")
    running = asyncio.create_task(informer.run())
    try:
        await both.configmaps.create(config_map("before"))
        await eventually(lambda: informer.get(Key("default", "before")))
        await pair.servers[0].stop(grace_s=0)
        await second.configmaps.create(config_map("behind"))
        await eventually(lambda: informer.get(Key("default", "behind")), 20)
        assert informer.get(Key("default", "before")) is not None
        assert (await both.configmaps.get("before")).metadata.name == "before"
    finally:
        running.cancel()
        await asyncio.gather(running, return_exceptions=True)
