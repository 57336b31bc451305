"""The shortest cluster of two machines, for `./dev test-newest` and `./dev test-oldest`."""

from __future__ import annotations

from pathlib import Path

import pytest

from tests.host.computers import computers
from tests.support.installations import ready_nodes, tokens


@pytest.mark.root
@pytest.mark.e2e
@pytest.mark.long
@pytest.mark.timeout(900)
def test_a_node_joins(tmp_path: Path) -> None:
    with computers(tmp_path, "a", "b") as (a, b):
        _, node = tokens(a.steer("init"))
        b.steer("join", a.address, node)
        assert ready_nodes(a) == {"a", "b"}
