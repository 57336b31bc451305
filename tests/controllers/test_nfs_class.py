"""The storage class for the export of `--nfs`."""

from __future__ import annotations

from steersman.client import Api
from steersman.rules.volumes.nfs_volumes import Export

from tests.support.apiserver.server import Served
from tests.support.controllers.manager import run_controllers
from tests.support.eventually import eventually


async def has_class(api: Api, server: str) -> bool:
    found = [(each.metadata.name, each.provisioner, dict(each.parameters)) for each in await api.storageclasses.list()]
    return found == [("nfs", "nfs.steersman", {"server": server, "share": "/srv"})]


async def test_the_class_is_created_and_follows_another_export_only_when_deleted(served: Served) -> None:
    async with run_controllers(served, Export("old.example", "/srv")) as api:
        await eventually(lambda: has_class(api, "old.example"))
    async with run_controllers(served, Export("new.example", "/srv")) as api:

        async def warnings() -> list[str]:
            return [each.message for each in await api.events.list() if each.reason == "ExportMismatch"]

        assert "steer delete storageclass nfs" in (await eventually(warnings))[0]
        assert await has_class(api, "old.example")
        await api.storageclasses.delete("nfs")
        await eventually(lambda: has_class(api, "new.example"))
