"""Two nodes with the real driver for local volumes."""

from __future__ import annotations

from collections.abc import AsyncIterator, Iterator

import pytest
from steersman.client import Api

from tests.support.apiserver.server import Served
from tests.support.controllers.local_nodes import local_node
from tests.support.eventually import eventually
from tests.support.local_volumes import Driver, running_driver


@pytest.fixture(scope="module")
def drivers() -> Iterator[tuple[Driver, Driver]]:
    with running_driver(node="n1") as first, running_driver(node="n2") as second:
        yield first, second


@pytest.fixture
async def local_api(served: Served, node_api: Api, drivers: tuple[Driver, Driver]) -> AsyncIterator[Api]:
    """Client of a cluster with the nodes n1 and n2, and the class `local`."""
    async with local_node(served, node_api, drivers[0]), local_node(served, node_api, drivers[1]):
        await eventually(node_api.storageclasses.list)
        yield node_api
