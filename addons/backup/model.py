"""The objects of definitions.yaml, and the tasks and results of movers, as plain data."""

from __future__ import annotations

from dataclasses import dataclass
from pathlib import Path
from typing import Literal, Required, TypedDict

GROUP = "backup.steersman.io"
# Only administrators can read Secrets and start pods here.
NAMESPACE = "kube-system"
OWNER_LABEL, STEP_LABEL, SCHEDULE_LABEL = f"{GROUP}/owner", f"{GROUP}/step", f"{GROUP}/schedule"
COMMAND_ANNOTATION, CONTAINER_ANNOTATION = f"{GROUP}/command", f"{GROUP}/container"
EXCLUDE_LABEL = f"{GROUP}/exclude"
# Of restored objects: the Restore that created a claim, and the snapshot of restic that had the object.
RESTORE_ANNOTATION, SNAPSHOT_ANNOTATION = f"{GROUP}/restore-uid", f"{GROUP}/snapshot"
RESTORE_MANAGER = "restore"
# The service account of the movers that read or create objects.
OBJECTS_ACCOUNT = "backup-objects"
# A mover gets its task in variables with this prefix, and prints lines with the other two.
TASK_VARIABLE, PROGRESS_PREFIX, RESULT_PREFIX = "BACKUP_TASK", "progress: ", "result: "

# Phases of Backups and Restores.
PENDING, RUNNING, COMPLETED, PARTIALLY_FAILED, FAILED = "Pending", "Running", "Completed", "PartiallyFailed", "Failed"
EXPIRED, DELETING = "Expired", "Deleting"
FINISHED = (COMPLETED, PARTIALLY_FAILED, FAILED)
# Further phases of their claims.
COPYING, STAGED, SKIPPED = "Copying", "Staged", "Skipped"
# Sources of the data of a claim.
SNAPSHOT, LIVE = "Snapshot", "Live"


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
    volumeMode: str
    node: str
    method: str
    snapshot: str
    bytes: int
    target: str


class NotRestored(TypedDict):
    """An object that a restore skipped, or could not create."""

    object: str
    phase: str
    message: str


class Objects(TypedDict, total=False):
    """The API objects of a Backup or a Restore."""

    snapshot: str
    saved: int
    restored: int
    skipped: int
    failed: int
    notRestored: list[NotRestored]


class Condition(TypedDict):
    """A condition, for `steer wait`."""

    type: str
    status: str


class RunStatus(TypedDict, total=False):
    """The status of a Backup or a Restore."""

    phase: str
    message: str
    progress: str
    size: str
    step: str
    stepStartTime: str
    completionTime: str
    conditions: list[Condition]
    objects: Objects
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
    namespace: str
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


class Index(TypedDict, total=False):
    """The description of a backup in the repository. `objects` is a snapshot of restic."""

    version: Required[int]
    claims: Required[list[Claim]]
    objects: str


class Task(TypedDict, total=False):
    """The input of a mover.

    `uid` is that of the Backup, and `repositoryId` is empty before the first backup. `objects` is a snapshot of restic,
    and `kind` limits the objects that are restored.
    """

    action: Required[
        Literal["save-objects", "backup", "write-index", "read-index", "restore", "restore-objects", "forget"]
    ]
    repository: RepositorySpec
    repositoryId: str
    backup: str
    uid: str
    namespaces: list[str]
    restore: RestoreSpec
    claims: list[Claim]
    objects: str
    kind: str


class MoverResult(TypedDict, total=False):
    """The output of a mover. `namespaces` and `storageClasses` are those that a backup can restore."""

    error: str
    repositoryId: str
    claims: list[Claim]
    objects: Objects
    namespaces: list[str]
    storageClasses: list[str]


@dataclass(frozen=True)
class MoverPaths:
    """Mount paths: of the Secret, of a repository in a directory, and of the claims."""

    secret: Path = Path("/secret")
    repository: Path = Path("/repository")
    volumes: Path = Path("/volumes")

    def of(self, claim: Claim) -> Path:
        """Return the directory or the device of a claim."""
        return self.volumes / claim["namespace"] / claim["name"]


def format_size(size_bytes: float) -> str:
    """Return a size with three digits or so: "512B", "1.5Gi"."""
    if size_bytes < 1024:
        return f"{size_bytes:.0f}B"
    power = min((int(size_bytes).bit_length() - 1) // 10, 4)
    return f"{size_bytes / 1024**power:.1f}{'KMGT'[power - 1]}i"
