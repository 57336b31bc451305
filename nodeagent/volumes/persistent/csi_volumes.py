"""Mounts and unmounts the volumes of CSI drivers."""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, replace
from pathlib import Path
from weakref import WeakValueDictionary

import csi
import grpc
import structlog
from google.protobuf.message import Message
from steersman.clock import Clock
from steersman.core.v1.pod_pb2 import Pod
from steersman.errors import ApiError
from steersman.rules.volumes.csi_volumes import unique_name
from steersman.rules.volumes.persistent_volumes import READ_WRITE_ONCE_POD
from steersman.storage.v1.csi_driver_pb2 import CSIDriver as CSIDriverObject

from component_base import mounts
from nodeagent.errors import VolumeError
from nodeagent.paths import NodePaths
from nodeagent.plugins.channel import PluginError
from nodeagent.plugins.csi_drivers import CSIDriver, CSIDrivers
from nodeagent.pod.config.errors import PodConfigError
from nodeagent.volumes.persistent import csi_requests, records
from nodeagent.volumes.persistent.driver_objects import DriverObjects
from nodeagent.volumes.persistent.records import VolumeRecord
from nodeagent.volumes.persistent.source import PersistentSource
from nodeagent.volumes.persistent.threads import Threads

log = structlog.get_logger(__name__)

User = tuple[str, str]
"""Uid of a pod, and name of its volume."""

_MOUNT, _STAGING = "mount", "globalmount"
# Drivers register again after a restart of the agent.
REGISTRATION_S = 10.0
STATS_TIMEOUT_S = 10.0
_STAGE, _STATS = csi.NodeServiceCapability.RPC.STAGE_UNSTAGE_VOLUME, csi.NodeServiceCapability.RPC.GET_VOLUME_STATS


@dataclass(frozen=True)
class _Call:
    """What the calls of a driver for one pod have in common."""

    pod: Pod
    about: CSIDriverObject
    context: Mapping[str, str]


