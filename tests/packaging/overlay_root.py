"""A copy of this machine's root, in which real apt, dpkg and install.sh can do what they like."""

from __future__ import annotations

import subprocess
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path

from tests.support.steer_command import Done

REPOSITORY = Path(__file__).resolve().parents[2]
SOURCE = "/mnt/source"
"""The repository in the root, read-only."""

# The mounts end with the namespace, which ends with standard input. No /run: this machine's systemd is out of reach.
_MOUNT = f"""
mount -t tmpfs tmpfs "$1"; cd "$1"; mkdir upper work root
mount -t overlay overlay -o lowerdir=/,upperdir=upper,workdir=work root
mkdir -p root{SOURCE}; mount --bind -o ro "$2" root{SOURCE}
mount -t proc proc root/proc; mount --rbind /dev root/dev
mount -t tmpfs tmpfs root/run; mount -t tmpfs tmpfs root/tmp
cp --remove-destination /etc/resolv.conf /etc/hosts root/etc/
echo mounted
exec cat
"""


@dataclass(frozen=True)
class OverlayRoot:
    """A root in the mount namespace of a process."""

    pid: int
    path: Path

    def run(self, script: str) -> Done:
        enter = ["nsenter", f"--target={self.pid}", "--mount", "chroot", str(self.path)]
        done = subprocess.run(
            [*enter, "env", "-u", "TMPDIR", "-u", "PYTHON", "sh", "-ec", script], capture_output=True, text=True
        )
        return Done(done.returncode, done.stdout, done.stderr)

    def sh(self, script: str) -> str:
        """Run a script that must succeed, and return its output."""
        done = self.run(script)
        assert done.code == 0, done.out + done.err
        return done.out


@contextmanager
def overlay_root(folder: Path) -> Iterator[OverlayRoot]:
    """Yield a root whose changes are kept in memory, mounted over an empty directory."""
    command = ["unshare", "--mount", "--propagation=private", "sh", "-ec", _MOUNT, "sh", str(folder), str(REPOSITORY)]
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as holder:
        assert holder.stdout is not None and holder.stdout.readline() == "mounted\n"
        yield OverlayRoot(holder.pid, folder / "root")
