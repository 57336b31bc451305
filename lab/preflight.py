"""Preflight checks of the computer, before a lab is started."""

from __future__ import annotations

import os
from pathlib import Path

from host import requirements
from host.doctor import machine_checks
from host.doctor.machine_checks import Needs
from host.requirements import KERNEL_TRIALS, MODE_PROGRAMS, MODE_TRIALS, PROGRAMS
from lab import registry, uplink
from lab.layout import ROOT, ROOT_VARIABLE
from lab.state_file import LabSettings

TUN = Path("/dev/net/tun")
_IPV6_TRIAL = (["unshare", "--net", "ip6tables", "--wait", "--table", "nat", "--list"], "IPv6 with NAT (--dual-stack)")


def check(settings: LabSettings) -> None:
    """Check all requirements of a lab with these settings.

    Raises:
        RequirementsMissing: something is missing; it lists everything.
    """
    requirements.check_root("for network namespaces and containers")
    machine_checks.require(needs(settings))


def needs(settings: LabSettings) -> Needs:
    """Return the requirements of a lab with these settings."""
    programs = PROGRAMS | MODE_PROGRAMS.get(settings.proxy_mode, {})
    if settings.etcd:
        programs |= {"etcd": "etcd-server"}
    if not settings.offline:
        programs |= {uplink.PROGRAM: "slirp4netns"}
    if settings.has_registry:
        programs |= {registry.PROGRAM: "docker-registry"}
    trials = (*KERNEL_TRIALS, *MODE_TRIALS.get(settings.proxy_mode, ()), *([_IPV6_TRIAL] * settings.dual_stack))
    devices = {} if settings.offline else {TUN: "for access to registries (not needed with --offline)"}
    return Needs(programs, trials, Path(os.environ.get(ROOT_VARIABLE) or ROOT), devices)
