"""Runs the simulation for a test. It needs a process of its own, because it replaces clocks and forks."""

from __future__ import annotations

import os
import subprocess
import sys
from pathlib import Path

ROOT = Path(__file__).resolve().parents[3]


def simulate(*words: str, packages: Path = ROOT, hash_seed: str = "random") -> subprocess.CompletedProcess[str]:
    """Run `python -m tests.faults.control_plane`. Packages in a directory take the place of the repository's."""
    done = subprocess.run(
        [sys.executable, "-m", "tests.faults.control_plane", *words],
        cwd=packages,
        env={**os.environ, "PYTHONPATH": str(ROOT), "PYTHONHASHSEED": hash_seed},
        capture_output=True,
        text=True,
        check=False,
    )
    print(done.stdout, done.stderr)
    return done
