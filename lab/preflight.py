"""Preflight checks of the computer, before a lab is started."""

from __future__ import annotations

import os
from pathlib import Path

from host import requirements
from host.doctor import machine_checks
from host.doctor.machine_checks import Needs
from host.plan.cluster_settings import ClusterSettings
from host.requirements import KERNEL_TRIALS
from lab import registry, uplink
from lab.layout import ROOT, ROOT_VARIABLE

TUN = Path("/dev/net/tun")


def check(settings: ClusterSettings) -> None:
    """Check all requirements of a lab with these settings.

    Raises:
        RequirementsMissing: something is missing; it lists everything.
    """
    requirements.check_root("for network namespaces and containers")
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
