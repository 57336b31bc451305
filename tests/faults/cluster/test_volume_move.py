"""A PostgreSQL under load moves between nodes: whatever is killed in whichever step, no committed row is lost."""

from __future__ import annotations

import os
import signal
import subprocess
import time
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from functools import partial
from pathlib import Path

import pytest
from steersman.rules.volumes.volume_moves import STATUS

from host.machine import Machine
from tests.e2e.cluster import STEER, World, cut_power, world
from tests.faults.cluster.database import node_of_database, start_database
from tests.support.eventually import eventually_sync
from tests.support.postgres import Writer, check_rows

pytestmark = [pytest.mark.root, pytest.mark.e2e, pytest.mark.long, pytest.mark.timeout(3600)]

DRAIN = ("--ignore-daemonsets", "--move-volumes", "--timeout", "300s")


class TimedWriter(Writer):
    """Remembers the longest time between two commits."""

    last_s = gap_s = 0.0

    def write(self) -> bool:
        is_committed = super().write()
        if is_committed:
            now_s = time.monotonic()
            self.gap_s, self.last_s = max(self.gap_s, now_s - (self.last_s or now_s)), now_s
        else:
            # Starting psql without a pause would take the CPU from the move.
            time.sleep(0.05)
        return is_committed


@dataclass
class Trial:
    """A database on n1 or n2, and its client on n3."""

    cluster: World
    writer: TimedWriter

    def ends(self) -> tuple[Machine, Machine]:
        """Return the node of the database, and the other one."""
        first, second = self.cluster.lab.nodes[:2]
        return (first, second) if node_of_database(self.cluster) == first.name else (second, first)

    def pool(self, node: Machine) -> Path:
        """Return the pool of a node, as its driver sees it."""
        pid = self.cluster.running_process_of(node, "addons.local_volumes")
        return Path(f"/proc/{pid}/root") / node.volumes.relative_to("/") / "pool"

    def status(self) -> str:
        [volume] = self.cluster.items("pv")
        return str(volume["metadata"]["annotations"].get(STATUS, ""))

    def finish(self, source: Machine, target: Machine) -> None:
        """Run the command again, and check that the move leaves nothing behind."""
        eventually_sync(lambda: self.cluster.run("drain", source.name, *DRAIN, timeout_s=400).code == 0, 120)
        eventually_sync(lambda: self.cluster.pods("app=db") and node_of_database(self.cluster) == target.name, 120)
        self.cluster.steer("uncordon", source.name)
        assert not [*self.pool(source).glob("volumes/*"), *self.pool(source).glob("outgoing/*")]
        assert not [*self.pool(target).glob("incoming/*")] and not self.status()


@pytest.fixture(scope="module")
def trial() -> Iterator[Trial]:
    with world(nodes=3) as made:
        made.up("--nodes", "3")
        client = made.lab.nodes[2]
        made.steer("cordon", client.name)
        start_database(made)
        writer = TimedWriter(made, partial(made.inside, client))
        ballast = (
            "create table if not exists ballast as select repeat(md5(n::text), 8) from generate_series(1, 50000) n"
        )
        eventually_sync(lambda: writer.ask(ballast) is not None, 120)
        yield Trial(made, writer)


def test_a_move_loses_no_row(trial: Trial) -> None:
    def move() -> None:
        source, target = trial.ends()
        trial.writer.gap_s = trial.writer.last_s = 0.0
        started_s = time.monotonic()
        print(trial.cluster.steer("drain", source.name, *DRAIN), f"{time.monotonic() - started_s:.1f} s")
        trial.finish(source, target)

    for _ in range(3):
        check_rows(trial.writer, [("move", move)], 120)
        print(f"longest time between two commits: {trial.writer.gap_s:.1f} s")


def has_file(pool: Path, pattern: str, text: str = "") -> bool:
    try:
        return any(text in each.read_text() for each in pool.glob(pattern))
    except OSError:
        return False


# Each is true from the start of a step on; `source` and `target` are the pools.
STEPS: dict[str, Callable[[Trial, Path, Path], bool]] = {
    "first pass": lambda _trial, _source, target: has_file(target, "incoming/*/progress"),
    "eviction": lambda trial, _source, _target: not trial.cluster.pods("app=db"),
    "final pass": lambda _trial, source, target: (
        has_file(source, "outgoing/*/record", '"final"') or has_file(target, "volumes/*/record")
    ),
    "switch": lambda _trial, _source, target: has_file(target, "volumes/*/record"),
}


@pytest.mark.parametrize("step", STEPS)
@pytest.mark.parametrize("part", ["command", "source", "target", "controllers", "apiserver", "power"])
def test_a_move_that_is_killed_can_be_run_again(trial: Trial, part: str, step: str) -> None:
    cluster = trial.cluster

    def move() -> None:
        source, target = trial.ends()
        pools = trial.pool(source), trial.pool(target)
        machine = {"source": source, "target": target}.get(part, cluster.lab.control)
        service = "addons.local_volumes" if part in ("source", "target") else part
        pid = cluster.running_process_of(machine, service) if part not in ("command", "power") else 0
        with subprocess.Popen([STEER, "drain", source.name, *DRAIN], env=cluster.environment) as command:
            eventually_sync(lambda: STEPS[step](trial, *pools), 120, poll_s=0.005)
            if part == "power":
                cut_power(cluster, source, target)
                cluster.restore_power(source)
                cluster.restore_power(target)
            else:
                os.kill(pid or command.pid, signal.SIGKILL)
        print(f"{part}, {step}: the command ended with {command.returncode}")
        trial.finish(source, target)

    check_rows(trial.writer, [(f"{part}, {step}", move)], 120)
