"""The outcomes of a job's tests, written one by one so that an interrupted job can be resumed."""

import hashlib
import json
import subprocess
from collections import Counter

# The entry of the run as a whole.
RUN = ""


def state_of(root):
    """Return a digest of the working tree, with uncommitted changes and new files."""

    def git(*words, text=None):
        return subprocess.run(["git", "-C", root, *words], input=text, capture_output=True).stdout

    new = git("hash-object", "--stdin-paths", text=git("ls-files", "--others", "--exclude-standard"))
    return hashlib.sha256(git("rev-parse", "HEAD^{tree}") + git("diff", "HEAD") + new).hexdigest()[:12]


class Record:
    """The outcomes of one job in one state of the working tree. An outcome says nothing about another state."""

    def __init__(self, root, state, job):
        self.path = root / "build" / "jobs" / state / f"{job}.jsonl"

    def begin(self, *, resume):
        """Note the start of a run of the whole job."""
        if not resume:
            self.path.unlink(missing_ok=True)
        self.add(RUN, "incomplete")

    def end(self, exit_status):
        self.add(RUN, "FAILED" if exit_status else "passed")

    def add(self, test, outcome):
        self.path.parent.mkdir(parents=True, exist_ok=True)
        with self.path.open("a") as file:
            print(json.dumps([test, outcome]), file=file)

    def outcomes(self):
        return dict(map(json.loads, self.path.read_text().splitlines())) if self.path.exists() else {}

    def passed(self):
        return {test for test, outcome in self.outcomes().items() if outcome == "passed"} - {RUN}

    def summary(self):
        outcomes = self.outcomes()
        run = outcomes.pop(RUN, "not run")
        counts = ", ".join(f"{count} {outcome}" for outcome, count in Counter(outcomes.values()).most_common())
        return f"{run}: {counts}" if counts else run
