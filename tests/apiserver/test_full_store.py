"""An apiserver whose store has a full disk."""

from __future__ import annotations

import asyncio
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from typing import Any

import pytest
from steersman import errors, testing
from steersman.coordination.v1 import Lease
from steersman.core.v1 import Node
from steersman.rules.nodes.heartbeats import EXPIRE_S, FENCE_S, IDENTITY, IDENTITY_LABEL, NAMESPACE
from steersman.streams.heartbeats import HeartbeatStream
from steersman.testing import run_virtual

from tests.support.apiserver.filling_storage import FillingStorage


@pytest.fixture
def storage(monkeypatch: pytest.MonkeyPatch) -> FillingStorage:
    made = FillingStorage(progress_s=30)
    monkeypatch.setattr("apiserver.testing.MemoryStorage", lambda **_: made)
    return made


@asynccontextmanager
async def connected_node(plane: Any) -> AsyncIterator[None]:
    await plane.api.nodes.create(Node(metadata={"name": "n1"}))
    heartbeats = asyncio.create_task(HeartbeatStream(plane.api, "n1", plane.clock).run())
    await asyncio.sleep(EXPIRE_S)
    try:
        yield
    finally:
        heartbeats.cancel()


async def is_confirmed(plane: Any, node: str) -> bool:
    stream = HeartbeatStream(plane.api, node, plane.clock).open()
    try:
        await stream.open()
        return await stream.read() is not None
    except errors.Unavailable:
        return False
    finally:
        stream.close()


def test_heartbeats_are_confirmed_until_another_apiserver_renews_its_lease(storage: FillingStorage) -> None:
    async def main() -> None:
        async with testing.control_plane("apiserver", seed=1) as plane, connected_node(plane):
            await plane.api.nodes.create(Node(metadata={"name": "unlisted"}))
            storage.is_full = True
            await asyncio.sleep(3 * FENCE_S)
            assert await is_confirmed(plane, "n1")
            assert not await is_confirmed(plane, "unlisted")
            other = {"name": "other", "namespace": NAMESPACE, "labels": {IDENTITY_LABEL: IDENTITY}}
            await plane.api.leases.create(Lease(metadata=other))
            assert not await is_confirmed(plane, "n1")

    run_virtual(main())


def test_an_apiserver_that_starts_on_a_full_store_serves_reads(
    storage: FillingStorage, monkeypatch: pytest.MonkeyPatch
) -> None:
    async def main() -> None:
        async with testing.control_plane("apiserver", seed=1) as plane:
            await plane.api.nodes.create(Node(metadata={"name": "n1"}))
        storage.is_full = True
        monkeypatch.setattr("apiserver.bootstrap.Apiserver.ready", lambda _self: asyncio.sleep(0))
        async with testing.control_plane("apiserver", seed=2) as plane:
            assert [node.metadata.name for node in await plane.api.nodes.list()] == ["n1"]
            with pytest.raises(errors.ApiError, match="the disk of the store is full"):
                await plane.api.nodes.create(Node(metadata={"name": "n2"}))

    run_virtual(main())
