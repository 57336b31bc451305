"""Fields of pods that are stored and have no effect. Writers get a warning for each that they set."""

from __future__ import annotations

from collections.abc import Iterator
from functools import cache
from typing import TYPE_CHECKING

from google.protobuf.message import Message
from steersman.messages.codec import is_map

if TYPE_CHECKING:
    from google.protobuf.descriptor import FieldDescriptor
    from steersman.core.v1 import PodSpec

_LINUX = "every node runs Linux"
_FILE_OWNER = "the files belong to root"

# The consequence, by the message's name and the field.
WITHOUT_EFFECT = {
    ("PodSpec", "resource_claims"): "dynamic resources are not allocated",
    ("PodSpec", "host_users"): "no user namespace is created",
    ("PodSpec", "os"): _LINUX,
    ("PodSpec", "eviction_responders"): "evictions are not announced",
    ("PodSpec", "scheduling_group"): (
        "the size of a group is read from a label; without it, pods are scheduled individually"
    ),
    ("PodSecurityContext", "windows_options"): _LINUX,
    ("SecurityContext", "windows_options"): _LINUX,
    ("PodSecurityContext", "se_linux_change_policy"): "volumes are relabelled file by file",
    ("VolumeMount", "recursive_read_only"): "mounts inside of the volume can be writable",
    ("VolumeMount", "bind_mount_options"): "the volume is mounted with its own options",
    ("ConfigMapVolumeSource", "default_user"): _FILE_OWNER,
    ("SecretVolumeSource", "default_user"): _FILE_OWNER,
    ("DownwardAPIVolumeSource", "default_user"): _FILE_OWNER,
    ("ProjectedVolumeSource", "default_user"): _FILE_OWNER,
    ("ClusterTrustBundleProjection", "user"): _FILE_OWNER,
    ("PodCertificateProjection", "user"): _FILE_OWNER,
}
# Fields that have no effect with one value.
VALUES_WITHOUT_EFFECT = {
    ("SecurityContext", "proc_mount", "Unmasked"): "parts of /proc stay masked without a user namespace",
}
SUPPORTED_VOLUMES = frozenset(
    {
        "config_map",
        "csi",
        "downward_api",
        "empty_dir",
        "ephemeral",
        "host_path",
        "image",
        "nfs",
        "persistent_volume_claim",
        "projected",
        "secret",
    }
)


def warnings(spec: PodSpec) -> list[str]:
    """Return a warning for each field of a pod's spec that is set and has no effect."""
    return list(_walk(spec, "spec"))


def _walk(message: Message, path: str) -> Iterator[str]:
    name = message.DESCRIPTOR.name
    for field, value in message.ListFields():
        if not _may_warn(field):
            continue
        here = f"{path}.{field.json_name}" if field.name != "volume_source" else path
        if (name, field.name) in WITHOUT_EFFECT:
            yield f"{here}: {WITHOUT_EFFECT[name, field.name]}"
        elif isinstance(value, str) and (name, field.name, value) in VALUES_WITHOUT_EFFECT:
            yield f"{here}: {VALUES_WITHOUT_EFFECT[name, field.name, value]}"
        elif name == "VolumeSource" and field.name not in SUPPORTED_VOLUMES:
            yield f"{here}: volumes of this type are not mounted"
        elif isinstance(value, Message):
            yield from _walk(value, here)
        elif field.message_type is not None:
            for index, each in enumerate(value):
                yield from _walk(each, f"{here}[{index}]")


@cache
def _may_warn(field: FieldDescriptor) -> bool:
    """Return whether a field, or any field inside of it, can be without effect."""
    owner = field.containing_type.name if field.containing_type else ""
    if any(key[:2] == (owner, field.name) for key in (*WITHOUT_EFFECT, *VALUES_WITHOUT_EFFECT)):
        return True
    if owner == "VolumeSource" and field.name not in SUPPORTED_VOLUMES:
        return True
    return field.message_type is not None and not is_map(field) and any(map(_may_warn, field.message_type.fields))
