"""A store and an apiserver in processes of their own, for clients that share no code with them."""

from __future__ import annotations

from collections.abc import AsyncIterator

import pytest
import pytest_asyncio

from tests.support.clients import Served


@pytest_asyncio.fixture(scope="module", loop_scope="module")
async def served(tmp_path_factory: pytest.TempPathFactory) -> AsyncIterator[Served]:
    """Shared by the tests of a file, which therefore name their objects differently."""
    made = Served(tmp_path_factory.mktemp("clients"))
    async with made:
        yield made
