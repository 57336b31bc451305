"""`python -m tests.jobs`: the jobs with their outcomes; with `ci` or `others`, only the names of these jobs."""

import sys
from pathlib import Path

from tests.jobs.record import Record, state_of
from tests.jobs.table import JOBS, Job

ROOT = Path(__file__).resolve().parents[2]
# These take hours, so they run after the others.
LAST = ("operators", "machines")
# tests/upstream runs these without pytest.
UPSTREAM = (
    Job("upstream", "Kubernetes' own conformance tests"),
    Job("further", "further tests of Kubernetes' own suite"),
)

jobs = sorted((*JOBS, *UPSTREAM), key=lambda job: (not job.is_in_ci, job.name in LAST, job.name == LAST[-1]))
if sys.argv[1:]:
    print(*(job.name for job in jobs if job.is_in_ci == (sys.argv[1] == "ci")))
else:
    state = state_of(ROOT)
    for job in jobs:
        print(
            f"{job.name:12} {'CI' if job.is_in_ci else '':3} {Record(ROOT, state, job.name).summary():36} {job.summary}"
        )
