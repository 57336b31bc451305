"""Faults of simulated machines, processes, links and the store, and their random choice."""

from __future__ import annotations

import random
from collections.abc import Callable, Iterator, Sequence
from contextlib import AbstractContextManager, contextmanager
from dataclasses import dataclass, field
from functools import partial

from host.plan.common_flags import APISERVER_PORT, STORE_PEER_PORT, STORE_PORT
from tests.faults.control_plane.cluster import Cluster
from tests.faults.control_plane.network import Drop
from tests.faults.control_plane.processes import Machine

# Shortest and longest duration, and weight: a hiccup, about a node's grace period, a reboot, about a pod's toleration.
DURATIONS_S = {(0.2, 6): 20, (6, 14): 30, (14, 45): 40, (45, 120): 4, (280, 299.9): 6, (300, 400): 2}
# With three control planes, faults beyond this are rarer: they take most of the CPU time.
LONG_S = 120
# A pause of everything costs no CPU time.
SLEEPS_S = (10, 60, 400, 3600, 86400)
# CPU time that a starved process gets between two stalls.
SLICE_S = 0.01
# Longest commit of a store that counts as working.
SLOW_COMMIT_S = 0.2
POWER_CUT, KILL, FULL_STORE = "power cut", "kill", "full store"


@dataclass
class Fault:
    """A fault, and the time for which it lasts.

    Attributes:
        name: what happens.
        effect: a context manager that injects and heals it.
        machines: the machines that do not work meanwhile.
        kind: POWER_CUT, KILL, FULL_STORE, or empty for all that the invariants treat alike.
        is_harmless_alone: whether its machines have to work on, unless there is another fault.
    """

    name: str
    effect: Callable[[], AbstractContextManager[None]]
    machines: Sequence[Machine]
    kind: str = ""
    is_harmless_alone: bool = False
    start_s: float = field(default=0.0, init=False)
    lasts_s: float = field(default=0.0, init=False)

    @property
    def end_s(self) -> float:
        return self.start_s + self.lasts_s


def _names(machines: Sequence[Machine]) -> str:
    return " ".join(map(str, machines))


@contextmanager
def _each(machines: Sequence[Machine], inject, heal) -> Iterator[None]:
    for machine in machines:
        inject(machine)
    yield
    for machine in machines:
        heal(machine)


def power_cut(*machines: Machine) -> Fault:
    effect = partial(_each, machines, Machine.cut_power, Machine.switch_on)
    return Fault(f"power cut of {_names(machines)}", effect, machines, POWER_CUT)


def pause(*machines: Machine) -> Fault:
    return Fault(f"pause of {_names(machines)}", partial(_each, machines, Machine.pause, Machine.resume), machines)


def stop(program: str, *machines: Machine) -> Fault:
    """Stop a process on each machine, whose kernel goes on."""
    effect = partial(
        _each, machines, lambda each: each.processes[program].stop(), lambda each: each.processes[program].resume()
    )
    return Fault(f"pause of {program} on {_names(machines)}", effect, machines)


def kill(program: str, *machines: Machine) -> Fault:
    """Kill a process on each machine, which starts again when the fault ends."""
    effect = partial(_each, machines, lambda each: each.kill(program), lambda each: each.start(program))
    return Fault(f"restart of {program} on {_names(machines)}", effect, machines, KILL)


def starve(machine: Machine, stall_max_s: float, chance: random.Random) -> Fault:
    """Let each process of a machine run only for moments, between stalls of random length."""
    simulation = machine.simulation

    def stall() -> None:
        for process in machine.processes.values():
            at_s = simulation.now
            while at_s < fault.end_s:
                simulation.at(at_s, process.stop)
                at_s = min(at_s + chance.uniform(0, stall_max_s), fault.end_s)
                simulation.at(at_s, process.resume)
                at_s += SLICE_S

    effect = partial(_each, [machine], lambda _: stall(), lambda _: None)
    fault = Fault(f"{machine} stalls for up to {stall_max_s:g} s", effect, [machine])
    fault.is_harmless_alone = stall_max_s <= 0.3
    return fault


