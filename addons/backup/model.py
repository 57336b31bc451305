"""The objects of definitions.yaml, and the tasks and results of movers, as plain data."""

from __future__ import annotations

from typing import Literal, Required, TypedDict

GROUP = "backup.steersman.io"
# Only administrators can read Secrets and start pods here.
NAMESPACE = "kube-system"
OWNER_LABEL, STEP_LABEL, SCHEDULE_LABEL = f"{GROUP}/owner", f"{GROUP}/step", f"{GROUP}/schedule"
COMMAND_ANNOTATION, CONTAINER_ANNOTATION = f"{GROUP}/command", f"{GROUP}/container"
RESTORE_ANNOTATION = f"{GROUP}/restore-uid"

# Phases of Backups and Restores.
PENDING, RUNNING, COMPLETED, PARTIALLY_FAILED, FAILED = "Pending", "Running", "Completed", "PartiallyFailed", "Failed"
EXPIRED, DELETING = "Expired", "Deleting"
FINISHED = (COMPLETED, PARTIALLY_FAILED, FAILED)
# Further phases of their claims.
COPYING, STAGED, SKIPPED = "Copying", "Staged", "Skipped"


class StepFailed(Exception):
    """A step of a backup or restore cannot succeed. The message has the cause and the remedy."""


class Sftp(TypedDict, total=False):
    """A directory on an SSH server."""

    host: Required[str]
    port: int
    user: Required[str]
    path: Required[str]


class S3(TypedDict):
    """A bucket."""

    url: str


class RepositorySpec(TypedDict, total=False):
    """The spec of a BackupRepository."""

    secretName: Required[str]
    directory: str
    sftp: Sftp
    s3: S3


class RepositoryStatus(TypedDict, total=False):
    """The status of a BackupRepository."""

    id: str


class Claim(TypedDict, total=False):
    """A claim in a status, and in the index of a backup in the repository."""

    namespace: Required[str]
    name: Required[str]
    group: Required[int]
    phase: Required[str]
    message: str
    size: str
    storageClassName: str
    accessModes: list[str]
    labels: dict[str, str]
    snapshot: str
    target: str


class Condition(TypedDict):
    """A condition, for `steer wait`."""

    type: str
    status: str


class RunStatus(TypedDict, total=False):
    """The status of a Backup or a Restore."""

    phase: str
    message: str
    progress: str
    stepStartTime: str
    completionTime: str
    conditions: list[Condition]
    claims: list[Claim]


class BackupSpec(TypedDict, total=False):
    """The spec of a Backup."""

    repository: Required[str]
    namespaces: list[str]
    timeoutSeconds: Required[int]


class ClaimSelection(TypedDict, total=False):
    """A claim to restore, and its new name."""

    name: Required[str]
    target: str


class RestoreSpec(TypedDict, total=False):
    """The spec of a Restore."""

    repository: Required[str]
    backup: Required[str]
    namespace: Required[str]
    claims: list[ClaimSelection]
    targetNamespace: str
    storageClassName: str
    nodeSelector: dict[str, str]
    timeoutSeconds: Required[int]


class ScheduleSpec(BackupSpec, total=False):
    """The spec of a BackupSchedule."""

    schedule: Required[str]
    timeZone: str
    suspend: bool
    keep: int


class ScheduleStatus(TypedDict, total=False):
    """The status of a BackupSchedule."""

    lastScheduleTime: str
    lastSuccessfulTime: str
    message: str


class Task(TypedDict, total=False):
    """The input of a mover. `uid` is that of the Backup; `repositoryId` is empty before the first backup."""

    action: Required[Literal["init", "backup", "write-index", "read-index", "restore", "forget"]]
    repository: RepositorySpec
    repositoryId: str
    backup: str
    uid: str
    claims: list[Claim]


class MoverResult(TypedDict, total=False):
    """The output of a mover."""

    error: str
    repositoryId: str
    claims: list[Claim]
