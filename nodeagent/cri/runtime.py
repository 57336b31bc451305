"""Sandboxes and containers through CRI, as values."""

from __future__ import annotations

import asyncio
import json
from collections import OrderedDict
from collections.abc import Awaitable, Callable, Mapping, Sequence
from dataclasses import dataclass
from datetime import UTC, datetime
from pathlib import Path
from typing import TypeVar

import cri

from nodeagent.cri import tasks
from nodeagent.cri.channel import RuntimeChannel
from nodeagent.cri.last_output import LastOutput
from nodeagent.cri.task_exec import TaskCommands
from nodeagent.cri.termination import TerminationMessages
from nodeagent.errors import RuntimeFailedError
from nodeagent.pod import resize
from nodeagent.pod.config import cri_labels
from nodeagent.pod.state import ContainerPhase, ContainerRecord, PodRuntime, SandboxRecord
from nodeagent.uninterrupted import to_end
from nodeagent.usage.rates import UsageReading

T = TypeVar("T")

_LIVES = {
    cri.CONTAINER_CREATED: ContainerPhase.CREATED,
    cri.CONTAINER_RUNNING: ContainerPhase.RUNNING,
    cri.CONTAINER_EXITED: ContainerPhase.EXITED,
    cri.CONTAINER_UNKNOWN: ContainerPhase.UNKNOWN,
}
# Size of the cache for details of terminated containers, which do not change.
_REMEMBERED_MAX = 4096
# Extra time for the runtime to stop a container after the grace period.
_STOP_MARGIN_S = 60.0
_SANDBOX_TIMEOUT_S = 240.0
# Timeout of usage requests.
_STATS_TIMEOUT_S = 3.0


@dataclass(frozen=True)
class PodIdentity:
    """The pod of a sandbox or container."""

    uid: str
    namespace: str
    name: str


@dataclass(frozen=True)
class ListedPods:
    """A pod in a listing of the runtime: enough to detect changes.

    Attributes:
        pod: the pod.
        marks: ids and states of its sandboxes and containers.
        running: number of running containers.
    """

    pod: PodIdentity
    marks: frozenset[tuple[str, int]]
    running: int


@dataclass(frozen=True)
class ContainerUsage:
    """Cumulative usage of a running container.

    Attributes:
        pod_uid: its pod.
        name: its name in the pod.
        container_id: its ID, which changes with a restart.
        reading: its cumulative usage.
        writable_layer_bytes: size of its writable layer.
    """

    pod_uid: str
    name: str
    container_id: str
    reading: UsageReading
    writable_layer_bytes: int = 0


@dataclass(frozen=True)
class RuntimeCondition:
    """The readiness of one part of the runtime."""

    ready: bool
    reason: str = ""
    message: str = ""


@dataclass(frozen=True)
class ExecResult:
    """Output and exit code of a command."""

    output: bytes
    exit_code: int


def _moment(nanoseconds: int) -> datetime | None:
    return datetime.fromtimestamp(nanoseconds / 1e9, UTC) if nanoseconds > 0 else None


def _created(nanoseconds: int) -> datetime:
    return datetime.fromtimestamp(nanoseconds / 1e9, UTC)


