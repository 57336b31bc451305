"""Makes the next revision of a release from a chart: what `steer install`, `upgrade` and `diff` have in common."""

from __future__ import annotations

import asyncio
from collections.abc import Sequence
from typing import Any

from steersman.client import Api

from steer.errors import USAGE, CommandError
from steer.helm.chart_flags import SOURCE_FLAGS, VALUE_FLAGS, flags_for_helm
from steer.helm.helm import ChartReference, Helm
from steer.helm.lookup_server import KubernetesView
from steer.helm.release import PENDING, Release, current
from steer.helm.release_installer import InstallOptions


def options_of(flags: dict[str, Any]) -> InstallOptions:
    """Return the options in the parameters of a command."""
    return InstallOptions(
        force=flags["force_conflicts"],
        take_ownership=flags["take_ownership"],
        run_hooks=flags["hooks"],
        wait=flags["wait"],
        timeout_s=flags["timeout"],
        dry_run=flags["dry_run"],
    )


async def next_revision(
    api: Api, helm: Helm, name: str, chart: str, history: Sequence[Release], flags: dict[str, Any]
) -> Release:
    """Render a chart as the next revision of a release.

    Without new values, those of the deployed revision are used, unless `--reset-values` was given. With
    `--reuse-values`, new values are merged into them.

    Raises:
        CommandError: the chart cannot be rendered, or flags contradict each other.
    """
    reuses, resets = flags.get("reuse_values", False), flags.get("reset_values", False)
    if reuses and resets:
        raise CommandError("--reuse-values cannot be combined with --reset-values", USAGE)
    reference = ChartReference(chart, flags_for_helm(flags, SOURCE_FLAGS), flags_for_helm(flags, VALUE_FLAGS))
    deployed = current(history)
    keeps_values = reuses or not (resets or reference.value_flags)
    rendered = await asyncio.to_thread(
        helm.render,
        reference,
        name,
        KubernetesView(api),
        is_upgrade=deployed is not None,
        former_values=deployed.values if deployed is not None and keeps_values else "{}",
    )
    return Release(
        name=name,
        namespace=api.namespace,
        revision=history[-1].revision + 1 if history else 1,
        status=PENDING,
        chart=f"{rendered.name}-{rendered.version}",
        app_version=rendered.app_version,
        manifest=rendered.manifest,
        values=rendered.values,
        notes=rendered.notes,
        description="upgraded" if deployed is not None else "installed",
    )
