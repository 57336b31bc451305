"""Changes to the Python of a store process that make faults more likely to matter. The store itself does not know of
them.
"""

from __future__ import annotations

import os
from pathlib import Path

from tests.store.process import ROOT

# Small log files, so that each run creates and deletes many.
_SMALL_FILES = """\
from store.raft.log import wal
wal.SEGMENT_BYTES = 4 * 1024
"""
_NO_SYNC = """\
import os
os.fsync = os.fdatasync = lambda descriptor: None
"""
DELAY = "delay"
_SLOW_SYNC = """\
import os, pathlib, time
def slow(descriptor, sync=os.fdatasync):
    delay = pathlib.Path({delay!r})
    time.sleep(float(delay.exists() and delay.read_text() or 0.005))
    sync(descriptor)
os.fdatasync = slow
"""


def slow_disk(place: Path) -> dict[str, str]:
    """Return environment variables with which a sync takes the seconds in the file DELAY of a new directory.

    Without the file it takes long enough to run in a thread, so that the member still responds when it stalls.
    """
    place.mkdir()
    (place / "sitecustomize.py").write_text(_SLOW_SYNC.format(delay=str(place / DELAY)))
    return {"PYTHONPATH": os.pathsep.join(filter(None, [str(place), os.environ.get("PYTHONPATH")]))}


def environment(folder: Path, *, syncs: bool = True) -> dict[str, str]:
    """Return environment variables for small log files; without `syncs`, fsync does nothing."""
    place = folder / "preload"
    place.mkdir()
    # In this order, because the store's modules bind functions of `os` when they are imported.
    (place / "sitecustomize.py").write_text(("" if syncs else _NO_SYNC) + _SMALL_FILES)
    # It imports the store before Python finds the working folder, which may have a copy of the store with a bug.
    return {"PYTHONPATH": os.pathsep.join(filter(None, [str(place), str(ROOT), os.environ.get("PYTHONPATH")]))}
