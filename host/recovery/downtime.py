"""Stops the services of this machine before a repair, and starts them after it. The users' containers run on."""

from __future__ import annotations

import asyncio
from contextlib import suppress
from dataclasses import replace
from datetime import UTC, datetime

from steersman import errors
from steersman.client import connect
from steersman.clock import from_timestamp

from host import certificates, settings, startup
from host.addons.catalog import ADDONS
from host.deadline import Deadline, wait_for
from host.progress import Progress
from host.recovery import volumes
from host.services import pods
from host.settings import PKI, MachineSettings

# They depend on neither the address nor the store.
_KEPT = ("containerd", "volumes")
RETRY_S = 0.3


def begin(known: MachineSettings, command: str, progress: Progress) -> None:
    """Note the command that finishes the repair, and stop the services so that no reboot starts them."""
    settings.write(replace(known, recovery=command, is_store_replaced=False))
    with progress.step("stopping the services"):
        services = startup.service_manager(known)
        if services.states():
            kept = [each for each in known.node_programs if each.name in _KEPT]
            services.apply(kept, log_level=known.cluster.log_level)
            pods.end_containers(known.machine, {*pods.INSIDE, *ADDONS})


def start(chosen: MachineSettings, progress: Progress) -> None:
    """Start the services with new client configurations."""
    wanted = startup.identities_of(chosen)
    for each in wanted:
        (PKI / f"{each.name}.config").unlink(missing_ok=True)
    if chosen.is_control_plane:
        certificates.renew_invalid(PKI, datetime.now(UTC))
    startup.start_services(chosen, progress)


def wait_until_ready(chosen: MachineSettings, progress: Progress, runner: asyncio.Runner, began: datetime) -> None:
    """Wait until the machine works. Raises StartFailed."""
    services = startup.service_manager(chosen)
    if chosen.is_control_plane:
        with progress.step("waiting for the apiserver"):
            runner.run(startup.wait_for_apiserver(chosen, services))
    deadline = Deadline(startup.START_DEADLINE_S)
    try:
        runner.run(wait_for(_agent_has_reported(chosen, began), deadline, startup.crash_check(services)))
    except TimeoutError as error:
        raise startup.StartFailed(
            f"the node agent has not reported; see {services.logs_command('nodeagent')}"
        ) from error
    startup.wait_for_node(chosen, progress, runner)
    runner.run(volumes.adopt_on_all_nodes(chosen) if chosen.is_store_replaced else volumes.adopt_here(chosen))


def mark_finished(chosen: MachineSettings) -> MachineSettings:
    """Remove the note of `begin`; return the settings."""
    finished = replace(chosen, recovery="", is_store_replaced=False)
    settings.write(finished)
    return finished


async def _agent_has_reported(chosen: MachineSettings, since: datetime) -> None:
    """Wait for a heartbeat, because the stored node may have been ready before the accident."""
    async with connect(chosen.client("nodeagent")) as api:
        while True:
            with suppress(errors.NotFound, errors.Unavailable, errors.DeadlineExceeded):
                lease = await api.leases.get(chosen.name, namespace="kube-node-lease")
                if since <= from_timestamp(lease.spec.renew_time) <= datetime.now(UTC):
                    return
            await asyncio.sleep(RETRY_S)
