"""Wires the controllers of the backup addon."""

from __future__ import annotations

import asyncio
from pathlib import Path

from google.protobuf.message import Message
from steersman.client import connect
from steersman.config import ConfigError
from steersman.controller.informer import Key
from steersman.controller.leader_election import LeaderElection
from steersman.controller.manager import Manager
from steersman.controller.program import run_until
from steersman.custom_resources import discovery
from steersman.messages import codec
from steersman.server.run import StartError

from addons.backup.controller import Planner, RunController, release_lost_pods
from addons.backup.custom_objects import CustomClients, state_of
from addons.backup.model import GROUP, NAMESPACE, SCHEDULE_LABEL
from addons.backup.observer import Observer
from addons.backup.plan import backup, in_place, restore
from addons.backup.plan.values import MoverSettings
from addons.backup.schedules import ScheduleController


async def add_controllers(manager: Manager, settings: MoverSettings) -> None:
    """Add the controllers to a manager. Raises StartError if the cluster lacks the kinds."""
    api, clock = manager.api, manager.clock
    try:
        clients = CustomClients(api, {each.kind: each for each in await discovery.load(api) if each.group == GROUP})
    except KeyError as error:
        raise StartError(f"the cluster lacks the kind {error}; steer addons enable backup") from error
    observer = Observer(manager, clients, settings)
    RunController(manager, clients, clients.backups, observer, Planner(backup.needs, backup.plan, backup.fail))
    planner = Planner(restore.needs, restore.plan, restore.fail, in_place.is_committed)
    RunController(manager, clients, clients.restores, observer, planner)
    release_lost_pods(manager, clients)
    schedules = ScheduleController(clients, clock)
    manager.reconciler(clients.schedules.kind.message, watches={clients.backups.kind.message: _schedule_of})(
        schedules.reconcile
    )


def _schedule_of(old: Message | None, new: Message | None) -> list[Key]:
    if state_of(old) == state_of(new):
        return []
    labels = [codec.encode(each)["metadata"].get("labels", {}) for each in (old, new) if each is not None]
    return [Key("", each[SCHEDULE_LABEL]) for each in labels if SCHEDULE_LABEL in each]


async def serve(
    config: Path | None, settings: MoverSettings, stop: asyncio.Event, *, elects_leader: bool = False
) -> None:
    """Run until `stop` is set. Raises StartError."""
    try:
        api = connect(config)
    except ConfigError as error:
        raise StartError(str(error)) from error
    async with api:
        manager = Manager(
            api, "backup", leader_election=LeaderElection(NAMESPACE, retry_period_s=4) if elects_leader else None
        )
        await add_controllers(manager, settings)
        await run_until(manager, stop)
