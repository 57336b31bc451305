"""Faults of a cluster's machines, services and network, and their random choice."""

from __future__ import annotations

import contextlib
import os
import random
import signal
import subprocess
import sys
from collections.abc import Sequence
from dataclasses import dataclass, field
from pathlib import Path
from typing import Protocol

import pytest

from host.machine import Machine
from host.plan.common_flags import APISERVER_PORT, STORE_PEER_PORT, STORE_PORT
from lab import network
from lab.layout import Lab
from lab.machines import process_tree
from tests.e2e.cluster import World, cut_power
from tests.faults.cluster.stalls import Pause, SlowDisk, StarvedCPU, firewall
from tests.faults.store.wall_clock import LIBRARY
from tests.support.eventually import eventually_sync

CONTROL_SERVICES = ("store", "apiserver", "scheduler", "controllers")
NODE_SERVICES = ("nodeagent", "netproxy", "containerd", "addons.dns", "addons.local_volumes")
NODE_AGENT_PORT = 10250
HOUR_S = 3600
MEGABYTE, BLOCK = 2**20, 4096
STARTED_WITHIN_S = 180


class Fault(Protocol):
    """One fault. Healing is idempotent and waits until the machine runs, not until the cluster has recovered."""

    def inject(self, cluster: World) -> None: ...

    def heal(self, cluster: World) -> None: ...


@dataclass(frozen=True)
class PowerCut:
    """One machine loses its power."""

    machine: Machine

    def __str__(self) -> str:
        return f"power cut of {self.machine.name}"

    def inject(self, cluster: World) -> None:
        cut_power(cluster, self.machine)

    def heal(self, cluster: World) -> None:
        start(cluster, self.machine)


@dataclass(frozen=True)
class PowerCutOfAll:
    """All machines lose their power at once."""

    machines: tuple[Machine, ...]

    def __str__(self) -> str:
        return "power cut of all machines"

    def inject(self, cluster: World) -> None:
        cut_power(cluster, *self.machines)

    def heal(self, cluster: World) -> None:
        eventually_sync(lambda: cluster.run("up", "--name", cluster.name).code == 0, STARTED_WITHIN_S)


@dataclass(frozen=True)
class WrongClock:
    """A machine starts again with a wrong wall clock.

    Certificates are backdated by minutes only: a machine whose clock is behind their creation trusts no other.
    """

    machine: Machine
    offset_s: int

    def __str__(self) -> str:
        return f"clock of {self.machine.name} is off by {self.offset_s:+d} s"

    def inject(self, cluster: World) -> None:
        assert Path(LIBRARY).exists(), "the package libfaketime is not installed"
        process_tree.end(self.machine, grace_s=0)
        environment = {"LD_PRELOAD": LIBRARY, "FAKETIME": f"{self.offset_s:+d}s", "DONT_FAKE_MONOTONIC": "1"}
        process_tree.start(self.machine, environment)

    def heal(self, cluster: World) -> None:
        remove_shared_memory(self.machine)
        cut_power(cluster, self.machine)
        start(cluster, self.machine)


def remove_shared_memory(machine: Machine) -> None:
    """Remove what libfaketime shares between a machine's processes, which cannot start others afterwards."""
    for name in {name for pid in network.processes(machine.namespace) for name in _shared_memory(pid)}:
        Path("/dev/shm", name).unlink(missing_ok=True)


def _shared_memory(pid: int) -> list[str]:
    """Return the files that libfaketime made for a process and its children. They outlive a killed process."""
    with contextlib.suppress(OSError):
        for variable in Path(f"/proc/{pid}/environ").read_bytes().decode(errors="replace").split("\0"):
            name, _, value = variable.partition("=")
            if name == "FAKETIME_SHARED":
                semaphore, memory = value.replace("/", "").split()
                return [f"sem.{semaphore}", memory]
    return []


@dataclass(frozen=True)
class CableOut:
    """A machine is cut off from all others, and runs on."""

    machine: Machine

    def __str__(self) -> str:
        return f"cable of {self.machine.name} is out"

    def inject(self, cluster: World) -> None:
        network.set_cable(cluster.lab, self.machine, is_plugged=False)

    def heal(self, cluster: World) -> None:
        network.set_cable(cluster.lab, self.machine, is_plugged=True)


