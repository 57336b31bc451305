"""The storages of the apiserver: in memory, on our store, and on etcd."""

from __future__ import annotations

from collections.abc import AsyncIterator, Iterator
from typing import Any

import pytest

from apiserver import errors
from apiserver.storage.etcd import EtcdStorage, open_channels
from apiserver.storage.memory import MemoryStorage
from tests.store.process import StoreProcess, free_port
from tests.support.etcd import run_etcd
from tests.support.eventually import eventually


@pytest.fixture(scope="module")
def etcd(tmp_path_factory: pytest.TempPathFactory) -> Iterator[str]:
    with run_etcd(tmp_path_factory.mktemp("etcd")) as url:
        yield url


@pytest.fixture(scope="module")
def store(tmp_path_factory: pytest.TempPathFactory) -> Iterator[str]:
    process = StoreProcess(tmp_path_factory.mktemp("store") / "data").start()
    try:
        yield f"http://{process.target}"
    finally:
        process.kill()


@pytest.fixture(params=["memory", "store", "etcd"])
async def storage(request: pytest.FixtureRequest) -> AsyncIterator[Any]:
    """A storage; `prefix` gives each test its own keys."""
    if request.param == "memory":
        yield MemoryStorage(progress_s=0.1)
        return
    # The first endpoint does not respond, so the storage uses the next one.
    endpoints = [f"http://127.0.0.1:{free_port()}", request.getfixturevalue(request.param)]
    channels = open_channels(endpoints, authority=None, certificate=None, key=None)
    made = EtcdStorage(channels)

    async def answers() -> bool:
        try:
            await made.get("/none")
        except errors.StorageUnavailable:
            return False
        return True

    await eventually(answers, 20)
    yield made
    for channel in channels:
        await channel.close()


@pytest.fixture
def prefix(request: pytest.FixtureRequest) -> str:
    """A key prefix that no other test uses."""
    return f"/{request.node.originalname}/"
