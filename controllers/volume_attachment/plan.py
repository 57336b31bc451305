"""Decides to which nodes a volume is attached.

A volume that one node may use is attached to the next node only after it was detached from the last one. It is detached
when its node has unmounted it, or certainly runs no pod with it:

    node                               volume of deleted pods
    responds                           is detached when the node has unmounted it
    does not exist, or out of service  is detached at once
    unreachable                        is detached at once if its pods were fenced, otherwise stays attached
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import TYPE_CHECKING

from steersman.rules.conditions import condition, is_terminating
from steersman.rules.nodes.failover import OUT_OF_SERVICE, SHARED_ACCESS_MODES
from steersman.rules.nodes.heartbeats import FAILOVER, FENCED, is_fenced
from steersman.rules.volumes.csi_volumes import attachment_name, unique_name

from controllers.pod_gc.plan import is_out_of_service

if TYPE_CHECKING:
    from steersman.core.v1 import Node, PersistentVolume, Pod
    from steersman.storage.v1 import VolumeAttachment


@dataclass(frozen=True)
class Attach:
    """Attach the volume to a node.

    Attributes:
        node: the node.
        name: name of the VolumeAttachment.
        is_fenced: the node stops all pods with the volume when it loses the control plane.
    """

    node: str
    name: str
    is_fenced: bool


@dataclass(frozen=True)
class Detach:
    """Delete the VolumeAttachment of this name."""

    name: str


@dataclass(frozen=True)
class Mark:
    """Record in a VolumeAttachment whether all its pods are fenced."""

    name: str
    is_fenced: bool


@dataclass(frozen=True)
class Wait:
    """Tell a pod why the volume is not attached to its node."""

    pod: Pod
    message: str


Action = Attach | Detach | Mark | Wait


def plan(
    volume: PersistentVolume, pods: Sequence[Pod], attachments: Sequence[VolumeAttachment], nodes: Mapping[str, Node]
) -> list[Action]:
    """Return the changes for a PersistentVolume of a CSI driver whose volumes need attaching.

    Args:
        volume: the volume.
        pods: the pods on nodes that use it and have not finished.
        attachments: its VolumeAttachments.
        nodes: the nodes of both, by name, if they exist.
    """
    source = volume.spec.persistent_volume_source.csi
    users: dict[str, list[Pod]] = {}
    for pod in sorted(pods, key=lambda pod: (pod.metadata.creation_timestamp.seconds, pod.metadata.name)):
        users.setdefault(pod.spec.node_name, []).append(pod)
    actions: list[Action] = []
    for each in attachments:
        using = users.get(each.spec.node_name)
        if using:
            if is_marked(each) != all(map(is_fenced, using)):
                actions.append(Mark(each.metadata.name, not is_marked(each)))
        elif not is_terminating(each) and may_detach(each, nodes.get(each.spec.node_name), volume):
            actions.append(Detach(each.metadata.name))
    attached = {each.spec.node_name for each in attachments}
    is_shared = bool(SHARED_ACCESS_MODES & {*volume.spec.access_modes})
    for node, using in users.items():
        if node in attached or node not in nodes:
            continue
        if attached and not is_shared:
            others = ", ".join(sorted(attached))
            actions += [Wait(pod, _reason(volume, others, attachments, nodes)) for pod in using]
            continue
        attached.add(node)
        name = attachment_name(source.driver, source.volume_handle, node)
        actions.append(Attach(node, name, all(map(is_fenced, using))))
    return actions


def is_marked(attachment: VolumeAttachment) -> bool:
    """Return whether all pods with the volume on that node were fenced."""
    return attachment.metadata.annotations.get(FAILOVER) == FENCED


def may_detach(attachment: VolumeAttachment, node: Node | None, volume: PersistentVolume) -> bool:
    """Return whether no process of a node writes to a volume whose pods there are deleted."""
    if node is None or is_out_of_service(node):
        return True
    source = volume.spec.persistent_volume_source.csi
    if unique_name(source.driver, source.volume_handle) not in node.status.volumes_in_use:
        return True
    # The control plane removes a fenced pod from a lost node only after the node has stopped it.
    return _is_lost(node) and is_marked(attachment)


def _is_lost(node: Node) -> bool:
    ready = condition(node, "Ready")
    return ready is not None and ready.status == "Unknown"


def _reason(
    volume: PersistentVolume, others: str, attachments: Sequence[VolumeAttachment], nodes: Mapping[str, Node]
) -> str:
    text = f'Multi-Attach error for volume "{volume.metadata.name}": it is still attached to node {others}'
    lost = [
        each.spec.node_name
        for each in attachments
        if (node := nodes.get(each.spec.node_name)) is not None and _is_lost(node) and not is_marked(each)
    ]
    if lost:
        text += (
            f", which does not respond. If it is off, taint it: steer taint node {lost[0]} {OUT_OF_SERVICE}=:NoExecute"
        )
    return text
