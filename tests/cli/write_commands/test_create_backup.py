"""`steer create backup` and `steer create restore`. The tests write the status in place of the addon."""

from __future__ import annotations

import asyncio
from collections.abc import AsyncIterator
from typing import Any

import pytest
from steersman import kinds
from steersman.client import Api
from steersman.custom_resources import discovery
from steersman.messages import codec
from steersman.meta.v1 import ObjectMeta

from addons.backup.custom_objects import CustomClients
from host.addons import backup
from tests.support.cli.write_commands import Steer
from tests.support.eventually import eventually


@pytest.fixture
async def clients(api: Api) -> AsyncIterator[CustomClients]:
    for obj in map(codec.decode_object, (*backup.objects()[:4], backup.objects()[-1])):
        await api.resource(type(obj)).create(obj)

    async def served() -> list[Any]:
        found = await discovery.load(api)
        return found if len(found) == 4 else []

    found = await eventually(served, 60)
    made = CustomClients(api, {each.kind: each for each in found})
    await made.repositories.create(ObjectMeta(name="main"), {"secretName": "restic", "directory": "/mnt"})
    yield made
    for kind in list(kinds.custom()):
        kinds.remove(kind)


async def test_without_the_addon_the_error_says_how_to_enable_it(steer: Steer) -> None:
    done = await steer("create", "backup")
    assert (done.code, "steer addons enable backup" in done.err) == (1, True)


async def test_flags_become_the_spec_and_the_only_repository_is_the_default(
    steer: Steer, clients: CustomClients
) -> None:
    made = await steer.json("create", "-n", "a", "backup", "-n", "b,c", "--no-wait")
    assert (made["spec"]["repository"], made["spec"]["namespaces"]) == ("main", ["b", "c", "a"])
    restore = ("create", "restore", "--no-wait", "--from", "monday", "--claim", "data=copy")
    assert (await steer(*restore)).code == 2
    assert (await steer.json(*restore, "-n", "shop"))["spec"]["claims"] == [{"name": "data", "target": "copy"}]
    await clients.repositories.create(ObjectMeta(name="second"), {"secretName": "restic", "directory": "/mnt"})
    assert "choose a --repository among main, second" in (await steer("create", "backup")).err


async def test_only_a_completed_run_exits_with_0_and_the_report_names_what_is_missing(
    steer: Steer, clients: CustomClients
) -> None:
    skipped: Any = {
        "restored": 3,
        "skipped": 2,
        "notRestored": [{"object": "Pod a", "phase": "Skipped", "message": "why"}],
    }
    for phase, code in (("Completed", 0), ("PartiallyFailed", 1)):
        name = phase.lower()
        command = asyncio.create_task(steer("create", "restore", name, "--from", "monday"))
        restore = await eventually(lambda name=name: clients.restores.find(name), 60)
        status = {"phase": phase, "message": "cause", "completionTime": "now", "objects": skipped}
        await clients.restores.write_status(restore, status)
        done = await command
        assert done.code == code
        assert f"{phase}: objects: 3, claims: 0, data: 0B\n  skipped: Pod a: why\n  skipped: 1 more\n" in done.err
