"""`steer restart`: restarts the services of this computer in the installed version, one after the other."""

from __future__ import annotations

import asyncio
import time
from dataclasses import replace

import steersman
from steersman._client import versions
from steersman.client import connect

from host import settings, startup
from host.addons import cluster as addons
from host.errors import ClusterError
from host.membership import shared_settings
from host.membership.store_members import StoreMembers
from host.progress import Progress
from host.services import node_lease
from host.settings import PKI, MachineSettings

# The container runtime last: its containers run on, but the node agent reports the node as not ready meanwhile.
ORDER = (
    *("store", "apiserver", "scheduler", "controllers", "cloud-provider", "cloud-controllers"),
    *("dns", "volumes", "netproxy", "nodeagent", "containerd"),
)


class RestartRefused(ClusterError):
    """The versions do not work together; the message says what to do first."""


async def check_version(chosen: MachineSettings) -> str:
    """Return the version of the cluster.

    Raises:
        RestartRefused: it does not work together with the installed one.
        ApiError: no apiserver answers.
    """
    async with connect(chosen.client("nodeagent")) as api:
        running = (await versions.of_server(api)).version
    if not versions.are_compatible(running, steersman.__version__):
        raise RestartRefused(
            f"the cluster runs version {running}, and {steersman.__version__} is installed here: minor versions may "
            "differ by one; install the next one first"
        )
    return running


async def _with_changed_settings(chosen: MachineSettings) -> MachineSettings:
    async with connect(chosen.client("nodeagent")) as api:
        return replace(chosen, cluster=await shared_settings.with_changes(api, chosen.cluster))


def restart(chosen: MachineSettings, progress: Progress, runner: asyncio.Runner) -> None:
    """Restart every service in the installed version and with the cluster's settings, one after the other.

    Raises:
        StartFailed: a service did not come back; the others were left as they are.
        CommandFailed: a program failed.
        AddonError: the objects of the addons were not accepted.
    """
    chosen = runner.run(_with_changed_settings(chosen))
    with node_lease.renewed(chosen.client("nodeagent"), chosen.name):
        since_s = _restart_services(chosen, progress, runner)
        # An agent that was killed has left its last report, which says nothing about the new one.
        startup.wait_for_node(chosen, progress, runner, since_s)
    if chosen.is_control_plane:
        runner.run(addons.update(chosen))
    if pods := runner.run(addons.running_on(chosen)):
        with progress.step("restarting the addons"):
            runner.run(addons.replace(chosen, pods))
    settings.write(replace(chosen, version=steersman.__version__))


def _restart_services(chosen: MachineSettings, progress: Progress, runner: asyncio.Runner) -> int:
    """Restart the services, and return the Unix time before the node agent's restart."""
    since_s = int(time.time())
    # Services whose command line has changed are restarted here.
    restarted = startup.start(chosen, progress, runner)
    services = startup.service_manager(chosen)
    known = {state.name for state in services.states()}
    for name in ORDER:
        if name not in known or name in restarted:
            continue
        if name == "nodeagent":
            since_s = int(time.time())
        with progress.step(f"restarting {name}"):
            services.restart(name)
            if name == "store":
                StoreMembers([chosen.address], PKI).wait()
            elif name == "apiserver":
                runner.run(startup.wait_for_apiserver(chosen, services))
    return since_s
