"""The addon backup against restic alone: time, the longest pause of an application's writes, and memory."""

from __future__ import annotations

import os
import shutil
import subprocess
import threading
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from pathlib import Path
from statistics import median
from typing import NamedTuple

from tests.bench.figures import Figure
from tests.e2e.cluster import World, command_of, processes_of_pod, world
from tests.support.backups import apply, start, start_pod, wait_for_cleanup

ROUNDS, SIZES_MIB, FILE_MIB = 3, (128, 512), 8
CLAIM = """
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {{name: {name}}}
spec: {{accessModes: [ReadWriteOnce], resources: {{requests: {{storage: {size}}}}}}}
"""


class Round(NamedTuple):
    """A full backup into a new repository, by the addon and by restic."""

    addon_s: float
    restic_s: float
    read_back_s: float
    pause_s: float
    memory_mib: float


def run() -> list[Figure]:
    """Measure with random data. Needs root, 2 GiB of disk and an idle machine."""
    figures = []
    with world(nodes=1) as made:
        start(made, made.folder)
        for name, size in (("data", "2Gi"), ("log", "32Mi")):
            made.steer("apply", "-f", "-", stdin=CLAIM.format(name=name, size=size))
        start_pod(made, "app", "data", "log")
        volume = Path(f"/proc/{processes_of_pod(made.json('pod', 'app')['metadata']['uid'])[0]}/root/a")
        for size_mib in SIZES_MIB:
            for number in range(size_mib // FILE_MIB):
                with (volume / str(number)).open("wb") as file:
                    file.write(os.urandom(FILE_MIB << 20))
                    os.fsync(file.fileno())
            rounds = [_round(made, volume, f"r{size_mib}-{number}") for number in range(ROUNDS)]
            figures += _figures(f"{size_mib} MiB", rounds)
    return figures


def _figures(size: str, rounds: list[Round]) -> list[Figure]:
    addon_s = median(each.addon_s for each in rounds)
    peers = {
        "restic backup": median(each.restic_s for each in rounds),
        "restic backup and dump": median(each.restic_s + each.read_back_s for each in rounds),
    }
    return [
        *(Figure(f"backup of {size}", addon_s, "s", "", peer, took, addon_s / took) for peer, took in peers.items()),
        Figure(f"longest synced write, {size}", max(each.pause_s for each in rounds), "s", "< 1"),
        Figure(f"peak memory of the mover with restic, {size}", median(each.memory_mib for each in rounds), "MiB"),
    ]


def _round(made: World, volume: Path, name: str) -> Round:
    repository = made.folder / name
    repository.mkdir()
    restic = ["restic", "--no-cache", "--quiet", f"--repo={repository}"]
    environment = {**os.environ, "RESTIC_PASSWORD": "sesame"}

    def timed(*words: str) -> float:
        began = time.perf_counter()
        subprocess.run([*restic, *words], env=environment, check=True, stdout=subprocess.DEVNULL)
        return time.perf_counter() - began

    timed("init")
    restic_s, read_back_s = timed("backup", str(volume)), timed("dump", "latest", "/")
    shutil.rmtree(repository)
    timed("init")
    apply(made, "BackupRepository", name, directory=str(repository), secretName="restic")
    with _sampled(lambda: _write_s(volume), 0.02) as writes, _sampled(lambda: _mover_mib(made), 0.5) as memory:
        began = time.perf_counter()
        made.steer("create", "backup", name, "--repository", name)
        addon_s = time.perf_counter() - began
    wait_for_cleanup(made)
    shutil.rmtree(repository)
    return Round(addon_s, restic_s, read_back_s, max(writes), max(memory))


@contextmanager
def _sampled(measure: Callable[[], float], interval_s: float) -> Iterator[list[float]]:
    samples: list[float] = []
    stop = threading.Event()

    def sample() -> None:
        while not stop.wait(interval_s):
            samples.append(measure())

    thread = threading.Thread(target=sample)
    thread.start()
    try:
        yield samples
    finally:
        stop.set()
        thread.join()


def _write_s(volume: Path) -> float:
    began = time.perf_counter()
    with (volume / "journal").open("ab", buffering=0) as file:
        file.write(bytes(100))
        os.fsync(file.fileno())
    return time.perf_counter() - began


def _mover_mib(made: World) -> float:
    """Return the sum of the peak resident memory of the processes in the lab's movers."""
    total_kib = 0
    for process in Path("/proc").glob("[0-9]*"):
        with suppress(OSError, ValueError):
            is_mover = {"addons.backup.mover.program", "--repo=/repository"} & set(command_of(int(process.name)))
            if is_mover and made.name in (process / "cgroup").read_text():
                status = (process / "status").read_text().split()
                total_kib += int(status[status.index("VmHWM:") + 1])
    return total_kib / 1024
