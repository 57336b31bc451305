"""Clients learn the addresses of apiservers from the Service `kubernetes`, which others may have changed."""

from __future__ import annotations

from collections import Counter
from pathlib import Path
from types import SimpleNamespace
from typing import Any, cast

from grpcwire.client.channel import Channel, ChannelOptions
from steersman import config
from steersman.client import Api
from steersman.config import Context
from steersman.discovery.v1 import EndpointSlice

from component_base.apiserver_addresses import SERVERS_MAX, ApiserverAddresses, connect_from


def endpoints(*addresses: str) -> EndpointSlice:
    made = EndpointSlice()
    made.metadata.namespace, made.metadata.name = "default", "kubernetes"
    made.ports.add(port=6443)
    made.endpoints.add(addresses=addresses)
    return made


async def test_wrong_addresses_make_room_for_apiservers(tmp_path: Path) -> None:
    path = tmp_path / "node.config"
    context = Context(name="shop", server="10.0.0.1:6443")
    channel = Channel(context.server, ChannelOptions())
    addresses = ApiserverAddresses(cast(Api, SimpleNamespace(channel=channel)), context, path)
    for wave in range(3):
        addresses.note(None, endpoints(*(f"10.6.{wave}.{number}" for number in range(100))))
    addresses.note(None, endpoints("10.0.0.1", "10.0.0.2", "10.0.0.3"))
    known = config.load(path).server.split(",")
    assert known[0] == "10.0.0.1:6443" and {"10.0.0.2:6443", "10.0.0.3:6443"} <= set(known)
    assert len(known) == SERVERS_MAX
    used: Any = channel._addresses
    assert {str(each) for each in used} == set(known)
    await channel.close()


def order_of(node, *servers):
    """Return the order in which a node's client would try apiservers. It connects to none."""
    api = connect_from(node, Context(name="shop", server=",".join(servers)))
    return [str(each) for each in api.channel._addresses]


def test_nodes_spread_over_the_apiservers_and_over_the_rest_when_one_fails():
    servers = [f"198.51.100.{number}:6443" for number in (1, 2, 3)]
    orders = Counter(tuple(order_of(f"n{number}", *servers)) for number in range(120))
    assert len(orders) == 6
    assert min(orders.values()) >= 10


def test_a_control_plane_keeps_its_own_apiserver_first():
    servers = ["127.0.0.1:6443", "198.51.100.2:6443", "198.51.100.3:6443"]
    assert all(order_of(f"n{number}", *servers) == servers for number in range(10))
