"""The settings in the state file of a lab."""

from __future__ import annotations

from host.plan.cluster_settings import ClusterSettings
from lab.state_file import parse


def test_new_labs_have_the_proxy_mode_of_installations_and_saved_ones_keep_theirs() -> None:
    assert ClusterSettings().proxy_mode == "auto"
    for saved in ('{"name": "a", "nodes": 1}', '{"name": "a", "nodes": 1, "proxy_mode": "iptables"}'):
        assert parse(saved)[1].proxy_mode == "iptables"
