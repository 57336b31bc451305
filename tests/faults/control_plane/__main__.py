"""Run seeds of faults against the control plane on virtual time, and print what they violate.

    python -m tests.faults.control_plane --seeds 1000
    python -m tests.faults.control_plane --from 17 --trace
    python -m tests.faults.control_plane --scenario member-cut-off

Every third seed has three control planes, the others one. Each cluster starts once, and each seed runs in a fork of it.
"""

from __future__ import annotations

import argparse
import gc
import json
import os
import random
import statistics
import sys
import tempfile
import time
import traceback
from collections.abc import Callable, Sequence
from dataclasses import asdict, dataclass
from functools import partial
from pathlib import Path

# The order of sets of strings is part of a run.
if os.environ.get("PYTHONHASHSEED") != "0":
    os.execve(sys.executable, sys.orig_argv, {**os.environ, "PYTHONHASHSEED": "0"})

from tests.faults.control_plane.cluster import Cluster
from tests.faults.control_plane.faults import Fault, draw
from tests.faults.control_plane.run import Outcome, Run
from tests.faults.control_plane.scenarios import SCENARIOS

VIOLATIONS_MAX = 5


def in_fork(work: Callable[[], None]) -> None:
    """Do something in a copy of this process, which ends without cleaning up."""
    sys.stdout.flush()
    if child := os.fork():
        if os.waitpid(child, 0)[1]:
            raise SystemExit(2)
        return
    code = 2
    try:
        work()
        code = 0
    except Exception:
        traceback.print_exc()
    finally:
        sys.stdout.flush()
        os._exit(code)


@dataclass(frozen=True)
class Case:
    """A seed or a scenario."""

    name: str
    control_planes: int
    seed: int = 0
    choose: Callable[[random.Random, Cluster], list[Fault]] = draw


def run_cases(cases: Sequence[Case], folder: Path, *, is_verbose: bool) -> None:
    # The collector would finalize coroutines at moments that depend on the use of memory.
    gc.disable()
    run = Run(cases[0].control_planes, folder)
    run.is_verbose = is_verbose
    for case in cases:
        in_fork(partial(run_case, run, case, folder))


def run_case(run: Run, case: Case, folder: Path) -> None:
    outcome = run.inject(case.seed, case.choose)
    outcome.name, outcome.cpu_s = case.name, time.process_time()
    with (folder / "outcomes").open("a") as file:
        print(json.dumps(asdict(outcome)), file=file)
    print(f"{case.name}: {'FAILED' if outcome.violations else 'ok'} {outcome.digest}")
    if outcome.violations or run.is_verbose:
        print("\n".join(f"    {line}" for line in (*outcome.faults, *outcome.violations[:VIOLATIONS_MAX])))


def report(outcomes: Sequence[Outcome]) -> None:
    for name in sorted({name for each in outcomes for name in each.times_s}):
        times = sorted((each.times_s[name], each.name) for each in outcomes if name in each.times_s)
        median_s, (longest_s, case) = statistics.median(took_s for took_s, _ in times), times[-1]
        print(f"{name}: {len(times)} times, median {median_s:.1f} s, at most {longest_s:.1f} s ({case})")
    failed = [each.name for each in outcomes if each.violations]
    cpu_s = statistics.mean(each.cpu_s for each in outcomes)
    print(f"{len(outcomes)} runs, {cpu_s:.2f} s of CPU time each; failed: {', '.join(failed) or 'none'}")


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--seeds", type=int, default=1, help="number of seeds")
    parser.add_argument("--from", dest="first", type=int, default=1, help="the first seed")
    parser.add_argument("--only", type=int, nargs="+", metavar="SEED", help="these seeds instead")
    parser.add_argument("--scenario", choices=["all", *SCENARIOS], help="scripted faults instead")
    parser.add_argument("--trace", action="store_true", help="print the events, and the logs of the services")
    given = parser.parse_args()
    if given.scenario:
        chosen = {name: each for name, each in SCENARIOS.items() if given.scenario in ("all", name)}
        cases = [Case(name, each.control_planes, choose=each.choose) for name, each in chosen.items()]
    else:
        seeds = given.only or range(given.first, given.first + given.seeds)
        cases = [Case(f"seed {seed}", 1 if seed % 3 else 3, seed) for seed in seeds]
    if not cases:
        parser.error("--seeds must be at least 1")
    with tempfile.TemporaryDirectory(prefix="steersman-") as name:
        folder = Path(name)
        for size in sorted({case.control_planes for case in cases}):
            alike = [case for case in cases if case.control_planes == size]
            in_fork(partial(run_cases, alike, folder, is_verbose=given.trace))
        outcomes = [Outcome(**json.loads(line)) for line in (folder / "outcomes").read_text().splitlines()]
    report(outcomes)
    return int(any(each.violations for each in outcomes))


sys.exit(main())
