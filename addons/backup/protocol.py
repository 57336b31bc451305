"""The tasks and results of movers, and the index of a backup in the repository."""

from __future__ import annotations

from dataclasses import dataclass, field
from enum import StrEnum
from typing import Any

from addons.backup.model import Claim, Objects, Omission, RepositorySpec, RestoreSpec

# A mover runs the release of its node, which differs from the controller's during an upgrade.
VERSION = 2
OTHER_RELEASE = "the node and the controller of backups run different releases; finish the upgrade, and retry"
# A mover gets its task in variables with this prefix, and prints lines with the other two.
TASK_VARIABLE = "BACKUP_TASK"
PROGRESS_PREFIX = "progress: "
RESULT_PREFIX = "result: "


class Operation(StrEnum):
    """The work of a mover."""

    SAVE_OBJECTS = "save-objects"
    BACKUP = "backup"
    WRITE_INDEX = "write-index"
    READ_INDEX = "read-index"
    RESTORE = "restore"
    RESTORE_OBJECTS = "restore-objects"
    FORGET = "forget"


@dataclass(frozen=True)
class Index:
    """The description of a backup in the repository. `objects` is a snapshot of restic."""

    version: int
    claims: tuple[Claim, ...]
    objects: str = ""
    not_saved: tuple[Omission, ...] = ()


@dataclass(frozen=True)
class Task:
    """The input of a mover.

    Attributes:
        repository_id: empty before the first backup.
        uid: UID of the Backup; empty: the newest one with the name.
        objects: the snapshot of restic with the objects.
        kind: restore only the objects of this kind.
    """

    action: Operation
    version: int = 1
    repository: RepositorySpec = field(default_factory=lambda: RepositorySpec(secretName=""))
    repository_id: str = ""
    backup: str = ""
    uid: str = ""
    namespaces: tuple[str, ...] = ()
    restore: RestoreSpec = field(default_factory=RestoreSpec)
    claims: tuple[Claim, ...] = ()
    objects: str = ""
    not_saved: tuple[Omission, ...] = ()
    kind: str = ""


@dataclass(frozen=True)
class Manifests:
    """Claims and their pods."""

    claims: tuple[dict[str, Any], ...] = ()
    pods: tuple[dict[str, Any], ...] = ()


@dataclass(frozen=True)
class MoverResult:
    """The output of a mover.

    Attributes:
        full: names of the claims that did not fit into their volumes.
        namespaces: the namespaces that a backup can restore.
        storage_classes: the classes that it can restore.
    """

    version: int = 1
    error: str = ""
    repository_id: str = ""
    claims: tuple[Claim, ...] = ()
    full: tuple[str, ...] = ()
    objects: Objects | None = None
    namespaces: tuple[str, ...] = ()
    storage_classes: tuple[str, ...] = ()
    manifests: Manifests = Manifests()
