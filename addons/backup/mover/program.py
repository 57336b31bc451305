"""`python -m addons.backup.mover.program`: performs the task in the environment."""

from __future__ import annotations

import json
import os
import sys

from addons.backup.model import PROGRESS_PREFIX, RESULT_PREFIX, TASK_VARIABLE, MoverPaths
from addons.backup.mover.tasks import perform


def main() -> None:
    """Print lines of progress, and then the result as JSON."""
    text = "".join(os.environ[name] for name in sorted(os.environ) if name.startswith(TASK_VARIABLE))
    result = perform(json.loads(text), MoverPaths(), lambda progress: _print(PROGRESS_PREFIX + progress))
    _print(RESULT_PREFIX + json.dumps(result))


def _print(line: str) -> None:
    sys.stdout.write(f"{line}\n")
    sys.stdout.flush()


if __name__ == "__main__":
    main()
