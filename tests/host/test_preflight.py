"""Names and addresses that a machine may have."""

from __future__ import annotations

import socket

import pytest
from steer.errors import CommandError

from host.commands.preflight import check_cluster_networks, machine_address, machine_name
from host.networks import NetworkConflict
from host.plan.cluster_settings import ClusterSettings


def test_a_host_name_with_capitals_becomes_a_name_of_a_node(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(socket, "gethostname", lambda: "Web-3.Shop")
    assert machine_name(None) == "web-3.shop"


@pytest.mark.parametrize("name", ["Scheduler", "apiserver", "localhost", "kubernetes.default", "web.shop.svc"])
def test_names_of_the_control_plane_are_refused_before_the_cluster_does(name: str) -> None:
    with pytest.raises(CommandError, match="belongs to the control plane; choose another with --name"):
        machine_name(name)


@pytest.mark.parametrize("address", ["0.0.0.0", "127.0.0.1", "224.0.0.1", "x", "10.0.0.999", "fd00::1"])
def test_addresses_that_no_other_machine_reaches_are_refused(address: str) -> None:
    with pytest.raises(CommandError, match="address"):
        machine_address(address)
    assert machine_address("10.0.0.1") == "10.0.0.1"


def test_a_machine_whose_address_a_pod_could_have_does_not_join() -> None:
    with pytest.raises(NetworkConflict, match=r"10.244.0.0/16, which contains 10.244.3.4"):
        check_cluster_networks("10.244.3.4", ClusterSettings())
