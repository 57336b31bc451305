"""Trials of overlayfs, of a configuration of containerd, and of a container.

Each has namespaces of its own, whose end removes its mounts and processes. A running containerd is not affected.
"""

from __future__ import annotations

import re
import shutil
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from steersman._base import file_tree

from host.runtime import images, toml_settings
from host.runtime.toml_settings import CRI, Values
from host.subprocesses import CommandFailed, run

SNAPSHOTTER = (*CRI, "containerd", "snapshotter")
DEFAULT_RUNTIME = (*CRI, "containerd", "default_runtime_name")
APPARMOR = Path("/sys/module/apparmor/parameters/enabled")

_ISOLATED = (
    *("setpriv", "--pdeathsig", "KILL"),
    *("unshare", "--mount", "--net", "--pid", "--fork", "--kill-child", "--mount-proc"),
)
# On some file systems the mount succeeds, and is read-only or cannot record a deletion.
_OVERLAY = """
mkdir lower upper work merged
: >lower/old
mount -t overlay -o lowerdir=lower,upperdir=upper,workdir=work overlay merged
mv merged/old merged/new
"""
_PLACES: Values = {
    ("root",): "/run/trial/root",
    ("state",): "/run/containerd",
    ("grpc", "address"): "/run/trial.sock",
    ("ttrpc", "address"): "/run/trial.sock.ttrpc",
    ("debug", "address"): "",
    (*CRI, "cni", "conf_dir"): "/run/trial/cni",
}
# The configuration may name an address of the machine, which the namespace lacks. The new /run hides the directories
# of a login session.
_CONTAINERD = """
mount -t tmpfs tmpfs /run
mkdir /run/trial
export XDG_RUNTIME_DIR=/run TMPDIR=/run
mount --no-canonicalize --bind . /run/trial
ip link set lo up
{ echo 1 >/proc/sys/net/ipv4/ip_nonlocal_bind; } 2>/dev/null || :
cat >/run/trial.toml
{ "$1" --config /run/trial.toml >log 2>&1 || :; : >/run/ended; } &
until [ -S /run/trial.sock ]; do
    [ ! -e /run/ended ] || { tail -n 1 log >&2; exit 1; }
    sleep 0.02
done
export CONTAINERD_ADDRESS=/run/trial.sock
"""
_PLUGINS = """
ctr version >/dev/null
if grep 'failed to load plugin.*io\\.containerd\\.\\(grpc\\.v1\\.cri\\|cri\\.\\)' log >&2; then exit 1; fi
ctr plugins list | grep -q ' cri .* ok' || { echo 'the plugin cri is not loaded' >&2; exit 1; }
"$1" --config /run/trial.toml config dump
"""
_CONTAINER = """
export CONTAINERD_SNAPSHOTTER="$2"
ctr images import $3 image.tar >/dev/null
shift 3
ctr run --rm "$@"
"""
# `timeout` and the master processes of servers need this.
_SIGNAL = "sleep 600 & kill -9 $! || { echo 'its processes cannot signal each other' >&2; exit 1; }"


class TrialFailed(Exception):
    """The message has the words of the program that failed."""


def has_apparmor(switch: Path = APPARMOR) -> bool:
    """Return whether the kernel enforces AppArmor's profiles."""
    return switch.exists() and switch.read_text().startswith("Y")


def can_mount_overlay(place: Path) -> bool:
    """Return whether overlayfs can write to the file system of a path, which need not exist. Raises OSError."""
    with _directory(place) as directory:
        try:
            _run(directory, _OVERLAY)
        except TrialFailed:
            return False
    return True


def load_configuration(containerd: str, values: Values) -> tuple[Values, str]:
    """Start containerd; return its configuration as it has understood it, and its log.

    Raises:
        TrialFailed: it does not start, or cannot serve the CRI.
        OSError: its file system is not writable.
    """
    with _directory(Path(str(values["root",]))) as directory:
        dump = _run(directory, _CONTAINERD + _PLUGINS, containerd, stdin=toml_settings.render(values | _PLACES))
        return toml_settings.parse(dump), (directory / "log").read_text(errors="replace")


def run_container(containerd: str, values: Values, import_flags: tuple[str, ...]) -> None:
    """Run a container with seccomp, AppArmor and no-new-privileges, in which a process signals its child.

    Raises:
        TrialFailed: it does not start, or the signal is denied.
        ImageSourceError: the machine has no static busybox.
        OSError: containerd's file system is not writable.
    """
    runtime = (*CRI, "containerd", "runtimes", str(values[DEFAULT_RUNTIME]))
    flags = ["--read-only", "--seccomp", "--cpu-shares=0", f"--runtime={values.get((*runtime, 'runtime_type'))}"]
    if binary := values.get((*runtime, "options", "BinaryName")):
        flags.append(f"--runc-binary={binary}")
    if has_apparmor() and shutil.which("apparmor_parser", path="/sbin") and not values.get((*CRI, "disable_apparmor")):
        flags.append("--apparmor-default-profile=cri-containerd.apparmor.d")
    # A snapshotter that is another process has the node's data, and a socket that the trial does not see.
    snapshotter = "overlayfs" if values[SNAPSHOTTER] == "overlayfs" else "native"
    with _directory(Path(str(values["root",]))) as directory:
        (directory / "image.tar").write_bytes(images.busybox())
        container = (*flags, f"--cgroup=/{directory.name}", images.BUSYBOX, "trial", "sh", "-c", _SIGNAL)
        words = (containerd, snapshotter, " ".join(import_flags), *container)
        _run(directory, _CONTAINERD + _CONTAINER, *words, stdin=toml_settings.render(values | _PLACES))


@contextmanager
def _directory(place: Path) -> Iterator[Path]:
    existing = next(each for each in (place, *place.parents) if each.exists())
    with file_tree.temporary_directory(prefix="steersman-trial-", parent=existing) as name:
        yield Path(name)


def _run(directory: Path, script: str, *arguments: str, stdin: str = "") -> str:
    try:
        return run(*_ISOLATED, "sh", "-ec", f'cd "$1"; shift\n{script}', "trial", directory, *arguments, stdin=stdin)
    except CommandFailed as error:
        lines = [line for line in error.output.splitlines() if "DEPRECATION" not in line]
        # The positions refer to the merged configuration, which no user has written.
        said = re.sub(r'time="[^"]*" level=\w+ |\(\d+, \d+\): |/run/trial\.toml: ', "", " ".join(lines))
        raise TrialFailed(said.replace('\\"', "'")[:600]) from error
