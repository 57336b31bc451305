"""Simulated computers without a cluster, connected by a switch, on which `steer init` and `steer join` run.

Each has its own network, processes, mounts, host name, /run, /etc/steersman and /var/lib/steersman; everything else is
this computer's. There is no systemd on them. Nothing leads out of their network.
"""

from __future__ import annotations

import configparser
import fcntl
import os
import secrets
import shutil
import subprocess
import sys
import sysconfig
import tempfile
import tomllib
from collections.abc import Iterator, Mapping
from contextlib import ExitStack, contextmanager, suppress
from pathlib import Path

from host.subprocesses import CommandFailed, run
from tests.support import leftovers
from tests.support.eventually import eventually_sync
from tests.support.steer_command import Done
from tools.releases import releases

STEER = Path(sys.executable).with_name("steer")
ROOT = Path(__file__).resolve().parents[2]
PACKAGES = (
    "addons",
    "apiserver",
    "cli",
    "component_base",
    "controllers",
    "host",
    "lab",
    "netproxy",
    "nodeagent",
    "operations",
    "rehearsal",
    "scheduler",
    "sdk",
    "store",
)
ENTRY_POINTS = Path("cli/steersman_server-0.dist-info/entry_points.txt")
PREFIX = "198.18.2"
SWITCH = f"{PREFIX}.254"
# Folders that each computer has for itself, by the names of their copies.
FOLDERS = {"etc": Path("/etc/steersman"), "data": Path("/var/lib/steersman"), "cni": Path("/var/lib/cni")}
TOPS = {"etc": Path("/etc"), "lib": Path("/var/lib"), "log": Path("/var/log")}
CGROUPS = Path("/sys/fs/cgroup")


class Computer:
    """One computer."""

    steer_path = str(STEER)

    def __init__(self, name: str, number: int, folder: Path, switch: str) -> None:
        self.name = name
        self.address = f"{PREFIX}.{number}"
        self.folder = folder
        self.switch = switch
        self._cable = f"to-{name}"
        self._first: subprocess.Popen[bytes] | None = None
        for each in (*FOLDERS, *(f"{top}-{part}" for top in TOPS for part in ("upper", "work"))):
            (folder / each).mkdir(parents=True)
        self.switch_on()

    def switch_on(self) -> None:
        """Boot: files stay, everything else is new."""
        namespaces = ["--net", "--mount", "--pid", "--uts", "--ipc", "--fork", "--mount-proc", "--kill-child"]
        # All ends with this process. catatonit reaps processes whose parents have ended.
        self._first = subprocess.Popen(["setpriv", "--pdeathsig", "KILL", "unshare", *namespaces, "catatonit", "-P"])
        eventually_sync(lambda: self._init_pid is not None, 10)
        run(
            "ip",
            "-n",
            self.switch,
            "link",
            "add",
            self._cable,
            "type",
            "veth",
            "peer",
            "eth0",
            "netns",
            str(self._init_pid),
        )
        run("ip", "-n", self.switch, "link", "set", self._cable, "master", "switch", "up")
        script = [
            "set -e",
            f"hostname {self.name}",
            "mount -t tmpfs tmpfs /run",
            # Other programs may delete an empty folder of this computer, and with it whatever is mounted there.
            *(
                f"mount -t overlay overlay {path} "
                f"-o lowerdir={path},upperdir={self.folder}/{top}-upper,workdir={self.folder}/{top}-work"
                for top, path in TOPS.items()
            ),
            *(f"mkdir -p {path} && mount --bind {self.folder / name} {path}" for name, path in FOLDERS.items()),
            "ip link set lo up",
            f"ip address add {self.address}/24 dev eth0",
            "ip link set eth0 up",
            f"ip route add default via {SWITCH}",
        ]
        done = self.run("sh", "-c", "\n".join(script))
        assert done.code == 0, done.err

    @property
    def _init_pid(self) -> int | None:
        """The host's PID of its first process."""
        assert self._first is not None
        with suppress(OSError, ValueError, IndexError):
            children = Path(f"/proc/{self._first.pid}/task/{self._first.pid}/children").read_text().split()
            if Path(f"/proc/{children[0]}/cmdline").read_bytes().startswith(b"catatonit"):
                return int(children[0])
        return None

    def run(self, *command: str, timeout_s: float = 180) -> Done:
        """Run a program."""
        done = subprocess.run(
            ["nsenter", f"--target={self._init_pid}", "--net", "--mount", "--pid", "--uts", "--ipc", *command],
            capture_output=True,
            text=True,
            timeout=timeout_s,
            env={**os.environ, "STEERCONFIG": "/etc/steersman/user.config", "HOME": "/run"},
            cwd="/",
        )
        return Done(done.returncode, done.stdout, done.stderr)

    def start(self, *command: str) -> subprocess.Popen[str]:
        """Start a program that ends with its standard input."""
        return subprocess.Popen(
            ["nsenter", f"--target={self._init_pid}", "--net", "--mount", "--pid", "--uts", "--ipc", *command],
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            text=True,
            cwd="/",
        )

    def steer(self, *words: str, timeout_s: float = 180) -> str:
        """Run `steer`, which must succeed; return its output."""
        done = self.run(str(STEER), *words, timeout_s=timeout_s)
        assert done.code == 0, f"{self.name}: steer {' '.join(words)}: {done.code}\n{done.out}\n{done.err}"
        return done.out

    def install(self, build: Path) -> None:
        """Replace Steersman's code by that of another build, as pip does. Running services keep theirs."""
        for package in (each for each in PACKAGES if (build / each).exists()):
            assert self.run("mount", "--bind", str(build / package), str(ROOT / package)).code == 0
        [installed] = Path(sysconfig.get_path("purelib")).glob("steersman_server-*.dist-info/entry_points.txt")
        self.run("umount", str(installed))
        if (build / ENTRY_POINTS).exists():
            assert self.run("mount", "--bind", str(build / ENTRY_POINTS), str(installed)).code == 0

    def cut_power(self) -> None:
        """End all processes at once."""
        if self._first is not None:
            self._first.kill()
            self._first.wait()
            # Connections to computers that are off can keep its network namespace, and the cable, for minutes.
            with suppress(CommandFailed):
                run("ip", "-n", self.switch, "link", "delete", self._cable)
            eventually_sync(lambda: self._cable not in run("ip", "-n", self.switch, "-brief", "link"), 20)


