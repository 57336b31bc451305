"""Executes the actions of a plan."""

from __future__ import annotations

import asyncio
from contextlib import suppress

from steersman import errors
from steersman.client import Api
from steersman.core.v1 import PersistentVolumeClaim
from steersman.rules.recreation.fields import RESTORE_MANAGER

from addons.backup.custom_objects import CustomClients
from addons.backup.model import RepositoryStatus, StepFailed
from addons.backup.plan.values import (
    Action,
    Create,
    CreateRestore,
    Delete,
    DeleteRun,
    Managed,
    RecordRepository,
    RunCommand,
    Update,
)

OUTPUT_BYTES_MAX = 300


async def execute(api: Api, clients: CustomClients, action: Action) -> None:
    """Execute one action.

    Raises:
        Conflict: the plan was made from a stale cache.
        ApiError: the apiserver refused or failed.
        StepFailed: a command in a pod failed.
    """
    match action:
        case Create():
            created = (_create(api, each, action) for each in action.objects)
            for result in await asyncio.gather(*created, return_exceptions=True):
                if result is not None:
                    raise result
        case Update(obj):
            try:
                await api.resource(type(obj)).update(obj, field_manager=RESTORE_MANAGER)
            except errors.NotFound as error:
                raise errors.Conflict(error.message) from error
        case Delete(obj, is_forced, dry_run):
            # A claim that was bound since has a volume that the plan did not provide for.
            version = obj.metadata.resource_version if isinstance(obj, PersistentVolumeClaim) else None
            with suppress(errors.NotFound):
                await api.resource(type(obj)).delete(
                    obj, resource_version=version, grace_period_s=0 if is_forced else None, dry_run=dry_run
                )
        case RunCommand():
            await _run_command(api, action)
        case RecordRepository(repository, identifier):
            await clients.repositories.write_status(repository, RepositoryStatus(identifier))
        case CreateRestore(metadata, spec):
            await clients.restores.create(metadata, spec)
        case DeleteRun(run):
            client = clients.backups if run.kind == "Backup" else clients.restores
            await client.resource.delete(run.metadata.name, uid=run.metadata.uid)


async def _create(api: Api, obj: Managed, action: Create) -> None:
    try:
        await api.resource(type(obj)).create(obj, field_manager=RESTORE_MANAGER, dry_run=action.dry_run)
    except errors.AlreadyExists as error:
        if not action.dry_run:
            raise errors.Conflict(error.message) from error
    except errors.Exhausted:
        if not action.replaces:
            raise


async def _run_command(api: Api, action: RunCommand) -> None:
    subject = f"the command in pod {action.pod.metadata.name}"
    # The pod's author chooses the command, so its output goes to a bounded buffer.
    output = b""
    try:
        async with (
            asyncio.timeout(action.timeout_s),
            api.pods.exec_stream(action.pod, action.command, container=action.container) as process,
        ):
            async for chunk in process:
                output = (output + chunk.data)[-OUTPUT_BYTES_MAX:]
    except TimeoutError:
        raise StepFailed(f"{subject} did not end within {action.timeout_s} s; raise spec.timeoutSeconds") from None
    except errors.ApiError as error:
        raise StepFailed(f"{subject} cannot run: {error.message}") from error
    if (code := process.exit_code) != 0:
        raise StepFailed(f"{subject} ended with code {code}: {output.decode(errors='replace').strip()!r}")
