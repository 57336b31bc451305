"""`python -m addons.backup.mover.program`: performs the task in the environment."""

from __future__ import annotations

import json
import os
import signal
import sys

from addons.backup import plain_data
from addons.backup.model import MoverPaths
from addons.backup.mover.tasks import perform
from addons.backup.protocol import PROGRESS_PREFIX, RESULT_PREFIX, TASK_VARIABLE, Operation, Task


def main() -> None:
    """Print lines of progress, and then the result as JSON."""
    text = "".join(os.environ[name] for name in sorted(os.environ) if name.startswith(TASK_VARIABLE))
    task = plain_data.decode(Task, json.loads(text))
    result = perform(task, MoverPaths(), lambda progress: _print(PROGRESS_PREFIX + progress))
    signal.signal(signal.SIGTERM, lambda *_: sys.exit())
    _print(RESULT_PREFIX + json.dumps(plain_data.encode(result)))
    if task.action is Operation.RESTORE and not result.error:
        # The pod holds the place of the claims' pods until the controller deletes it; see plan/placement.py.
        signal.pause()


def _print(line: str) -> None:
    sys.stdout.write(f"{line}\n")
    sys.stdout.flush()


if __name__ == "__main__":
    main()
