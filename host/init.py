"""`steer init`: makes this computer the first machine of a cluster."""

from __future__ import annotations

import asyncio
from dataclasses import replace
from datetime import datetime

from steersman.client import Api, connect
from steersman.core.v1 import ConfigMap

from host import self_hosting, settings, startup
from host.membership import shared_registries
from host.progress import Progress
from host.settings import REGISTRIES, MachineSettings

SETTINGS_MAP, SETTINGS_KEY = "cluster-settings", "settings.json"
MANAGER = "steer-init"


def init(chosen: MachineSettings, progress: Progress, runner: asyncio.Runner, now: datetime) -> list[str]:
    """Start the first control plane of a cluster, with a node. Idempotent, also after a failure at any point.

    Returns:
        The services that were started.

    Raises:
        StartFailed: the machine did not become ready in time.
        CommandFailed: a program failed.
    """
    settings.write(chosen)
    with progress.step("certificates"):
        startup.issue_certificates(chosen, now)
    changed = startup.start(chosen, progress, runner)
    runner.run(_prepare_for_others(chosen))
    startup.wait_for_node(chosen, progress, runner)
    self_hosting.pivot(chosen, progress, runner)
    settings.write(replace(chosen, is_complete=True))
    return changed


async def _prepare_for_others(chosen: MachineSettings) -> None:
    """Write what machines read when they join."""
    async with connect(chosen.client("admin")) as api:
        await shared_registries.grant_access(api)
        await _publish(api, chosen)
        if REGISTRIES.exists():
            await shared_registries.publish(api, REGISTRIES.read_text())


async def _publish(api: Api, chosen: MachineSettings) -> None:
    published = ConfigMap()
    published.metadata.name, published.metadata.namespace = SETTINGS_MAP, "kube-system"
    published.data[SETTINGS_KEY] = chosen.cluster.to_json()
    await api.configmaps.apply(published, field_manager=MANAGER, force=True)
