"""Addons of a lab. Its control planes run no pods, so the addons' services run like the others of a control plane."""

from __future__ import annotations

import asyncio
from collections.abc import Iterable, Sequence
from functools import partial

from steersman.client import connect

from host.addons import catalog, kube_api, objects
from host.addons.catalog import AddonSettings
from host.plan.cluster_settings import ClusterSettings
from host.progress import Progress
from host.requirements import RequirementsMissing
from host.services import supervisor
from lab import network
from lab.certificates import admin_context
from lab.layout import Lab
from lab.machines import readiness


def settings_of(lab: Lab, settings: ClusterSettings) -> AddonSettings:
    """Return what the addons of a lab depend on."""
    return AddonSettings(lab.name, settings.addons, has_cloud=settings.cloud)


def has_objects(lab: Lab, settings: ClusterSettings) -> bool:
    """Return whether an enabled addon has objects in the cluster."""
    return kube_api.NAME in settings.addons or bool(catalog.objects(settings_of(lab, settings)))


async def write_objects(lab: Lab, before: ClusterSettings, now: ClusterSettings) -> None:
    """Write the objects of the enabled addons to a running lab, and delete those of the others. Raises AddonError."""
    former, wanted = settings_of(lab, before), settings_of(lab, now)
    async with connect(admin_context(lab)) as api:
        await objects.write(api, catalog.initial_objects(wanted), catalog.objects(former), catalog.objects(wanted))
        await objects.publish_kube_api(api, before.addons, now.addons)


def check_packages(names: Sequence[str]) -> None:
    """Raise RequirementsMissing if this computer lacks packages of addons."""
    if missing := catalog.missing_packages(names):
        raise RequirementsMissing(missing)


def update_objects(
    lab: Lab, before: ClusterSettings, now: ClusterSettings, progress: Progress, runner: asyncio.Runner
) -> None:
    """Run `write_objects` as a step of a command, if there are any."""
    if has_objects(lab, before) or has_objects(lab, now):
        with progress.step("objects of the addons"):
            runner.run(write_objects(lab, before, now))


def wait_until_listening(lab: Lab, names: Iterable[str]) -> None:
    """Wait until the services of addons listen on each running control plane. Raises LabFailed."""
    for name in names:
        if ports := catalog.ADDONS[name].ports:
            for control in filter(supervisor.is_running, lab.controls):
                is_listening = partial(network.is_listening, control, ports[0])
                readiness.wait(is_listening, f"the addon {name} on {control.name}", control, [name])
