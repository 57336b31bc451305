"""Gives pods the smallest MTU of the paths that their packets take.

With a larger one, a pod announces TCP segments that do not fit, and depends on ICMP reaching the server (RFC 2923).
"""

from __future__ import annotations

import asyncio
import json
import socket
import subprocess
from collections.abc import Callable

import structlog
from steersman.clock import Clock
from steersman.rules.nodes.round_trips import POD_ROUTES

from nodeagent.config import AgentConfig
from nodeagent.cri.runtime import RuntimeService
from nodeagent.errors import RuntimeFailedError

log = structlog.get_logger(__name__)

ETHERNET_MTU = 1500
IPV6_MTU_MIN = 1280
"""A device with less loses its IPv6 addresses."""
POD_DEVICE = "eth0"
TIMEOUT_S = 30


def _ip(*commands: str, version: int = 0, namespace: str = "") -> str:
    """Run commands of `ip`; each that shows something prints a line of JSON. Raises OSError."""
    words = ["nsenter", f"--net={namespace}"] if namespace else []
    words += ["ip", *([f"-{version}"] if version else []), "-json", "-batch", "-"]
    try:
        done = subprocess.run(
            words, input="\n".join(commands) + "\n", capture_output=True, text=True, timeout=TIMEOUT_S
        )
    except subprocess.TimeoutExpired as error:
        raise OSError(str(error)) from error
    if done.returncode:
        raise OSError(f"ip {commands[0]}: {done.stderr.strip()}")
    return done.stdout


def _observe(config: AgentConfig) -> tuple[int, dict[str, int]]:
    """Return the MTU for pods, and the current MTUs of their bridge and its ports by name. Raises OSError."""
    devices = json.loads(_ip("address show"))
    by_name = {each["ifname"]: each["mtu"] for each in devices}
    current = {each["ifname"]: each["mtu"] for each in devices if config.bridge in (each["ifname"], each.get("master"))}
    mtus = [each["mtu"] for each in devices for one in each["addr_info"] if one["local"] in config.node_ips]
    has_ipv6 = any(":" in each for each in (*config.node_ips, *config.pod_cidrs))
    for version in (4, 6) if has_ipv6 else (4,):
        # A VPN overrides the default route in a table of its own, or with two halves.
        selectors = ("default", "exact 0.0.0.0/1" if version == 4 else "exact ::/1", f"proto {POD_ROUTES}")
        shown = _ip(*(f"route show table all {each}" for each in selectors), version=version)
        for route in (each for line in shown.splitlines() for each in json.loads(line)):
            mtus += [by_name.get(hop.get("dev"), ETHERNET_MTU) for hop in route.get("nexthops", [route])]
            mtus += [each["mtu"] for each in route.get("metrics", ()) if each.get("mtu")]
    return config.mtu or max(min([ETHERNET_MTU, *mtus]), IPV6_MTU_MIN if has_ipv6 else 0), current


def _set_pod(namespace: str, mtu: int) -> None:
    """Change both ends of a pod's link. The node's end is last, so it shows whether a pod still needs the change."""
    [inner] = json.loads(_ip(f"link set {POD_DEVICE} mtu {mtu}", f"link show {POD_DEVICE}", namespace=namespace))
    _ip(f"link set {socket.if_indextoname(inner.get('link_index', 0))} mtu {mtu}")


class PodMtu:
    """The MTU of a node's pods, including those that run."""

    def __init__(
        self, runtime: RuntimeService, config: AgentConfig, clock: Clock, on_change: Callable[[int], None]
    ) -> None:
        """`on_change` gets the MTU for new pods."""
        self._runtime = runtime
        self._config = config
        self._clock = clock
        self._on_change = on_change
        self._mtu = 0

    async def run(self) -> None:
        """Follow the node's devices and routes until cancelled."""
        while True:
            await self._clock.sleep(self._config.status_update_s)
            if stale := await self.measure():
                try:
                    await self._change_running_pods()
                except (OSError, RuntimeFailedError) as error:
                    log.warning("cannot change the MTU of running pods, retrying", devices=stale, error=str(error))

    async def measure(self) -> list[str]:
        """Update the MTU for new pods; return the devices that have another."""
        try:
            mtu, current = await asyncio.to_thread(_observe, self._config)
        except (OSError, ValueError) as error:
            log.warning("cannot read the MTUs of the node's devices", error=str(error))
            return []
        if mtu != self._mtu:
            log.info("MTU of pods chosen", mtu=mtu)
            self._mtu = mtu
            self._on_change(mtu)
        return [name for name, each in current.items() if each != mtu]

    async def _change_running_pods(self) -> None:
        await asyncio.to_thread(_ip, f"link set {self._config.bridge} mtu {self._mtu}")
        for sandbox_id in await self._runtime.sandboxes_in_pod_network():
            try:
                await asyncio.to_thread(_set_pod, await self._runtime.network_namespace(sandbox_id), self._mtu)
            except (OSError, RuntimeFailedError) as error:
                log.warning("cannot change the MTU of a pod, retrying", sandbox=sandbox_id, error=str(error))
