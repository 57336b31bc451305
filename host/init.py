"""`steer init`: makes this computer the first machine of a cluster."""

from __future__ import annotations

import asyncio
from collections.abc import Mapping
from dataclasses import replace
from datetime import datetime

from steersman.client import connect

from host import self_hosting, settings, startup
from host.membership import shared_registries, shared_settings
from host.progress import Progress
from host.recovery import volumes
from host.settings import REGISTRIES, MachineSettings


def init(chosen: MachineSettings, progress: Progress, runner: asyncio.Runner, now: datetime) -> list[str]:
    """Start the first control plane of a cluster, with a node. Idempotent, also after a failure at any point.

    Returns:
        The services that were started.

    Raises:
        StartFailed: the machine did not become ready in time.
        CommandFailed: a program failed.
    """
    has_kept_volumes = volumes.exist() and not chosen.is_complete
    settings.write(chosen)
    with progress.step("certificates"):
        startup.issue_certificates(chosen, now)
    changed = startup.start(chosen, progress, runner)
    runner.run(_publish(chosen))
    startup.wait_for_node(chosen, progress, runner)
    if has_kept_volumes:
        runner.run(volumes.adopt_here(chosen))
    self_hosting.pivot(chosen, progress, runner)
    settings.write(replace(chosen, is_complete=True))
    return changed


async def _publish(chosen: MachineSettings) -> None:
    """Publish the join settings and RBAC rules."""
    async with connect(chosen.client("admin")) as api:
        await shared_registries.grant_access(api)
        # Later, another control plane may have changed them.
        if not chosen.is_complete:
            await shared_settings.publish(api, chosen.cluster)
        if REGISTRIES.exists():
            await shared_registries.publish(api, REGISTRIES.read_text())


async def change_settings(chosen: MachineSettings, values: Mapping[str, object]) -> None:
    """Change settings of the cluster, by field. Each machine applies them with `steer restart`.

    Raises:
        SettingsError: a machine is too old for the change.
        ApiError: the cluster refused a request.
    """
    async with connect(chosen.client("admin")) as api:
        await shared_registries.grant_access(api)
        await shared_settings.change(api, values)