def cut(cluster: Cluster, machine: Machine, peers: Sequence[Machine], direction: str, port: int = 0) -> Fault:
    """Drop the packets between a machine and its peers: "to" them, "from" them, or "to and from"."""
    drops = [Drop(machine, peer, port) for peer in peers if "to" in direction.split()]
    drops += [Drop(peer, machine, port) for peer in peers if "from" in direction.split()]
    effect = partial(_each, drops, cluster.network.drops.append, cluster.network.drops.remove)
    name = f"{machine} loses packets {direction} {_names(peers)}" + (f", port {port}" if port else "")
    return Fault(name, effect, [machine])


@contextmanager
def _set(obj: object, name: str, value: object) -> Iterator[None]:
    before = getattr(obj, name)
    setattr(obj, name, value)
    yield
    setattr(obj, name, before)


def slow_store(cluster: Cluster, commit_s: float) -> Fault:
    effect = partial(_set, cluster.store, "delay_s", commit_s)
    is_harmless = commit_s <= SLOW_COMMIT_S
    return Fault(f"commits take {commit_s:g} s", effect, cluster.controls, is_harmless_alone=is_harmless)


def wrong_clock(machine: Machine, offset_s: float) -> Fault:
    return Fault(
        f"clock of {machine} is off by {offset_s:+g} s", partial(_set, machine, "clock_offset_s", offset_s), []
    )


def full_store(cluster: Cluster) -> Fault:
    return Fault("the store is full", partial(_set, cluster.store, "is_full", True), cluster.controls, FULL_STORE)


def draw(chance: random.Random, cluster: Cluster) -> list[Fault]:
    """Draw one to three faults of different machines. Each begins while the one before lasts, or just after it."""
    faults: list[Fault] = []
    weights = [weight / (len(cluster.controls) if low_s > LONG_S else 1) for (low_s, _), weight in DURATIONS_S.items()]
    start_s = cluster.simulation.now + chance.uniform(0, 5)
    for _ in range(chance.choice([1, 1, 2, 2, 3])):
        fault = _draw_one(chance, cluster)
        if any(machine in each.machines for each in faults for machine in fault.machines):
            continue
        fault.start_s = start_s
        fault.lasts_s = fault.lasts_s or chance.uniform(*chance.choices([*DURATIONS_S], weights)[0])
        faults.append(fault)
        start_s = chance.choice(
            [chance.uniform(start_s, fault.end_s), max(start_s, fault.end_s + chance.uniform(-8, 2))]
        )
    return faults


def _draw_one(chance: random.Random, cluster: Cluster) -> Fault:
    controls, nodes = cluster.controls, [node.machine for node in cluster.nodes]
    control, node = chance.choice(controls), chance.choice(nodes)
    program = chance.choice([*control.programs])
    direction = chance.choice(["to", "from", "to and from"])
    stall_max_s = chance.choice([0.1, 0.3, 1, 3])
    others = [each for each in cluster.machines if each is not control]
    one_link = cut(cluster, node, [control], direction)
    one_link.is_harmless_alone = len(controls) > 1
    sleep = pause(*cluster.machines)
    sleep.lasts_s = chance.choice(SLEEPS_S)
    ports = [0, APISERVER_PORT, *((STORE_PORT, STORE_PEER_PORT) if len(controls) > 1 else ())]
    weighted = [
        (4, power_cut(node)),
        (1, power_cut(*chance.sample(nodes, 2))),
        (2, pause(node)),
        (2, stop("nodeagent", node)),
        (1, kill("nodeagent", node)),
        (1, starve(node, stall_max_s, chance)),
        (4, cut(cluster, node, controls, direction)),
        (1, one_link),
        (2, power_cut(control)),
        (2, pause(control)),
        (4, stop(program, control)),
        (2, kill(program, control)),
        (2, starve(control, stall_max_s, chance)),
        (4, cut(cluster, control, others, direction, chance.choice(ports))),
        (1, pause(*controls)),
        (2, stop(program, *controls)),
        (2, slow_store(cluster, chance.choice([0.05, SLOW_COMMIT_S, 1, 2.5, 5]))),
        (1, full_store(cluster)),
        (1, wrong_clock(chance.choice(cluster.machines), chance.choice([-3600, 3600]))),
        (0.5, power_cut(*cluster.machines)),
        (1, sleep),
    ]
    return chance.choices([fault for _, fault in weighted], [weight for weight, _ in weighted])[0]
