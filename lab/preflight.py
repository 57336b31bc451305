"""Preflight checks of the computer, before a lab is started."""

from __future__ import annotations

import os
from pathlib import Path

from host import privileges, requirements
from host.doctor import machine_checks
from host.doctor.machine_checks import Needs
from host.plan.cluster_settings import ClusterSettings
from host.requirements import KERNEL_TRIALS, RequirementsMissing
from lab import registry, uplink
from lab.layout import ROOT, ROOT_VARIABLE

TUN = Path("/dev/net/tun")


def check(settings: ClusterSettings) -> None:
    """Check all requirements of a lab with these settings.

    Raises:
        RequirementsMissing: something is missing; it lists everything.
    """
    if missing := privileges.find_missing():
        raise RequirementsMissing([f"{missing}. steer up --simulated needs no privileges, and runs no containers"])
    machine_checks.require(needs(settings))


def needs(settings: ClusterSettings) -> Needs:
    """Return the requirements of a lab with these settings."""
    programs = requirements.programs_for(settings, is_control_plane=True)
    if not settings.offline:
        programs |= {uplink.PROGRAM: "slirp4netns"}
    if settings.has_registry:
        programs |= {registry.PROGRAM: "docker-registry"}
    trials = (*KERNEL_TRIALS, *requirements.trials_for(settings))
    devices = {} if settings.offline else {TUN: "for access to registries (not needed with --offline)"}
    return Needs(programs, trials, Path(os.environ.get(ROOT_VARIABLE) or ROOT), devices)


def find_missing() -> list[str]:
    """Return the missing requirements without which no lab runs, whatever its settings are."""
    return [each for found in machine_checks.findings(needs(ClusterSettings(offline=True))) for each in found.failures]


if __name__ == "__main__":
    print("; ".join(find_missing()))
