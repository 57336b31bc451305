"""Gives containers the devices that they request."""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from pathlib import Path

import cri
import grpc
import structlog
from csi import device_plugin_pb2
from csi.device_plugin_pb2 import ContainerAllocateResponse, Empty, RegisterRequest
from steersman._base import atomic_file
from steersman.core.v1.container_pb2 import Container
from steersman.core.v1.pod_pb2 import Pod
from steersman.rules.validation import names

from nodeagent.devices.allocations import Allocation, Allocations, choose
from nodeagent.devices.plugin import DevicePlugin
from nodeagent.errors import ContainerStartError
from nodeagent.plugins.channel import PluginError
from nodeagent.pod import quantity
from nodeagent.pod.resources import is_sidecar

log = structlog.get_logger(__name__)

REGISTRATION = device_plugin_pb2.DESCRIPTOR.services_by_name["Registration"].full_name
SOCKET, FILE = "kubelet.sock", "allocations.json"
VERSION = "v1beta1"
STOP_GRACE_S = 1.0


@dataclass(frozen=True)
class ContainerDevices:
    """What a container needs to use its devices."""

    environment: Mapping[str, str] = field(default_factory=dict)
    mounts: tuple[cri.Mount, ...] = ()
    devices: tuple[cri.Device, ...] = ()
    annotations: Mapping[str, str] = field(default_factory=dict)


class DeviceManager:
    """Serves the registration of device plugins, and allocates their devices.

    Attributes:
        changed: called when the resources of the node have changed.
    """

    def __init__(self, folder: Path) -> None:
        """Create it; the sockets of the plugins are in `folder`."""
        self._folder = folder
        atomic_file.make_directory(folder, 0o750)
        self._allocations = Allocations(folder / FILE)
        self._plugins: dict[str, DevicePlugin] = {}
        # Two containers may start at once.
        self._lock = asyncio.Lock()
        self.changed: Callable[[], None] = lambda: None

    async def run(self) -> None:
        """Accept registrations until cancelled."""
        server = grpc.aio.server()
        handler = grpc.unary_unary_rpc_method_handler(
            self._register,
            request_deserializer=RegisterRequest.FromString,
            response_serializer=Empty.SerializeToString,
        )
        server.add_generic_rpc_handlers((grpc.method_handlers_generic_handler(REGISTRATION, {"Register": handler}),))
        socket = self._folder / SOCKET
        # Plugins watch this file: a new one tells them to register again.
        socket.unlink(missing_ok=True)
        server.add_insecure_port(f"unix:{socket}")
        await server.start()
        try:
            await asyncio.Event().wait()
        finally:
            await server.stop(STOP_GRACE_S)
            await asyncio.gather(*(plugin.close() for plugin in self._plugins.values()))

    async def _register(
        self, request: RegisterRequest, context: grpc.aio.ServicerContext[RegisterRequest, Empty]
    ) -> Empty:
        problems = [str(each) for each in names.label_key("resource_name", request.resource_name)]
        if "/" not in request.resource_name or request.resource_name.startswith("kubernetes.io/"):
            problems.append(f"{request.resource_name!r} is not a name like vendor.example/device")
        if request.version != VERSION:
            problems.append(f"version {request.version!r} is not supported, only {VERSION}")
        if not request.endpoint or Path(request.endpoint).name != request.endpoint:
            problems.append(f"endpoint {request.endpoint!r} is not the name of a socket in this folder")
        if problems:
            await context.abort(grpc.StatusCode.INVALID_ARGUMENT, "; ".join(problems))
        before = self._plugins.pop(request.resource_name, None)
        endpoint = self._folder / request.endpoint
        self._plugins[request.resource_name] = DevicePlugin(
            request.resource_name, endpoint, request.options, lambda: self.changed()
        )
        log.info("device plugin registered", resource=request.resource_name)
        if before is not None:
            await before.close()
        return Empty()

    def resources(self) -> dict[str, tuple[int, int]]:
        """Return the number of all and of the healthy devices by resource."""
        return {name: (len(plugin.devices), len(plugin.healthy)) for name, plugin in self._plugins.items()}

    async def devices_of(self, pod: Pod, container: Container) -> ContainerDevices:
        """Return the devices of a container, which gets them before its first start and keeps them.

        Raises:
            ContainerStartError: there are not enough, or a plugin failed.
        """
        wanted = {
            name: quantity.whole(quantity.parse(amount.value))
            for name, amount in container.resources.limits.items()
            if name in self._plugins
        }
        async with self._lock:
            known = {each.resource: each for each in self._allocations.of_container(pod.metadata.uid, container.name)}
            for resource, count in wanted.items():
                try:
                    if count and resource not in known:
                        known[resource] = await self._allocate(pod, container, resource, count)
                    if count:
                        await self._plugins[resource].before_start(known[resource].devices)
                except PluginError as error:
                    raise ContainerStartError("CreateContainerError", f"{resource}: {error.message}") from error
                except OSError as error:
                    raise ContainerStartError("CreateContainerError", f"{resource}: {error}") from error
            responses = [each.response for each in known.values()]
        return _combined(responses)

    async def _allocate(self, pod: Pod, container: Container, resource: str, count: int) -> Allocation:
        plugin, uid = self._plugins[resource], pod.metadata.uid
        finished = [each.name for each in pod.spec.init_containers if not is_sidecar(each)]
        reusable = [] if container.name in finished else self._allocations.of_containers(uid, finished, resource)
        used = self._allocations.used(resource)
        free = sorted((plugin.healthy - used) | {each for each in reusable if each in plugin.healthy})
        chosen = choose(plugin.healthy, used, reusable, await plugin.preferred(free, reusable[:count], count), count)
        if chosen is None:
            raise ContainerStartError("CreateContainerError", f"{resource}: requested {count}, available {len(free)}")
        made = Allocation(uid, container.name, resource, chosen, await plugin.allocate(chosen))
        await self._allocations.add(made)
        log.info("devices allocated", pod=pod.metadata.name, resource=resource, devices=chosen)
        return made

    def release(self, pod_uid: str) -> None:
        """Free the devices of a pod. Idempotent."""
        self._allocations.remove(pod_uid)


def _combined(responses: list[ContainerAllocateResponse]) -> ContainerDevices:
    return ContainerDevices(
        environment={name: value for each in responses for name, value in each.envs.items()},
        mounts=tuple(
            cri.Mount(container_path=mount.container_path, host_path=mount.host_path, readonly=mount.read_only)
            for each in responses
            for mount in each.mounts
        ),
        devices=tuple(
            cri.Device(
                container_path=device.container_path, host_path=device.host_path, permissions=device.permissions or "rw"
            )
            for each in responses
            for device in each.devices
        ),
        annotations={
            **{name: value for each in responses for name, value in each.annotations.items()},
            # The Container Device Interface: the runtime reads the names from annotations.
            **{
                f"cdi.k8s.io/steersman_{number}": ",".join(device.name for device in each.cdi_devices)
                for number, each in enumerate(responses)
                if each.cdi_devices
            },
        },
    )
