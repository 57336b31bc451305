"""The pods of movers and of users' checks. A mover runs the programs of its node, so no image is built or pulled."""

from __future__ import annotations

import json
from collections.abc import Sequence
from pathlib import Path

from steersman.core.v1 import Pod, VolumeSource

from addons.backup import plain_data
from addons.backup.model import OBJECTS_ACCOUNT, Claim, Method, MoverPaths, VerifySpec
from addons.backup.mover.volumes import CAPABILITIES_TO_RESTORE, CAPABILITIES_TO_SAVE
from addons.backup.plan.values import MoverSettings
from addons.backup.protocol import TASK_VARIABLE, Operation, Task

CERTIFICATES = Path("/etc/ssl/certs")
# Linux limits each environment variable to 128 KiB.
VARIABLE_CHARACTERS_MAX = 100_000
_READERS = (Operation.READ_INDEX, Operation.RESTORE, Operation.RESTORE_OBJECTS)
_CAPABILITIES = {Operation.BACKUP: CAPABILITIES_TO_SAVE, Operation.RESTORE: CAPABILITIES_TO_RESTORE}
_PATHS = MoverPaths()


def mover_pod(settings: MoverSettings, task: Task, volumes: Sequence[str]) -> Pod:
    """Return a pod without metadata. `volumes` names a temporary claim for each claim of the task, or is empty."""
    pod = _pod("mover", settings.image, [settings.python, "-m", "addons.backup.mover.program"])
    container = pod.spec.containers[0]
    container.image_pull_policy = "Never"
    container.security_context.capabilities.add.extend(_CAPABILITIES.get(task.action, ()))
    # The node agent would expand $(NAME).
    text = json.dumps(plain_data.encode(task)).replace("$", "\\u0024")
    for start in range(0, len(text), VARIABLE_CHARACTERS_MAX):
        container.env.add(name=f"{TASK_VARIABLE}_{start:08}", value=text[start : start + VARIABLE_CHARACTERS_MAX])
    for directory in (*settings.directories, *([CERTIFICATES] if "s3" in task.repository else [])):
        _mount(pod, directory, is_read_only=True).host_path.path = str(directory)
    secret = _mount(pod, _PATHS.secret, is_read_only=True).secret
    secret.secret_name = task.repository["secretName"]
    secret.default_mode = 0o400
    # The mover reports a missing Secret at once, whereas a required one would keep the pod pending.
    secret.optional = True
    if "directory" in task.repository:
        host_path = _mount(pod, _PATHS.repository, is_read_only=task.action in _READERS).host_path
        host_path.path = task.repository["directory"]
        host_path.type = "Directory"
    _mount_claims(pod, task.claims, volumes, is_read_only=task.action is Operation.BACKUP)
    if task.action in (Operation.SAVE_OBJECTS, Operation.RESTORE_OBJECTS):
        pod.spec.service_account_name = OBJECTS_ACCOUNT
        pod.spec.automount_service_account_token = True
    return pod


def check_pod(spec: VerifySpec, claims: Sequence[Claim], volumes: Sequence[str]) -> Pod:
    """Return a pod that runs the user's command on scratch volumes. It has neither a token nor the repository."""
    pod = _pod("check", spec.image, spec.command)
    pod.spec.active_deadline_seconds = spec.timeout_seconds
    container = pod.spec.containers[0]
    container.termination_message_policy = "FallbackToLogsOnError"
    container.env.add(name="VOLUMES", value=" ".join(str(_PATHS.of(each)) for each in claims))
    if spec.run_as_user is not None:
        container.security_context.run_as_user = spec.run_as_user
    _mount_claims(pod, claims, volumes, is_read_only=False)
    return pod


def _pod(name: str, image: str, command: Sequence[str]) -> Pod:
    pod = Pod()
    pod.spec.restart_policy = "Never"
    pod.spec.automount_service_account_token = False
    pod.spec.enable_service_links = False
    pod.spec.termination_grace_period_seconds = 1
    container = pod.spec.containers.add(name=name, image=image, command=command)
    container.resources.requests["cpu"] = "10m"
    container.resources.requests["memory"] = "64Mi"
    container.security_context.allow_privilege_escalation = False
    return pod


def _mount_claims(pod: Pod, claims: Sequence[Claim], volumes: Sequence[str], *, is_read_only: bool) -> None:
    for claim, name in zip(claims, volumes, strict=False):
        source = _mount(pod, _PATHS.of(claim), is_read_only=is_read_only, is_device=claim.volume_mode == "Block")
        source.persistent_volume_claim.claim_name = name
        # A live volume is staged for the pods that write to it.
        source.persistent_volume_claim.read_only = is_read_only and claim.method is Method.SNAPSHOT


def _mount(pod: Pod, path: Path, *, is_read_only: bool, is_device: bool = False) -> VolumeSource:
    """Add a volume to a pod and its container; return its source, which is still empty."""
    volume = pod.spec.volumes.add(name=f"volume-{len(pod.spec.volumes)}")
    if is_device:
        pod.spec.containers[0].volume_devices.add(name=volume.name, device_path=str(path))
    else:
        pod.spec.containers[0].volume_mounts.add(name=volume.name, mount_path=str(path), read_only=is_read_only)
    return volume.volume_source
