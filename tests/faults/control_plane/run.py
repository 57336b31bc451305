"""One run: start a cluster with its workloads, inject the faults of a seed, heal them, and compare."""

from __future__ import annotations

import asyncio
import hashlib
import itertools
import logging
import random
import traceback
from collections.abc import Callable, Coroutine, Sequence
from contextlib import suppress
from dataclasses import dataclass, field, replace
from pathlib import Path

import structlog
from steersman import errors
from steersman.apps.v1.deployment_pb2 import Deployment
from steersman.client import connect
from steersman.manifests import files

from tests.faults.control_plane.cluster import Cluster
from tests.faults.control_plane.faults import KILL, POWER_CUT, Fault
from tests.faults.control_plane.invariants import Invariants

WORKLOADS = Path(__file__).with_name("workloads.yaml")
FAILOVER_S, NEW_DEPLOYMENT_S, RECOVERY_S = 15, 30, 90
# Mistaken evictions come within a node's grace period after a fault has ended.
AFTERMATH_S = 12
POLL_S = 0.25
ATTEMPT_S = 3


@dataclass
class Outcome:
    """The result of a seed.

    Attributes:
        digest: hash of the trace: each change of a pod, node, Job or EndpointSlice with its revision and time, and each
            start and stop of a container.
        times_s: the durations that have limits, if the faults let them be measured.
    """

    faults: list[str] = field(default_factory=list)
    violations: list[str] = field(default_factory=list)
    digest: str = ""
    times_s: dict[str, float] = field(default_factory=dict)
    name: str = ""
    cpu_s: float = 0.0


