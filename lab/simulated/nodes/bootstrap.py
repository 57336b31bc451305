"""The wiring of the simulated nodes."""

from __future__ import annotations

import asyncio

from steersman.client import connect
from steersman.controller.manager import Manager
from steersman.server.run import StartError
from steersman.server.tls import TLSFiles

from lab.layout import Lab
from lab.simulated import ports, state
from lab.simulated.nodes import agent
from lab.simulated.nodes.node_sync import NodeSync
from lab.simulated.nodes.pod_sync import PodSync
from lab.simulated.nodes.power import NodePower
from lab.simulated.nodes.volumes import VolumeSync


async def serve(lab: Lab, stop: asyncio.Event) -> None:
    """Play the nodes of a cluster until `stop` is set."""
    simulation = state.read(lab)
    if simulation is None:
        raise StartError(f"{lab.home} has no {state.FILE}; steer up --simulated writes it")
    identity = lab.pki / "nodes.pem"
    server = agent.create_server()
    port = server.listen(ports.address(simulation, ports.NODES_PORT), TLSFiles.of(identity, lab.pki / "ca.crt"))
    await server.start()
    async with connect(lab.pki / "nodes.config") as api:
        manager = Manager(api, "simulated-nodes", keeps_managed_fields=False)
        power = NodePower(lab)
        manager.background(power.run)
        NodeSync(manager, power, port)
        PodSync(manager, power)
        VolumeSync(manager)
        async with manager:
            ended = asyncio.create_task(manager.ended())
            ended.add_done_callback(lambda _: stop.set())
            await stop.wait()
            if not ended.cancel():
                ended.result()
    await server.stop(0)
