"""A cluster of simulated machines: control planes with the real services, and three nodes."""

from __future__ import annotations

import asyncio
import random
import sys
import time
import uuid
from dataclasses import replace
from functools import partial
from pathlib import Path

from steersman import config, kinds
from steersman._base.retry import JITTER
from steersman.client import connect
from steersman.clock import RealClock, current_clock
from steersman.config import Context
from steersman.controller.leader_election import LeaderElection
from steersman.controller.manager import Manager
from steersman.server import grpc_server
from steersman.testing.environment import Environment

from apiserver.bootstrap import Apiserver
from apiserver.config import ApiserverSettings
from apiserver.storage.etcd import open_channels
from component_base.node_channels import node_channels
from controllers.bootstrap import CONTROLLERS, NAME, ControllerSettings, control
from controllers.garbage_collector.controller import GarbageCollector
from controllers.node.controller import NodeSettings
from controllers.node.ipam import PodNetwork
from host.plan.common_flags import APISERVER_PORT, STORE_PORT
from host.plan.timers import Timers
from scheduler import bootstrap as scheduler
from tests.faults.control_plane import network
from tests.faults.control_plane.node import SimulatedNode
from tests.faults.control_plane.processes import Machine, Process, Simulation
from tests.faults.control_plane.store import QuietStorage, Store

PACKAGES = ("apiserver", "controllers", "grpcwire", "scheduler", "steersman", "store")
NODES = ("n1", "n2", "n3")
# The control loops of the workloads, and all that delete pods or volumes.
ENABLED = {
    *("deployment", "replicaset", "daemonset", "statefulset", "job", "endpointslice", "serviceaccount"),
    *("node-lifecycle", "pod-garbage-collector", "persistentvolume-binder", "volume-protection"),
}
COLLECTED = ("pods", "replicasets", "deployments", "statefulsets", "daemonsets", "jobs", "persistentvolumeclaims")


def _hash_without_addresses() -> None:
    """Hash the services' objects by the order of their first use, so that the order of their sets replays."""
    numbers: dict[int, tuple[int, object]] = {}

    def number(obj: object) -> int:
        # The object stays alive, so that no other one gets its address.
        return numbers.setdefault(id(obj), (len(numbers), obj))[0]

    for name, module in list(sys.modules.items()):
        for each in list(vars(module).values()) if name.partition(".")[0] in PACKAGES else []:
            if isinstance(each, type) and each.__module__ == name and each.__hash__ is object.__hash__:
                each.__hash__ = number


class Cluster:
    """The machines. Only one cluster may exist in an operating system process, whose clock and sockets it replaces."""

    def __init__(self, control_planes: int, folder: Path) -> None:
        self.simulation = Simulation()
        self.chance = random.Random()
        self.seed(0)
        self._replace_system()
        self._environment = Environment.create(folder, RealClock(), self.chance)
        self._tls = self._environment.identity("server", "server")
        self._managers: dict[Machine, Manager] = {}
        self.network = network.Network(self.simulation)
        self.controls = [self.network.add_machine(f"c{number + 1}") for number in range(control_planes)]
        self.store = Store(self.network, self.controls, self.chance)
        for index, machine in enumerate(self.controls):
            self._install_control_plane(machine, index)
        self.nodes = [
            SimulatedNode(
                self.network.add_machine(name), self._context(index, f"system:node:{name}", "system:nodes"), folder
            )
            for index, name in enumerate(NODES)
        ]
        self.machines = [*self.controls, *(node.machine for node in self.nodes)]
        self.administrator = self._context(0, "admin", "system:masters")
        laptop = self.network.add_machine("user")
        laptop.is_on = True
        self.user = Process(laptop, "test")

    def seed(self, seed: int) -> None:
        """Seed all randomness of the services."""
        for source in (self.chance, JITTER, random):
            source.seed(seed)

    def leader(self) -> Machine:
        """Return the machine whose controllers lead."""
        return next(machine for machine, manager in self._managers.items() if manager.leads())

    def _replace_system(self) -> None:
        _hash_without_addresses()
        grpc_server.Listener = network.Listener
        time.monotonic = lambda: self.simulation.now
        time.clock_gettime = lambda _: self.simulation.now
        uuid.uuid4 = lambda: uuid.UUID(int=self.chance.getrandbits(128))
        sys.set_asyncgen_hooks(finalizer=lambda generator: asyncio.ensure_future(generator.aclose()))

    def _in_order(self, first: int, port: int) -> list[str]:
        first %= len(self.controls)
        return [f"{each.address}:{port}" for each in self.controls[first:] + self.controls[:first]]

    def _context(self, first: int, user: str, *groups: str) -> Context:
        """Return the configuration of a client that prefers one of the apiservers."""
        return replace(self._environment.context(user, *groups), server=",".join(self._in_order(first, APISERVER_PORT)))

    def _install_control_plane(self, machine: Machine, index: int) -> None:
        durations = (Timers().election[name] for name in ("lease-duration", "renew-deadline", "retry-period"))
        election = LeaderElection("kube-system", *durations, is_likely_alone=len(self.controls) == 1)
        file = self._environment.folder / f"scheduler-{machine}.config"
        config.save(file, self._context(index, "system:kube-scheduler"))
        machine.programs |= {
            "apiserver": partial(self._apiserver, machine, index),
            "scheduler": partial(self._scheduler, file, election),
            "controllers": partial(
                self._controllers, machine, self._context(index, "system:kube-controller-manager"), election
            ),
        }

    async def _apiserver(self, machine: Machine, index: int) -> None:
        urls = [f"http://{each}" for each in self._in_order(index, STORE_PORT)]
        storage = QuietStorage(open_channels(urls, authority=None, certificate=None, key=None), self.store)
        settings = ApiserverSettings(
            [f"{machine.address}:{APISERVER_PORT}"], self._tls, advertise_address=machine.address
        )
        apiserver = Apiserver(
            settings, storage, node_channel=node_channels(self._tls), clock=current_clock(), source=self.chance
        )
        await apiserver.start()
        await apiserver.ended()

    async def _scheduler(self, file: Path, election: LeaderElection) -> None:
        seed = self.chance.getrandbits(32)
        settings = scheduler.SchedulerSettings(
            file, ("default-scheduler",), None, seed, ":10259", "", self._tls, election
        )
        await scheduler.serve(settings, asyncio.Event(), clock=current_clock())

    async def _controllers(self, machine: Machine, context: Context, election: LeaderElection) -> None:
        manager = self._managers[machine] = Manager(connect(context), NAME, leader_election=election)
        node = NodeSettings([PodNetwork("10.244.0.0/16")])
        control(manager, ControllerSettings(node, disabled=frozenset(CONTROLLERS.keys() - ENABLED)))
        GarbageCollector(manager, [kinds.by_name(name) for name in COLLECTED])
        await manager.start()
        await manager.ended()
