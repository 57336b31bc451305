"""A pod's resources as a whole."""

from __future__ import annotations

import pytest
from steersman.rules.pods.pod_resources import combine


@pytest.mark.parametrize(
    ("containers", "inits", "total"),
    [
        ([1, 2], [], 3),
        ([1], [(5, False), (4, False)], 5),
        ([1], [(2, True)], 3),
        ([1], [(2, True), (4, False)], 6),
        ([3], [(4, False), (2, True)], 5),
        ([], [(2, True), (1, True)], 3),
    ],
)
def test_concurrent_containers_add_up_and_the_largest_init_container_counts(
    containers: list[int], inits: list[tuple[int, bool]], total: int
) -> None:
    found = combine([{"cpu": each} for each in containers], [({"cpu": each}, sidecar) for each, sidecar in inits])
    assert found == {"cpu": total}
