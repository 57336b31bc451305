"""The state of the container runtime and the pod network, for the conditions of the Node object."""

from __future__ import annotations

import asyncio
from collections.abc import Sequence
from dataclasses import dataclass, replace

import structlog
from steersman._base.running_time import RunningClock
from steersman.clock import Clock

from nodeagent.config import AgentConfig
from nodeagent.cri.runtime import RuntimeService
from nodeagent.errors import RuntimeFailedError
from nodeagent.network import cni
from nodeagent.network.proxy_problems import ProxyProblems
from nodeagent.node.conditions import NO_POD_CIDR

log = structlog.get_logger(__name__)

NETWORK_SETTLE_S = 0.3
# Allowance for an observation of a runtime that hangs. Longer gaps between observations are stalls of the agent.
CALL_S = 5.0
_NOT_READY = "container runtime network not ready"
NO_NETWORK = f"{_NOT_READY}: {NO_POD_CIDR}: no pod CIDR assigned"


@dataclass(frozen=True)
class RuntimeState:
    """An observation of the runtime.

    Attributes:
        name: name of the runtime.
        version: its version; empty: it did not respond.
        problem: why it is not ready; empty if it is.
        network_problem: why pods cannot get a network; empty if they can.
    """

    name: str = "containerd"
    version: str = ""
    problem: str = ""
    network_problem: str = ""


class RuntimeMonitor:
    """Observes the runtime, and configures its pod network.

    Attributes:
        network_ready: set while pods can get a network.
        has_proxy_problems: whether netproxy alone keeps the network from being ready.
        mtu: MTU of new pods; 0: the kernel's default.
    """

    def __init__(self, runtime: RuntimeService, config: AgentConfig, clock: Clock) -> None:
        self._runtime = runtime
        self._config = config
        self._clock = clock
        self._proxy = ProxyProblems(config.netproxy_address)
        self._running_clock = RunningClock(clock.monotonic, config.status_update_s + CALL_S)
        self._seen_at = float("-inf")
        self._network_settles_at = float("-inf")
        self.network_ready = asyncio.Event()
        self.has_proxy_problems = False
        self.mtu = config.mtu

    def configure_network(self, cidrs: Sequence[str]) -> None:
        """Write the network configuration for the pod CIDRs of this node, if there are any."""
        if not cidrs:
            return
        config = self._config
        try:
            text = cni.conflist(cidrs, bridge=config.bridge, state=config.root / "cni", mtu=self.mtu)
        except cni.CidrError as error:
            log.error("cannot configure pod network", error=str(error))
            return
        # A pod that still gets the earlier MTU is corrected later, so the node stays ready for that change.
        replaced = cni.differs_beyond_mtu(config.cni_conf_dir, text)
        if cni.write(config.cni_conf_dir, text):
            log.info("network configured", cidrs=cidrs, bridge=config.bridge)
            if replaced:
                # The runtime reloads the file asynchronously and does not report which version it uses.
                self._network_settles_at = self._clock.monotonic() + NETWORK_SETTLE_S

    async def observe(self, cidrs: Sequence[str]) -> RuntimeState:
        """Return the state of the runtime, for a node with these pod CIDRs."""
        try:
            state = await self._ask(cidrs)
            self._seen_at = self._running_clock()
        except RuntimeFailedError as error:
            # Tolerate short outages of the runtime, so that the node keeps its pods.
            is_down = self._running_clock() - self._seen_at > self._config.runtime_grace_s
            problem = f"container runtime is down: {error.message}" if is_down else ""
            state = RuntimeState(problem=problem, network_problem="" if cidrs else NO_NETWORK)
        self.has_proxy_problems = False
        if not state.network_problem and (lost := await self._proxy.read()):
            state, self.has_proxy_problems = replace(state, network_problem=f"netproxy: {lost}"), True
        if state.network_problem:
            self.network_ready.clear()
        elif not state.problem:
            self.network_ready.set()
        return state

    async def _ask(self, cidrs: Sequence[str]) -> RuntimeState:
        name, version = await self._runtime.version()
        found = await self._runtime.conditions()
        runtime, network = found.get("RuntimeReady"), found.get("NetworkReady")
        problem = ""
        if runtime is None or not runtime.ready:
            problem = "container runtime is not ready"
            if runtime is not None and runtime.message:
                problem += f": {runtime.message}"
        network_problem = ""
        if not cidrs:
            network_problem = NO_NETWORK
        elif missing := cni.missing_plugins(self._config.cni_bin_dir):
            network_problem = f"{_NOT_READY}: no {', '.join(missing)} in {self._config.cni_bin_dir}"
        elif network is None or not network.ready:
            reason = f"{network.reason}: {network.message}" if network is not None else "unknown"
            network_problem = f"{_NOT_READY}: {reason}"
        elif self._clock.monotonic() < self._network_settles_at:
            network_problem = f"{_NOT_READY}: its configuration has just changed"
        return RuntimeState(name, version, problem, network_problem)
