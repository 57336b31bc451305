"""Labs of users other than root.

Each has a user namespace in which its user is root, with a /run of its own for the names of network namespaces. One
process keeps it open, as Podman's pause process does, and every command of the lab continues inside.
"""

from __future__ import annotations

import os
import subprocess
import sys
from collections.abc import Sequence
from contextlib import suppress
from pathlib import Path
from signal import SIGKILL
from typing import NoReturn

from host import requirements
from host.requirements import RequirementsMissing
from lab.layout import ROOT_VARIABLE, Lab, base_of_user
from lab.machines import power

# /run keeps its content as links, since the resolver's configuration may be there. A mount cannot be moved in a user
# namespace, so the new one is bound over the old.
_PAUSE = """\
set -e
mount -t tmpfs -o mode=0755 tmpfs /mnt
mkdir /mnt/.outside
mount --rbind /run /mnt/.outside
for each in /run/*; do
    case $each in /run/netns | /run/xtables.lock | /run/mount) ;; *) ln -s ".outside/${each##*/}" /mnt/ ;; esac
done
mount --no-mtab --rbind /mnt /run
umount --no-mtab --lazy /mnt
echo ready
exec sleep infinity >/dev/null 2>&1
"""
_REMEDY = "or run the command with sudo"


def lab_of_user(name: str) -> Lab:
    """Return the lab with a name in the user's own directory."""
    return Lab(name, base=base_of_user())


def continue_inside(lab: Lab, arguments: Sequence[str]) -> NoReturn:
    """Replace this process by `steer` with some arguments in the namespace of a lab, which is created if it is missing.

    Raises:
        RequirementsMissing: this computer allows the user no such namespace.
    """
    if not power.is_on(_pause_file(lab)):
        _start_pause_process(lab)
    # Debian keeps ip and iptables out of the path of users.
    path = f"{os.environ.get('PATH', os.defpath)}:/usr/sbin:/sbin"
    inside = ("--user", "--mount", "--preserve-credentials", f"--wdns={Path.cwd()}")
    words = ["nsenter", f"--target={_pause_file(lab).read_text()}", *inside, sys.executable, "-P", "-m", "steer.main"]
    os.execvpe("nsenter", [*words, *arguments], {**os.environ, "PATH": path, ROOT_VARIABLE: str(lab.base)})


def release(lab: Lab) -> None:
    """End the process that keeps the namespace of a deleted lab open. Idempotent."""
    file = _pause_file(lab)
    if power.is_on(file):
        with suppress(ProcessLookupError):
            os.kill(int(file.read_text()), SIGKILL)
    file.unlink(missing_ok=True)


def _pause_file(lab: Lab) -> Path:
    """Return the file that has the number of the pause process, and is locked while that runs."""
    return lab.base / f".{lab.name}.pause"


def _start_pause_process(lab: Lab) -> None:
    if missing := requirements.missing_programs({"newuidmap": "uidmap", "unshare": "util-linux"}, {}):
        raise RequirementsMissing([f"{what}; install it, {_REMEDY}" for what in missing])
    lab.base.mkdir(mode=0o700, parents=True, exist_ok=True)
    # Further ids are needed for the files of an image.
    command = ["unshare", "--map-root-user", "--map-auto", "--mount", "--propagation=slave", "sh", "-c", _PAUSE]
    with power.switched_on(_pause_file(lab)) as lock:
        pause = subprocess.Popen(
            command,
            stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            text=True,
            cwd="/",
            start_new_session=True,
            pass_fds=[lock],
        )
        os.write(lock, str(pause.pid).encode())
    assert pause.stdout is not None
    said = pause.stdout.read().strip()
    if not said.endswith("ready"):
        _pause_file(lab).unlink()
        raise RequirementsMissing(
            [f"a user namespace with ids from /etc/subuid and /etc/subgid ({said}); allow your user one, {_REMEDY}"]
        )
