"""Names that gRPC clients use, and the Services that they mean."""

from __future__ import annotations

import pytest
from steersman.core.v1 import Service

from addons.ingress.routing.routes import Backend
from addons.ingress.xds.targets import parse_cluster, parse_listening, parse_target, port_of


@pytest.mark.parametrize(
    ("name", "port"),
    [
        ("web.shop", ""),
        ("web.shop:9000", "9000"),
        ("web.shop.svc:grpc", "grpc"),
        ("web.shop.svc.cluster.local", ""),
    ],
)
def test_names_of_services(name: str, port: str) -> None:
    assert parse_target(name) == Backend("shop", "web", port)


@pytest.mark.parametrize("name", ["", "web", "web.shop.other", "Web.shop", "web.shop:", "web.shop/x", "a" * 64 + ".b"])
def test_other_names_mean_nothing(name: str) -> None:
    assert parse_target(name) is None


def test_names_of_clusters_are_those_of_backends() -> None:
    assert parse_cluster(str(Backend("shop", "web", "80"))) == Backend("shop", "web", "80")
    assert parse_cluster("shop/web") is None


def test_the_port_for_grpc_is_the_default() -> None:
    service = Service(spec={"ports": [{"name": "http", "port": 80}, {"name": "grpc", "port": 9000}]})
    assert [port_of(service, each) for each in ("", "http", "80", "81")] == [9000, 80, 80, 0]
    del service.spec.ports[1]
    assert port_of(service, "") == 80
    assert port_of(Service(), "") == 0


@pytest.mark.parametrize(
    ("name", "address"),
    [
        ("steersman.io/server/0.0.0.0:9000", "0.0.0.0:9000"),
        ("steersman.io/server/[::]:9000", "[::]:9000"),
        ("steersman.io/server/web:9000", ""),
        ("steersman.io/server/0.0.0.0:99999", ""),
        ("web.shop:9000", ""),
    ],
)
def test_the_listener_of_a_server_has_its_address(name: str, address: str) -> None:
    assert parse_listening(name) == address
