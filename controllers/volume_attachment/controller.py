"""Controller for attachments: creates and deletes VolumeAttachments as pods come and go."""

from __future__ import annotations

from collections.abc import Iterable

from steersman import errors
from steersman.controller.informer import Key
from steersman.controller.manager import Manager
from steersman.controller.workqueue import WorkQueue
from steersman.core.v1.node_pb2 import Node
from steersman.core.v1.persistent_volume_claim_pb2 import PersistentVolumeClaim
from steersman.core.v1.persistent_volume_pb2 import PersistentVolume
from steersman.core.v1.pod_pb2 import Pod
from steersman.rules.nodes.heartbeats import FAILOVER, FENCED
from steersman.storage.v1.csi_driver_pb2 import CSIDriver
from steersman.storage.v1.volume_attachment_pb2 import VolumeAttachment

from controllers.objects import last_known
from controllers.persistent_volume.provisioner import BY_VOLUME, attached_volume
from controllers.volume_attachment import plan as planning
from controllers.volume_attachment.plan import Attach, Detach, Mark
from controllers.volume_protection import BY_CLAIM, claim_keys, claims_of

MANAGER = "attachdetach-controller"
_BY_NODE = "attached node"


def _attached_node(attachment: VolumeAttachment) -> list[str]:
    return [attachment.spec.node_name]


def needs_attaching(driver: CSIDriver | None) -> bool:
    """Return whether volumes of a CSIDriver need a VolumeAttachment; without the object they do."""
    return driver is None or not driver.spec.HasField("attach_required") or driver.spec.attach_required


class AttachmentController:
    """Attaches and detaches volumes; one key per PersistentVolume."""

    def __init__(self, manager: Manager) -> None:
        self._api = manager.api
        self._recorder = manager.recorder
        self._volumes = manager.informer(PersistentVolume)
        self._claims = manager.informer(PersistentVolumeClaim)
        self._pods = manager.informer(Pod)
        self._nodes = manager.informer(Node)
        self._drivers = manager.informer(CSIDriver)
        self._attachments = manager.informer(VolumeAttachment)
        self._pods.add_index(BY_CLAIM, claim_keys)
        self._attachments.add_index(BY_VOLUME, attached_volume)
        self._attachments.add_index(_BY_NODE, _attached_node)
        manager.reconciler(
            PersistentVolume,
            watches={
                Pod: self._volumes_of_pod,
                PersistentVolumeClaim: self._volume_of_claim,
                VolumeAttachment: lambda old, new: [Key("", attached_volume(last_known(old, new))[0])],
                Node: self._volumes_of_node,
            },
            name="attachdetach",
            queue=WorkQueue(retry_base_s=0.05, retry_limit_s=10.0),
        )(self.reconcile)

    def _volumes_of_pod(self, old: Pod | None, new: Pod | None) -> Iterable[Key]:
        names = {name for pod in (old, new) if pod is not None for name in claims_of(pod)}
        namespace = last_known(old, new).metadata.namespace
        for name in sorted(names):
            claim = self._claims.shared.get(Key(namespace, name))
            if claim is not None and claim.spec.volume_name:
                yield Key("", claim.spec.volume_name)

    @staticmethod
    def _volume_of_claim(old: PersistentVolumeClaim | None, new: PersistentVolumeClaim | None) -> Iterable[Key]:
        claim = last_known(old, new)
        return [Key("", claim.spec.volume_name)] if claim.spec.volume_name else []

    def _volumes_of_node(self, old: Node | None, new: Node | None) -> Iterable[Key]:
        """Return the volumes that are attached to a changed node, and those that wait for one of them."""
        name = last_known(old, new).metadata.name
        for attachment in self._attachments.shared.by_index(_BY_NODE, name):
            yield Key("", attachment.spec.source.persistent_volume_name)

    async def reconcile(self, key: Key) -> None:
        """Attach a volume to the nodes of its pods, and detach it from others."""
        volume = self._volumes.get(key)
        if volume is None or not volume.spec.persistent_volume_source.HasField("csi"):
            return
        attachments = self._attachments.by_index(BY_VOLUME, key.name)
        driver = self._drivers.shared.get(Key("", volume.spec.persistent_volume_source.csi.driver))
        pods = self._pods_with(volume) if needs_attaching(driver) else []
        if not pods and not attachments:
            return
        names = {pod.spec.node_name for pod in pods} | {each.spec.node_name for each in attachments}
        nodes = {name: node for name in names if (node := self._nodes.shared.get(Key("", name))) is not None}
        for action in planning.plan(volume, pods, attachments, nodes):
            if isinstance(action, Attach):
                await self._attach(volume, action)
            elif isinstance(action, Detach):
                await self._detach(action)
            elif isinstance(action, Mark):
                await self._mark(action)
            else:
                self._recorder.event(action.pod, "Warning", "FailedAttachVolume", action.message)

    def _pods_with(self, volume: PersistentVolume) -> list[Pod]:
        reference = volume.spec.claim_ref
        claim = self._claims.shared.get(Key(reference.namespace, reference.name))
        if claim is None or claim.metadata.uid != reference.uid or claim.spec.volume_name != volume.metadata.name:
            return []
        return self._pods.by_index(BY_CLAIM, f"{reference.namespace}/{reference.name}")

    async def _attach(self, volume: PersistentVolume, action: Attach) -> None:
        attachment = VolumeAttachment()
        attachment.metadata.name = action.name
        if action.is_fenced:
            attachment.metadata.annotations[FAILOVER] = FENCED
        attachment.spec.attacher = volume.spec.persistent_volume_source.csi.driver
        attachment.spec.node_name = action.node
        attachment.spec.source.persistent_volume_name = volume.metadata.name
        try:
            await self._api.volumeattachments.create(attachment, field_manager=MANAGER)
        except errors.AlreadyExists as error:
            # It may be that of a deleted volume. Its deletion enqueues this one.
            raise errors.Conflict(error.message) from error

    async def _detach(self, action: Detach) -> None:
        try:
            await self._api.volumeattachments.delete(action.name)
        except errors.NotFound:
            return

    async def _mark(self, action: Mark) -> None:
        def change(found: VolumeAttachment) -> None:
            found.metadata.annotations.pop(FAILOVER, None)
            if action.is_fenced:
                found.metadata.annotations[FAILOVER] = FENCED

        try:
            await self._api.volumeattachments.modify(action.name, change, field_manager=MANAGER)
        except errors.NotFound:
            return
