"""Fixtures that run `steer` against a real apiserver with an in-memory store."""

from __future__ import annotations

from collections.abc import Iterator

import pytest

from tests.support.cli.cluster import Cluster


@pytest.fixture(scope="package")
def cluster(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Cluster]:
    """Share one cluster between all tests; each test uses its own namespace."""
    made = Cluster(tmp_path_factory.mktemp("cli"))
    made.start()
    try:
        yield made
    finally:
        made.stop()


@pytest.fixture
def namespace(cluster: Cluster) -> str:
    return cluster.namespace()
