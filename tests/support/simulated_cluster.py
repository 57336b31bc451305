"""A cluster of `steer up --simulated`, which needs no privileges."""

import tempfile
from contextlib import contextmanager
from pathlib import Path

from steersman._base import file_tree

from lab.layout import Lab
from lab.simulated import processes
from tests.e2e.cluster import World
from tests.support import leftovers


@contextmanager
def simulated_world():
    """Yield a place for simulated clusters; `up("--simulated")` starts one. All of them end with the block."""
    # Shorter than pytest's directories, for sockets.
    folder = Path(tempfile.mkdtemp(prefix="sim")).resolve()
    with leftovers.recorded(remove, folder):
        try:
            yield World("lab", folder)
        finally:
            remove(folder)


def remove(folder):
    for name in {"lab", *(home.name for home in Path(folder).glob("lab/[!.]*"))}:
        processes.end(Lab(name, base=Path(folder) / "lab"), grace_s=0)
    file_tree.remove(Path(folder))
