"""The addons: the memory of all of them while nobody uses them, and the benchmarks of ingress and logs."""

from __future__ import annotations

import os
import time
from collections import defaultdict
from contextlib import suppress
from pathlib import Path

from host.addons import catalog
from lab.layout import Lab
from tests.bench import ingress, logs
from tests.bench.figures import Figure
from tests.e2e.cluster import world

NODES = 3
# Services need more memory in their first seconds.
IDLE_S = 25

# The target is for the addons that serve requests.
ADDONS = [name for name in catalog.ADDONS if name != "backup"]


def run() -> list[Figure]:
    """Measures; needs root, takes about three minutes."""
    return [_idle_memory(), *ingress.run(), *logs.run()]


def _idle_memory() -> Figure:
    """Measure the memory of all processes of a lab with the addons, less that without them."""
    with world(nodes=NODES) as made:
        made.up("--nodes", str(NODES))
        made.steer("addons", "enable", "--name", made.name, *ADDONS)
        time.sleep(IDLE_S)
        enabled = _memory_mb(made.lab)
        made.steer("addons", "disable", "--name", made.name, *ADDONS)
        time.sleep(IDLE_S)
        return Figure(f"idle {', '.join(ADDONS)}, memory", enabled - _memory_mb(made.lab), "MB", "<= 150")


def _memory_mb(lab: Lab) -> float:
    """Return the memory (PSS) of the processes of a lab, those in its containers included."""
    home = os.fsencode(f"{lab.home}/")
    children: dict[int, list[int]] = defaultdict(list)
    left = []
    for folder in Path("/proc").glob("[0-9]*"):
        with suppress(OSError):
            children[int((folder / "stat").read_text().rpartition(")")[2].split()[1])].append(int(folder.name))
            if home in (folder / "cmdline").read_bytes():
                left.append(int(folder.name))
    found: set[int] = set()
    while left:
        pid = left.pop()
        if pid not in found:
            found.add(pid)
            left += children[pid]
    total_kib = 0
    for pid in found:
        with suppress(OSError):
            lines = Path(f"/proc/{pid}/smaps_rollup").read_text().splitlines()
            total_kib += sum(int(line.split()[1]) for line in lines if line.startswith("Pss:"))
    return total_kib / 1024
