"""A lab of the driver qemu, controlled as a user would."""

import subprocess
import time
from contextlib import contextmanager

import yaml

from tests.e2e.cluster import STEER, world
from tests.machines.mirror import CACHE

WITHIN_S = 3600
IMAGES = CACHE / "images"


class VirtualLab:
    def __init__(self, made):
        self.world = made
        # Runs `steer` elsewhere, or as another user.
        self.prefix = []
        self.name = made.name

    def up(self, **keys):
        """Make the lab from a file with these keys, or change it; return all that `steer` printed."""
        file = self.world.folder / "lab.yaml"
        file.write_text(yaml.safe_dump({"name": self.name, "driver": "qemu", "nodes": 1, "offline": True, **keys}))
        return self.steer("lab", "up", str(file))

    def steer(self, *words, code=0):
        """Run `steer` on this computer; return all that it printed."""
        return self._run(words, b"", code)

    def lab(self, verb, *words, code=0):
        return self.steer("lab", verb, self.name, *words, code=code)

    def shell(self, machine, script, *, stdin=b"", code=0):
        """Run shell commands on a machine until one fails; return all that they printed."""
        return self._run(("lab", "ssh", self.name, machine, "--", "sh", "-ec", script), stdin, code)

    def _run(self, words, stdin, code):
        began = time.monotonic()
        done = subprocess.run(
            [*self.prefix, STEER, *words],
            input=stdin,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            env=self.world.environment,
            timeout=WITHIN_S,
            cwd=self.world.folder,
        )
        said = done.stdout.decode(errors="replace")
        print(f"$ steer {' '.join(words)[:300]}  ({time.monotonic() - began:.0f} s)\n{said[-6000:]}", flush=True)
        assert code is None or done.returncode == code, f"exit code {done.returncode}\n{said}"
        return said


@contextmanager
def virtual_lab():
    """Yield a lab of root that is not up yet, and delete it afterwards. Images are kept for the next run."""
    with world(nodes=1) as made:
        store = made.lab.base / ".images"
        IMAGES.mkdir(parents=True, exist_ok=True)
        store.parent.mkdir()
        store.symlink_to(IMAGES)
        try:
            yield VirtualLab(made)
        finally:
            store.unlink()
