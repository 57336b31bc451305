"""The input and the output of a plan."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from datetime import datetime
from pathlib import Path

from steersman.core.v1 import ConfigMap, Namespace, Node, PersistentVolume, PersistentVolumeClaim, Pod, ResourceQuota
from steersman.meta.v1 import ObjectMeta
from steersman.rules.nodes.failover import is_lost
from steersman.rules.volumes.persistent_volumes import ClaimKey, nodes_of_volume
from steersman.snapshot.v1.volume_snapshot_class_pb2 import VolumeSnapshotClass
from steersman.snapshot.v1.volume_snapshot_content_pb2 import VolumeSnapshotContent
from steersman.snapshot.v1.volume_snapshot_pb2 import VolumeSnapshot
from steersman.storage.v1 import StorageClass

from addons.backup.model import Backup, Repository, Restore, RestoreSpec, Run, RunStatus
from addons.backup.protocol import MoverResult

Managed = Pod | ConfigMap | PersistentVolumeClaim | PersistentVolume | VolumeSnapshot | VolumeSnapshotContent


@dataclass(frozen=True)
class MoverSettings:
    """The image of movers, their Python, and the directories of the node that hold it and restic."""

    image: str
    python: str
    directories: Sequence[Path]


@dataclass(frozen=True)
class MoverOutput:
    """The log of a mover so far. `is_complete`: the pod has ended, and no more of it will be read."""

    progress: str = ""
    result: MoverResult | None = None
    last_line: str = ""
    is_complete: bool = False


@dataclass(frozen=True)
class Observed:
    """The cluster, as far as a run needs it. The objects are those in the caches, and must not be changed.

    Attributes:
        temporary: the temporary objects of the run.
        outputs: the logs of its movers, by UID.
        warnings: the latest warning event about each temporary object, by UID.
        pods: the pods of the namespace in which the current step runs commands or stops pods.
        quotas: the quotas of that namespace.
        backups: the Backups of the same repository, the oldest first; only in the steps that depend on other runs.
        restores: all Restores, in the same steps.
    """

    now: datetime
    settings: MoverSettings
    repository: Repository | None = None
    temporary: Sequence[Managed] = ()
    outputs: Mapping[str, MoverOutput] = field(default_factory=dict)
    warnings: Mapping[str, str] = field(default_factory=dict)
    nodes: Mapping[str, Node] = field(default_factory=dict)
    namespaces: Mapping[str, Namespace] = field(default_factory=dict)
    claims: Mapping[ClaimKey, PersistentVolumeClaim] = field(default_factory=dict)
    volumes: Mapping[str, PersistentVolume] = field(default_factory=dict)
    contents: Mapping[str, VolumeSnapshotContent] = field(default_factory=dict)
    storage_classes: Mapping[str, StorageClass] = field(default_factory=dict)
    snapshot_classes: Sequence[VolumeSnapshotClass] = ()
    pods: Sequence[Pod] = ()
    quotas: Sequence[ResourceQuota] = ()
    backups: Sequence[Backup] = ()
    restores: Sequence[Restore] = ()

    def volume_of(self, claim: ClaimKey) -> PersistentVolume | None:
        """Return the volume of a claim; None unless it is bound."""
        found = self.claims.get(claim)
        return self.volumes.get(found.spec.volume_name) if found and found.status.phase == "Bound" else None

    def lost_node_of(self, volume: str) -> str:
        """Return the state of a volume's node, in words, if no other node can use it; empty otherwise."""
        if volume not in self.volumes:
            return ""
        nodes = nodes_of_volume(self.volumes[volume], self.nodes.values())
        if not all(map(is_lost, nodes)):
            return ""
        return f"its node {nodes[0].metadata.name} is unreachable" if nodes else "its node was deleted"


@dataclass(frozen=True)
class Needs:
    """The parts of `Observed` that are read only for the steps that need them."""

    other_runs: bool = False
    pods_of: str = ""
    waits_for_pods: bool = False


@dataclass(frozen=True)
class Create:
    """Create objects at the same time. A dry run that `replaces` objects ignores their names and their quota."""

    objects: tuple[Managed, ...]
    dry_run: bool = False
    replaces: bool = False


@dataclass(frozen=True)
class Update:
    """Write an object, unless it has changed since it was observed."""

    obj: Managed


@dataclass(frozen=True)
class Delete:
    """Delete the object with this UID. `is_forced`: without waiting for its node."""

    obj: Managed
    is_forced: bool = False
    dry_run: bool = False


@dataclass(frozen=True)
class RunCommand:
    """Run a command in a container, and fail unless it succeeds."""

    pod: Pod
    container: str
    command: Sequence[str]
    timeout_s: int


@dataclass(frozen=True)
class RecordRepository:
    """Write the ID of a repository to its status."""

    repository: Repository
    id: str


@dataclass(frozen=True)
class CreateRestore:
    """Create a Restore."""

    metadata: ObjectMeta
    spec: RestoreSpec


@dataclass(frozen=True)
class DeleteRun:
    """Delete a Backup or a Restore."""

    run: Run


Action = Create | Update | Delete | RunCommand | RecordRepository | CreateRestore | DeleteRun


@dataclass(frozen=True)
class Plan:
    """The next step of a run.

    Attributes:
        status: the status to write when all actions have succeeded.
        actions: the actions in order, each with the claims that fail if it is refused; without any, the run fails.
        cleanup: actions on the temporary objects that the stored status no longer needs. They fail no run.
        requeue_after_s: time until a timeout.
    """

    status: RunStatus
    actions: Sequence[tuple[Action, tuple[ClaimKey, ...]]] = ()
    cleanup: Sequence[Action] = ()
    requeue_after_s: float | None = None
