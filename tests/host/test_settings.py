"""Settings of a cluster from a ConfigMap or a backup, which others may have written."""

from __future__ import annotations

from pathlib import Path

import pytest

from host import settings
from host.plan.cluster_settings import INIT, UP, ClusterSettings
from host.settings import MachineSettings, SettingsError


@pytest.mark.parametrize(
    "changed",
    [
        {"log_level": "info\n[program:x]\ncommand = touch /tmp/x"},
        {"proxy_mode": "auto\n"},
        {"pods": "10.244.0.0/16 --config=/tmp/x"},
        {"services": 168427520},
        {"name": "a\nb"},
        {"history_mb": "1 --socket=/etc/x"},
        {"log_export_url": "http://a:1\n[program:x]"},
        {"nfs": "a:/b\n[program:x]"},
        {"nfs": "-o:/b"},
        {"nfs": None},
        {"node_grace_s": "1 --x"},
        {"etcd": "no"},
        {"load_balancers": "10.0.0.0/27,10.0.1.0/27"},
        {"name": ""},
        {"name": "x" * 54},
        {"name": ["steersman"]},
    ],
)
def test_values_that_would_change_a_command_line_are_refused(changed: dict[str, object]) -> None:
    with pytest.raises(ValueError, match=r"not a|unknown|Expected|permitted|At least"):
        ClusterSettings.from_stored(changed, INIT)


def test_settings_of_a_newer_version_are_ignored() -> None:
    assert ClusterSettings.from_stored({"name": "shop", "colour": "red"}, INIT) == ClusterSettings("shop")


def test_damaged_settings_of_a_machine_are_named(tmp_path: Path) -> None:
    file = tmp_path / "machine.json"
    settings.write(MachineSettings("a", "10.0.0.1"), file)
    assert settings.read(file) == MachineSettings("a", "10.0.0.1")
    file.write_text(file.read_text().replace('"auto"', '"fast"'))
    with pytest.raises(SettingsError, match=r"machine.json is damaged .*; steer reset"):
        settings.read(file)


def test_the_credentials_of_registries_are_not_among_the_settings_that_installed_clusters_publish() -> None:
    given = ClusterSettings(registries="password: s3cret")
    assert "s3cret" in str(given.to_stored(UP)) and "s3cret" not in str(given.to_stored(INIT))


@pytest.mark.parametrize("text", ["https://a.test", "a.test:6443", "a,,b", "10.0.0.256", "ü.test", "*.apiserver"])
def test_a_further_name_of_the_apiserver_must_fit_into_a_certificate(text: str) -> None:
    with pytest.raises(ValueError, match=r"not a host name|reserved"):
        ClusterSettings(tls_san=text)


def test_a_stored_grace_period_counts_only_if_it_was_chosen() -> None:
    for given in (ClusterSettings(), ClusterSettings(patient=True), ClusterSettings(node_grace_s=40)):
        assert ClusterSettings.from_stored(given.to_stored(INIT), INIT) == given
    # As release fcdb04bd stores them.
    assert ClusterSettings.from_stored({"node_grace_s": 40.0}, INIT).timers.grace_s == 9.5
    assert ClusterSettings.from_stored({"patient": True, "node_grace_s": 200.0}, INIT).timers.grace_s == 75
    assert ClusterSettings.from_stored({"patient": True, "node_grace_s": 40}, INIT).node_grace_s == 40
