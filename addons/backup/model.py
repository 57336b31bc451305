"""The specs and states of the kinds. definitions.yaml describes each field."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field, replace
from datetime import datetime
from enum import StrEnum
from pathlib import Path
from typing import TYPE_CHECKING, Generic, Required, TypedDict, TypeVar

if TYPE_CHECKING:
    from steersman.meta.v1 import ObjectMeta

GROUP = "backup.steersman.io"
# Only administrators can read Secrets and start pods here.
NAMESPACE = "kube-system"
OWNER_LABEL = f"{GROUP}/owner"
STEP_LABEL = f"{GROUP}/step"
SCHEDULE_LABEL = f"{GROUP}/schedule"
EXCLUDE_LABEL = f"{GROUP}/exclude"
COMMAND_ANNOTATION = f"{GROUP}/command"
CONTAINER_ANNOTATION = f"{GROUP}/container"
# The service account of the movers that read or create objects.
OBJECTS_ACCOUNT = "backup-objects"
# The name of the claim that stands for a namespace that does not exist.
MISSING_NAMESPACE = "*"
MESSAGE_CHARACTERS_MAX = 1000


class StepFailed(Exception):
    """A step of a backup or restore cannot succeed. The message has the cause and the remedy."""


class Phase(StrEnum):
    """The phase of a Backup or a Restore. Only retention sets the last two."""

    NEW = ""
    PENDING = "Pending"
    RUNNING = "Running"
    COMPLETED = "Completed"
    PARTIALLY_FAILED = "PartiallyFailed"
    FAILED = "Failed"
    EXPIRED = "Expired"
    DELETING = "Deleting"


ACTIVE = (Phase.NEW, Phase.PENDING, Phase.RUNNING)
RESTORABLE = (Phase.COMPLETED, Phase.PARTIALLY_FAILED)
FINISHED = (*RESTORABLE, Phase.FAILED)


class ItemPhase(StrEnum):
    """The phase of a claim or an object in a run. A staged claim has its data, in a temporary claim."""

    PENDING = "Pending"
    COPYING = "Copying"
    STAGED = "Staged"
    COMPLETED = "Completed"
    SKIPPED = "Skipped"
    FAILED = "Failed"


class Step(StrEnum):
    """The step of a restore; see plan/restore.py."""

    INDEX = "index"
    CLASSES = "classes"
    VOLUMES = "volumes"
    NAMESPACES = "namespaces"
    PREPARE = "prepare"
    STOP = "stop"
    CLAIMS = "claims"
    START = "start"
    OBJECTS = "objects"


class Method(StrEnum):
    """The source of the data of a claim."""

    SNAPSHOT = "Snapshot"
    LIVE = "Live"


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
    """The spec of a BackupRepository, which the controller passes on to movers."""

    secretName: Required[str]
    directory: str
    sftp: Sftp
    s3: S3


@dataclass(frozen=True)
class RepositoryStatus:
    """The status of a BackupRepository."""

    id: str = ""


@dataclass(frozen=True)
class Claim:
    """A claim in a status, and in the index of a backup in the repository."""

    namespace: str
    name: str
    group: int
    phase: ItemPhase
    message: str = ""
    size: str = ""
    storage_class_name: str = ""
    access_modes: tuple[str, ...] = ()
    labels: Mapping[str, str] = field(default_factory=dict)
    volume_mode: str = "Filesystem"
    node: str = ""
    method: Method | None = None
    snapshot: str = ""
    listing: str = ""
    bytes: int | None = None
    required_bytes: int = 0
    target: str = ""
    attempt: int = 0
    volume_name: str = ""
    undo_of: str = ""
    replaced_uid: str = ""
    had_pods: bool = False

    @property
    def key(self) -> tuple[str, str]:
        """Its namespace and name in the backup."""
        return self.namespace, self.name

    def failed(self, message: str) -> Claim:
        """Return it as failed."""
        return replace(self, phase=ItemPhase.FAILED, message=message[:MESSAGE_CHARACTERS_MAX])

    def __str__(self) -> str:
        return f"{self.namespace}/{self.name}"


@dataclass(frozen=True)
class Omission:
    """An object that a run skipped, or that failed."""

    object: str
    phase: ItemPhase
    message: str


@dataclass(frozen=True)
class Objects:
    """The API objects of a Backup or a Restore."""

    snapshot: str = ""
    saved: int | None = None
    restored: int | None = None
    skipped: int | None = None
    failed: int | None = None
    not_saved: tuple[Omission, ...] = ()
    not_restored: tuple[Omission, ...] = ()
    warnings: tuple[str, ...] = ()


@dataclass(frozen=True)
class Condition:
    """A condition, for `steer wait`."""

    type: str
    status: str


@dataclass(frozen=True)
class Verification:
    """The result of the trial restore of a backup."""

    phase: Phase
    message: str = ""


@dataclass(frozen=True)
class RunStatus:
    """The status of a Backup or a Restore. The message is for people, and no decision reads it."""

    phase: Phase = Phase.NEW
    message: str = ""
    progress: str = ""
    size: str = ""
    step: Step | None = None
    step_start_time: datetime | None = None
    completion_time: datetime | None = None
    retry_time: datetime | None = None
    conditions: tuple[Condition, ...] = ()
    objects: Objects | None = None
    claims: tuple[Claim, ...] = ()
    verification: Verification | None = None


@dataclass(frozen=True)
class VerifySpec:
    """The user's command that checks restored data."""

    image: str
    command: tuple[str, ...]
    claims: tuple[str, ...] = ()
    run_as_user: int | None = None
    timeout_seconds: int = 3600


