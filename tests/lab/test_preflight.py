"""Preflight checks report missing requirements before anything is started."""

from __future__ import annotations

import os
import shutil
import subprocess
from pathlib import Path

import pytest

from host.plan.cluster_settings import ClusterSettings
from host.requirements import RequirementsMissing
from lab import preflight
from tests.e2e.cluster import STEER
from tests.support.simulated_cluster import simulated_world


def test_without_root_rights_nothing_else_is_looked_at(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(os, "geteuid", lambda: 1000)
    with pytest.raises(RequirementsMissing, match="root rights"):
        preflight.check(ClusterSettings(offline=True))


@pytest.mark.root
def test_missing_programs_are_named_with_their_packages(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> None:
    monkeypatch.setenv("PATH", str(tmp_path))
    with pytest.raises(RequirementsMissing) as caught:
        preflight.check(ClusterSettings(offline=True))
    assert "runc (Debian package runc)" in caught.value.missing
    assert "containerd, containerd-shim-runc-v2, ctr (Debian package containerd)" in caught.value.missing


@pytest.mark.root
def test_a_registry_needs_its_package(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> None:
    monkeypatch.setenv("PATH", str(tmp_path))
    for settings in (ClusterSettings(), ClusterSettings(offline=True, registry_port=5000)):
        with pytest.raises(RequirementsMissing, match="docker-registry"):
            preflight.check(settings)


@pytest.mark.root
def test_missing_kernel_features_are_named(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(preflight, "KERNEL_TRIALS", ((["false"], "flying carpets"), (["nobody-has-this"], "unicorns")))
    with pytest.raises(RequirementsMissing) as caught:
        preflight.check(ClusterSettings(offline=True))
    [carpets, unicorns] = caught.value.missing
    assert carpets == "flying carpets in the kernel (refused)"
    assert unicorns.startswith("unicorns (")


@pytest.mark.root
def test_this_machine_has_everything() -> None:
    preflight.check(ClusterSettings(offline=True, proxy_mode="nftables"))


@pytest.mark.root
def test_a_proxy_mode_without_its_programs_is_refused(monkeypatch: pytest.MonkeyPatch) -> None:
    found = shutil.which
    monkeypatch.setattr(shutil, "which", lambda program: None if program == "ipvsadm" else found(program))
    with pytest.raises(RequirementsMissing, match=r"ipvsadm \(Debian package ipvsadm\)"):
        preflight.check(ClusterSettings(offline=True, proxy_mode="ipvs"))


@pytest.mark.root
def test_in_a_container_up_names_the_capabilities_and_starts_nothing() -> None:
    container = ["setpriv", "--bounding-set=-sys_admin,-net_admin", "--inh-caps=-all"]
    with simulated_world() as world:
        done = subprocess.run(
            [*container, STEER, "up", "--offline"], env=world.environment, capture_output=True, text=True
        )
        assert done.returncode == 1 and not world.lab.home.exists()
    assert "CAP_NET_ADMIN and CAP_SYS_ADMIN" in done.stderr and "--privileged" in done.stderr
    assert "kernel" not in done.stderr