@dataclass(frozen=True)
class Partition:
    """A machine and some peers lose the packets between them."""

    machine: Machine
    peers: tuple[Machine, ...]

    def __str__(self) -> str:
        return f"partition of {self.machine.name} from {' '.join(peer.name for peer in self.peers)}"

    def inject(self, cluster: World) -> None:
        self._change("--insert")

    def heal(self, cluster: World) -> None:
        self._change("--delete")

    def _change(self, action: str) -> None:
        peers = ",".join(str(peer.address) for peer in self.peers)
        for chain, side in (("INPUT", "--source"), ("OUTPUT", "--destination")):
            firewall(self.machine, action, chain, side, peers, "--jump", "DROP")


@dataclass(frozen=True)
class OneWayCut:
    """The packets that reach a machine (INPUT) or leave it (OUTPUT) are lost, and the opposite ones pass."""

    machine: Machine
    chain: str

    def __str__(self) -> str:
        return f"packets {'to' if self.chain == 'INPUT' else 'from'} {self.machine.name} are lost"

    def inject(self, cluster: World) -> None:
        self._change("--insert")

    def heal(self, cluster: World) -> None:
        self._change("--delete")

    def _change(self, action: str) -> None:
        interface = "--in-interface" if self.chain == "INPUT" else "--out-interface"
        firewall(self.machine, action, self.chain, "!", interface, "lo", "--jump", "DROP")


@dataclass(frozen=True)
class PortCut:
    """A machine loses the packets of connections to one port: its own, and that port of others."""

    machine: Machine
    port: int

    def __str__(self) -> str:
        return f"port {self.port} of {self.machine.name} is cut"

    def inject(self, cluster: World) -> None:
        self._change("--insert")

    def heal(self, cluster: World) -> None:
        self._change("--delete")

    def _change(self, action: str) -> None:
        match = ("--protocol", "tcp", "--match", "multiport", "--ports", str(self.port))
        for chain in ("INPUT", "OUTPUT"):
            firewall(self.machine, action, chain, *match, "--jump", "DROP")


@dataclass(frozen=True)
class LostPackets:
    """A share of the packets to a machine is lost."""

    machine: Machine
    share: float

    def __str__(self) -> str:
        return f"{self.machine.name} loses {self.share:.0%} of its packets"

    def inject(self, cluster: World) -> None:
        self._change("--insert")

    def heal(self, cluster: World) -> None:
        self._change("--delete")

    def _change(self, action: str) -> None:
        chance = ("--match", "statistic", "--mode", "random", "--probability", str(self.share))
        firewall(self.machine, action, "INPUT", "!", "--in-interface", "lo", *chance, "--jump", "DROP")


@dataclass(frozen=True)
class SlowNetwork:
    """All packets from other machines are late."""

    machine: Machine
    delay_ms: int
    _delays: list[subprocess.Popen[str]] = field(default_factory=list, compare=False)

    def __str__(self) -> str:
        return f"packets to {self.machine.name} take {self.delay_ms} ms"

    def inject(self, cluster: World) -> None:
        device = network.BRIDGE if self.machine == cluster.lab.control else "eth0"
        program = (sys.executable, "-m", "tests.support.delayed_packets", str(self.delay_ms), "--in-interface", device)
        delay = cluster.start_inside(self.machine, *program)
        assert delay.stdout is not None and delay.stdout.readline() == "ready\n"
        self._delays.append(delay)

    def heal(self, cluster: World) -> None:
        while self._delays:
            delay = self._delays.pop()
            _, error = delay.communicate("", timeout=30)
            assert delay.returncode == 0, error


@dataclass(frozen=True)
class KilledService:
    """A service is killed; its supervisor starts it again."""

    machine: Machine
    service: str

    def __str__(self) -> str:
        return f"{self.machine.name}/{self.service} is killed"

    def inject(self, cluster: World) -> None:
        send(cluster, self.machine, self.service, signal.SIGKILL)

    def heal(self, cluster: World) -> None:
        """Do nothing."""


