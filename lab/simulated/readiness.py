"""The end of a simulated cluster's start: the wait for its services and nodes, and the published port of kube-api."""

from __future__ import annotations

import asyncio
from contextlib import suppress
from datetime import datetime

from steersman import errors
from steersman.client import Api, connect
from steersman.discovery.v1 import EndpointSlice
from steersman.rules.services import kube_api

from host.deadline import Deadline, wait_for
from host.plan.common_flags import APISERVER_PORT
from host.services import supervisor
from host.services.readiness import CrashLoops
from lab.machines.readiness import POLL_S, START_DEADLINE_S, LabFailed, every_node_ready
from lab.simulated import ports, services
from lab.simulated.state import ADDRESS, Simulation


def wait(wanted: Simulation, since: datetime) -> None:
    """Wait until all services listen, and the live nodes have reported since a given time. Raises LabFailed."""
    manager = supervisor.Supervisor(wanted.control)
    loops = CrashLoops(manager.states)

    def failure(summary: str, names: list[str]) -> LabFailed:
        lines = "".join(f"\n  {name}: {manager.last_words(name)[:300]}" for name in names)
        return LabFailed(f"{summary}; see {wanted.control.logs}{lines}")

    def check() -> None:
        if failing := loops.find():
            raise failure("a service failed again and again", failing)

    deadline = Deadline(START_DEADLINE_S)
    try:
        asyncio.run(wait_for(_wait_until_ready(wanted, since), deadline, check))
    except TimeoutError:
        names = [each.name for each in services.programs(wanted)]
        raise failure(f"the cluster is not ready within {deadline.waited_s:.0f} s", names) from None


async def _wait_until_ready(simulation: Simulation, since: datetime) -> None:
    block = ports.block(simulation.first_port)
    addons = [ports.KUBE_API_PORT] if services.ADDON in simulation.settings.addons else []
    for usual in (APISERVER_PORT, ports.SCHEDULER_PORT, ports.CONTROLLERS_PORT, ports.NODES_PORT, *addons):
        while not await _is_listening(block[usual]):  # noqa: ASYNC110 (another process opens the port)
            await asyncio.sleep(POLL_S)
    async with connect(services.admin_context(simulation)) as api:
        await every_node_ready(api, set(simulation.live_nodes), since)
        await _publish_kube_api(api, block[ports.KUBE_API_PORT] if addons else 0)


async def _is_listening(port: int) -> bool:
    try:
        _, writer = await asyncio.open_connection(ADDRESS, port)
    except ConnectionError:
        return False
    writer.close()
    return True


async def _publish_kube_api(api: Api, port: int) -> None:
    """Write the addon's port where clients look for it, or remove it if it is 0. Endpoints cannot be on a loopback."""
    if not port:
        with suppress(errors.NotFound):
            await api.endpointslices.delete(kube_api.SERVICE, namespace=kube_api.NAMESPACE)
        return
    published = EndpointSlice(metadata={"name": kube_api.SERVICE, "namespace": kube_api.NAMESPACE}, address_type="IPv4")
    published.ports.add(name=kube_api.PORT_NAME, port=port)
    await api.endpointslices.apply(published, field_manager="steer-up", force=True)
