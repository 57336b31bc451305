"""Reads and writes the custom objects as typed values."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from functools import partial
from operator import attrgetter
from typing import Generic, TypeVar, cast

from google.protobuf.message import Message
from steersman import errors
from steersman.client import Api
from steersman.kinds import Kind
from steersman.messages import codec
from steersman.meta.v1 import ObjectMeta
from steersman.resource import ResourceClient

from addons.backup import model
from addons.backup.model import CustomObject
from addons.backup.plain_data import decode, encode

Spec = TypeVar("Spec")
Status = TypeVar("Status")


class CustomClient(Generic[Spec, Status]):
    """The objects of one kind. It has no cache, because a stale status would repeat a step."""

    def __init__(
        self, api: Api, kind: Kind, read_spec: Callable[[Mapping[str, object]], Spec], status: type[Status]
    ) -> None:
        self.kind = kind
        self.resource: ResourceClient[Message] = api.resource(kind)
        self._read_spec = read_spec
        self._status = status

    async def find(self, name: str) -> CustomObject[Spec, Status] | None:
        """Return an object; None if it does not exist."""
        try:
            return self.read(await self.resource.get(name))
        except errors.NotFound:
            return None

    async def list(self, label_selector: str = "") -> list[CustomObject[Spec, Status]]:
        """Return the objects, the oldest first."""
        found = map(self.read, await self.resource.list(label_selector=label_selector))
        return sorted(found, key=lambda each: (each.metadata.creation_timestamp.seconds, each.metadata.name))

    async def create(self, metadata: ObjectMeta, spec: Spec) -> None:
        """Create an object. Raises AlreadyExists."""
        data = {"metadata": codec.encode(metadata), "spec": encode(spec)}
        await self.resource.create(codec.decode(self.kind.message, data))

    async def write_status(self, obj: CustomObject[Spec, Status], status: Status) -> None:
        """Write a status if it differs. Raises Conflict if the object has changed since it was read."""
        if status != obj.status:
            data = {"metadata": codec.encode(obj.metadata), "spec": encode(obj.spec), "status": encode(status)}
            await self.resource.update_status(codec.decode(self.kind.message, data))

    def read(self, message: Message) -> CustomObject[Spec, Status]:
        """Return the typed form of a message."""
        data = codec.encode(message)
        metadata = codec.decode(ObjectMeta, data["metadata"])
        status = decode(self._status, data.get("status", {}))
        return CustomObject(self.kind.kind, metadata, self._read_spec(data["spec"]), status)


class CustomClients:
    """The clients of all kinds of the addon."""

    def __init__(self, api: Api, kinds: Mapping[str, Kind]) -> None:
        """Create them from the kinds by their names."""
        self.repositories = CustomClient(
            api, kinds["BackupRepository"], lambda data: cast(model.RepositorySpec, data), model.RepositoryStatus
        )
        self.backups = CustomClient(api, kinds["Backup"], partial(decode, model.BackupSpec), model.RunStatus)
        self.restores = CustomClient(api, kinds["Restore"], partial(decode, model.RestoreSpec), model.RunStatus)
        self.schedules = CustomClient(
            api, kinds["BackupSchedule"], partial(decode, model.ScheduleSpec), model.ScheduleStatus
        )


def state_of(run: Message | None) -> tuple[str, str] | None:
    """Return the phase and the step of a Backup or a Restore without decoding all of it; None without an object."""
    return None if run is None else attrgetter("status.phase", "status.step")(run)
