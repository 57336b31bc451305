"""Random faults of machines, services and the network while clients write and a Deployment changes. When all are
healed, every acknowledged write is present, the pods are as desired, and nothing is left of earlier pods. No pod with
data was deleted, restarted without a power cut, or has lost its data.

Each round with a majority of control planes starts a new Deployment. It has to run, and its time is only reported,
because it depends on the machine: tests/faults/control_plane asserts it on virtual time.

The seed of a run determines its faults: `./dev faults --seeds 1 --from 17 tests/faults/cluster` repeats one.
CLUSTER_FAULT_MINUTES sets the duration of the faults of each run.
"""

from __future__ import annotations

import os
import random
import shutil
import time
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from pathlib import Path

import pytest

from host.subprocesses import run
from tests.e2e.cluster import EXAMPLE, World, world
from tests.faults.cluster import checks, workload
from tests.faults.cluster.faults import (
    Fault,
    FullDisk,
    PowerCut,
    PowerCutOfAll,
    WrongClock,
    draw,
    machines_of,
    remove_shared_memory,
)
from tests.faults.cluster.keepers import Keepers
from tests.support.eventually import eventually_sync

SEEDS = int(os.environ.get("STORE_FAULT_SEEDS", "1"))
FIRST = int(os.environ.get("STORE_FAULT_FIRST_SEED", "1"))
MINUTES = float(os.environ.get("CLUSTER_FAULT_MINUTES", "1"))
# Enough for a pool of local volumes. Only written blocks take memory.
DISK = "2G"
REBOOTS = (PowerCut, PowerCutOfAll, WrongClock)
# Namespace of the new Deployments, and the time after which one is reported as late.
NEW, NEW_DEPLOYMENT_S = "new", 30
# Duration of a round of faults: from hardly noticeable to longer than a node may be silent.
LASTS_S = (1, 5, 15, 30)
NODE_GRACE_S = 10
RECOVERED_WITHIN_S = 180

pytestmark = [
    pytest.mark.root,
    pytest.mark.e2e,
    pytest.mark.long,
    pytest.mark.timeout(MINUTES * 60 + 6 * RECOVERED_WITHIN_S),
]


def mount_disk(home: Path) -> None:
    """Mount an ext4 file system that is in memory, so that other users of this computer's disk do not slow it."""
    home.mkdir(parents=True)
    run("mount", "-t", "tmpfs", "tmpfs", home)
    run("mkfs.ext4", "-q", "-m", "0", "-b", "4096", "-N", "20000", "-J", "size=16", home / "disk", DISK)
    run("mount", "-o", "loop", home / "disk", home)


@pytest.fixture(scope="module")
def cluster() -> Iterator[World]:
    """A cluster of three control planes and three nodes, each with a small disk of its own."""
    with world() as made:
        for name in ("control", "control2", "control3", "n1", "n2", "n3"):
            mount_disk(made.lab.home / "machines" / name)
        made.up("--control-planes", "3", "--no-cloud", "--node-grace-period", str(NODE_GRACE_S))
        made.steer("apply", "-f", str(EXAMPLE))
        made.steer("create", "namespace", NEW)
        yield made
        for machine in made.recorded_lab().machines:
            remove_shared_memory(machine)


@contextmanager
def keep_logs_of_failure(cluster: World, seed: int, folder: Path) -> Iterator[None]:
    """Copy the logs of all machines if the block fails: the cluster is deleted after the tests."""
    try:
        yield
    except BaseException:
        for machine in cluster.recorded_lab().machines:
            shutil.copytree(machine.logs, folder / machine.name)
        print(f"seed {seed} failed; the logs of the machines are in {folder}", flush=True)
        raise


def inject_faults(cluster: World, chance: random.Random) -> list[Fault]:
    """Inject and heal faults, round after round, until the time is up; return them all."""
    lab = cluster.recorded_lab()
    begun = time.monotonic()
    injected: list[Fault] = []
    deployments = {}
    while (now_s := time.monotonic() - begun) < MINUTES * 60:
        faults = draw(chance, lab)
        lasts = chance.choice(LASTS_S)
        description = f"{now_s:.0f} s: for {lasts} s {'; '.join(map(str, faults))}"
        print(f"  {description}", flush=True)
        injected += faults
        with ExitStack() as healing:
            # Healed in reverse: a machine starts only if the disks and the network work.
            for fault in sorted(faults, key=lambda each: not isinstance(each, REBOOTS)):
                fault.inject(cluster)
                healing.callback(fault.heal, cluster)
            if sum(control.name in machines_of(faults) for control in lab.controls) <= 1:
                name = f"new-{chance.getrandbits(32):08x}"
                deployments[description] = workload.start_deployment(cluster, NEW, name, 3 * RECOVERED_WITHIN_S)
            workload.change_deployment(cluster, chance)
            # The duration of the fault, and no condition.
            time.sleep(lasts)
        # The next round may take another control plane.
        checks.assert_holds(lambda: checks.apiservers(cluster), RECOVERED_WITHIN_S)
    for description, deployment in deployments.items():
        took_s = deployment.result()
        print(f"  {'LATE: ' * (took_s > NEW_DEPLOYMENT_S)}a new Deployment ran after {took_s:.0f} s, at {description}")
    return injected


@pytest.mark.parametrize("seed", range(FIRST, FIRST + SEEDS))
def test_a_cluster_recovers_from_random_faults(cluster: World, tmp_path: Path, seed: int) -> None:
    print(f"seed {seed}", flush=True)
    chance = random.Random(seed)
    with keep_logs_of_failure(cluster, seed, tmp_path), workload.writes(cluster, f"seed-{seed}") as writer:
        keepers = Keepers(cluster, f"seed-{seed}", RECOVERED_WITHIN_S)
        faults = inject_faults(cluster, chance)
        rebooted, filled = machines_of(faults, *REBOOTS), machines_of(faults, FullDisk)
        replicas = chance.randint(1, 8)
        eventually_sync(
            lambda: cluster.run("scale", "deploy/web", "--replicas", str(replicas)).code == 0, RECOVERED_WITHIN_S
        )
        checks.assert_holds(lambda: checks.nodes(cluster), RECOVERED_WITHIN_S)
        checks.assert_holds(lambda: checks.pods(cluster, replicas), RECOVERED_WITHIN_S)
        checks.assert_holds(lambda: keepers.differences(rebooted=rebooted, filled=filled), RECOVERED_WITHIN_S)
        keepers.delete()
        checks.assert_holds(lambda: checks.remains(cluster), RECOVERED_WITHIN_S)
        workload.assert_nothing_is_lost(writer, RECOVERED_WITHIN_S)
