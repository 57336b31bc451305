"""A cluster for tests, controlled with `steer`."""

from __future__ import annotations

import json
import os
import secrets
import subprocess
import sys
import tempfile
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

from steer.main import OTHERS

from host.machine import Machine
from host.progress import Progress
from lab import network, state_file
from lab.drivers.netns import NetnsDriver
from lab.layout import ROOT_VARIABLE, Lab
from tests.support import leftovers
from tests.support.eventually import eventually_sync
from tests.support.steer_command import Done, run_steer

# Store of the cluster: "steersman" or "etcd".
STORE = os.environ.get("E2E_STORE", "steersman")
REPOSITORY = Path(__file__).resolve().parent.parent.parent
STEER = Path(sys.executable).with_name("steer")
EXAMPLE = REPOSITORY / "examples" / "web.yaml"


@dataclass
class World:
    """A cluster that is independent of others."""

    name: str
    folder: Path
    nodes: int = 3
    children: list[subprocess.Popen[str]] = field(default_factory=list)

    @property
    def lab(self) -> Lab:
        return Lab(self.name, self.nodes, self.folder / "lab")

    @property
    def config(self) -> Path:
        return self.folder / "config"

    @property
    def environment(self) -> dict[str, str]:
        return {**os.environ, ROOT_VARIABLE: str(self.folder / "lab"), "STEERCONFIG": str(self.config)}

    def run(self, *words: str, stdin: str | None = None, timeout_s: float = 120) -> Done:
        """Run `steer` in a process of its own and return the result."""
        done = subprocess.run(
            [STEER, *words],
            input=stdin,
            capture_output=True,
            text=True,
            env=self.environment,
            timeout=timeout_s,
            cwd=self.folder,
        )
        return Done(done.returncode, done.stdout, done.stderr)

    def steer(self, *words: str, stdin: str = "") -> str:
        """Run `steer`, which must succeed, and return its output. Commands of the lab run in a process of their own."""
        if words[0] in OTHERS:
            done = self.run(*words, stdin=stdin)
        else:
            # In a thread of its own, because the caller's may run an event loop.
            with ThreadPoolExecutor(1) as thread:
                done = thread.submit(run_steer, self.config, *words, stdin=stdin).result()
        assert done.code == 0, f"steer {' '.join(words)}: {done.code}\n{done.out}\n{done.err}"
        return done.out

    def up(self, *words: str) -> Done:
        """Run `steer up --offline`, which must succeed."""
        done = self.run("up", "--name", self.name, "--offline", *words)
        assert done.code == 0, f"steer up {' '.join(words)}: {done.code}\n{done.out}\n{done.err}"
        return done

    def json(self, *words: str) -> Any:
        """Return the output of `steer get ... -o json`."""
        return json.loads(self.steer("get", *words, "-o", "json"))

    def items(self, *words: str) -> list[Any]:
        """Return the objects of `steer get KIND`."""
        found: list[Any] = self.json(*words)["items"]
        return found

    def pods(self, selector: str = "app=web") -> list[Any]:
        """Return the pods that are ready and not terminating."""
        return [pod for pod in self.items("pods", "-l", selector) if is_ready(pod)]

    def inside(self, machine: Machine, *command: str, timeout_s: float = 30) -> Done:
        """Run a command in a machine's network namespace."""
        done = subprocess.run(
            ["nsenter", f"--net={network.NAMESPACES / machine.namespace}", *command],
            capture_output=True,
            text=True,
            timeout=timeout_s,
        )
        return Done(done.returncode, done.stdout, done.stderr)

    def start_inside(self, machine: Machine, *command: str) -> subprocess.Popen[str]:
        """Start a program in a machine's network namespace; it is stopped with the world."""
        child = subprocess.Popen(
            ["nsenter", f"--net={network.NAMESPACES / machine.namespace}", *command],
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            stderr=subprocess.PIPE,
            text=True,
        )
        self.children.append(child)
        return child

    def service_url(self) -> str:
        """Return the URL of the example's Service inside the cluster."""
        spec = self.json("service", "web")["spec"]
        return f"http://{spec['clusterIP']}:{spec['ports'][0]['port']}/"

    def process_of(self, machine: Machine, service: str) -> int:
        """Return the host's PID of a service; 0 if it does not run."""
        program = STORE if service == "store" else service
        for pid in network.processes(machine.namespace):
            words = command_of(pid)
            if words[1:3] == ["-m", service] or (words and Path(words[0]).name == program):
                return pid
        return 0

    def recorded_lab(self) -> Lab:
        """Return the lab as it was started, with all of its control planes."""
        known = state_file.read(self.lab)
        assert known is not None
        return known[0]

    def driver(self) -> NetnsDriver:
        """Return the driver of the lab."""
        known = state_file.read(self.lab)
        assert known is not None
        return NetnsDriver(*known, self.config, Progress())

    def restore_power(self, machine: Machine) -> None:
        """Start a machine again after a power cut."""
        self.steer("node", "start", machine.name, "--name", self.name)

    def running_process_of(self, machine: Machine, service: str) -> int:
        """Wait for the PID of a service: a signal to PID 0 would end this test."""
        pid: int = eventually_sync(lambda: self.process_of(machine, service), 30)
        assert pid > 1
        return pid


def cut_power(world: World, *machines: Machine) -> None:
    """Cut the power of machines."""
    world.driver().cut([machine.name for machine in machines])


def is_ready(pod: Any) -> bool:
    """Return whether a pod (as JSON) is ready and not terminating."""
    if "deletionTimestamp" in pod["metadata"]:
        return False
    conditions = pod.get("status", {}).get("conditions", [])
    return any(c["type"] == "Ready" and c["status"] == "True" for c in conditions)


def command_of(pid: int) -> list[str]:
    """Return the command line of a process; empty if it has ended."""
    try:
        return Path(f"/proc/{pid}/cmdline").read_bytes().decode(errors="replace").split("\0")[:-1]
    except OSError:
        return []


def processes_of_pod(uid: str) -> list[int]:
    """Return the host's PIDs of a pod's processes, without the sandbox's."""
    found = []
    for entry in Path("/proc").iterdir():
        if not entry.name.isdigit():
            continue
        try:
            inside = f"pod{uid}" in (entry / "cgroup").read_text()
        except OSError:
            continue
        if inside and "catatonit" not in " ".join(command_of(int(entry.name))):
            found.append(int(entry.name))
    return found


@contextmanager
def world(nodes: int = 3) -> Iterator[World]:
    """Yield a world without a running cluster, and delete its cluster afterwards."""
    folder = Path(tempfile.mkdtemp(prefix="se", dir="/tmp"))
    made = World(f"t{secrets.token_hex(3)}", folder, nodes)
    with leftovers.recorded(remove, made.name, folder):
        try:
            yield made
        finally:
            for child in made.children:
                if child.poll() is None:
                    child.kill()
                child.communicate()
            remove(made.name, folder)


def remove(name: str, folder: str | Path) -> None:
    """Delete a world with its cluster."""
    made = World(name, Path(folder))
    done = made.run("down", "--name", made.name)
    left = [*(made.folder / "lab").glob("*/")]
    subprocess.run(["rm", "-rf", folder], check=True)
    assert done.code == 0, done.err
    assert not left, f"left behind: {left}"
    assert not network.namespaces(made.lab.namespace_prefix)
