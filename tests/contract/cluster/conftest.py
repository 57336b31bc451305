"""One cluster of each driver, made by `steer lab up` or Compose with the same settings."""

import json
import re
import subprocess
import sys
from collections.abc import Callable
from contextlib import ExitStack
from dataclasses import dataclass
from pathlib import Path

import pytest
from click.testing import CliRunner

from lab import network
from lab.compose import compose_file
from lab.virtual.fabric import GATEWAY
from tests.e2e.cluster import STEER, world
from tests.host.computers import SWITCH, computers, run_at_switch
from tests.host.ssh import serve_ssh
from tests.machines.virtual_lab import WITHIN_S, virtual_lab
from tests.support.docker import Docker, daemon_with_images
from tests.support.eventually import eventually_sync
from tests.support.steer_command import Done

SETTINGS = {"dual-stack": True, "store": "etcd", "node-grace-period": 77}
COLLECTOR = Path(__file__).with_name("collector.py")


@dataclass
class Cluster:
    """A cluster with two nodes.

    Attributes:
        run: runs `steer` on the computer that has made the cluster.
        manage: runs a command of `steer` that needs the files of a control plane.
        lab: the file of the lab.
        control: name of a control plane's machine.
        logs: file with the lines that the collector has got.
    """

    run: Callable[..., Done]
    manage: Callable[..., Done]
    lab: Path
    control: str
    logs: Path

    @property
    def name(self):
        return json.loads(self.lab.read_text()).get("name", "steersman")

    @property
    def operators(self):
        """The ways to run `steer`, by the kind of cluster that it finds."""
        return {"lab": self.run} | ({} if self.manage is self.run else {"installed": self.manage})

    def steer(self, *words):
        done = self.run(*words)
        assert done.code == 0, f"steer {' '.join(words)}: {done.out}{done.err}"
        return done.out

    def json(self, *words):
        return json.loads(self.steer("get", *words, "-o", "json"))

    def apply(self, text):
        file = self.lab.with_name("manifest.yaml")
        file.write_text(text)
        self.steer("apply", "-f", str(file))

    def on_control_plane(self, *command):
        return self.run("lab", "ssh", str(self.lab), self.control, "--", *command).out

    def processes(self):
        """Return the command lines of a control plane."""
        return self.on_control_plane("ps", "-eww", "-o", "args")


@dataclass
class ComposeCluster(Cluster):
    docker: Docker
    name = ""

    def apply(self, text):
        done = self.docker.steer("apply", "-f", "-", stdin=text)
        assert done.code == 0, done

    def on_control_plane(self, *command):
        """Its containers have few programs, so run the command on their machine, which is in the same network."""
        inside = ("nsenter", f"--net={network.NAMESPACES / self.docker.namespace}")
        return subprocess.run([*inside, *command], capture_output=True, text=True, check=False).stdout

    def processes(self):
        listed = self.docker.compose("ps", "--quiet", "store1", "controllers").split()
        rows = "".join(self.docker.run("docker", "top", each, "-ww", "-o", "pid,args") for each in listed)
        return re.sub(r"(?m)^\d+ +", "", rows)


def local(stack, driver):
    """Return a lab on this computer, its file's content, and the namespace and address for a collector."""
    made = stack.enter_context(virtual_lab()).world if driver == "qemu" else stack.enter_context(world())

    def run(*words):
        return made.run(*words, timeout_s=WITHIN_S if driver == "qemu" else 900)

    cluster = Cluster(run, run, made.folder / "lab.yaml", "control", made.folder / "logs")
    if driver == "netns":
        control = made.lab.control
        return cluster, {"name": made.name, "nodes": 2, "up": {"offline": True}}, control.namespace, control.address
    # Its control plane is a node too.
    content = {"name": made.name, "driver": driver, "nodes": 1, "init": {}}
    if driver == "qemu":
        content |= {"offline": True, "packages": ["etcd-server"]}
        return cluster, content, made.lab.control.namespace, GATEWAY
    return cluster, content, f"{made.lab.namespace_prefix}fabric", GATEWAY


def by_ssh(stack, folder):
    """Return the same for two computers with IPv6 addresses, which their owner has given them."""
    a, b = stack.enter_context(computers(folder, "contract-a", "contract-b"))
    for number, each in enumerate((a, b), 1):
        script = f"ip address add fd00:2::{number}/64 dev eth0 nodad && ip route add default via fd00:2::fe"
        assert each.run("sh", "-c", script).code == 0
    serve_ssh(folder, a, b)
    environment = {"STEERCONFIG": str(folder / "config"), "HOME": str(folder)}
    cluster = Cluster(
        lambda *words: run_at_switch(a, str(STEER), *words, environment=environment),
        lambda *words: a.run(str(STEER), *words),
        folder / "lab.yaml",
        a.address,
        folder / "logs",
    )
    content = {
        "steer": str(STEER),
        "ssh-config": "ssh",
        "machines": [{"host": a.address, "control-plane": True}, {"host": b.address}],
        "init": {"load-balancers": "198.18.2.128/27,fd00:2::80/123"},
    }
    return cluster, content, a.switch, SWITCH


def in_containers(stack, folder):
    """Return a running cluster of Compose, and the namespace and address for a collector."""
    address = "172.30.0.1"
    flags = [f"--{name}" if value is True else f"--{name}={value}" for name, value in SETTINGS.items()]
    file = folder / "compose.yaml"
    file.write_text(CliRunner().invoke(compose_file.main, [*flags, f"--log-export-url=http://{address}:4317"]).stdout)
    docker = stack.enter_context(daemon_with_images(folder, file))
    docker.compose("up", "--detach")
    return ComposeCluster(docker.steer, docker.steer, file, "", folder / "logs", docker), docker.namespace, address


def bring_up(stack, driver, folder):
    """Return the same for any driver."""
    if driver == "compose":
        return in_containers(stack, folder)
    made, content, namespace, address = by_ssh(stack, folder) if driver == "ssh" else local(stack, driver)
    content["up" if "up" in content else "init"] |= {**SETTINGS, "log-export-url": f"http://{address}:4317"}
    made.lab.write_text(json.dumps(content))
    made.steer("lab", "up", str(made.lab))
    return made, namespace, address


LONG = [pytest.param(each, marks=pytest.mark.long) for each in ("uml", "compose")]
LONG.append(pytest.param("qemu", marks=[pytest.mark.long, pytest.mark.machines]))


@pytest.fixture(scope="module", params=["netns", "ssh", *LONG])
def cluster(request, tmp_path_factory):
    with ExitStack() as stack:
        made, namespace, address = bring_up(stack, request.param, tmp_path_factory.mktemp(request.param))
        inside = ("nsenter", f"--net={network.NAMESPACES / namespace}")
        collector = [*inside, sys.executable, COLLECTOR, f"{address}:4317", made.logs]
        stack.enter_context(subprocess.Popen(collector, stdin=subprocess.PIPE))
        eventually_sync(lambda: made.run("get", "nodes").out.count(" Ready ") == 2, 120)
        yield made
