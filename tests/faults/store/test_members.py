"""Members killed, frozen, partitioned, with wrong clocks, while clients write, read and watch: all guarantees hold.

The seed of a run determines its faults. STORE_FAULT_SEEDS sets the number of runs, STORE_FAULT_FIRST_SEED the first
seed: `STORE_FAULT_FIRST_SEED=17 STORE_FAULT_SEEDS=1 ./dev test tests/faults/store/test_members.py` repeats one.
"""

from __future__ import annotations

import os
import subprocess
from collections.abc import Iterator
from pathlib import Path

import pytest

from tests.faults.store.guards import BUGS, Bug
from tests.faults.store.network import FaultyNetwork
from tests.faults.store.source_copy import copy_broken
from tests.store.process import ROOT

SEEDS = int(os.environ.get("STORE_FAULT_SEEDS", "1"))
FIRST = int(os.environ.get("STORE_FAULT_FIRST_SEED", "1"))
RUN_S = 200.0

pytestmark = pytest.mark.root


@pytest.fixture(scope="module")
def lab() -> Iterator[FaultyNetwork]:
    with FaultyNetwork.new() as network:
        yield network


def run_faults(lab: FaultyNetwork, seed: int, folder: Path, root: Path = ROOT) -> tuple[bool, str]:
    """Run this seed; return whether all guarantees held, and the output."""
    command = lab.program("-m", "tests.faults.store.run", "--seed", str(seed), "--network", lab.name)
    folder.mkdir(exist_ok=True)
    output = folder / "run.log"
    try:
        with output.open("wb") as log:
            done = subprocess.run(
                [*command, "--folder", str(folder)], cwd=root, stdout=log, stderr=log, timeout=RUN_S, check=False
            )
    finally:
        lab.end_processes()
    print(output.read_text())
    return done.returncode == 0, output.read_text()


@pytest.mark.parametrize("seed", range(FIRST, FIRST + SEEDS))
def test_guarantees_hold_under_faults(lab: FaultyNetwork, tmp_path: Path, seed: int) -> None:
    kept, _ = run_faults(lab, seed, tmp_path)
    assert kept, f"seed {seed} (see the output above; the members' logs are in {tmp_path})"


@pytest.mark.long
@pytest.mark.parametrize("bug", BUGS, ids=lambda bug: bug.name)
def test_fault_runs_detect_bugs(lab: FaultyNetwork, tmp_path: Path, bug: Bug) -> None:
    copy_broken(tmp_path / "copy", bug.file, bug.code, bug.replacement)
    for seed in range(1, 21):
        kept, output = run_faults(lab, seed, tmp_path / f"seed{seed}", tmp_path / "copy")
        if not kept:
            assert bug.message in output
            return
    pytest.fail("no run out of 20 detected the bug")


@pytest.mark.long
@pytest.mark.parametrize("fault", ["receives-nothing", "sends-nothing", "slow-disk", "stalled-disk"])
@pytest.mark.parametrize("role", ["leader", "follower"])
def test_the_apiserver_leaves_a_watch_that_falls_behind(
    lab: FaultyNetwork, tmp_path: Path, role: str, fault: str
) -> None:
    command = lab.program("-m", "tests.faults.store.lagging_watch", str(tmp_path), lab.name, role, fault)
    try:
        subprocess.run(command, cwd=ROOT, timeout=60, check=True)
    finally:
        lab.end_processes()
