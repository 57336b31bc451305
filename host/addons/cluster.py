"""Addons of a cluster that `steer init` made.

Their services are DaemonSets on the control planes, so that one command is enough for all machines, also for those that
join later. The programs are those of each machine. The names of the enabled addons are beside the settings of the
cluster, where machines read them before they join.
"""

from __future__ import annotations

import asyncio
from collections.abc import Sequence
from contextlib import suppress
from typing import Any

import steersman
from steersman import errors, until
from steersman.client import Api, connect
from steersman.core.v1 import ConfigMap, Pod
from steersman.rules.conditions import condition

from host.addons import catalog, objects
from host.addons.catalog import ADDONS, AddonSettings
from host.deadline import Deadline
from host.membership import shared_settings
from host.requirements import RequirementsMissing
from host.services.pods import NAMESPACE, launcher, mounted_folders, pod_spec
from host.services.program import Program
from host.services.workloads import ROLE_LABEL, on_control_planes
from host.settings import HOME, SOCKETS, MachineSettings

KEY = "addons"
START_S, END_S = 60.0, 20.0


def settings_of(chosen: MachineSettings, enabled: Sequence[str]) -> AddonSettings:
    """Return what the addons of a machine's cluster depend on."""
    has_balancers = bool(chosen.cluster.load_balancers)
    return AddonSettings(chosen.cluster.name, enabled, has_cloud=has_balancers, has_balancers=has_balancers)


def names_in(published: ConfigMap) -> list[str]:
    """Return the names of the enabled addons, from the ConfigMap with the settings of the cluster."""
    return [name for name in published.data.get(KEY, "").split(",") if name]


async def enabled(api: Api) -> list[str]:
    """Return the names of the enabled addons. Raises ApiError."""
    return names_in(await api.configmaps.get(shared_settings.NAME, namespace=NAMESPACE))


def program_of(chosen: MachineSettings, name: str, addons: Sequence[str]) -> Program:
    """Return the service of an addon on this machine. Raises SystemExit if it cannot run here."""
    programs = catalog.control_programs(chosen.control_plane, settings_of(chosen, addons))
    found = next((program for program in programs if program.name == name), None)
    if found is None:
        raise SystemExit(f"this version of Steersman has no addon {name!r}; upgrade this machine")
    if missing := catalog.missing([name], chosen.address):
        # This becomes part of the pod's status.
        raise SystemExit(f"missing requirements: {'; '.join(missing)}")
    return found


async def change(chosen: MachineSettings, enable: Sequence[str], disable: Sequence[str]) -> list[str]:
    """Enable and disable addons on all control planes. Idempotent, also after a failure at any point.

    Returns:
        The reasons why enabled addons do not run on some machines.

    Raises:
        AddonError: the objects of an addon were not accepted.
        RequirementsMissing: packages are missing here, or ports are in use. Nothing has been changed.
        ApiError: the cluster refused a request.
    """
    async with connect(chosen.client("admin")) as api:
        before = await enabled(api)
        if missing := catalog.missing([name for name in enable if name not in before], chosen.address):
            raise RequirementsMissing(missing)

        def choose(published: ConfigMap) -> None:
            # The same command may run on another control plane.
            published.data[KEY] = ",".join(sorted({*names_in(published), *enable}.difference(disable)))

        wanted = names_in(await api.configmaps.modify(shared_settings.NAME, choose, namespace=NAMESPACE))
        await _write(api, chosen, sorted({*wanted, *disable}), wanted)
        if disable:
            await _wait_for_end(api, disable)
        return [each for name in enable for each in await _wait(api, name)]


async def update(chosen: MachineSettings) -> None:
    """Write the objects of the enabled addons as this version has them, unless a control plane runs another one.

    Raises:
        AddonError: the objects were not accepted.
        ApiError: the cluster refused a request.
    """
    async with connect(chosen.client("admin")) as api:
        names = await enabled(api)
        control_planes = await api.nodes.list(label_selector=ROLE_LABEL)
        versions = {node.status.node_info.kubelet_version for node in control_planes}
        if names and versions == {f"steersman-{steersman.__version__}"}:
            await _write(api, chosen, names, names)


async def wait(chosen: MachineSettings) -> list[str]:
    """Wait for the enabled addons; return the reasons why they do not run on some machines. Raises ApiError."""
    async with connect(chosen.client("admin")) as api:
        return [each for name in await enabled(api) for each in await _wait(api, name)]


async def running_on(chosen: MachineSettings) -> list[Pod]:
    """Return the pods of addons on this machine. Raises ApiError."""
    async with connect(chosen.client("nodeagent")) as api:
        return await _pods(api, *ADDONS, node=chosen.name)


async def replace(chosen: MachineSettings, pods: Sequence[Pod]) -> None:
    """Replace pods of addons on this machine, and wait for the new ones. Raises ApiError."""
    async with connect(chosen.client("nodeagent")) as api:
        for pod in pods:
            with suppress(errors.NotFound):
                await api.pods.delete(pod.metadata.name, namespace=NAMESPACE)
        for name in {pod.metadata.labels["app"] for pod in pods}:
            if ADDONS[name].ports:
                await _wait(api, name, node=chosen.name)