class CSIVolumes:
    """The volumes of drivers on this node.

    Attributes:
        changed: called when other volumes are in use than before.
    """

    def __init__(
        self,
        paths: NodePaths,
        drivers: CSIDrivers,
        objects: DriverObjects,
        threads: Threads,
        clock: Clock,
        timeout_s: float,
    ) -> None:
        """Read the records of an earlier process.

        Args:
            paths: paths of the agent.
            drivers: the registered drivers.
            objects: reads objects of the apiserver for their calls.
            threads: threads for the disk.
            clock: the clock.
            timeout_s: how long a driver may take for one call.
        """
        self._paths = paths
        self._drivers = drivers
        self._objects = objects
        self._threads = threads
        self._clock = clock
        self._timeout_s = timeout_s
        self._records: dict[User, VolumeRecord] = {}
        self._republished: dict[User, tuple[PersistentSource, _Call]] = {}
        # One call at a time for each volume, as the specification wants it.
        self._locks: WeakValueDictionary[str, asyncio.Lock] = WeakValueDictionary()
        self.changed: Callable[[], None] = lambda: None
        for uid, volume, record in records.of_pods(paths):
            self._records[(uid, volume)] = record

    def records(self) -> dict[User, VolumeRecord]:
        """Return the records of all pods' volumes."""
        return dict(self._records)

    def in_use(self) -> list[str]:
        """Return the volumes that controllers must not detach from this node, for its status."""
        attached = (each for each in self._records.values() if each.is_attached)
        return sorted({unique_name(each.driver, each.handle) for each in attached})

    def target(self, user: User) -> Path:
        """Return the path at which a driver publishes a pod's volume."""
        return self._folder(user) / _MOUNT

    def staging(self, record: VolumeRecord) -> Path:
        """Return the path at which a driver stages a volume."""
        return self._paths.staged_volumes / record.key / _STAGING

    def _lock(self, record: VolumeRecord) -> asyncio.Lock:
        return self._locks.setdefault(record.key, asyncio.Lock())

    def _folder(self, user: User) -> Path:
        return self._paths.volume(user[0], "csi", user[1])

    async def find(self, user: User) -> Path | None:
        """Return the path of a volume that an earlier process of the agent has mounted; None if it is not."""
        record = self._records.get(user)
        if record is None or not record.is_complete or not await self._threads.run(_is_there, self.target(user)):
            return None
        return self.target(user)

    async def mount(
        self, pod: Pod, source: PersistentSource, finish: Callable[[Path, CSIDriverObject], object]
    ) -> Path:
        """Mount a volume for a pod; return its path. Idempotent.

        Args:
            pod: the pod.
            source: the volume.
            finish: prepares the mounted volume for containers, in a thread.

        Raises:
            VolumeError: it cannot be used.
            PluginError: the driver failed.
            ApiError: the apiserver does not answer.
            OSError: the disk failed.
        """
        storage = source.spec.persistent_volume_source.csi
        driver = await self._driver(source.volume, storage.driver)
        about = await self._objects.driver(source, driver.name)
        is_claimed = bool(source.name)
        record = VolumeRecord(
            driver=driver.name,
            handle=csi_requests.handle(source, pod),
            is_staged=is_claimed and _STAGE in driver.capabilities,
            is_block=source.is_block,
            is_exclusive=READ_WRITE_ONCE_POD in source.spec.access_modes,
            is_attached=is_claimed and (about.spec.attach_required or not about.spec.HasField("attach_required")),
            namespace=pod.metadata.namespace if is_claimed else "",
            claim=source.claim,
            volume=source.name,
        )
        user = (pod.metadata.uid, source.volume)
        async with self._lock(record):
            self._check_exclusive(user, record)
            # Before the driver is called: whatever happens, the mount will be found.
            await self._threads.run(records.write, self._folder(user), record)
            self._records[user] = record
            self.changed()
            call = _Call(pod, about, await self._objects.attachment(source, record))
            if record.is_staged:
                await self._stage(source, record, driver, call)
            await self._publish(source, record, driver, call)
        target = self.target(user)
        if is_claimed and not await self._threads.run(_is_there, target):
            # Containers would write to the disk of the node, and lose it.
            raise VolumeError(source.volume, f"CSI driver {driver.name} reported a mount, but there is none")
        await self._threads.run(finish, target, about)
        if about.spec.requires_republish:
            self._republished[user] = source, call
        # After a restart of the agent, such a volume is published again at once.
        record = replace(record, is_complete=not about.spec.requires_republish)
        await self._threads.run(records.write, self._folder(user), record)
        record = replace(record, is_complete=True)
        self._records[user] = record
        return target

    async def _driver(self, volume: str, name: str) -> CSIDriver:
        deadline = self._clock.monotonic() + REGISTRATION_S
        while (driver := self._drivers.get(name)) is None:
            if self._clock.monotonic() >= deadline:
                raise VolumeError(volume, f"CSI driver {name} is not registered on this node")
            await self._clock.sleep(0.1)
        return driver

    def _check_exclusive(self, user: User, record: VolumeRecord) -> None:
        others = [each for one, each in self._records.items() if one[0] != user[0] and each.key == record.key]
        if any(each.is_exclusive or record.is_exclusive for each in others):
            raise VolumeError(user[1], "its access mode is ReadWriteOncePod, and another pod of this node uses it")

    async def _stage(self, source: PersistentSource, record: VolumeRecord, driver: CSIDriver, call: _Call) -> None:
        staging = self.staging(record)
        await self._threads.run(records.write, staging.parent, record)
        await self._threads.run(staging.mkdir, 0o750, exist_ok=True)
        request = csi.NodeStageVolumeRequest(
            volume_id=record.handle,
            publish_context=call.context,
            staging_target_path=str(staging),
            volume_capability=csi_requests.capability(source, driver.capabilities),
            secrets=await self._objects.secret(source.spec.persistent_volume_source.csi.node_stage_secret_ref),
            volume_context=csi_requests.context(source, call.pod, call.about),
        )
        await driver.call("Node/NodeStageVolume", request, csi.NodeStageVolumeResponse, timeout_s=self._timeout_s)

    async def _publish(self, source: PersistentSource, record: VolumeRecord, driver: CSIDriver, call: _Call) -> None:
        secrets = await self._objects.secret(source.spec.persistent_volume_source.csi.node_publish_secret_ref)
        attributes = dict(csi_requests.context(source, call.pod, call.about))
        tokens = await self._objects.tokens(call.pod, call.about)
        (secrets if call.about.spec.service_account_token_in_secrets else attributes).update(tokens)
        request = csi.NodePublishVolumeRequest(
            volume_id=record.handle,
            publish_context=call.context,
            staging_target_path=str(self.staging(record)) if record.is_staged else "",
            target_path=str(self.target((call.pod.metadata.uid, source.volume))),
            volume_capability=csi_requests.capability(source, driver.capabilities),
            readonly=source.read_only,
            secrets=secrets,
            volume_context=attributes,
        )
        await driver.call("Node/NodePublishVolume", request, csi.NodePublishVolumeResponse, timeout_s=self._timeout_s)

    async def republish(self) -> None:
        """Repeat the mount calls of drivers that update their volumes with them, for example with new tokens."""
        for user, (source, call) in list(self._republished.items()):
            record = self._records.get(user)
            driver = self._drivers.get(record.driver) if record is not None else None
            if record is None:
                del self._republished[user]
            elif driver is not None and record.is_complete:
                try:
                    async with self._lock(record):
                        await self._publish(source, record, driver, call)
                except (PluginError, ApiError, PodConfigError) as error:
                    log.warning("cannot update a volume", driver=record.driver, volume=user[1], error=str(error))

    async def expand(
        self, record: VolumeRecord, request: Callable[[frozenset[int]], csi.NodeExpandVolumeRequest]
    ) -> None:
        """Make a mounted volume as large as its request says, which is made for the driver's capabilities.

        Raises:
            PluginError: the driver failed or is missing.
        """
        async with self._lock(record):
            driver = self._drivers.get(record.driver)
            if driver is None:
                raise PluginError(grpc.StatusCode.UNAVAILABLE, f"{record.driver} is not registered on this node")
            await driver.call(
                "Node/NodeExpandVolume",
                request(driver.capabilities),
                csi.NodeExpandVolumeResponse,
                timeout_s=self._timeout_s,
            )

    async def usage(self, user: User, record: VolumeRecord) -> Sequence[csi.VolumeUsage]:
        """Return the used and free space of a mounted volume; nothing if its driver does not know.

        Raises:
            PluginError: the driver failed.
        """
        driver = self._drivers.get(record.driver)
        if driver is None or _STATS not in driver.capabilities:
            return ()
        request = csi.NodeGetVolumeStatsRequest(
            volume_id=record.handle,
            volume_path=str(self.target(user)),
            staging_target_path=str(self.staging(record)) if record.is_staged else "",
        )
        method = "Node/NodeGetVolumeStats"
        found = await driver.call(method, request, csi.NodeGetVolumeStatsResponse, timeout_s=STATS_TIMEOUT_S)
        return found.usage

    async def unmount(self, uid: str) -> None:
        """Unmount the volumes of a pod without running containers. Idempotent.

        Raises:
            VolumeError: a driver failed or is missing.
        """
        for user in [each for each in self._records if each[0] == uid]:
            record = self._records[user]
            try:
                async with self._lock(record):
                    await self._unpublish(user, record)
                    is_used = any(each.key == record.key for each in self._records.values())
                    if record.is_staged and not is_used:
                        await self._unstage(record)
            except PluginError as error:
                raise VolumeError(user[1], f"cannot unmount it, CSI driver {record.driver}: {error}") from error
            except OSError as error:
                raise VolumeError(user[1], f"cannot unmount it: {error}") from error

    async def _unpublish(self, user: User, record: VolumeRecord) -> None:
        target = self.target(user)
        request = csi.NodeUnpublishVolumeRequest(volume_id=record.handle, target_path=str(target))
        await self._release(record, "Node/NodeUnpublishVolume", request, csi.NodeUnpublishVolumeResponse, target)
        await self._threads.run(records.remove, self._folder(user), _MOUNT)
        self._records.pop(user, None)
        self.changed()

    async def _unstage(self, record: VolumeRecord) -> None:
        staging = self.staging(record)
        request = csi.NodeUnstageVolumeRequest(volume_id=record.handle, staging_target_path=str(staging))
        await self._release(record, "Node/NodeUnstageVolume", request, csi.NodeUnstageVolumeResponse, staging)
        await self._threads.run(records.remove, staging.parent, _STAGING)

    async def _release(
        self, record: VolumeRecord, method: str, request: Message, response: type[Message], path: Path
    ) -> None:
        driver = self._drivers.get(record.driver)
        if driver is None:
            raise PluginError(grpc.StatusCode.UNAVAILABLE, "it is not registered on this node; start it again")
        try:
            await driver.call(method, request, response, timeout_s=self._timeout_s)
        except PluginError as error:
            # The volume was deleted.
            if error.code is not grpc.StatusCode.NOT_FOUND:
                raise
        for left in await self._threads.run(mounts.below, path):
            log.warning("CSI driver left a mount, unmounting it", driver=record.driver, path=str(left))
            await self._threads.run(mounts.unmount, left)

    async def release_unused(self) -> None:
        """Unstage volumes that no pod uses, because an earlier attempt failed or the agent was killed."""
        # At the same time, because a driver may hang.
        found = await self._threads.run(lambda: list(records.staged(self._paths)))
        await asyncio.gather(*(self._release_unused(record) for record in found))

    async def _release_unused(self, record: VolumeRecord) -> None:
        async with self._lock(record):
            if any(each.key == record.key for each in self._records.values()):
                return
            try:
                await self._unstage(record)
                log.info("unstaged an unused volume", driver=record.driver, volume=record.handle)
            except (PluginError, OSError) as error:
                log.warning("cannot unstage a volume", driver=record.driver, volume=record.handle, error=str(error))


def _is_there(path: Path) -> bool:
    """Return whether something is mounted at a path. Does not touch the mount, which may hang."""
    return bool(mounts.below(path)) or path.is_block_device()
