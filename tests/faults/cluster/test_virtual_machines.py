"""Random faults of virtual machines, which lose unsynced data with their power, while clients write.

`./dev faults --seeds 1 --from 17 tests/faults/cluster/test_virtual_machines.py` repeats a seed.
"""

from __future__ import annotations

import os
import random
import time
from collections.abc import Iterator
from dataclasses import dataclass

import pytest

from tests.e2e.cluster import EXAMPLE, World, world
from tests.faults.cluster import checks, workload
from tests.faults.cluster.keepers import Keepers

SEEDS = int(os.environ.get("STORE_FAULT_SEEDS", "1"))
FIRST = int(os.environ.get("STORE_FAULT_FIRST_SEED", "1"))
# One for each core of a small computer. With a single control plane, every power cut of it ends the whole store.
MACHINES = ("control", "n1")
LASTS_S = (15, 30)
COMMAND_WITHIN_S, RECOVERED_WITHIN_S = 900, 600

pytestmark = [
    pytest.mark.root,
    pytest.mark.e2e,
    pytest.mark.long,
    pytest.mark.timeout(8 * COMMAND_WITHIN_S),
]


@dataclass(frozen=True)
class Fault:
    """A fault made and ended by two `steer lab` commands, whose first argument is the lab."""

    inject: tuple[str, ...]
    heal: tuple[str, ...] = ()

    def __str__(self) -> str:
        return " ".join(self.inject)


def inside(machine: str, *command: str) -> tuple[str, ...]:
    """Return the `steer lab` command that runs a program on a machine."""
    return ("ssh", machine, "--", *command)


def draw(chance: random.Random) -> list[Fault]:
    """Draw one fault of each kind. Power cuts come last, since they excuse restarts of pods."""

    def victim() -> tuple[str, str]:
        machine = chance.choice(MACHINES)
        services = ["nodeagent", "netproxy"] if machine == "n1" else ["store", "apiserver", "controllers"]
        return machine, f"steersman-{chance.choice(services)}"

    def signal(machine: str, unit: str, name: str) -> tuple[str, ...]:
        return inside(machine, "systemctl", "kill", "--kill-whom=main", f"--signal={name}", unit)

    parted, slowed, starved, off = (chance.choice(MACHINES) for _ in range(4))
    stopped, killed = victim(), victim()
    queue = ("dev", "eth0", "root")
    drop = chance.choice([("INPUT", "-p", "tcp", "--sport", "6443"), ("OUTPUT", "-p", "tcp", "--dport", "6443")])
    busy = "for each in 1 2 3 4 5 6 7 8; do sha256sum /dev/zero & done; wait"
    gentle = [
        Fault(("partition", parted), ("heal",)),
        *(Fault(("pause", machine), ("resume", machine)) for machine in MACHINES),
        Fault(signal(*stopped, "STOP"), signal(*stopped, "CONT")),
        Fault(signal(*killed, "KILL")),
        Fault(inside("n1", "iptables", "-I", *drop, "-j", "DROP"), inside("n1", "iptables", "-D", *drop, "-j", "DROP")),
        Fault(
            inside(slowed, "tc", "qdisc", "add", *queue, "netem", "delay", "100ms", "25ms", "loss", "5%"),
            inside(slowed, "tc", "qdisc", "delete", *queue),
        ),
        Fault(
            inside(starved, "systemd-run", "--unit=busy", "--property=CPUWeight=1000", "sh", "-c", busy),
            inside(starved, "systemctl", "stop", "busy"),
        ),
    ]
    chance.shuffle(gentle)
    return [*gentle, Fault(("cut", off), ("start", off)), Fault(("cut",), ("start",))]


@pytest.fixture(scope="module")
def cluster() -> Iterator[World]:
    """A machine with the control plane, and one without."""
    with world() as made:
        lab(made, "up", "--driver", "uml", "--nodes", "1")
        made.steer("apply", "-f", str(EXAMPLE))
        yield made


def lab(cluster: World, command: str, *words: str) -> None:
    """Run a `steer lab` command, which must succeed."""
    done = cluster.run("lab", command, cluster.name, *words, timeout_s=COMMAND_WITHIN_S)
    assert done.code == 0, f"steer lab {command} {' '.join(words)}: {done.out}\n{done.err}"


@pytest.mark.parametrize("seed", range(FIRST, FIRST + SEEDS))
def test_virtual_machines_recover_from_random_faults(cluster: World, seed: int) -> None:
    print(f"seed {seed}", flush=True)
    chance = random.Random(seed)
    keepers = Keepers(cluster, f"keep-{seed}", RECOVERED_WITHIN_S)
    rebooted: set[str] = set()
    with workload.writes(cluster, f"seed-{seed}") as writer:
        for fault in draw(chance):
            lasts = chance.choice(LASTS_S)
            print(f"  for {lasts} s {fault}", flush=True)
            lab(cluster, *fault.inject)
            workload.change_deployment(cluster, chance)
            # The duration of the fault, and no condition.
            time.sleep(lasts)
            if fault.heal:
                lab(cluster, *fault.heal)
            if fault.inject[0] == "cut":
                rebooted.update(fault.inject[1:] or MACHINES)
            checks.assert_holds(lambda: checks.nodes(cluster), RECOVERED_WITHIN_S)
            checks.assert_holds(lambda: keepers.differences(rebooted=rebooted, filled=()), RECOVERED_WITHIN_S)
        replicas = chance.randint(1, 4)
        cluster.steer("scale", "deploy/web", "--replicas", str(replicas))
        checks.assert_holds(lambda: checks.pods(cluster, replicas), RECOVERED_WITHIN_S)
        workload.assert_nothing_is_lost(writer, RECOVERED_WITHIN_S)
    keepers.delete()
