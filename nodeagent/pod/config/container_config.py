"""CRI configuration of containers."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from pathlib import Path

import cri
from steersman.core.v1.container_pb2 import Container
from steersman.core.v1.pod_pb2 import Pod
from steersman.core.v1.security_pb2 import SecurityContext

from nodeagent.pod import resize, resources
from nodeagent.pod.config import cri_labels, env
from nodeagent.pod.config.errors import PodConfigError
from nodeagent.pod.config.sandbox_config import app_armor, linux_resources, namespaces, seccomp, selinux
from nodeagent.pod.plan import grace_of

TERMINATION_MESSAGE_PATH = "/dev/termination-log"

# Parts of /proc and /sys that a container must not see or change unless it is privileged.
MASKED_PATHS = (
    "/proc/asound",
    "/proc/acpi",
    "/proc/interrupts",
    "/proc/kcore",
    "/proc/keys",
    "/proc/latency_stats",
    "/proc/timer_list",
    "/proc/timer_stats",
    "/proc/sched_debug",
    "/proc/scsi",
    "/sys/firmware",
    "/sys/devices/virtual/powercap",
)
READONLY_PATHS = ("/proc/bus", "/proc/fs", "/proc/irq", "/proc/sys", "/proc/sysrq-trigger")


@dataclass(frozen=True)
class ContainerInputs:
    """Inputs of a container's configuration that depend on the node.

    Attributes:
        attempt: its restart count.
        image_id: the image's id in the runtime.
        environment: all variables, in order.
        mounts: mounted files and directories of the node.
        memory_bytes: memory of the node, for the OOM score.
        target_id: container whose PID namespace it shares; empty: as defined by the pod.
        devices: devices of the node.
        annotations: further annotations for the runtime.
        image_user: default user of the image: its id or name.
        seccomp_profiles: folder of the node's seccomp profiles.
        has_cgroup_v2: whether the node has cgroup v2.
        masked_paths: paths of the node's hardware to hide, besides `MASKED_PATHS`.
    """

    attempt: int
    image_id: str
    environment: Mapping[str, str]
    mounts: Sequence[cri.Mount]
    memory_bytes: int
    target_id: str = ""
    devices: Sequence[cri.Device] = ()
    annotations: Mapping[str, str] = field(default_factory=dict)
    image_user: int | str = 0
    seccomp_profiles: Path = field(default_factory=Path)
    has_cgroup_v2: bool = False
    masked_paths: Sequence[str] = ()


def log_path(name: str, attempt: int) -> str:
    """Return the path of the container's log, relative to the pod's log directory."""
    return f"{name}/{attempt}.log"


def build_container_config(pod: Pod, container: Container, place: ContainerInputs) -> cri.ContainerConfig:
    """Return the CRI configuration of a container."""
    values = place.environment
    config = cri.ContainerConfig(
        metadata=cri.ContainerMetadata(name=container.name, attempt=place.attempt),
        image=cri.ImageSpec(image=place.image_id, user_specified_image=container.image),
        command=[env.expand(each, values) for each in container.command],
        args=[env.expand(each, values) for each in container.args],
        working_dir=container.working_dir,
        envs=[cri.KeyValue(key=key, value=value.encode(errors="surrogateescape")) for key, value in values.items()],
        mounts=place.mounts,
        devices=place.devices,
        labels={
            cri_labels.POD_NAME: pod.metadata.name,
            cri_labels.POD_NAMESPACE: pod.metadata.namespace,
            cri_labels.POD_UID: pod.metadata.uid,
            cri_labels.CONTAINER_NAME: container.name,
        },
        annotations={
            cri_labels.CONTAINER_HASH: cri_labels.container_hash(container),
            cri_labels.CONTAINER_RESOURCES: resize.encode(container.resources),
            cri_labels.RESTART_COUNT: str(place.attempt),
            cri_labels.TERMINATION_MESSAGE_PATH: container.termination_message_path or TERMINATION_MESSAGE_PATH,
            cri_labels.TERMINATION_MESSAGE_POLICY: container.termination_message_policy or "File",
            cri_labels.POD_TERMINATION_GRACE: str(grace_of(pod)),
            **place.annotations,
        },
        log_path=log_path(container.name, place.attempt),
        stdin=container.stdin,
        stdin_once=container.stdin_once,
        tty=container.tty,
    )
    config.linux.resources.CopyFrom(allotted(pod, container, place.memory_bytes, has_cgroup_v2=place.has_cgroup_v2))
    _secure(config, pod, container.security_context, place)
    if place.target_id:
        options = config.linux.security_context.namespace_options
        options.pid, options.target_id = cri.TARGET, place.target_id
    return config


def allotted(
    pod: Pod, container: Container, memory_bytes: int, *, has_cgroup_v2: bool = False
) -> cri.LinuxContainerResources:
    """Return the CRI resources of a container on a node with `memory_bytes` of memory."""
    found = linux_resources(resources.container_limits(container, pod))
    found.oom_score_adj = resources.oom_score_adj(pod, container, memory_bytes)
    if has_cgroup_v2:
        # An OOM kill takes all processes of the container, so that none runs on without its workers.
        found.unified["memory.oom.group"] = "1"
    return found


def _secure(config: cri.ContainerConfig, pod: Pod, context: SecurityContext, place: ContainerInputs) -> None:
    """Set the security context: the container's fields override the pod's."""
    security = config.linux.security_context
    around = pod.spec.security_context
    security.privileged = context.privileged
    security.capabilities.add_capabilities.extend(context.capabilities.add)
    security.capabilities.drop_capabilities.extend(context.capabilities.drop)
    security.namespace_options.CopyFrom(namespaces(pod))
    user = user_of(pod, context)
    if user is not None:
        security.run_as_user.value = user
    if context.HasField("run_as_group"):
        security.run_as_group.value = context.run_as_group
    elif around.HasField("run_as_group"):
        security.run_as_group.value = around.run_as_group
    if user is None and security.HasField("run_as_group"):
        # The runtime refuses a group without a user.
        if isinstance(place.image_user, str):
            security.run_as_username = place.image_user
        else:
            security.run_as_user.value = place.image_user
    security.readonly_rootfs = context.read_only_root_filesystem
    security.no_new_privs = context.HasField("allow_privilege_escalation") and not context.allow_privilege_escalation
    security.supplemental_groups.extend(around.supplemental_groups)
    if around.HasField("fs_group"):
        security.supplemental_groups.append(around.fs_group)
    if around.supplemental_groups_policy == "Strict":
        security.supplemental_groups_policy = cri.Strict
    profile = None
    if context.HasField("seccomp_profile"):
        profile = context.seccomp_profile
    elif around.HasField("seccomp_profile"):
        profile = around.seccomp_profile
    security.seccomp.CopyFrom(seccomp(profile, place.seccomp_profiles))
    for owner in (around, context):
        # The container's own variables come last and override the others.
        if owner.HasField("app_armor_profile"):
            security.apparmor.CopyFrom(app_armor(owner.app_armor_profile))
        if owner.HasField("se_linux_options"):
            security.selinux_options.CopyFrom(selinux(owner.se_linux_options))
    if not context.privileged:
        # Also for procMount Unmasked, which is safe only in a user namespace: there is none.
        security.masked_paths.extend([*MASKED_PATHS, *place.masked_paths])
        security.readonly_paths.extend(READONLY_PATHS)


def user_of(pod: Pod, context: SecurityContext) -> int | None:
    """Return the user id from the security context; None leaves it to the image."""
    if context.HasField("run_as_user"):
        return context.run_as_user
    if pod.spec.security_context.HasField("run_as_user"):
        return pod.spec.security_context.run_as_user
    return None


def check_user(pod: Pod, container: Container, image_uid: int | None, image_user: str) -> None:
    """Raise an error for runAsNonRoot if the container would run as root, or if its user cannot be determined.

    Raises:
        PodConfigError: the container could run as root although runAsNonRoot is set.
    """
    context = container.security_context
    if context.HasField("run_as_non_root"):
        required = context.run_as_non_root
    else:
        required = pod.spec.security_context.run_as_non_root
    if not required:
        return
    user = user_of(pod, context)
    if user is not None:
        if user == 0:
            raise PodConfigError("container's runAsUser breaks non-root policy")
        return
    if image_user and image_uid is None:
        raise PodConfigError(
            f"container has runAsNonRoot and image has non-numeric user ({image_user}), cannot verify user is non-root"
        )
    if not image_uid:
        raise PodConfigError("container has runAsNonRoot and image will run as root")