# Over 250 lines: one short method per call of the CRI.
class RuntimeService:
    """The runtime's sandboxes and containers. Methods raise `RuntimeFailedError`."""

    def __init__(self, channel: RuntimeChannel, messages: TerminationMessages) -> None:
        self._channel = channel
        self._messages = messages
        self.last_output = LastOutput(channel)
        self.commands = TaskCommands(channel)
        self._dead: OrderedDict[str, ContainerRecord] = OrderedDict()
        self._addresses: OrderedDict[str, tuple[tuple[str, ...], bool]] = OrderedDict()

    def close(self) -> None:
        """Close the FIFOs of containers and commands."""
        self.last_output.release(self.last_output.held())
        self.commands.close()

    async def version(self) -> tuple[str, str]:
        """Return the runtime's name and version."""
        answer = await self._channel.call(
            "RuntimeService/Version", cri.VersionRequest(), cri.VersionResponse, timeout_s=5
        )
        return answer.runtime_name, answer.runtime_version

    async def conditions(self) -> dict[str, RuntimeCondition]:
        """Return the conditions RuntimeReady and NetworkReady."""
        answer = await self._channel.call("RuntimeService/Status", cri.StatusRequest(), cri.StatusResponse, timeout_s=5)
        return {
            each.type: RuntimeCondition(each.status, each.reason, each.message) for each in answer.status.conditions
        }

    async def has_strict_groups(self) -> bool:
        """Return whether containers can do without the groups that the image gives to their user."""
        answer = await self._channel.call("RuntimeService/Status", cri.StatusRequest(), cri.StatusResponse, timeout_s=5)
        return answer.features.supplemental_groups_policy

    async def list_pods(self) -> dict[str, ListedPods]:
        """Return the runtime's pods by uid."""
        held = self.last_output.held()
        sandboxes = await self._channel.call(
            "RuntimeService/ListPodSandbox", cri.ListPodSandboxRequest(), cri.ListPodSandboxResponse
        )
        containers = await self._channel.call(
            "RuntimeService/ListContainers", cri.ListContainersRequest(), cri.ListContainersResponse
        )
        self.last_output.release(held - {each.id for each in containers.containers})
        pods: dict[str, PodIdentity] = {}
        marks: dict[str, set[tuple[str, int]]] = {}
        running: dict[str, int] = {}
        for sandbox in sandboxes.items:
            identity = _identity(sandbox.labels)
            if identity is not None:
                pods[identity.uid] = identity
                marks.setdefault(identity.uid, set()).add((sandbox.id, int(sandbox.state)))
        for container in containers.containers:
            identity = _identity(container.labels)
            if identity is not None:
                pods.setdefault(identity.uid, identity)
                marks.setdefault(identity.uid, set()).add((container.id, int(container.state)))
                if container.state == cri.CONTAINER_RUNNING:
                    running[identity.uid] = running.get(identity.uid, 0) + 1
        return {uid: ListedPods(pod, frozenset(marks[uid]), running.get(uid, 0)) for uid, pod in pods.items()}

    async def images_in_use(self) -> set[str]:
        """Return the IDs and names of the images of all containers."""
        answer = await self._channel.call(
            "RuntimeService/ListContainers", cri.ListContainersRequest(), cri.ListContainersResponse
        )
        return {name for each in answer.containers for name in (each.image.image, each.image_ref, each.image_id)}

    async def image_root(self) -> Path | None:
        """Return the directory of the images; None if the runtime does not say it."""
        answer = await self._channel.call("ImageService/ImageFsInfo", cri.ImageFsInfoRequest(), cri.ImageFsInfoResponse)
        return next((Path(each.fs_id.mountpoint) for each in answer.image_filesystems), None)

    async def container_use(self) -> list[ContainerUsage]:
        """Return the usage of running containers, without those that the runtime cannot measure."""
        answer = await self._channel.call(
            "RuntimeService/ListContainerStats",
            cri.ListContainerStatsRequest(),
            cri.ListContainerStatsResponse,
            timeout_s=_STATS_TIMEOUT_S,
        )
        found = []
        for each in answer.stats:
            identity = _identity(each.attributes.labels)
            if identity is None or not each.cpu.HasField("usage_core_nano_seconds"):
                continue
            reading = UsageReading(
                time_ns=each.cpu.timestamp,
                cpu_ns=each.cpu.usage_core_nano_seconds.value,
                memory_bytes=each.memory.working_set_bytes.value,
            )
            name = each.attributes.labels.get(cri_labels.CONTAINER_NAME, each.attributes.metadata.name)
            layer_bytes = each.writable_layer.used_bytes.value
            found.append(ContainerUsage(identity.uid, name, each.attributes.id, reading, layer_bytes))
        return found

    async def pod_of_container(self, container_id: str) -> str | None:
        """Return the uid of the pod of a container or sandbox; None if it does not exist."""
        containers = await self._channel.call(
            "RuntimeService/ListContainers",
            cri.ListContainersRequest(filter=cri.ContainerFilter(id=container_id)),
            cri.ListContainersResponse,
        )
        sandboxes = await self._channel.call(
            "RuntimeService/ListPodSandbox",
            cri.ListPodSandboxRequest(filter=cri.PodSandboxFilter(id=container_id)),
            cri.ListPodSandboxResponse,
        )
        for found in (*(each.labels for each in containers.containers), *(each.labels for each in sandboxes.items)):
            identity = _identity(found)
            if identity is not None:
                return identity.uid
        return None

    async def observe(self, uid: str) -> PodRuntime:
        """Return the sandboxes and containers of one pod in detail. The logs of exited containers are complete."""
        selector = {cri_labels.POD_UID: uid}
        sandboxes, containers = await asyncio.gather(
            self._channel.call(
                "RuntimeService/ListPodSandbox",
                cri.ListPodSandboxRequest(filter=cri.PodSandboxFilter(label_selector=selector)),
                cri.ListPodSandboxResponse,
            ),
            self._channel.call(
                "RuntimeService/ListContainers",
                cri.ListContainersRequest(filter=cri.ContainerFilter(label_selector=selector)),
                cri.ListContainersResponse,
            ),
        )
        records = await asyncio.gather(*map(self._container, containers.containers))
        return PodRuntime.of(
            [await self._sandbox(each) for each in sandboxes.items], [each for each in records if each is not None]
        )

    async def _sandbox(self, listed: cri.PodSandbox) -> SandboxRecord:
        ready = listed.state == cri.SANDBOX_READY
        ips: tuple[str, ...] = ()
        host_network = False
        if ready:
            if listed.id not in self._addresses:
                try:
                    status = (await self.sandbox_status(listed.id)).status
                except RuntimeFailedError as error:
                    if not error.not_found:
                        raise
                    return SandboxRecord(listed.id, listed.metadata.attempt, False, _created(listed.created_at))
                found = (status.network.ip, *(each.ip for each in status.network.additional_ips))
                self._remember(
                    self._addresses,
                    listed.id,
                    (
                        tuple(ip for ip in found if ip),
                        status.linux.namespaces.options.network == cri.NODE,
                    ),
                )
            ips, host_network = self._addresses[listed.id]
        return SandboxRecord(listed.id, listed.metadata.attempt, ready, _created(listed.created_at), ips, host_network)

    async def _container(self, listed: cri.Container) -> ContainerRecord | None:
        if listed.id in self._dead:
            return self._dead[listed.id]
        try:
            answer = await self._channel.call(
                "RuntimeService/ContainerStatus",
                cri.ContainerStatusRequest(container_id=listed.id),
                cri.ContainerStatusResponse,
            )
        except RuntimeFailedError as error:
            if error.not_found:
                return None
            raise
        status = answer.status
        life = _LIVES[status.state]
        if life is ContainerPhase.EXITED:
            await self.last_output.complete(status.id, status.log_path)
        elif life is ContainerPhase.RUNNING:
            # An earlier agent process may have started it.
            await self.last_output.hold(status.id)
        notes = status.annotations
        resources = notes.get(cri_labels.CONTAINER_RESOURCES)
        record = ContainerRecord(
            id=status.id,
            name=status.labels.get(cri_labels.CONTAINER_NAME, status.metadata.name),
            attempt=status.metadata.attempt,
            life=life,
            sandbox_id=listed.pod_sandbox_id,
            created_at=_created(status.created_at),
            started_at=_moment(status.started_at),
            finished_at=_moment(status.finished_at),
            exit_code=status.exit_code,
            reason=status.reason,
            message=await self._messages.read(status) if life is ContainerPhase.EXITED else "",
            image=status.image.image,
            image_id=status.image_ref,
            spec_hash=notes.get(cri_labels.CONTAINER_HASH, ""),
            grace_s=int(notes.get(cri_labels.POD_TERMINATION_GRACE, "30") or 30),
            resources=resize.decode(resources) if resources is not None else None,
        )
        if life is ContainerPhase.EXITED:
            self._remember(self._dead, status.id, record)
        return record

    @staticmethod
    def _remember(store: OrderedDict[str, T], key: str, value: T) -> None:
        store[key] = value
        while len(store) > _REMEMBERED_MAX:
            store.popitem(last=False)

    async def sandbox_status(self, sandbox_id: str, *, verbose: bool = False) -> cri.PodSandboxStatusResponse:
        """Return a sandbox in detail; with `verbose`, `info` has its configuration as JSON."""
        return await self._channel.call(
            "RuntimeService/PodSandboxStatus",
            cri.PodSandboxStatusRequest(pod_sandbox_id=sandbox_id, verbose=verbose),
            cri.PodSandboxStatusResponse,
        )

    async def network_namespace(self, sandbox_id: str) -> str:
        """Return the path of a sandbox's network namespace."""
        status = await self.sandbox_status(sandbox_id, verbose=True)
        try:
            info = json.loads(status.info["info"])
            for each in info["runtimeSpec"]["linux"]["namespaces"]:
                if each["type"] == "network" and each.get("path"):
                    return str(each["path"])
            return f"/proc/{info['pid']}/ns/net"
        except (KeyError, ValueError) as error:
            raise RuntimeFailedError(
                "PodSandboxStatus", "INTERNAL", "it does not tell the network namespace"
            ) from error

    async def sandboxes_in_pod_network(self) -> list[str]:
        """Return the IDs of the ready sandboxes that have an address of their own."""
        listed = await self._channel.call(
            "RuntimeService/ListPodSandbox", cri.ListPodSandboxRequest(), cri.ListPodSandboxResponse
        )
        records = [await self._sandbox(each) for each in listed.items if _identity(each.labels) is not None]
        return [each.id for each in records if each.ips and not each.host_network]

    async def create_sandbox(self, config: cri.PodSandboxConfig, *, handler: str = "") -> str:
        """Create and start a sandbox; return its id."""
        answer = await to_end(
            self._channel.call(
                "RuntimeService/RunPodSandbox",
                cri.RunPodSandboxRequest(config=config, runtime_handler=handler),
                cri.RunPodSandboxResponse,
                timeout_s=_SANDBOX_TIMEOUT_S,
            )
        )
        return answer.pod_sandbox_id

    async def stop_sandbox(self, sandbox_id: str) -> None:
        """Stop a sandbox and release its address. A missing sandbox is not an error."""
        await self._forgiving(
            "StopPodSandbox",
            cri.StopPodSandboxRequest(pod_sandbox_id=sandbox_id),
            cri.StopPodSandboxResponse,
            timeout_s=_SANDBOX_TIMEOUT_S,
        )
        await tasks.end_shim(self._channel, sandbox_id)

    async def remove_sandbox(self, sandbox_id: str) -> None:
        """Remove a stopped sandbox with its containers. A missing sandbox is not an error."""
        await tasks.end_shim(self._channel, sandbox_id)
        request = cri.RemovePodSandboxRequest(pod_sandbox_id=sandbox_id)
        await self._remove(
            lambda: self._forgiving(
                "RemovePodSandbox", request, cri.RemovePodSandboxResponse, timeout_s=_SANDBOX_TIMEOUT_S
            ),
            cri.ContainerFilter(pod_sandbox_id=sandbox_id),
        )
        self._addresses.pop(sandbox_id, None)
        for container_id in [each.id for each in self._dead.values() if each.sandbox_id == sandbox_id]:
            del self._dead[container_id]

    async def create_container(
        self, sandbox_id: str, config: cri.ContainerConfig, sandbox_config: cri.PodSandboxConfig
    ) -> str:
        """Create a container; return its id."""
        answer = await to_end(
            self._channel.call(
                "RuntimeService/CreateContainer",
                cri.CreateContainerRequest(pod_sandbox_id=sandbox_id, config=config, sandbox_config=sandbox_config),
                cri.CreateContainerResponse,
            )
        )
        return answer.container_id

    async def start_container(self, container_id: str) -> None:
        """Start a created container."""
        await self.last_output.hold(container_id)
        await to_end(
            self._channel.call(
                "RuntimeService/StartContainer",
                cri.StartContainerRequest(container_id=container_id),
                cri.StartContainerResponse,
            )
        )

    async def signal(self, container_id: str, number: int, *, wait_s: float) -> None:
        """Send a signal to a container's first process, and wait until it ends, at most `wait_s` seconds."""
        await tasks.signal_task(self._channel, container_id, number, wait_s=wait_s)

    async def stop_container(self, container_id: str, grace_s: int) -> None:
        """Stop a container, with SIGKILL after `grace_s` seconds. A missing container is not an error."""
        await self._forgiving(
            "StopContainer",
            cri.StopContainerRequest(container_id=container_id, timeout=grace_s),
            cri.StopContainerResponse,
            timeout_s=grace_s + _STOP_MARGIN_S,
        )

    async def remove_container(self, container_id: str) -> None:
        """Remove a container. A missing container is not an error."""
        request = cri.RemoveContainerRequest(container_id=container_id)
        await self._remove(
            lambda: self._forgiving("RemoveContainer", request, cri.RemoveContainerResponse),
            cri.ContainerFilter(id=container_id),
        )
        self._dead.pop(container_id, None)

    async def _remove(self, remove: Callable[[], Awaitable[None]], containers: cri.ContainerFilter) -> None:
        """Run a removal. If a failed or interrupted start has left a task that prevents it, delete it and retry."""
        try:
            await remove()
        except RuntimeFailedError as error:
            if error.code != "FAILED_PRECONDITION":
                raise
            listed = await self._channel.call(
                "RuntimeService/ListContainers",
                cri.ListContainersRequest(filter=containers),
                cri.ListContainersResponse,
            )
            for container in listed.containers:
                await tasks.delete_unstarted_task(self._channel, container.id)
            await remove()

    async def update_resources(self, container_id: str, allotted: cri.LinuxContainerResources) -> None:
        """Change the limits of a running container."""
        await self._channel.call(
            "RuntimeService/UpdateContainerResources",
            cri.UpdateContainerResourcesRequest(container_id=container_id, linux=allotted),
            cri.UpdateContainerResourcesResponse,
        )

    async def reopen_log(self, container_id: str) -> None:
        """Make the runtime reopen a container's log after its rotation."""
        await self._channel.call(
            "RuntimeService/ReopenContainerLog",
            cri.ReopenContainerLogRequest(container_id=container_id),
            cri.ReopenContainerLogResponse,
        )

    async def run_command(self, container_id: str, command: Sequence[str], timeout_s: float) -> ExecResult:
        """Run a command in a container; the runtime kills it after `timeout_s` seconds."""
        answer = await self._channel.call(
            "RuntimeService/ExecSync",
            cri.ExecSyncRequest(container_id=container_id, cmd=command, timeout=max(1, int(timeout_s))),
            cri.ExecSyncResponse,
            timeout_s=timeout_s + 5,
        )
        return ExecResult(answer.stdout + answer.stderr, answer.exit_code)

    async def exec_url(self, container_id: str, command: Sequence[str], *, stdin: bool, tty: bool) -> str:
        """Prepare an exec session; return its URL."""
        answer = await self._channel.call(
            "RuntimeService/Exec",
            cri.ExecRequest(container_id=container_id, cmd=command, tty=tty, stdin=stdin, stdout=True, stderr=not tty),
            cri.ExecResponse,
        )
        return answer.url

    async def attach_url(self, container_id: str, *, stdin: bool, tty: bool) -> str:
        """Prepare an attach session; return its URL.

        Args:
            container_id: the container.
            stdin: open standard input.
            tty: True if the container has a terminal; the runtime rejects a wrong value.
        """
        answer = await self._channel.call(
            "RuntimeService/Attach",
            cri.AttachRequest(container_id=container_id, stdin=stdin, tty=tty, stdout=True, stderr=not tty),
            cri.AttachResponse,
        )
        return answer.url

    async def _forgiving(
        self,
        call: str,
        request: cri.StopPodSandboxRequest
        | cri.RemovePodSandboxRequest
        | cri.StopContainerRequest
        | cri.RemoveContainerRequest,
        response: type[cri.StopPodSandboxResponse]
        | type[cri.RemovePodSandboxResponse]
        | type[cri.StopContainerResponse]
        | type[cri.RemoveContainerResponse],
        *,
        timeout_s: float = 120.0,
    ) -> None:
        try:
            await self._channel.call(f"RuntimeService/{call}", request, response, timeout_s=timeout_s)
        except RuntimeFailedError as error:
            if not error.not_found:
                raise


def _identity(values: Mapping[str, str]) -> PodIdentity | None:
    if cri_labels.POD_UID not in values:
        return None
    return PodIdentity(
        values[cri_labels.POD_UID], values.get(cri_labels.POD_NAMESPACE, ""), values.get(cri_labels.POD_NAME, "")
    )