@dataclass(frozen=True)
class StoppedService:
    """A service stands still and keeps its connections."""

    machine: Machine
    service: str

    def __str__(self) -> str:
        return f"{self.machine.name}/{self.service} is stopped"

    def inject(self, cluster: World) -> None:
        send(cluster, self.machine, self.service, signal.SIGSTOP)

    def heal(self, cluster: World) -> None:
        send(cluster, self.machine, self.service, signal.SIGCONT)


@dataclass(frozen=True)
class FullDisk:
    """The file system of a machine is full. It has to be one of its own."""

    machine: Machine

    def __str__(self) -> str:
        return f"disk of {self.machine.name} is full"

    @property
    def _file(self) -> Path:
        return self.machine.home / "fills-the-disk"

    def inject(self, cluster: World) -> None:
        assert self.machine.home.is_mount(), f"{self.machine.home} is not a file system of its own"
        # Services write as well, so the free space is known only when there is none.
        with self._file.open("wb", buffering=0) as file:
            for step in (64 * MEGABYTE, MEGABYTE, BLOCK):
                with pytest.raises(OSError, match="No space left"):
                    while True:
                        os.posix_fallocate(file.fileno(), os.fstat(file.fileno()).st_size, step)

    def heal(self, cluster: World) -> None:
        self._file.unlink(missing_ok=True)


def start(cluster: World, machine: Machine) -> None:
    """Start a machine that was switched off, and wait until it is ready."""
    eventually_sync(
        lambda: cluster.run("node", "start", machine.name, "--name", cluster.name).code == 0, STARTED_WITHIN_S
    )


def send(cluster: World, machine: Machine, service: str, number: signal.Signals) -> None:
    """Send a signal to a service if it runs."""
    pid = cluster.process_of(machine, service)
    if pid > 1:
        with contextlib.suppress(ProcessLookupError):
            os.kill(pid, number)


def draw(chance: random.Random, lab: Lab) -> list[Fault]:
    """Draw the faults of one round: an outage, or faults of at most one control plane and of some nodes."""
    if chance.random() < 0.2:
        everything, controls = tuple(lab.machines), tuple(lab.controls)
        outages = [[PowerCutOfAll(everything)], [Pause(everything)], [Pause(controls)], [*map(FullDisk, controls)]]
        return chance.choice(outages)
    # A majority of three survives one.
    controls, nodes = chance.choice([(0, 1), (0, 2), (1, 0), (1, 1), (1, 1), (1, 2)])
    machines = [*chance.sample(lab.controls, controls), *chance.sample(lab.nodes, nodes)]
    return [_draw_one(chance, lab, machine) for machine in machines]


def machines_of(faults: Sequence[Fault], *kinds: type) -> set[str]:
    """Return the names of the machines that have faults, or faults of some kinds."""
    chosen = [fault for fault in faults if isinstance(fault, kinds or object)]
    return {machine.name for fault in chosen for machine in getattr(fault, "machines", None) or [fault.machine]}


def _draw_one(chance: random.Random, lab: Lab, machine: Machine) -> Fault:
    is_control = machine in lab.controls
    service = chance.choice(CONTROL_SERVICES if is_control else NODE_SERVICES)
    ports = (APISERVER_PORT, STORE_PORT, STORE_PEER_PORT) if is_control else (APISERVER_PORT, NODE_AGENT_PORT)
    others = tuple(other for other in lab.machines if other != machine)
    faults: Sequence[Fault] = [
        PowerCut(machine),
        # The first control plane's machine has no cable: its network connects the others.
        Partition(machine, others) if machine == lab.control else CableOut(machine),
        # A member of the store without its majority, in reach of all nodes; or a node that reaches other nodes only.
        Partition(machine, tuple(control for control in lab.controls if control != machine)),
        LostPackets(machine, chance.choice([0.02, 0.1, 0.3])),
        WrongClock(machine, chance.choice([-HOUR_S, HOUR_S])),
        KilledService(machine, service),
        StoppedService(machine, service),
        FullDisk(machine),
        SlowNetwork(machine, chance.choice([20, 200])),
        Pause((machine,)),
        OneWayCut(machine, chance.choice(["INPUT", "OUTPUT"])),
        PortCut(machine, chance.choice(ports)),
        SlowDisk(machine, chance.choice([200, 2000])),
        StarvedCPU(machine, chance.choice([300, 2000])),
    ]
    return chance.choice(faults)