@dataclass(frozen=True)
class BackupSpec:
    """The spec of a Backup."""

    repository: str
    namespaces: tuple[str, ...] = ()
    timeout_seconds: int = 600
    verify: VerifySpec | None = None


@dataclass(frozen=True)
class ClaimSelection:
    """A claim to restore."""

    name: str
    target: str = ""
    undo_of: str = ""
    storage_class_name: str | None = None


@dataclass(frozen=True)
class RestoreSpec:
    """The spec of a Restore."""

    repository: str = ""
    backup: str = ""
    namespace: str = ""
    claims: tuple[ClaimSelection, ...] = ()
    target_namespace: str = ""
    storage_class_name: str = ""
    node_selector: Mapping[str, str] = field(default_factory=dict)
    sizes: Mapping[str, str] = field(default_factory=dict)
    in_place: bool = False
    verify: VerifySpec | None = None
    timeout_seconds: int = 600

    @property
    def creates_objects(self) -> bool:
        """True unless it restores only data."""
        return not self.claims and self.verify is None

    @property
    def is_copy(self) -> bool:
        """True if the namespace gets another name."""
        return self.target_namespace not in ("", self.namespace)

    def target_of(self, claim: Claim) -> tuple[str, str]:
        """Return the namespace and the name of a restored claim."""
        return self.target_namespace or claim.namespace, claim.target


@dataclass(frozen=True, kw_only=True)
class ScheduleSpec(BackupSpec):
    """The spec of a BackupSchedule."""

    schedule: str
    time_zone: str = ""
    suspend: bool = False
    keep: int | None = None


@dataclass(frozen=True)
class ScheduleStatus:
    """The status of a BackupSchedule."""

    last_schedule_time: datetime | None = None
    last_successful_time: datetime | None = None
    last_verified_time: datetime | None = None
    message: str = ""


Spec_co = TypeVar("Spec_co", covariant=True)
Status_co = TypeVar("Status_co", covariant=True)


@dataclass(frozen=True)
class CustomObject(Generic[Spec_co, Status_co]):
    """An object. The apiserver has checked its spec and status against the definition."""

    kind: str
    metadata: ObjectMeta
    spec: Spec_co
    status: Status_co


Repository = CustomObject[RepositorySpec, RepositoryStatus]
Backup = CustomObject[BackupSpec, RunStatus]
Restore = CustomObject[RestoreSpec, RunStatus]
Run = CustomObject[BackupSpec | RestoreSpec, RunStatus]
BackupSchedule = CustomObject[ScheduleSpec, ScheduleStatus]


@dataclass(frozen=True)
class MoverPaths:
    """Mount paths: of the Secret, of a repository in a directory, and of the claims."""

    secret: Path = Path("/secret")
    repository: Path = Path("/repository")
    volumes: Path = Path("/volumes")

    def of(self, claim: Claim) -> Path:
        """Return the directory or the device of a claim."""
        return self.volumes / claim.namespace / claim.name


def format_size(size_bytes: float) -> str:
    """Return a size with three digits or so: "512B", "1.5Gi"."""
    if size_bytes < 1024:
        return f"{size_bytes:.0f}B"
    power = min((int(size_bytes).bit_length() - 1) // 10, 4)
    return f"{size_bytes / 1024**power:.1f}{'KMGT'[power - 1]}i"