class Run:
    """A cluster whose workloads run. It can take the faults of one seed."""

    def __init__(self, control_planes: int, folder: Path) -> None:
        self.is_verbose = False
        self._digest = hashlib.sha256()
        self._times_s: dict[str, float] = {}
        self.cluster = Cluster(control_planes, folder)
        self._simulation = self.cluster.simulation
        self._invariants = Invariants(self.cluster, self._trace)
        structlog.configure(processors=[self._log], wrapper_class=structlog.make_filtering_bound_logger(logging.INFO))
        self._complete(self._start())
        assert not self._invariants.violations, "\n".join(self._invariants.violations)

    def inject(self, seed: int, choose: Callable[[random.Random, Cluster], list[Fault]]) -> Outcome:
        """Inject the faults of a seed, and check the invariants."""
        self.cluster.seed(seed)
        chance = random.Random(f"faults {seed}")
        faults = self._invariants.faults = choose(chance, self.cluster)
        self._complete(self._disturb(faults, chance))
        names = [f"at {fault.start_s:.1f} s for {fault.lasts_s:.1f} s: {fault.name}" for fault in faults]
        digest = self._digest.hexdigest()[:16]
        return Outcome(names, self._invariants.violations, digest, self._times_s)

    def _complete(self, work: Coroutine) -> None:
        user = self.cluster.user
        self._simulation.run(user.create_task(user.main(lambda: work)))

    def _trace(self, text: str) -> None:
        line = f"{self._simulation.now:9.3f} {text}"
        self._digest.update(line.encode())
        if self.is_verbose:
            print(line)

    def _log(self, _logger: object, _level: str, entry: dict) -> None:
        """Show a line of a service's log. A traceback in it is a violation."""
        process = asyncio.get_running_loop().name
        if entry.get("exc_info"):
            self._invariants.violate(f"{process}: {entry}\n{traceback.format_exc()}")
        elif self.is_verbose:
            print(
                f"{self._simulation.now:9.3f}   {process}: {' '.join(map(str, [entry.pop('event'), *entry.values()]))}"
            )
        raise structlog.DropEvent

    async def _until(self, holds: Callable[[], object], limit_s: float) -> float | None:
        """Return the seconds until a condition held; None if it did not within the limit."""
        began_s = self._simulation.now
        while not holds():
            if self._simulation.now - began_s >= limit_s:
                return None
            await asyncio.sleep(POLL_S)
        return self._simulation.now - began_s

    async def _create(self, obj) -> None:
        """Create an object, at one apiserver after the other until one accepts it."""
        servers = self.cluster.administrator.server.split(",")
        for server in itertools.cycle(self.cluster.chance.sample(servers, len(servers))):
            with suppress(errors.ApiError, TimeoutError):
                async with connect(replace(self.cluster.administrator, server=server)) as api:
                    with suppress(errors.AlreadyExists):
                        async with asyncio.timeout(ATTEMPT_S):
                            await api.resource(type(obj)).create(obj)
                    return
            await asyncio.sleep(1)

    async def _start(self) -> None:
        for machine in self.cluster.machines:
            machine.switch_on()
        await asyncio.sleep(5)
        async with asyncio.timeout(RECOVERY_S):
            for manifest in files.read([str(WORKLOADS)]):
                await self._create(manifest.obj)
        await self._converge()
        self._invariants.protect_pods()
        self.cluster.store.is_settled = True
        await asyncio.sleep(5)

    async def _converge(self) -> float | None:
        took_s = await self._until(lambda: not any(self._invariants.differences()), RECOVERY_S)
        if took_s is None:
            self._invariants.violate(
                f"not as desired after {RECOVERY_S} s: {'; '.join(self._invariants.differences())}"
            )
        return took_s

    async def _disturb(self, faults: Sequence[Fault], chance: random.Random) -> None:
        some = chance.choice(faults)
        deploy_at_s = chance.choice([some.start_s + chance.uniform(0, min(10, some.lasts_s)), some.end_s])
        async with asyncio.TaskGroup() as group:
            group.create_task(self._deploy(deploy_at_s))
            for fault in faults:
                group.create_task(self._apply(fault))
            await self._sleep_until(max(fault.end_s for fault in faults))
            if (took_s := await self._converge()) is not None:
                self._times_s["recovery"] = took_s
            await self._sleep_until(max(fault.end_s for fault in faults) + AFTERMATH_S)
        self._invariants.desired["batch"] = 0
        for node in self.cluster.nodes:
            node.finish_work()
        if not self._invariants.violations:
            await self._converge()

    async def _sleep_until(self, when_s: float) -> None:
        await asyncio.sleep(when_s - self._simulation.now)

    async def _apply(self, fault: Fault) -> None:
        await self._sleep_until(fault.start_s)
        self._trace(f"FAULT: {fault.name}")
        with fault.effect():
            if self._must_fail_over(fault):
                took_s = await self._until(self._invariants.service_is_whole, FAILOVER_S)
                self._record("failover", took_s, f"web does not serve elsewhere within {FAILOVER_S} s")
            await self._sleep_until(fault.end_s)
        self._trace(f"HEALED: {fault.name}")

    def _must_fail_over(self, fault: Fault) -> bool:
        """Return whether a fault is a power cut of nodes, with no other fault until their pods serve elsewhere."""
        deadline_s = fault.start_s + FAILOVER_S
        is_alone = all(other is fault or other.start_s > deadline_s for other in self._invariants.faults)
        is_of_nodes = not any(machine in self.cluster.controls for machine in fault.machines)
        return fault.kind == POWER_CUT and is_of_nodes and is_alone and fault.end_s > deadline_s

    async def _deploy(self, at_s: float) -> None:
        """Create a Deployment. It has to run soon if a majority of the control planes and a node work meanwhile."""
        await self._sleep_until(at_s)
        invariants, labels = self._invariants, {"app": "new"}
        template = {"metadata": {"labels": labels}, "spec": {"containers": [{"name": "main", "image": "app:1"}]}}
        spec = {"replicas": 1, "selector": {"match_labels": labels}, "template": template}
        invariants.desired["new"] = 1
        self._trace("the user creates a Deployment")
        with suppress(TimeoutError):
            async with asyncio.timeout(NEW_DEPLOYMENT_S):
                await self._create(Deployment(metadata={"name": "new"}, spec=spec))
        ran = await self._until(lambda: invariants.serving("new"), at_s + NEW_DEPLOYMENT_S - self._simulation.now)
        has_node = any(invariants.is_healthy(node.machine) for node in self.cluster.nodes)
        if invariants.has_majority(at_s) and has_node and not self._waits_for_lease():
            took_s = None if ran is None else self._simulation.now - at_s
            self._record("new Deployment", took_s, f"a new Deployment does not run within {NEW_DEPLOYMENT_S} s")
        if ran is None:
            await self._sleep_until(max(fault.end_s for fault in invariants.faults))
            async with asyncio.timeout(RECOVERY_S):
                await self._create(Deployment(metadata={"name": "new"}, spec=spec))

    def _waits_for_lease(self) -> bool:
        """Return whether the new pod went to a node that failed without a heartbeat stream to fall silent.

        Such a node has the 40 s of its Lease. Its agent was killed, or no apiserver could take its heartbeats.
        """
        invariants = self._invariants
        unreported = [each for each in invariants.faults if each.kind == KILL or invariants.is_down_at(each.start_s)]
        nodes = {machine.name for fault in unreported for machine in fault.machines}
        return any(pod.spec.node_name in nodes for pod in invariants.pods("new"))

    def _record(self, name: str, took_s: float | None, violation: str) -> None:
        if took_s is None:
            self._invariants.violate(violation)
        else:
            self._times_s[name] = took_s
