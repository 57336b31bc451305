"""Reads and writes the custom objects as typed plain data."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass
from datetime import UTC, datetime
from typing import Generic, TypeVar

from google.protobuf.message import Message
from steersman import errors
from steersman.client import Api
from steersman.kinds import Kind
from steersman.messages import codec
from steersman.meta.v1 import ObjectMeta
from steersman.resource import ResourceClient

from addons.backup import model

Spec = TypeVar("Spec", bound=Mapping[str, object])
Status = TypeVar("Status", bound=Mapping[str, object])


@dataclass
class CustomObject(Generic[Spec, Status]):
    """An object. The apiserver has checked its spec and status against the definition."""

    kind: str
    metadata: ObjectMeta
    spec: Spec
    status: Status


Repository = CustomObject[model.RepositorySpec, model.RepositoryStatus]
Backup = CustomObject[model.BackupSpec, model.RunStatus]
Restore = CustomObject[model.RestoreSpec, model.RunStatus]
BackupSchedule = CustomObject[model.ScheduleSpec, model.ScheduleStatus]


class CustomClient(Generic[Spec, Status]):
    """The objects of one kind. It has no cache, because a stale status would repeat a step."""

    def __init__(self, api: Api, kind: Kind) -> None:
        self.kind = kind
        self.resource: ResourceClient[Message] = api.resource(kind)

    async def find(self, name: str) -> CustomObject[Spec, Status] | None:
        """Return an object; None if it does not exist."""
        try:
            return self._read(await self.resource.get(name))
        except errors.NotFound:
            return None

    async def list(self, label_selector: str = "") -> list[CustomObject[Spec, Status]]:
        """Return the objects, the oldest first."""
        found = map(self._read, await self.resource.list(label_selector=label_selector))
        return sorted(found, key=lambda each: (each.metadata.creation_timestamp.seconds, each.metadata.name))

    async def create(self, name: str, labels: Mapping[str, str], spec: Spec) -> None:
        """Create an object. Raises AlreadyExists."""
        data = {"metadata": {"name": name, "labels": dict(labels)}, "spec": spec}
        await self.resource.create(codec.decode(self.kind.message, data))

    async def write_status(self, obj: CustomObject[Spec, Status]) -> None:
        """Write the status. Raises Conflict if the object has changed since it was read."""
        data = {"metadata": codec.encode(obj.metadata), "spec": obj.spec, "status": obj.status}
        await self.resource.update_status(codec.decode(self.kind.message, data))

    def _read(self, message: Message) -> CustomObject[Spec, Status]:
        data = codec.encode(message)
        metadata = codec.decode(ObjectMeta, data["metadata"])
        return CustomObject(self.kind.kind, metadata, data["spec"], data.get("status", {}))


class CustomClients:
    """The clients of all kinds of the addon."""

    def __init__(self, api: Api, kinds: Mapping[str, Kind]) -> None:
        """Create them from the kinds by their names."""
        self.repositories = CustomClient[model.RepositorySpec, model.RepositoryStatus](api, kinds["BackupRepository"])
        self.backups = CustomClient[model.BackupSpec, model.RunStatus](api, kinds["Backup"])
        self.restores = CustomClient[model.RestoreSpec, model.RunStatus](api, kinds["Restore"])
        self.schedules = CustomClient[model.ScheduleSpec, model.ScheduleStatus](api, kinds["BackupSchedule"])

    async def repository(self, name: str) -> Repository:
        """Return a BackupRepository. Raises StepFailed if it does not exist."""
        found = await self.repositories.find(name)
        if found is None:
            raise model.StepFailed(f"there is no BackupRepository {name}; steer get backuprepositories shows all")
        return found


def format_time(moment: datetime) -> str:
    """Return a time for a status."""
    return moment.astimezone(UTC).strftime("%Y-%m-%dT%H:%M:%SZ")
