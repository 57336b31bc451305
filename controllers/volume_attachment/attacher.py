"""Carries out VolumeAttachments through CSI drivers."""

from __future__ import annotations

from collections.abc import Iterable

import csi
import structlog
from steersman import errors
from steersman.clock import to_timestamp
from steersman.controller import finalizers
from steersman.controller.informer import Key, key_of
from steersman.controller.manager import Manager
from steersman.controller.status import write_status
from steersman.controller.workqueue import WorkQueue
from steersman.core.v1.persistent_volume_pb2 import PersistentVolume
from steersman.rules.conditions import is_terminating
from steersman.rules.validation.storage.storage_group import MESSAGE_CHARACTERS_MAX
from steersman.storage.v1.volume_attachment_pb2 import VolumeAttachment, VolumeAttachmentStatus

from controllers.csi.client import WORKERS, CSIClient, capability_of
from controllers.csi.driver_node import DriverNode, affinity_terms, pick

log = structlog.get_logger(__name__)

MANAGER = "volume-attacher"
# As Kubernetes' attacher. Both are needed to detach when the volume's object or the node is gone.
NODE_ID, HANDLE = "csi.alpha.kubernetes.io/node-id", "steersman.io/volume-handle"
_RPC = csi.ControllerServiceCapability.RPC
_BY_ATTACHER = "attacher"


def finalizer(driver: str) -> str:
    """Return the finalizer of attached volumes."""
    return f"external-attacher/{driver.replace('/', '-')}"


def _attacher_of(attachment: VolumeAttachment) -> list[str]:
    return [attachment.spec.attacher]


class VolumeAttacher:
    """Calls drivers to attach and detach; one key per VolumeAttachment."""

    def __init__(self, manager: Manager, drivers: CSIClient) -> None:
        self._api = manager.api
        self._clock = manager.clock
        self._drivers = drivers
        self._volumes = manager.informer(PersistentVolume)
        self._attachments = manager.informer(VolumeAttachment)
        self._attachments.add_index(_BY_ATTACHER, _attacher_of)
        manager.reconciler(
            VolumeAttachment,
            watches=drivers.when_available(self._waiting_for),
            when=_is_changed,
            name="volume-attacher",
            workers=WORKERS,
            queue=WorkQueue(retry_base_s=0.1, retry_limit_s=60.0),
        )(self.reconcile)

    def _waiting_for(self, driver: str) -> Iterable[Key]:
        return map(key_of, self._attachments.shared.by_index(_BY_ATTACHER, driver))

    async def reconcile(self, key: Key) -> None:
        """Attach or detach a volume, and write the result into the status.

        Raises:
            ApiError: the driver failed.
        """
        attachment = self._attachments.get(key)
        if attachment is None:
            return
        driver = attachment.spec.attacher
        if self._drivers.has_sidecars(driver):
            return
        is_ours = finalizers.has(attachment, finalizer(driver))
        is_deleted = is_terminating(attachment)
        if (is_deleted and not is_ours) or (attachment.status.attached and not is_deleted):
            return
        volume = self._volumes.get(Key("", attachment.spec.source.persistent_volume_name))
        node = pick(self._drivers.nodes(driver), affinity_terms(volume) if volume is not None else None)
        if node is None:
            if is_ours:
                raise errors.Unavailable(f"no ready node with driver {driver} reaches the volume")
            return
        status = VolumeAttachmentStatus()
        try:
            if is_deleted:
                await self._detach(attachment, volume, node)
                await finalizers.remove(self._api.volumeattachments, attachment, finalizer(driver))
                return
            if volume is None:
                return
            attachment, context = await self._attach(attachment, volume, node)
            status.attached = True
            status.attachment_metadata.update(context)
        except errors.Conflict:
            raise
        except errors.ApiError as error:
            status.CopyFrom(attachment.status)
            problem = status.detach_error if is_deleted else status.attach_error
            problem.message = error.message[:MESSAGE_CHARACTERS_MAX]
            problem.time.CopyFrom(to_timestamp(self._clock.now(), whole_seconds=True))
            await write_status(self._api.volumeattachments, attachment, status, field_manager=MANAGER, any_version=True)
            raise
        await write_status(self._api.volumeattachments, attachment, status, field_manager=MANAGER, any_version=True)

    async def _attach(
        self, attachment: VolumeAttachment, volume: PersistentVolume, node: DriverNode
    ) -> tuple[VolumeAttachment, dict[str, str]]:
        """Attach a volume; return the attachment as written, and what the driver tells the node."""
        driver, capabilities = attachment.spec.attacher, await self._drivers.capabilities(node)
        target = self._drivers.node(driver, attachment.spec.node_name)
        if _RPC.PUBLISH_UNPUBLISH_VOLUME not in capabilities:
            return attachment, {}
        if target is None:
            raise errors.FailedPrecondition(f"node {attachment.spec.node_name} does not run driver {driver}")
        source = volume.spec.persistent_volume_source.csi
        if not finalizers.has(attachment, finalizer(driver)):
            # Before the call, which may succeed although its response is lost.
            attachment.metadata.finalizers.append(finalizer(driver))
            attachment.metadata.annotations[NODE_ID] = target.node_id
            attachment.metadata.annotations[HANDLE] = source.volume_handle
            attachment = await self._api.volumeattachments.update(attachment, field_manager=MANAGER)
        capability = capability_of(volume, capabilities)
        request = csi.ControllerPublishVolumeRequest(
            volume_id=source.volume_handle,
            node_id=target.node_id,
            volume_capability=capability,
            readonly=source.read_only,
            secrets=await self._drivers.secrets(source.controller_publish_secret_ref),
            volume_context=source.volume_attributes,
        )
        answer = await self._drivers.call(
            node, "Controller/ControllerPublishVolume", request, csi.ControllerPublishVolumeResponse
        )
        log.info("volume attached", volume=volume.metadata.name, node=target.name)
        return attachment, dict(answer.publish_context)

    async def _detach(self, attachment: VolumeAttachment, volume: PersistentVolume | None, node: DriverNode) -> None:
        secret = volume.spec.persistent_volume_source.csi.controller_publish_secret_ref if volume is not None else None
        request = csi.ControllerUnpublishVolumeRequest(
            volume_id=attachment.metadata.annotations.get(HANDLE, ""),
            node_id=attachment.metadata.annotations.get(NODE_ID, ""),
            secrets=await self._drivers.secrets(secret),
        )
        await self._drivers.call(
            node, "Controller/ControllerUnpublishVolume", request, csi.ControllerUnpublishVolumeResponse
        )
        name = attachment.spec.source.persistent_volume_name
        log.info("volume detached", volume=name, node=attachment.spec.node_name)


def _is_changed(old: VolumeAttachment | None, new: VolumeAttachment | None) -> bool:
    """Return whether there is something new to do. Our own error in the status must not cut the retry delay short."""
    if old is None or new is None:
        return True
    return is_terminating(old) != is_terminating(new)
