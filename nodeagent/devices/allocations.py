"""Which container has which devices. The file survives the agent, because the containers do, too."""

from __future__ import annotations

import asyncio
import base64
import json
from collections.abc import Collection, Iterable, Sequence
from concurrent.futures import Future, ThreadPoolExecutor
from dataclasses import dataclass
from pathlib import Path

import structlog
from csi.device_plugin_pb2 import ContainerAllocateResponse
from steersman._base import atomic_file

log = structlog.get_logger(__name__)


@dataclass(frozen=True)
class Allocation:
    """Devices of one resource that a container has.

    Attributes:
        pod_uid: the pod.
        container: name of the container.
        resource: the resource.
        devices: IDs of the devices.
        response: what the container needs to use them, as the plugin said.
    """

    pod_uid: str
    container: str
    resource: str
    devices: tuple[str, ...]
    response: ContainerAllocateResponse


def choose(
    healthy: Collection[str], used: Collection[str], reusable: Sequence[str], preferred: Sequence[str], count: int
) -> tuple[str, ...] | None:
    """Return the IDs of `count` free devices; None if there are not enough.

    Args:
        healthy: IDs of the healthy devices.
        used: IDs of those that containers have.
        reusable: IDs of those that finished init containers of the same pod had; they come first.
        preferred: IDs that the plugin recommends; they come next.
        count: number of devices.
    """
    free = [each for each in dict.fromkeys((*reusable, *preferred, *sorted(healthy))) if each in healthy]
    chosen = tuple(each for each in free if each in reusable or each not in used)[:count]
    return chosen if len(chosen) == count else None


class Allocations:
    """All allocations of the node, in a file."""

    def __init__(self, file: Path) -> None:
        """Read the file. A damaged one is ignored: running containers keep their devices, and new ones may get them."""
        self._file = file
        self._known: list[Allocation] = []
        # One thread keeps the syncs off the event loop, and the writes in order.
        self._writer = ThreadPoolExecutor(1, "device-allocations")
        try:
            entries = json.loads(file.read_text()) if file.exists() else []
            self._known = [
                Allocation(
                    each["pod"],
                    each["container"],
                    each["resource"],
                    tuple(each["devices"]),
                    ContainerAllocateResponse.FromString(base64.b64decode(each["response"])),
                )
                for each in entries
            ]
        except (OSError, ValueError, KeyError, TypeError) as error:
            log.error("cannot read the allocations of devices", file=str(file), error=str(error))

    def of_container(self, pod_uid: str, container: str) -> list[Allocation]:
        """Return the allocations of a container."""
        return [each for each in self._known if (each.pod_uid, each.container) == (pod_uid, container)]

    def used(self, resource: str) -> set[str]:
        """Return the IDs of the devices of a resource that containers have."""
        return {device for each in self._known if each.resource == resource for device in each.devices}

    def of_containers(self, pod_uid: str, containers: Iterable[str], resource: str) -> list[str]:
        """Return the IDs of the devices that some containers of a pod have."""
        names = set(containers)
        return [
            device
            for each in self._known
            if each.pod_uid == pod_uid and each.container in names and each.resource == resource
            for device in each.devices
        ]

    async def add(self, allocation: Allocation) -> None:
        """Record an allocation, and return when it is durable. Raises OSError; then the devices are still free."""
        try:
            await asyncio.wrap_future(self._replace([*self._known, allocation]))
        except BaseException:
            self._replace([each for each in self._known if each is not allocation])
            raise

    def remove(self, pod_uid: str) -> None:
        """Forget the allocations of a pod. The file follows in the background; a failure is logged."""
        left = [each for each in self._known if each.pod_uid != pod_uid]
        if len(left) != len(self._known):
            self._replace(left)

    def _replace(self, known: list[Allocation]) -> Future[None]:
        self._known = known
        return self._writer.submit(self._write, known)

    def _write(self, known: list[Allocation]) -> None:
        entries = [
            {
                "pod": each.pod_uid,
                "container": each.container,
                "resource": each.resource,
                "devices": each.devices,
                "response": base64.b64encode(each.response.SerializeToString()).decode(),
            }
            for each in known
        ]
        try:
            atomic_file.write(self._file, json.dumps(entries, indent=1))
        except OSError as error:
            log.warning("cannot write the allocations of devices", file=str(self._file), error=str(error))
            raise