def earlier_build(folder: Path, commit: str = "") -> Path:
    """Make a folder with an earlier build: a commit, else $UPGRADE_FROM, else the last release."""
    git = ("git", "-C", ROOT)
    commit = commit or os.environ.get("UPGRADE_FROM") or releases()[-1].commit
    folder.mkdir()
    archive = folder.with_suffix(".tar")
    run(*git, "archive", "--output", archive, commit)
    run("tar", "-xf", archive, "-C", folder)
    run(sys.executable, folder / "tools" / "generate.py", timeout_s=300)
    _write_entry_points(folder)
    return folder


def _write_entry_points(build: Path) -> None:
    """Give a build its own entry points. They hide the installed ones wherever its `cli` comes first in the path."""
    project = build / "packaging" / "server" / "pyproject.toml"
    if project.exists():
        groups = configparser.ConfigParser()
        groups.read_dict(tomllib.loads(project.read_text())["project"]["entry-points"])
        (build / ENTRY_POINTS).parent.mkdir()
        (build / ENTRY_POINTS).with_name("METADATA").write_text("Name: steersman-server\nVersion: 0\n")
        with (build / ENTRY_POINTS).open("w") as file:
            groups.write(file)


def copy_current_build(folder: Path) -> Path:
    """Replace the code in a folder by this checkout's. Its files are new, as after `git pull` or `pip install`."""
    for package in PACKAGES:
        shutil.rmtree(folder / package, ignore_errors=True)
        shutil.copytree(
            ROOT / package, folder / package, copy_function=shutil.copy, ignore=shutil.ignore_patterns("__pycache__")
        )
    return folder


def run_at_switch(computer: Computer, *command: str, environment: Mapping[str, str]) -> Done:
    """Run a program that reaches the computers, but runs on none of them."""
    words = ["nsenter", f"--net=/run/netns/{computer.switch}", *command]
    done = subprocess.run(words, capture_output=True, text=True, timeout=300, env={**os.environ, **environment})
    return Done(done.returncode, done.stdout, done.stderr)


@contextmanager
def computers(folder: Path, *names: str) -> Iterator[list[Computer]]:
    """Run computers with these names. Cgroups have them too, so this waits while another test uses one."""
    switch = f"steer-computers{secrets.token_hex(3)}"
    with ExitStack() as stack:
        for name in sorted(names):
            lock = stack.enter_context(Path(tempfile.gettempdir(), f"steersman-computer-{name}.lock").open("w"))
            fcntl.flock(lock, fcntl.LOCK_EX)
        stack.enter_context(leftovers.recorded(leftovers.remove_namespaces, switch))
        run("ip", "netns", "add", switch)
        stack.callback(run, "ip", "netns", "delete", switch)
        links = ["link set lo up", "link add switch type bridge forward_delay 0"]
        links += [f"address add {SWITCH}/24 dev switch", "link set switch up"]
        run("ip", "-n", switch, "-batch", "-", stdin="\n".join(links) + "\n")
        made = []
        for number, name in enumerate(names, 1):
            stack.callback(shutil.rmtree, folder / name, ignore_errors=True)
            stack.enter_context(leftovers.recorded(_remove_cgroups, name))
            stack.callback(_remove_cgroups, name)
            made.append(Computer(name, number, folder / name, switch))
            stack.callback(made[-1].cut_power)
        yield made


def _remove_cgroups(name: str) -> None:
    for top in (*CGROUPS.glob(f"steersman/{name}"), *CGROUPS.glob(f"*/steersman/{name}")):
        eventually_sync(lambda top=top: _is_removed(top), 20)


def _is_removed(top: Path) -> bool:
    for folder, _, _ in os.walk(top, topdown=False):
        with suppress(OSError):
            Path(folder).rmdir()
    return not top.exists()


def interactive() -> None:
    """`python -m tests.host.computers DIR NAME...`: run computers until standard input ends, and print their PIDs."""
    with computers(Path(sys.argv[1]), *sys.argv[2:]) as made:
        for computer in made:
            print(computer.name, computer.address, computer._init_pid, flush=True)
        sys.stdin.read()


if __name__ == "__main__":
    interactive()
