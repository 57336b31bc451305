"""Registration and heartbeats of simulated nodes."""

from __future__ import annotations

import asyncio
from contextlib import closing, suppress

from steersman import errors
from steersman.controller.controller import Controller
from steersman.controller.informer import Key, key_of
from steersman.controller.manager import Manager
from steersman.core.v1 import Node
from steersman.rules.conditions import is_ready
from steersman.streams.heartbeats import HeartbeatStream
from steersman.testing._node_agent import LEASES, keep_lease, open_silent_stream

from lab.simulated.nodes import status
from lab.simulated.nodes.power import NodePower

# Longer than a real node's, to save CPU time. The silent stream of a stopped node has the usual interval.
HEARTBEAT_S = 5
WORKERS = 16


class NodeSync:
    """Keeps the nodes that are on registered and ready. The real controllers notice the silence of the others."""

    def __init__(self, manager: Manager, power: NodePower, agent_port: int) -> None:
        self._api = manager.api
        self._clock = manager.clock
        self._power = power
        self._agent_port = agent_port
        self._nodes = manager.informer(Node)
        self._heartbeats: dict[str, asyncio.Task[None]] = {}
        self._silences: dict[str, asyncio.Task[None]] = {}
        controller: Controller[str] = Controller("node", self._reconcile, workers=WORKERS)
        self._nodes.on_change(lambda old, new: controller.enqueue(key_of(new or old).name))
        power.on_change(controller.enqueue)
        manager.add(controller)

    async def _reconcile(self, name: str) -> None:
        node = self._nodes.get(Key("", name))
        if self._power.is_on(name):
            await self._switch_on(name, node)
            return
        if heartbeats := self._heartbeats.pop(name, None):
            heartbeats.cancel()
            self._silences[name] = asyncio.create_task(self._stay_silent(name))
        if node is None:
            with suppress(errors.NotFound):
                await self._api.leases.delete(name, namespace=LEASES)

    async def _switch_on(self, name: str, node: Node | None) -> None:
        if silence := self._silences.pop(name, None):
            silence.cancel()
        if node is None:
            node = status.new_node(name)
            status.report_ready(node, self._agent_port, self._clock.now())
            with suppress(errors.AlreadyExists):
                await self._api.nodes.create(node)
        elif name not in self._heartbeats or not is_ready(node):
            status.report_ready(node, self._agent_port, self._clock.now())
            await self._api.nodes.update_status(node)
        if name not in self._heartbeats:
            self._heartbeats[name] = asyncio.create_task(self._send_heartbeats(name))

    async def _send_heartbeats(self, name: str) -> None:
        stream = HeartbeatStream(self._api, name, self._clock, interval_s=HEARTBEAT_S)
        await asyncio.gather(stream.run(), keep_lease(self._api, name, self._clock))

    async def _stay_silent(self, name: str) -> None:
        # The apiserver ends the stream with an error when it takes the node for lost.
        with suppress(errors.ApiError), closing(await open_silent_stream(self._api, name, self._clock)) as stream:
            await stream.read()
