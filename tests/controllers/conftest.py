"""Controllers in the test's own process, on a real apiserver with the store in memory."""

from __future__ import annotations

from collections.abc import AsyncIterator
from datetime import UTC, datetime

import pytest
from steersman.client import Api
from steersman.server.pki import write_identity
from steersman.server.tls import TLSFiles

from controllers.node.controller import NodeSettings as NodeSettings
from controllers.pod_gc.controller import PodGCSettings as PodGCSettings
from tests.support.apiserver.server import Served, identities, served
from tests.support.controllers.manager import AddNode, run_controllers
from tests.support.controllers.manager import running as running
from tests.support.memory_driver import DriverNode, MemoryDriver

__all__ = ["identities", "running", "served"]


@pytest.fixture(params=[15, pytest.param(1, marks=pytest.mark.long)], ids=["some", "all"])
def kill_every(request: pytest.FixtureRequest) -> int:
    """Step between the writes after which `run_with_kills` kills the controllers."""
    found: int = request.param
    return found


@pytest.fixture
async def node_api(served: Served) -> AsyncIterator[Api]:
    """Like `running`, but nodes without heartbeats stay ready."""
    async with run_controllers(served, monitor_grace_s=3600.0) as api:
        yield api


@pytest.fixture
async def add_node(node_api: Api, served: Served) -> AsyncIterator[AddNode]:
    """Add a node that runs a CSI driver."""
    started: list[DriverNode] = []

    async def add(name: str, driver: MemoryDriver) -> None:
        identity = write_identity(
            served.folder, f"node-{name}", served.authority, f"system:node:{name}", hosts=[name], now=datetime.now(UTC)
        )
        node = DriverNode(node_api, name, driver, TLSFiles.of(identity, served.ca))
        started.append(node)
        await node.start()

    yield add
    for node in started:
        await node.stop()
