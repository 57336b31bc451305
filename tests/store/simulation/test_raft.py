"""Many short runs of a cluster with faults, in virtual time. A seed repeats a run exactly.

STORE_SEEDS sets the number of runs, STORE_FIRST_SEED the first seed.
"""

from __future__ import annotations

import logging
import os

import pytest
from pysyncobj import syncobj

from tests.store.linearizability import is_linearizable
from tests.store.simulation.cluster import InvariantViolated, SimCluster, simulate
from tests.store.simulation.loop import VirtualLoop

SEEDS = int(os.environ.get("STORE_SEEDS", "60"))
FIRST = int(os.environ.get("STORE_FIRST_SEED", "1"))


def run(
    seed: int,
    size: int,
    seconds: float,
    monkeypatch: pytest.MonkeyPatch,
    *,
    changing: bool = False,
    disks_lie: bool = False,
    disks_fill: bool = False,
) -> SimCluster:
    loop = VirtualLoop()
    monkeypatch.setattr(syncobj, "monotonicTime", loop.time)
    cluster = SimCluster(seed, loop, size, changing=changing)
    cluster.disks_lie, cluster.disks_fill = disks_lie, disks_fill
    try:
        loop.run_until_complete(simulate(cluster, seconds))
    finally:
        loop.close()
    return cluster


@pytest.fixture(autouse=True)
def quiet() -> None:
    logging.getLogger("pysyncobj").setLevel(logging.CRITICAL)


@pytest.mark.slow
def test_guarantees_hold_under_faults(monkeypatch: pytest.MonkeyPatch) -> None:
    operations = 0
    for seed in range(FIRST, FIRST + SEEDS):
        cluster = run(seed, 3 if seed % 4 else 5, 6.0, monkeypatch)
        assert is_linearizable(cluster.history), f"seed {seed}: what clients saw cannot have happened"
        operations += len(cluster.history)
    assert operations > SEEDS * 10


@pytest.mark.slow
def test_guarantees_hold_during_membership_changes(monkeypatch: pytest.MonkeyPatch) -> None:
    changes = 0
    for seed in range(FIRST, FIRST + SEEDS):
        cluster = run(seed, 3, 6.0, monkeypatch, changing=True)
        assert is_linearizable(cluster.history), f"seed {seed}: what clients saw cannot have happened"
        changes += cluster.changes_made
    assert changes > SEEDS / 2


@pytest.mark.slow
def test_guarantees_hold_on_full_disks(monkeypatch: pytest.MonkeyPatch) -> None:
    refusals = 0
    for seed in range(FIRST, FIRST + SEEDS // 2):
        cluster = run(seed, 1 if seed % 3 == 0 else 3, 6.0, monkeypatch, changing=seed % 2 == 0, disks_fill=True)
        assert is_linearizable(cluster.history), f"seed {seed}: what clients saw cannot have happened"
        refusals += sum(sim.wal.refusals for sim in cluster.members.values())
    assert refusals > SEEDS / 4


def test_disks_that_lie_are_found_out(monkeypatch: pytest.MonkeyPatch) -> None:
    """Without durable logs, the same runs must fail: this suite detects a missing sync."""
    for seed in range(1, 200):
        try:
            cluster = run(seed, 3, 6.0, monkeypatch, disks_lie=True)
        except InvariantViolated:
            return
        if not is_linearizable(cluster.history):
            return
    pytest.fail("nothing was found")


def test_a_seed_is_repeated_exactly(monkeypatch: pytest.MonkeyPatch) -> None:
    first = run(4711, 3, 4.0, monkeypatch)
    second = run(4711, 3, 4.0, monkeypatch)
    assert first.history == second.history and first.applied == second.applied
