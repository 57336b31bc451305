"""BackupSchedules with a real apiserver, on virtual time."""

from __future__ import annotations

from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from datetime import UTC, datetime
from typing import Any

from steersman import kinds, testing
from steersman.clock import current_clock
from steersman.controller.informer import Key
from steersman.custom_resources import discovery
from steersman.messages import codec
from steersman.meta.v1 import ObjectMeta
from steersman.testing import run_virtual

from addons.backup.custom_objects import CustomClients
from addons.backup.model import Phase, RunStatus
from addons.backup.schedules import ScheduleController
from host.addons import backup


class Nightly:
    """A schedule whose backups the test ends."""

    def __init__(self, clients: CustomClients) -> None:
        self.clients = clients

    async def reconcile(self, after_s: float = 0) -> dict[str, str]:
        """Return the phases of the backups by their days."""
        await current_clock().sleep(after_s)
        await ScheduleController(self.clients, current_clock()).reconcile(Key("", "nightly"))
        found = await self.clients.backups.list()
        return {each.metadata.name.removeprefix("nightly-202605"): each.status.phase for each in found}

    async def end(self, day: str, phase: str) -> None:
        found = await self.clients.backups.find(f"nightly-202605{day}")
        assert found is not None
        await self.clients.backups.write_status(
            found, RunStatus(Phase(phase), "why", completion_time=current_clock().now())
        )

    async def message(self) -> str:
        [found] = await self.clients.schedules.list()
        return found.status.message


@asynccontextmanager
async def nightly(**spec: Any) -> AsyncIterator[Nightly]:
    async with testing.control_plane("apiserver", seed=1, start=datetime(2026, 5, 1, 2, tzinfo=UTC)) as plane:
        for definition in map(codec.decode_object, backup.objects()[:4]):
            await plane.api.resource(type(definition)).create(definition)
        found = await discovery.load(plane.api)
        try:
            clients = CustomClients(plane.api, {each.kind: each for each in found})
            wanted: Any = {"repository": "main", "schedule": "0 3 * * *", **spec}
            await clients.schedules.create(ObjectMeta(name="nightly"), wanted)
            yield Nightly(clients)
        finally:
            for kind in found:
                kinds.remove(kind)


def test_a_schedule_starts_one_backup_at_a_time_and_expires_only_replaced_ones() -> None:
    async def main() -> None:
        async with nightly(schedule="0,10,20,30 2 * * *", keep=1) as schedule:
            assert await schedule.reconcile() == {}
            assert await schedule.reconcile(601) == {"01-0210": ""}
            assert await schedule.reconcile(600) == {"01-0210": ""}
            await schedule.end("01-0210", "Completed")
            await schedule.reconcile()
            await schedule.end("01-0220", "Failed")
            assert await schedule.reconcile(600) == {"01-0210": "Completed", "01-0220": "Failed", "01-0230": ""}
            assert await schedule.message() == "nightly-20260501-0220 failed: why"
            await schedule.end("01-0230", "Completed")
            assert await schedule.reconcile() == {"01-0210": "Expired", "01-0220": "Failed", "01-0230": "Completed"}
            assert await schedule.message() == ""

    run_virtual(main())


def test_an_invalid_schedule_says_so() -> None:
    async def main() -> None:
        async with nightly(timeZone="Berlin") as schedule:
            await schedule.reconcile()
            assert "unknown time zone 'Berlin'" in await schedule.message()

    run_virtual(main())
