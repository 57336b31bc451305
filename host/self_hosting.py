"""The pivot of a self-hosted control plane: from the static pods with which a machine starts to pods of the cluster."""

from __future__ import annotations

import asyncio

from steersman.client import Api, connect
from steersman.messages import codec

from host import startup
from host.deadline import Deadline
from host.progress import Progress
from host.services.pods import NAMESPACE, PodServices, mounted_folders
from host.services.workloads import ROLE_LABEL, workload
from host.settings import MachineSettings
from host.startup import StartFailed

MANAGER = "steer-init"
PIVOT_S = 90.0


def pivot(chosen: MachineSettings, progress: Progress, runner: asyncio.Runner) -> None:
    """Let the cluster run the control plane of this machine. Idempotent.

    The pods of the cluster wait until the static ones have ended (`services.run`), so no service is away for long.

    Raises:
        StartFailed: the cluster did not start the pods in time.
    """
    services = startup.service_manager(chosen)
    if chosen.cluster.run_mode != "self-hosted" or not isinstance(services, PodServices):
        return
    with progress.step("moving the control plane into the cluster"):
        runner.run(_apply(chosen, services))
        services.drop_manifests()
        # Otherwise the old apiserver may answer once more, before it ends.
        services.wait_for_static_pods()
        runner.run(startup.wait_for_apiserver(chosen, services))


async def _apply(chosen: MachineSettings, services: PodServices) -> None:
    async with connect(chosen.client("admin")) as api:
        nodes = await api.nodes.list(label_selector=ROLE_LABEL)
        for program in chosen.control_programs:
            data = workload(program, mounted_folders(), services.writable, len(nodes))
            made = codec.decode_object(data)
            await api.resource(type(made)).apply(made, field_manager=MANAGER, force=True)
        await _wait_for_pods(api, chosen, services)


async def _wait_for_pods(api: Api, chosen: MachineSettings, services: PodServices) -> None:
    """Wait until the pods of the cluster run on this machine; they wait for the end of the static ones."""
    deadline = Deadline(PIVOT_S)
    wanted = {program.name for program in chosen.control_programs}
    while True:
        pods = await api.pods.list(namespace=NAMESPACE, field_selector=f"spec.nodeName={chosen.name}")
        running = {
            pod.metadata.labels["component"]
            for pod in pods
            if pod.status.phase == "Running" and "steersman.io/checkpoint" in pod.metadata.annotations
        }
        # Without its checkpoint on the disk, nothing would start a service after a power cut.
        running &= services.handed_over()
        if wanted <= running:
            return
        if deadline.has_passed():
            raise StartFailed(
                f"the cluster did not start {', '.join(sorted(wanted - running))} after {deadline.waited_s:.0f} s"
            )
        await asyncio.sleep(0.2)