async def _write(api: Api, chosen: MachineSettings, before: Sequence[str], wanted: Sequence[str]) -> None:
    former, now = settings_of(chosen, before), settings_of(chosen, wanted)
    await objects.write(api, catalog.initial_objects(now), _objects(chosen, former), _objects(chosen, now))
    await objects.publish_kube_api(api, before, wanted)


def _objects(chosen: MachineSettings, settings: AddonSettings) -> list[dict[str, Any]]:
    services = catalog.control_programs(chosen.control_plane, settings)
    return [*(_daemon_set(program, settings.enabled) for program in services), *catalog.objects(settings)]


def _daemon_set(program: Program, addons: Sequence[str]) -> dict[str, Any]:
    """Return the DaemonSet of a service. Its files outlive its pods."""
    labels = {"app": program.name}
    # With all names, each change would restart all addons.
    related = [name for name in addons if name in (program.name, *ADDONS[program.name].related)]
    command = [*launcher(program.name), ",".join(related)]
    spec = on_control_planes(pod_spec(program, command, mounted_folders(), [HOME / program.name, SOCKETS]))
    [container] = spec["containers"]
    container |= {
        "terminationMessagePolicy": "FallbackToLogsOnError",
        "readinessProbe": {
            "tcpSocket": {"host": "127.0.0.1", "port": ADDONS[program.name].ports[0]},
            "periodSeconds": 2,
        },
    }
    return {
        "apiVersion": "apps/v1",
        "kind": "DaemonSet",
        "metadata": {"name": program.name, "namespace": NAMESPACE, "labels": labels},
        "spec": {"selector": {"matchLabels": labels}, "template": {"metadata": {"labels": labels}, "spec": spec}},
    }


async def _wait(api: Api, name: str, node: str = "") -> list[str]:
    """Wait until an addon runs on all machines, or on one, or has failed where it does not; return the reasons."""
    deadline = Deadline(START_S)
    while True:
        pods = await _pods(api, name, node=node)
        # A node may not list the others.
        lost = set() if node else await _unreachable(api)
        is_decided = bool(pods) and all(_is_ready(pod) or _failure(pod) or pod.spec.node_name in lost for pod in pods)
        if is_decided or deadline.has_passed():
            return _failures(name, pods, lost)
        await asyncio.sleep(0.2)


async def _wait_for_end(api: Api, names: Sequence[str]) -> None:
    """Wait until the pods of addons have ended, so that their ports are free. Those of lost machines do not."""
    lost = await _unreachable(api)
    for pod in await api.pods.list(namespace=NAMESPACE, label_selector=f"app in ({','.join(names)})"):
        if pod.spec.node_name in lost:
            continue
        with suppress(until.WaitTimeout):
            await api.pods.wait(pod.metadata.name, until.deleted(), namespace=NAMESPACE, timeout_s=END_S)


async def failures(api: Api, name: str) -> list[str]:
    """Return the reasons why an enabled addon does not run on some machines. Raises ApiError."""
    return _failures(name, await _pods(api, name), await _unreachable(api))


async def _unreachable(api: Api) -> set[str]:
    """Return the names of the control planes that send no heartbeats."""
    nodes = await api.nodes.list(label_selector=ROLE_LABEL)
    return {node.metadata.name for node in nodes if (ready := condition(node, "Ready")) and ready.status == "Unknown"}


def _failures(name: str, pods: Sequence[Pod], lost: set[str]) -> list[str]:
    if not pods:
        return [f"{name} has no pods yet; steer get pods -n {NAMESPACE}"]
    return [
        f"{pod.spec.node_name} is unreachable, and runs {name} when it is back"
        if pod.spec.node_name in lost
        else f"{pod.spec.node_name or name}: "
        + (_failure(pod) or f"starting, see steer why pod/{pod.metadata.name} -n {NAMESPACE}")
        for pod in pods
        if not _is_ready(pod)
    ]


async def _pods(api: Api, *names: str, node: str = "") -> list[Pod]:
    """Return the pods of addons, on all machines or on one, without those that end."""
    on_node = f"spec.nodeName={node}" if node else ""
    found = await api.pods.list(
        namespace=NAMESPACE, label_selector=f"app in ({','.join(names)})", field_selector=on_node
    )
    return [pod for pod in found if not pod.metadata.HasField("deletion_timestamp")]


def _is_ready(pod: Pod) -> bool:
    return any(each.type == "Ready" and each.status == "True" for each in pod.status.conditions)


def _failure(pod: Pod) -> str:
    """Return the last words of a container that has ended; empty if it runs, or has not started yet."""
    for container in pod.status.container_statuses:
        if container.state.HasField("running"):
            continue
        for state in (container.state, container.last_state):
            if state.HasField("terminated"):
                return state.terminated.message.strip() or f"ended with code {state.terminated.exit_code}"
    return ""
