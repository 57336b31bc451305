"""Seeded faults of the control plane on virtual time. `./dev faults tests/faults/control_plane` runs many."""

from __future__ import annotations

import os
import re

import pytest

from tests.faults.control_plane.command import simulate

SEEDS = os.environ.get("CONTROL_PLANE_SEEDS", "1000")
FIRST = os.environ.get("STORE_FAULT_FIRST_SEED", "1")


def digests(output: str) -> dict[str, str]:
    return dict(re.findall(r"^seed (\d+): ok (\w+)$", output, re.MULTILINE))


@pytest.mark.slow
@pytest.mark.timeout(900)
def test_some_seeds_keep_the_invariants_and_replay_exactly() -> None:
    first = simulate("--only", "1", "2", "3", "4", "6", "14", "20", hash_seed="1")
    assert first.returncode == 0
    assert len(set(digests(first.stdout).values())) == 7
    # Alone, and with another order of Python's sets outside of the simulation.
    again = digests(simulate("--only", "4", "6", hash_seed="2").stdout)
    assert again == {seed: digests(first.stdout)[seed] for seed in ("4", "6")}


@pytest.mark.long
def test_all_scenarios_keep_the_invariants() -> None:
    assert simulate("--scenario", "all").returncode == 0


@pytest.mark.long
@pytest.mark.timeout(600 + 20 * int(SEEDS))
def test_many_seeds_keep_the_invariants(capsys: pytest.CaptureFixture[str]) -> None:
    with capsys.disabled():
        assert simulate("--seeds", SEEDS, "--from", FIRST).returncode == 0
