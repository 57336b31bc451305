"""Static pods: converts manifests to pods of this node, and to their mirrors."""

from __future__ import annotations

import hashlib

from google.protobuf.message import Message
from steersman.core.v1.node_pb2 import Node
from steersman.core.v1.pod_pb2 import Pod
from steersman.errors import FieldViolation
from steersman.messages.codec import is_map
from steersman.rules.defaults import pod as defaults
from steersman.rules.pods.static_pods import HASH, MIRROR, SOURCE
from steersman.rules.validation import names
from steersman.rules.validation.limits import SYSTEM_PRIORITIES
from steersman.rules.validation.pods import pod as validation

from nodeagent.pod.config.volume_files import referenced

NAME_CHARACTERS_MAX = 253
API_VOLUMES = ("persistent_volume_claim", "ephemeral")
# By message, the fields whose defaults are part of a static pod's UID: the defaults of 0.1.1. Never add one. The
# UID of an unchanged manifest would change, and the upgrade would restart its pod.
_HASHED_DEFAULTS = {
    "PodSpec": "restart_policy dns_policy scheduler_name termination_grace_period_seconds security_context "
    "enable_service_links",
    "Container": "image_pull_policy termination_message_path termination_message_policy resources",
    "ResourceRequirements": "requests",
    "ContainerPort": "protocol host_port",
    "ObjectFieldSelector": "api_version",
    "Probe": "timeout_seconds period_seconds success_threshold failure_threshold",
    "HTTPGetAction": "path scheme",
    "GRPCAction": "service",
    "TopologySpreadConstraint": "node_affinity_policy node_taints_policy",
    "Volume": "volume_source",
    "VolumeSource": "empty_dir",
    "DownwardAPIVolumeSource": "default_mode",
    "ProjectedVolumeSource": "default_mode",
    "SecretVolumeSource": "default_mode",
    "ConfigMapVolumeSource": "default_mode",
    "ServiceAccountTokenProjection": "expiration_seconds",
    "PodCertificateProjection": "max_expiration_seconds",
    "ImageVolumeSource": "pull_policy",
    "HostPathVolumeSource": "type",
    "ISCSIVolumeSource": "iscsi_interface",
    "RBDVolumeSource": "pool user keyring",
    "ScaleIOVolumeSource": "storage_mode fs_type",
    "AzureDiskVolumeSource": "caching_mode kind fs_type read_only",
}


def violations(obj: Pod) -> list[FieldViolation]:
    """Return why an object of a manifest cannot be a static pod. It must have its defaults."""
    found: list[FieldViolation] = []
    if not obj.metadata.name:
        found.append(FieldViolation("metadata.name", "required"))
    found += [*validation.validate(obj), *validation.created(obj)]
    found += names.labels("metadata.labels", obj.metadata.labels)
    if obj.spec.service_account_name:
        found.append(FieldViolation("spec.serviceAccountName", "a static pod has no service account"))
    config_maps, secrets = referenced(obj)
    for kind, values in (("ConfigMap", config_maps), ("Secret", secrets)):
        found += [
            FieldViolation("spec", f"a static pod cannot use {kind} {value!r}: it runs without the apiserver")
            for value in sorted(values)
        ]
    for index, volume in enumerate(obj.spec.volumes):
        if any(volume.volume_source.HasField(each) for each in API_VOLUMES):
            found.append(FieldViolation(f"spec.volumes[{index}]", "a static pod cannot use volume claims"))
    return found


def with_defaults(obj: Pod) -> Pod:
    """Return a pod of a manifest with the defaults that the apiserver would set."""
    pod = Pod()
    pod.CopyFrom(obj)
    pod.metadata.namespace = pod.metadata.namespace or "default"
    defaults.pod(pod.spec)
    return pod


def static_pod(obj: Pod, node_name: str, source: str) -> Pod:
    """Return the pod that the node runs. Its UID changes with its content, so a changed manifest is another pod.

    Args:
        obj: a valid pod as its manifest has it, without defaults.
        node_name: name of the node.
        source: path of the manifest.
    """
    pod, hashed = with_defaults(obj), with_defaults(obj)
    _clear_later_defaults(hashed.spec, obj.spec)
    for each in (pod, hashed):
        _bind(each, node_name)
    digest = hashlib.sha256(f"{node_name}\0{source}\0".encode() + hashed.SerializeToString(deterministic=True))
    metadata = pod.metadata
    metadata.uid = digest.hexdigest()[:32]
    metadata.annotations[HASH] = metadata.uid
    metadata.annotations[SOURCE] = "file"
    return pod


def _clear_later_defaults(defaulted: Message, given: Message) -> None:
    """Clear the fields that the manifest does not set, except for `_HASHED_DEFAULTS`."""
    own = {field.name for field, _ in given.ListFields()}
    for field, value in defaulted.ListFields():
        if field.name not in own and field.name not in _HASHED_DEFAULTS.get(defaulted.DESCRIPTOR.name, "").split():
            defaulted.ClearField(field.name)
        elif field.message_type is not None and not is_map(field):
            before = getattr(given, field.name)
            for pair in zip(value, before, strict=False) if field.is_repeated else [(value, before)]:
                _clear_later_defaults(*pair)


def _bind(pod: Pod, node_name: str) -> None:
    """Make the pod of a manifest a pod of this node."""
    pod.ClearField("status")
    metadata = pod.metadata
    # Files of several nodes may have the same names.
    metadata.name = f"{metadata.name}-{node_name}"[:NAME_CHARACTERS_MAX]
    pod.spec.node_name = node_name
    if pod.spec.priority_class_name in SYSTEM_PRIORITIES:
        # The apiserver sets the priority of other pods. These classes exist in every cluster.
        pod.spec.priority = SYSTEM_PRIORITIES[pod.spec.priority_class_name]
    pod.spec.tolerations.add(operator="Exists", effect="NoExecute")


def mirror_of(pod: Pod, node: Node | None) -> Pod:
    """Return the object that shows a static pod in the apiserver."""
    mirror = Pod()
    mirror.CopyFrom(pod)
    mirror.ClearField("status")
    mirror.metadata.ClearField("uid")
    mirror.metadata.ClearField("resource_version")
    mirror.metadata.annotations[MIRROR] = pod.metadata.uid
    if node is not None:
        owner = mirror.metadata.owner_references.add(api_version="v1", kind="Node", name=node.metadata.name)
        owner.uid = node.metadata.uid
        owner.controller = True
    return mirror
