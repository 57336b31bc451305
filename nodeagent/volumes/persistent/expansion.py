"""Growth of volumes that pods use.

The controller makes a volume larger and then leaves the claim with the state NodeResizePending. The node makes the file
system larger, while it is mounted, and completes the claim's status, as Kubernetes' kubelet does.
"""

from __future__ import annotations

import asyncio

import csi
import structlog
from steersman._base.retry import Backoff
from steersman.client import Api
from steersman.clock import Clock
from steersman.controller.event_recorder import EventRecorder
from steersman.controller.informer import Informer
from steersman.core.v1.persistent_volume_claim_pb2 import PersistentVolumeClaim
from steersman.core.v1.persistent_volume_pb2 import PersistentVolume
from steersman.errors import ApiError, NotFound
from steersman.quantity import QuantityError, whole

from nodeagent.plugins.channel import PluginError
from nodeagent.plugins.csi_drivers import CSIDrivers
from nodeagent.pod.config.errors import PodConfigError
from nodeagent.volumes.persistent import csi_requests
from nodeagent.volumes.persistent.csi_volumes import CSIVolumes, User
from nodeagent.volumes.persistent.driver_objects import DriverObjects
from nodeagent.volumes.persistent.records import VolumeRecord
from nodeagent.volumes.persistent.source import PersistentSource

log = structlog.get_logger(__name__)

STORAGE = "storage"
PENDING_CONDITION = "FileSystemResizePending"
_DONE_CONDITIONS = frozenset((PENDING_CONDITION, "Resizing"))
_PENDING_STATES = frozenset(("NodeResizePending", "NodeResizeInProgress"))
_EXPAND = csi.NodeServiceCapability.RPC.EXPAND_VOLUME

Claim = tuple[str, str]
"""Namespace and name."""


def is_pending(claim: PersistentVolumeClaim) -> bool:
    """Return whether the node has to make the claim's volume larger."""
    if claim.status.allocated_resource_statuses.get(STORAGE) in _PENDING_STATES:
        return True
    return any(each.type == PENDING_CONDITION and each.status == "True" for each in claim.status.conditions)


def complete(claim: PersistentVolumeClaim, volume: PersistentVolume) -> None:
    """Set the status of a claim whose volume has its new size."""
    claim.status.capacity[STORAGE] = volume.spec.capacity[STORAGE]
    claim.status.allocated_resource_statuses.pop(STORAGE, None)
    kept = [each for each in claim.status.conditions if each.type not in _DONE_CONDITIONS]
    del claim.status.conditions[:]
    claim.status.conditions.extend(kept)


class VolumeExpander:
    """Follows the claims of the volumes on this node."""

    def __init__(
        self,
        api: Api,
        volumes: CSIVolumes,
        drivers: CSIDrivers,
        objects: DriverObjects,
        recorder: EventRecorder,
        clock: Clock,
    ) -> None:
        self._api = api
        self._volumes = volumes
        self._drivers = drivers
        self._objects = objects
        self._recorder = recorder
        self._clock = clock
        self._tasks: dict[Claim, asyncio.Task[None]] = {}

    def follow(self) -> None:
        """Follow the claims of the volumes that are in use now, and no others."""
        wanted = {(each.namespace, each.claim) for each in self._volumes.records().values() if each.claim}
        for claim in self._tasks.keys() - wanted:
            self._tasks.pop(claim).cancel()
        for claim in wanted - self._tasks.keys():
            self._tasks[claim] = asyncio.create_task(self._follow(claim), name=f"claim {claim[0]}/{claim[1]}")

    def close(self) -> None:
        """Follow no claims."""
        for task in self._tasks.values():
            task.cancel()

    async def _follow(self, claim: Claim) -> None:
        namespace, name = claim
        wake = asyncio.Event()
        latest: list[PersistentVolumeClaim | None] = [None]

        def changed(_old: PersistentVolumeClaim | None, new: PersistentVolumeClaim | None) -> None:
            latest[0] = new
            wake.set()

        informer = Informer(
            self._api.persistentvolumeclaims,
            namespace=namespace,
            field_selector=f"metadata.name={name}",
            clock=self._clock,
        )
        informer.on_change(changed)
        backoff = Backoff(base_s=1.0, limit_s=120.0)
        async with asyncio.TaskGroup() as group:
            group.create_task(informer.run())
            while True:
                await wake.wait()
                wake.clear()
                seen = latest[0]
                if seen is None or not is_pending(seen) or await self._expand(seen):
                    backoff.reset()
                    continue
                await self._clock.sleep(backoff.next_s())
                wake.set()

    async def _expand(self, claim: PersistentVolumeClaim) -> bool:
        """Make a volume larger; return whether that succeeded or is no longer wanted."""
        key = (claim.metadata.namespace, claim.metadata.name)
        users = [
            (user, each)
            for user, each in self._volumes.records().items()
            if (each.namespace, each.claim) == key and each.is_complete
        ]
        if not users:
            return False
        try:
            volume = await self._api.persistentvolumes.get(claim.spec.volume_name)
            await self._call(*users[0], volume)
            latest = await self._api.persistentvolumeclaims.get(key[1], namespace=key[0])
            complete(latest, volume)
            await self._api.persistentvolumeclaims.update_status(latest)
        except NotFound:
            return True
        except (PluginError, PodConfigError, QuantityError) as error:
            message = error.message if isinstance(error, PluginError | PodConfigError) else str(error)
            self._recorder.event(claim, "Warning", "VolumeResizeFailed", f"NodeExpandVolume failed: {message}")
            return False
        except ApiError as error:
            log.warning("cannot complete the expansion of a claim, retrying", claim=key[1], error=error.message)
            return False
        except Exception:
            # Without this task, the claim would never grow again.
            log.exception("expansion of a claim failed, retrying", claim=key[1])
            return False
        message = f"volume has {volume.spec.capacity[STORAGE].value} on this node"
        self._recorder.event(claim, "Normal", "FileSystemResizeSuccessful", message)
        return True

    async def _call(self, user: User, record: VolumeRecord, volume: PersistentVolume) -> None:
        driver = self._drivers.get(record.driver)
        if driver is not None and _EXPAND not in driver.capabilities:
            # Its volumes are larger as soon as the controller is done.
            return
        source = PersistentSource(user[1], record.volume, volume.spec, record.claim, read_only=False)
        storage = volume.spec.persistent_volume_source.csi
        secrets = await self._objects.secret(storage.node_expand_secret_ref)
        await self._volumes.expand(
            record,
            lambda able: csi.NodeExpandVolumeRequest(
                volume_id=record.handle,
                volume_path=str(self._volumes.target(user)),
                capacity_range=csi.CapacityRange(required_bytes=whole(volume.spec.capacity[STORAGE].value)),
                staging_target_path=str(self._volumes.staging(record)) if record.is_staged else "",
                volume_capability=csi_requests.capability(source, able),
                secrets=secrets,
            ),
        )
