"""An apiserver does not take its own stall, or an outage of the store, for the silence of others."""

from __future__ import annotations

import asyncio
import gc
from typing import Any

import pytest
from steersman import testing
from steersman._base import transport
from steersman.coordination.v1 import Lease
from steersman.core.v1 import Node
from steersman.core.v1.node_pb2 import NodeHeartbeatRequest
from steersman.rules.nodes.heartbeats import NAMESPACE
from steersman.streams.heartbeats import HeartbeatStream
from steersman.testing import run_virtual

from apiserver import errors
from apiserver.apiserver_lease import FAILED_S, ApiserverLease
from tests.support.eventually import eventually
from tests.support.stall import stall


def test_a_stalled_apiserver_waits_for_the_next_heartbeat() -> None:
    async def main() -> None:
        async with testing.control_plane("apiserver", seed=1) as plane:
            await plane.api.nodes.create(Node(metadata={"name": "n1"}))
            stream = HeartbeatStream(plane.api, "n1", plane.clock).open()
            await stream.open()
            await stream.read()
            await asyncio.sleep(0.1)
            stall(3.5)
            await asyncio.sleep(1)
            await stream.send(NodeHeartbeatRequest())
            assert await stream.read() is not None
            stream.close()

    run_virtual(main())


def test_a_stalled_node_keeps_its_apiserver(monkeypatch: pytest.MonkeyPatch) -> None:
    left, confirmed = [], []
    may_confirm = ApiserverLease.may_confirm

    async def stalling(lease: ApiserverLease, node: str) -> bool:
        if len(confirmed) == 2:
            stall(4.5)
            await asyncio.sleep(0.1)
        confirmed.append(node)
        return await may_confirm(lease, node)

    monkeypatch.setattr(ApiserverLease, "may_confirm", stalling)
    monkeypatch.setattr(transport, "leave_server", left.append)

    async def main() -> None:
        async with testing.control_plane("apiserver", seed=1) as plane:
            await plane.api.nodes.create(Node(metadata={"name": "n1"}))
            heartbeats = asyncio.create_task(HeartbeatStream(plane.api, "n1", plane.clock).run())
            await asyncio.sleep(15)
            heartbeats.cancel()
            assert len(confirmed) > 3
            assert not left

    run_virtual(main())


def test_a_stalled_apiserver_gives_the_others_their_full_time() -> None:
    async def main() -> None:
        async with testing.control_plane("apiserver", seed=1) as plane:
            [own] = await eventually(lambda: plane.api.leases.list(namespace=NAMESPACE))
            other = Lease(metadata={"name": "other", "namespace": NAMESPACE, "labels": own.metadata.labels})
            await plane.api.leases.create(other)
            await asyncio.sleep(5)
            stall(2 * FAILED_S)
            await asyncio.sleep(10)
            assert len(await plane.api.leases.list(namespace=NAMESPACE)) == 2
            await asyncio.sleep(FAILED_S)
            assert len(await plane.api.leases.list(namespace=NAMESPACE)) == 1

    run_virtual(main())


def test_a_stream_that_fails_as_it_is_cancelled_leaves_no_exception_behind(monkeypatch: pytest.MonkeyPatch) -> None:
    async def main() -> None:
        is_asked, reported = asyncio.Event(), []

        async def unavailable(*_arguments: Any) -> bool:
            is_asked.set()
            try:
                await asyncio.Event().wait()
            finally:
                raise errors.StorageUnavailable("away")

        asyncio.get_running_loop().set_exception_handler(lambda _loop, context: reported.append(context["message"]))
        monkeypatch.setattr(ApiserverLease, "may_confirm", unavailable)
        async with testing.control_plane("apiserver", seed=1) as plane:
            await plane.api.nodes.create(Node(metadata={"name": "n1"}))
            stream = HeartbeatStream(plane.api, "n1", plane.clock).open()
            await stream.open()
            await is_asked.wait()
            stream.close()
            await asyncio.sleep(1)
        gc.collect()
        assert not reported

    run_virtual(main())
