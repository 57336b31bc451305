"""The OOM score of services below a supervisor, which has no setting for it."""

from __future__ import annotations

from contextlib import suppress
from pathlib import Path

# In the environment that a service's configuration names. The service does not get it.
VARIABLE = "STEERSMAN_OOM_SCORE_ADJ"
_FILE = Path("/proc/self/oom_score_adj")


def read() -> int:
    """Return the adjustment of this process."""
    return int(_FILE.read_text())


def adjust(value: int) -> None:
    """Set the adjustment of this process. Without CAP_SYS_RESOURCE, as in many containers, it cannot be lowered."""
    with suppress(PermissionError):
        _FILE.write_text(str(value))
