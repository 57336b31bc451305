"""The output of a running command."""

from __future__ import annotations

import queue
import subprocess
import threading
from typing import Any


class Reader:
    """Read lines of a process, waiting for each."""

    def __init__(self, process: subprocess.Popen[str]) -> None:
        self._lines: queue.Queue[str] = queue.Queue()
        threading.Thread(target=self._read, args=(process.stdout,), daemon=True).start()

    def _read(self, out: Any) -> None:
        for line in out:
            self._lines.put(line)

    def line(self, timeout_s: float = 20) -> str:
        return self._lines.get(timeout=timeout_s)
